/**
 * The services of one run.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"

export type AnyLayer = Layer.Layer<any, unknown, any>

/** Shares no service with the test around the sweep, which may have built the same Layer. The sweep keeps its own clock. */
export const buildFreshLayer = Effect.fnUntraced(function* (
  layer: AnyLayer,
  scope: Scope.Scope
): Effect.fn.Return<Context.Context<any>, unknown, any> {
  const services = yield* Layer.buildWithMemoMap(layer, Layer.makeMemoMapUnsafe(), scope)
  return Context.add(services, Clock.Clock, yield* Clock.Clock)
})
