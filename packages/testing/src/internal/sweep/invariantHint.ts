/**
 * Explains a compile error. TypeScript types the parameters of an inline `Effect.fn` as `any` while it still infers the program's
 * result. A `yield*` of such a value makes the sweep need the service `unknown`, which nobody can provide.
 */
import type * as Effect from "effect/Effect"

type Advice = "invariant: annotate the parameters of Effect.fn, or write (env) => Effect.gen(...)"

/**
 * Intersect the type of a sweep with this. If its invariant needs `unknown`, the compile error shows the advice as the missing service.
 * Otherwise this is `unknown`, which changes nothing. `keyof` tells `unknown` from `any`.
 *
 * The outer tuple hides this alias, which the declarations of a user could not import.
 */
export type InvariantHint<A, E, Services> = [
  [unknown, keyof Services] extends [Services, never] ? Effect.Effect<A, E, Advice> : unknown
][0]
