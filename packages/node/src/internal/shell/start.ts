/**
 * Starts bash, and gives it a command once everything is ready. Effect's `ChildProcess` does not serve here: it needs a platform package, which
 * promise users lack, ends only a process group, and gives the child sockets, which `> /dev/stderr` cannot open.
 *
 * - **Watched first.** The command is sent after the watchdog has been told, and half a command never runs.
 * - **No argument.** So a command has no limit of size, and `pkill -f` does not find the shell that runs it.
 * - **One real pipe**, for both streams in order. Bash makes it, and we open it through `/proc`, so no relay can die or lag.
 */
import { type Family, hasProc, lockLimitOf, startOf } from "@toolscope/support/internal/shared/families"
import { spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { constants as files, openSync } from "node:fs"
import { Socket } from "node:net"
import { constants as system } from "node:os"
import type { Readable } from "node:stream"
import type { Variables } from "./environment.ts"
import { nextLimit, untilGuarded, watch } from "./watchdog.ts"

const markName = "TOOLSCOPE_SHELL"

/** One line, so that the command's errors have its own line numbers. */
export const wrapper: string = [
  'ulimit -S -x "$1" 2>/dev/null',
  "shift",
  "exec 3> >(:)",
  "wait $!",
  "echo",
  "read -r -d '' && exec >&$REPLY && read -r -d '' || exit",
  "exec </dev/null 2>&1 3>&-",
  'eval -- "$REPLY"'
].join("; ")

export interface Place {
  readonly cwd: string
  readonly env: Variables
}

export interface Output {
  readonly pipe: Readable & Partial<Pick<Socket, "unref">>
  /** The bytes are valid only during the call. */
  onBytes: OnOutput
}

export interface Started {
  readonly family: Family & { readonly pid: number }
  readonly output: Output
  /** As a shell reports it: after a signal, 128 plus its number. */
  readonly exitCode: Promise<number>
  /** Without a command, bash exits. */
  readonly run: (command: string | undefined) => void
}

type OnOutput = (bytes: Uint8Array) => void

let shared: Buffer | undefined

/** Other systems have no `/proc`, but their `/dev/stderr` can open a socket. */
const openPipeOf = (pid: number, onOutput: OnOutput): Socket | undefined => {
  if (!hasProc()) return undefined
  try {
    const fd = openSync(`/proc/${pid}/fd/3`, files.O_RDONLY | files.O_NONBLOCK)
    // with a new buffer for each read, a flood would fill the memory faster than it is collected
    const buffer = (shared ??= Buffer.allocUnsafe(65_536))
    const onread = { buffer, callback: (bytes: number): boolean => (onOutput(buffer.subarray(0, bytes)), true) }
    return new Socket({ fd, readable: true, writable: false, onread })
  } catch {
    return undefined
  }
}

export const start = async ({ cwd, env }: Place): Promise<Started> => {
  await untilGuarded()
  const limit = nextLimit()
  // the mark of a command that runs this process stays in front, so that its owner finds ours too
  const mark = [process.env[markName] ?? [], randomUUID()].flat().join("/")
  // in a session of its own, it has no terminal to ask on, and Ctrl-C reaches only us
  const child = spawn("bash", ["--norc", "-c", wrapper, "bash", limit], {
    cwd,
    env: { ...env, [markName]: mark },
    detached: true,
    stdio: ["pipe", "pipe", "ignore"]
  })
  const { pid } = child
  if (pid === undefined) throw (await once(child, "error"))[0]
  const started = startOf(pid)
  const exitCode = new Promise<number>((resolve) => {
    child.once("exit", (code, signal) => resolve(code ?? 128 + system.signals[signal!]))
  })
  child.stdin.on("error", () => {})
  const isReady = await Promise.race([once(child.stdout, "data").then(() => true), exitCode.then(() => false)])
  if (!isReady) throw new Error(`bash has exited with code ${await exitCode} before it read the command`)
  const family = {
    pid,
    started,
    hasExited: (): boolean => (child.exitCode ?? child.signalCode) !== null,
    mark: `${markName}=${mark}`,
    limit: lockLimitOf(pid) === limit ? limit : undefined,
    hasOneRoot: true
  }
  watch(family)
  const onOutput: OnOutput = (bytes) => output.onBytes(bytes)
  const pipe = openPipeOf(pid, onOutput)
  if (pipe === undefined) child.stdout.on("data", onOutput)
  const run = (command: string | undefined): void =>
    void child.stdin.end(command === undefined ? "" : `${pipe === undefined ? 1 : 3}\0${command}\0`)
  const output: Output = { pipe: (pipe ?? child.stdout).on("error", () => {}), onBytes: () => {} }
  return { family, exitCode, run, output }
}
