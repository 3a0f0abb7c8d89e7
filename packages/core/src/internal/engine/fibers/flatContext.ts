/** Keeps the Effect context of a run cheap to extend. */
import * as Context from "effect/Context"

/**
 * Effect stacks up to eight added services on a context, and copies all services when it adds the ninth. Each attempt
 * adds two, so a nearly full stack would cost one copy per call. We flatten the context once, unless the plan is small.
 */
export const flattenForLargePlan = (nodeCount: number, services: Context.Context<never>): Context.Context<never> =>
  nodeCount > 8 ? Context.omit()(services) : services
