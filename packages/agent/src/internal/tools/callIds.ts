/**
 * Carries the ids that a provider gave to the calls of a plan.
 */
import { Telemetry } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

/** The provider's ids of the calls of a plan, by their paths. */
export const CallIds: Context.Reference<ReadonlyMap<string, string>> = Context.Reference<ReadonlyMap<string, string>>(
  "@toolscope/agent/CallIds",
  { defaultValue: () => new Map() }
)

/** Puts the provider's id on the span of each call of `fanout`. */
export const withCallIds = <A, E, R>(
  ids: ReadonlyMap<string, string>,
  fanout: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  Effect.provideService(fanout, Telemetry.DescribeCall, (call) => {
    const id = ids.get(call)
    return { attributes: id === undefined ? {} : { "gen_ai.tool.call.id": id } }
  })
