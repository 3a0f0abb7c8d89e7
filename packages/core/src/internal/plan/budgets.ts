/**
 * Checks budgets, and the amounts that calls charge to them.
 */
import type * as Schema from "effect/Schema"
import type { Budget } from "../../Budget.ts"
import { toJsonPointer, isRecord } from "../data/json/json.ts"
import { type Faults, mustBe } from "./faults.ts"

const countLimitNames = ["calls", "attempts", "cohorts"] as const
const builtInLimitNames: ReadonlySet<string> = new Set([...countLimitNames, "wallClock"])

/** Returns what is wrong with amounts of named costs, or `undefined`. */
export const findAmountsProblem = (amounts: unknown): string | undefined => {
  if (!isRecord(amounts)) return mustBe("cost", "an object such as { usd: 0.02 }", amounts)
  for (const [name, amount] of Object.entries(amounts)) {
    if (builtInLimitNames.has(name)) return `${name} is reserved: Toolscope counts it itself`
    if (typeof amount !== "number" || !Number.isFinite(amount) || amount < 0)
      return mustBe(name, "a finite number of at least 0", amount)
  }
  return undefined
}

/** Returns the limits of a budget by name. */
export const checkBudget = (budget: Budget, faults: Faults): ReadonlyMap<string, number> => {
  const limits = new Map<string, number>()
  if (!isRecord(budget)) {
    faults.add("/budget", "BadShape", mustBe("budget", "an object", budget))
    return limits
  }
  for (const key of Object.keys(budget))
    if (!builtInLimitNames.has(key) && key !== "costs")
      faults.add(`/budget${toJsonPointer([key])}`, "BadShape", `unknown limit ${key}: put named costs into "costs"`)
  const setIfFinite = (name: string, value: number) => {
    if (value !== Infinity) limits.set(name, value)
  }
  for (const name of countLimitNames) {
    const value = budget[name]
    if (value !== undefined && faults.checkInteger(`/budget/${name}`, value, 0)) setIfFinite(name, value)
  }
  setIfFinite("wallClock", faults.readMillis("/budget/wallClock", budget.wallClock, Infinity))
  const { costs = {} } = budget
  if (!isRecord(costs)) faults.add("/budget/costs", "BadShape", mustBe("costs", "an object", costs))
  else
    for (const [name, value] of Object.entries(costs)) {
      const pointer = `/budget${toJsonPointer(["costs", name])}`
      if (builtInLimitNames.has(name))
        faults.add(pointer, "BadSetting", `${name} is reserved: write it beside "costs", not inside`)
      else if (typeof value === "number" && value >= 0) setIfFinite(name, value)
      else faults.add(pointer, "BadSetting", mustBe(name, "a number of at least 0", value))
    }
  return limits
}

/** Returns the budget that has these limits: the inverse of {@link checkBudget}. */
export const budgetFromLimits = (limits: ReadonlyMap<string, number>): { readonly [name: string]: Schema.Json } => {
  const entries = [...limits]
  const costs = entries.filter(([name]) => !builtInLimitNames.has(name))
  const builtInLimits = entries.filter(([name]) => builtInLimitNames.has(name))
  return { ...Object.fromEntries(builtInLimits), ...(costs.length === 0 ? {} : { costs: Object.fromEntries(costs) }) }
}

/** Refuses `tokens` in a budget that covers only the tools of somebody else's loop, because it looks like a cap on the model. */
export const findUncountedTokens = (budget: unknown): string | undefined => {
  const { costs } = Object(budget) as { readonly costs?: { readonly tokens?: number } }
  return Number.isFinite(costs?.tokens)
    ? "budget.costs.tokens would not count the model, because this budget covers only tools"
    : undefined
}
