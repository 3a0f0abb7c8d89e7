/** Checks budgets, and the amounts that calls charge to them. */
import type * as Schema from "effect/Schema"
import type { Budget } from "../../Budget.ts"
import { fromPath, isRecord } from "../data/json/json.ts"
import { type Faults, mustBe } from "./faults.ts"

const counts = ["calls", "attempts", "cohorts"] as const
const names: ReadonlySet<string> = new Set([...counts, "wallClock"])

/** Returns what is wrong with amounts of named costs, or `undefined`. */
export const wrongAmounts = (amounts: unknown): string | undefined => {
  if (!isRecord(amounts)) return mustBe("cost", "an object such as { usd: 0.02 }", amounts)
  for (const [name, amount] of Object.entries(amounts)) {
    if (names.has(name)) return `${name} is reserved: Toolscope counts it itself`
    if (typeof amount !== "number" || !Number.isFinite(amount) || amount < 0)
      return mustBe(name, "a finite number of at least 0", amount)
  }
  return undefined
}

/** Returns the limits of a budget by name. */
export const limitsOfBudget = (budget: Budget, faults: Faults): ReadonlyMap<string, number> => {
  const limits = new Map<string, number>()
  if (!isRecord(budget)) {
    faults.add("/budget", "BadShape", mustBe("budget", "an object", budget))
    return limits
  }
  for (const key of Object.keys(budget))
    if (!names.has(key) && key !== "costs")
      faults.add(`/budget${fromPath([key])}`, "BadShape", `unknown limit ${key}: put named costs into "costs"`)
  const set = (name: string, value: number) => {
    if (value !== Infinity) limits.set(name, value)
  }
  for (const name of counts) {
    const value = budget[name]
    if (value !== undefined && faults.whole(`/budget/${name}`, value, 0)) set(name, value)
  }
  set("wallClock", faults.millis("/budget/wallClock", budget.wallClock, Infinity))
  const { costs = {} } = budget
  if (!isRecord(costs)) faults.add("/budget/costs", "BadShape", mustBe("costs", "an object", costs))
  else
    for (const [name, value] of Object.entries(costs)) {
      const pointer = `/budget${fromPath(["costs", name])}`
      if (names.has(name)) faults.add(pointer, "BadSetting", `${name} is reserved: write it beside "costs", not inside`)
      else if (typeof value === "number" && value >= 0) set(name, value)
      else faults.add(pointer, "BadSetting", mustBe(name, "a number of at least 0", value))
    }
  return limits
}

/** Returns the budget that has these limits: the inverse of {@link limitsOfBudget}. */
export const budgetWith = (limits: ReadonlyMap<string, number>): { readonly [name: string]: Schema.Json } => {
  const entries = [...limits]
  const costs = entries.filter(([name]) => !names.has(name))
  const counted = entries.filter(([name]) => names.has(name))
  return { ...Object.fromEntries(counted), ...(costs.length === 0 ? {} : { costs: Object.fromEntries(costs) }) }
}
