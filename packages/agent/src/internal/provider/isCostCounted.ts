import * as Context from "effect/Context"

/**
 * Whether the code around a request to a provider already charges its cost to the budgets, so that `Agent.withLimits`
 * must not count it again.
 */
export const IsCostCounted: Context.Reference<boolean> = Context.Reference<boolean>("@toolscope/agent/IsPaid", {
  defaultValue: () => false
})
