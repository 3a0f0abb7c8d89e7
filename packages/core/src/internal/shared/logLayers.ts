/**
 * Opens the log of a layer, for the entries that work without Effect.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { Current, type Log, LogError, Unavailable } from "../../Log.ts"

/** `callerName` names the function that was given the layer. */
export const buildLog = Effect.fnUntraced(function* (
  callerName: string,
  layer: unknown
): Effect.fn.Return<Log, LogError, Scope.Scope> {
  const built = Layer.build((Layer.isLayer(layer) ? layer : Layer.empty) as Layer.Layer<never, unknown>)
  const services = yield* Effect.mapError(built, (cause) =>
    cause instanceof LogError ? cause : new LogError({ reason: new Unavailable({ cause }) })
  )
  const missingLogMessage = `${callerName}: pass a layer that provides Log.Current, such as PostgresLog.layer(url)`
  return Context.getOrUndefined(services, Current) ?? (yield* Effect.die(new TypeError(missingLogMessage)))
})
