/**
 * The controlling terminal of the process, which reaches a person even if standard input and standard error are pipes.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { closeSync, openSync } from "node:fs"
import { ReadStream, WriteStream } from "node:tty"

const path = "/dev/tty"

export interface Streams {
  readonly input: ReadStream
  readonly output: WriteStream
}

export const hasControllingTerminal = (): boolean => Result.isSuccess(Result.try(() => closeSync(openSync(path, "r+"))))

/** Returns `undefined` if the process has none, as under cron or on Windows. */
export const openControllingTerminal: Effect.Effect<Streams | undefined, never, Scope.Scope> = Effect.acquireRelease(
  Effect.sync(() =>
    hasControllingTerminal()
      ? { input: new ReadStream(openSync(path, "r")), output: new WriteStream(openSync(path, "w")) }
      : undefined
  ),
  (streams) =>
    Effect.sync(() => {
      streams?.input.destroy()
      streams?.output.destroy()
    })
)
