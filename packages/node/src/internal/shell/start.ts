/**
 * Starts bash, and gives it a command once everything is ready. Effect's `ChildProcess` does not serve here: it needs a platform package, which
 * promise users lack, ends only a process group, and gives the child sockets, which `> /dev/stderr` cannot open.
 *
 * - **Watched first.** The command is sent after the watchdog has been told, and half a command never runs.
 * - **No argument.** So a command has no limit of size, and `pkill -f` does not find the shell that runs it.
 * - **Real pipes.** One carries both streams in order, or each has its own. Bash makes them, and we open them through `/proc`, so no relay can die or lag.
 */
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { type Family, lockLimitOf, startOf } from "@toolscope/support/internal/shared/families"
import type * as Context from "effect/Context"
import { type ChildProcessByStdio, spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { constants as system } from "node:os"
import type { Readable, Writable } from "node:stream"
import type { Variables } from "./environment.ts"
import { type OnBytes, openPipe, type Pipe } from "./pipes.ts"
import { nextLimit, untilGuarded, watch } from "./watchdog.ts"

const markName = "TOOLSCOPE_SHELL"

/**
 * One line, so that the command's errors have its own line numbers. `$1` is the limit that marks the command, and `$2` asks for a second pipe.
 * Standard input brings the descriptor for stdout, that for stderr, and the command.
 */
export const wrapper: string = [
  'ulimit -S -x "$1" 2>/dev/null',
  "exec 3> >(:)",
  "wait $! 2>/dev/null",
  "[[ $2 ]] && exec 4> >(:) && wait $! 2>/dev/null",
  "set --",
  "echo",
  "read -r -d '' && exec >&$REPLY && read -r -d '' && exec 2>&$REPLY && read -r -d '' || exit",
  "exec </dev/null 3>&- 4>&-",
  'eval -- "$REPLY"'
].join("; ")

export interface Place {
  readonly cwd: string
  readonly env: Variables
}

/** Receives the bytes of a command. Without `stderr`, `stdout` gets both streams, in the order of writing. */
export interface Listeners {
  readonly stdout: OnBytes
  readonly stderr?: OnBytes | undefined
}

export interface Started {
  readonly family: Family & { readonly pid: number }
  readonly pipes: ReadonlyArray<Pipe>
  /** As a shell reports it: after a signal, 128 plus its number. */
  readonly exitCode: Promise<number>
  /** Without a command, bash exits. */
  readonly run: (command: string | undefined) => void
}

const explainSpawnError = (error: Error, services: Context.Context<never>): Error => {
  if (Object(error).code !== "ENOENT") return error
  warnOnce("no command can run, because bash is not on the PATH: install it, as with apk add bash", { services })
  return new Error(`bash is not installed, or not on the PATH (${error.message})`)
}

export const start = async (
  { cwd, env }: Place,
  listeners: Listeners,
  services: Context.Context<never>
): Promise<Started> => {
  await untilGuarded()
  const limit = nextLimit()
  // the mark of a command that runs this process stays in front, so that its owner finds ours too
  const mark = [process.env[markName] ?? [], randomUUID()].flat().join("/")
  const splitsStreams = listeners.stderr !== undefined
  // in a session of its own, it has no terminal to ask on, and Ctrl-C reaches only us
  const child = spawn("bash", ["--norc", "-c", wrapper, "bash", limit, splitsStreams ? "split" : ""], {
    cwd,
    env: { ...env, [markName]: mark },
    detached: true,
    stdio: ["pipe", "pipe", splitsStreams ? "pipe" : "ignore"]
  }) as ChildProcessByStdio<Writable, Readable, Readable | null>
  const { pid } = child
  if (pid === undefined) throw explainSpawnError((await once(child, "error"))[0], services)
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
  const stdout = openPipe(pid, { pipeDescriptor: 3, stdio: child.stdout, stdioDescriptor: 1 }, listeners.stdout)
  const stderr =
    listeners.stderr && openPipe(pid, { pipeDescriptor: 4, stdio: child.stderr!, stdioDescriptor: 2 }, listeners.stderr)
  // the wrapper redirects stdout first, so descriptor 1 then sends stderr into the same pipe
  const redirections = `${stdout.descriptor}\0${stderr?.descriptor ?? 1}\0`
  const run = (command: string | undefined): void =>
    void child.stdin.end(command === undefined ? "" : `${redirections}${command}\0`)
  return { family, exitCode, run, pipes: stderr === undefined ? [stdout] : [stdout, stderr] }
}
