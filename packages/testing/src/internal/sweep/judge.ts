/**
 * The one judge of all sweeps: `false`, a throw, a rejection and a failed Effect break an invariant.
 */
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import { isPromiseLike } from "effect/Predicate"
import { inspect } from "node:util"

const awaitIfPromise = (value: unknown): Effect.Effect<unknown> =>
  isPromiseLike(value) ? Effect.promise(() => value) : Effect.succeed(value)

export const judgeInvariant = Effect.fnUntraced(function* (
  invariant: () => unknown,
  setupResult: unknown,
  simplify: (setupResult: unknown) => unknown = identity
): Effect.fn.Return<void, unknown, any> {
  const returned = yield* awaitIfPromise(invariant())
  // the value of an Effect is not run again: it may be an Exit that the invariant has only looked at
  const verdict = Effect.isEffect(returned) ? yield* Effect.flatMap(returned, awaitIfPromise) : returned
  if (verdict !== false) return
  if (setupResult === undefined) return yield* Effect.fail("it returned false")
  const setupText = inspect(simplify(setupResult), { breakLength: Infinity, compact: true, depth: 4 })
  return yield* Effect.fail(`it returned false for ${setupText.slice(0, 500)}`)
})
