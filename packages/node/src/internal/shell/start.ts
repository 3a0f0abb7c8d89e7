/**
 * Starts bash, and gives it a command once everything is ready. Effect's `ChildProcess` does not serve here: it needs a platform package, which
 * promise users lack, ends only a process group, and gives the child sockets, which `> /dev/stderr` cannot open.
 *
 * - **Watched first.** The command is sent after the watchdog has been told, and half a command never runs.
 * - **No argument.** So a command has no limit of size, and `pkill -f` does not find the shell that runs it.
 * - **One real pipe**, for both streams in order. Bash makes it, and we open it through `/proc`, so no relay can die or lag.
 */
import { type Family, hasTable, lockLimitOf, startOf } from "@toolscope/support/internal/shared/families"
import { spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { constants as files, openSync } from "node:fs"
import { Socket } from "node:net"
import { constants as system } from "node:os"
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
  'eval "$REPLY"'
].join("; ")

export interface Place {
  readonly cwd: string
  readonly env: Variables
}

export interface Started {
  readonly family: Family & { readonly pid: number }
  readonly output: Socket
  /** As a shell reports it: after a signal, 128 plus its number. */
  readonly exitCode: Promise<number>
  /** Without a command, bash exits. */
  readonly run: (command: string | undefined) => void
}

/** Other systems have no `/proc`, but their `/dev/stderr` can open a socket. */
const openPipeOf = (pid: number): Socket | undefined => {
  try {
    const fd = hasTable() ? openSync(`/proc/${pid}/fd/3`, files.O_RDONLY | files.O_NONBLOCK) : undefined
    return fd === undefined ? undefined : new Socket({ fd, readable: true, writable: false })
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
  const pipe = openPipeOf(pid)
  const run = (command: string | undefined): void =>
    void child.stdin.end(command === undefined ? "" : `${pipe === undefined ? 1 : 3}\0${command}\0`)
  return { family, exitCode, run, output: (pipe ?? (child.stdout as Socket)).on("error", () => {}) }
}
