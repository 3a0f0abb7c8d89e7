/**
 * The budget that a chat shares with its background calls, whose sessions cannot reach the chat's account.
 *
 * The chat pays a call's declared cost when it starts the call, and the call may use what the chat has left at that moment.
 * When the call has ended, the difference changes the chat's limits. Its log stays as it is, so a replay needs no new input.
 *
 * `paid` is the amount that the chat has paid for a call in advance. `cohorts` is the count of a session's fan-outs.
 */
import type { Budget } from "@toolscope/core"
import * as Record from "effect/Record"
import * as Struct from "effect/Struct"

/** Leaves out time and fan-outs, which belong to one session. */
const sharedUsage = (usage: Budget.Usage): Budget.Usage => Struct.omit(usage, ["wallClock", "cohorts"])

const limitsOf = ({ attempts, calls, costs }: Budget.Budget): Budget.Amounts => ({
  ...costs,
  ...(calls === undefined ? {} : { calls }),
  ...(attempts === undefined ? {} : { attempts })
})

export const budgetFromLimits = (limits: Budget.Amounts): Budget.Budget => ({
  ...Struct.pick(limits, ["calls", "attempts"]),
  costs: Struct.omit(limits, ["calls", "attempts"])
})

/** The budget without the amounts that background calls have spent beyond what the chat paid. They may be negative. */
export const subtractSpent = (budget: Budget.Budget, extras: ReadonlyArray<Budget.Amounts>): Budget.Budget => {
  const subtractExtras = (limit: number, name: string) =>
    extras.reduce((remaining, extra) => remaining - (extra[name] ?? 0), limit)
  return {
    ...budget,
    ...budgetFromLimits(Record.map(limitsOf(budget), (limit, name) => Math.max(0, subtractExtras(limit, name))))
  }
}

/** The limits of a new background call, for which the chat has reserved `paid`. */
export const limitsForNewCall = (budget: Budget.Budget, usage: Budget.Usage, paid: Budget.Amounts): Budget.Amounts => {
  const limits = limitsOf(budget)
  return Record.map(
    sharedUsage(usage),
    ({ limit, reserved, used }, name) => Math.max(0, (limits[name] ?? limit) - used - reserved) + (paid[name] ?? 0)
  )
}

/** The amounts that a background call has used beyond `paid`. */
export const usageBeyondPaid = (usage: Budget.Usage, paid: Budget.Amounts): Budget.Amounts =>
  Record.map(sharedUsage(usage), ({ reserved, used }, name) => used + reserved - (paid[name] ?? 0))
