import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

/**
 * Set while a timer reads a job's mailbox. Nobody waits for that read, so a log may delay it by a quarter of a second, and
 * serve all jobs of the process with one query.
 */
export const IsPoll: Context.Reference<boolean> = Context.Reference("@toolscope/core/Log/IsPoll", {
  defaultValue: () => false
})

export const asPoll = <A, E>(read: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.provideService(read, IsPoll, true)
