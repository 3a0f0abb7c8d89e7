/**
 * Reads the flags `--budget NAME=AMOUNT` of `toolscope agent`. Pure.
 */
import type { Budget } from "@toolscope/core"
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { durationOf } from "../args/time.ts"

const readLimit = (text: string): Budget.Budget | undefined => {
  const [, name, amount = ""] = /^(tokens|calls|time)=(.+)$/.exec(text) ?? []
  if (name === "time") {
    const wallClock = Option.match(durationOf(amount), { onNone: () => NaN, onSome: Duration.toMillis })
    return Number.isFinite(wallClock) && wallClock > 0 ? { wallClock } : undefined
  }
  if (!/^[1-9]\d{0,14}$/.test(amount)) return undefined
  return name === "calls" ? { calls: Number(amount) } : { costs: { tokens: Number(amount) } }
}

/** Fails with what to write. Of two limits with one name, the last counts. */
export const readBudget = (limits: ReadonlyArray<string>): Result.Result<Budget.Budget | undefined, string> => {
  let budget: Budget.Budget | undefined
  for (const text of limits) {
    const limit = readLimit(text)
    if (limit === undefined)
      return Result.fail(`--budget ${JSON.stringify(text)} is no limit: write tokens=50000, calls=30 or time=10m`)
    budget = { ...budget, ...limit }
  }
  return Result.succeed(budget)
}
