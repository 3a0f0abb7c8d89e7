/**
 * Limits how long a handler of `AiTools.guarded` may stay silent. Each preliminary result counts as progress.
 */
import { Attempt } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import type { Toolkit } from "../effectAi.ts"
import * as Ai from "../provider/ai.ts"

export type CallContext = Toolkit.HandlerContext<any>
export type Handler = (params: any, context: CallContext) => Effect.Effect<unknown, unknown>

const onEachPreliminary = (context: CallContext, onProgress: () => void): CallContext => ({
  ...context,
  preliminary: (result) => Effect.andThen(Effect.sync(onProgress), context.preliminary(result))
})

/** For a handler that runs as an attempt, whose `timeout` the core enforces. */
export const withProgressReports =
  (handler: Handler): Handler =>
  (params, context) =>
    Effect.flatMap(Attempt.current, ({ progress }) => {
      let done = 0
      return handler(
        params,
        onEachPreliminary(context, () => progress({ done: ++done }))
      )
    })

/** For a tool without a contract, which runs outside any fan-out, and may write. */
export const withSilenceLimit = (handler: Handler, millis: number): Handler => {
  if (millis === Infinity) return handler
  const message = `Outcome unknown: no answer within ${millis} ms. It may have happened. Check what happened, and tell the person.`
  return (params, context) =>
    Effect.suspend(() => {
      const progressed = Latch.makeUnsafe()
      const failWhenSilent = Effect.gen(function* () {
        while (Option.isSome(yield* Effect.timeoutOption(progressed.await, millis))) yield* progressed.close
        return yield* Effect.fail(Ai.unknownError(message))
      })
      const watchedContext = onEachPreliminary(context, () => progressed.openUnsafe())
      return Effect.raceFirst(handler(params, watchedContext), failWhenSilent)
    })
}
