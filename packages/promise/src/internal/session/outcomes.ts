/**
 * The streams of a session for `for await` loops: calls as they settle, and questions as they are asked. Each loop sees everything from the
 * moment in which it starts. Its buffer is released when the loop is left or the session closes.
 *
 * `epoch` is the number of a call's fan-out in its session.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type * as Core from "@toolscope/core/Session"
import { plainCall } from "../run/plainReport.ts"
import type { SettledCall } from "./sessionTypes.ts"

export const outcomesOf = ({ outcomes }: Core.Session): AsyncIterable<SettledCall> =>
  toAsyncIterable(
    Effect.map(outcomes, (stream) =>
      Stream.map(stream, ({ call, epoch, runId }) => ({ runId, epoch, call: plainCall(call) }))
    )
  )

export const toAsyncIterable = <A>(
  subscribe: Effect.Effect<Stream.Stream<A>, never, Scope.Scope>
): AsyncIterable<A> => ({
  [Symbol.asyncIterator]: () => {
    // Subscribe now and not with the first `next()`, so that the loop misses nothing in between.
    const scope = Scope.makeUnsafe()
    const stream = Effect.runSync(Scope.provide(subscribe, scope))
    const iterator = Stream.toAsyncIterable(stream)[Symbol.asyncIterator]()
    const closeScope = () => Effect.runPromise(Scope.close(scope, Exit.void))
    let previousNext: Promise<unknown> = Promise.resolve()
    return {
      // Answer one `next()` after the other, even if the reader does not wait.
      next: () => {
        const next = previousNext.then(async () => {
          const result = await iterator.next()
          if (result.done === true) await closeScope()
          return result
        })
        previousNext = next
        return next
      },
      return: async () => {
        await iterator.return!()
        await closeScope()
        return { done: true, value: undefined }
      }
    }
  }
})
