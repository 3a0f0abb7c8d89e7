/**
 * Pays the bill of each request to a provider.
 *
 * - **No request is free** unless its provider has refused it: see `bill.ts`.
 */
import { Attempt } from "@toolscope/core"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import { addToTally } from "@toolscope/core/internal/shared/tally"
import * as Effect from "effect/Effect"
import { listLimitedUnits, payLines } from "../limits/admit.ts"
import { Lines } from "../limits/line.ts"
import { type Bill, billOf, type Price, type Receipt } from "./bill.ts"

const aboutZero = "the model reports a usage of zero, so the budget counts an estimate, which misses hidden thoughts"
const aboutNoUsage =
  "the model reports no usage, so Agent.withLimits counts its ceiling, or a higher estimate, which misses hidden thoughts. For createOpenAICompatible, set includeUsage"

/** `attempt` is that of a tool that has asked the model directly. */
export const payLimits = Effect.fnUntraced(function* (
  { ending, ofLimits }: Bill,
  attempt?: object
): Effect.fn.Return<void> {
  if (ofLimits === undefined) return
  const hasBudget = listLimitedUnits(yield* Lines).length > 0
  if (hasBudget && ending === "zero") warnOnce(aboutZero)
  if (hasBudget && ending === "unmeasured") warnOnce(aboutNoUsage)
  yield* payLines(ofLimits, attempt)
})

export interface Payer extends Price {
  /** Whether the session limits a cost. */
  readonly hasBudget: () => boolean
}

const payAll = Effect.fnUntraced(function* (bill: Bill, { hasBudget }: Payer): Effect.fn.Return<void> {
  const { ending, ofSession, tokens } = bill
  if (ending === "zero" && hasBudget()) warnOnce(aboutZero)
  if (tokens !== undefined) yield* addToTally({ input: tokens.inputTokens, output: tokens.outputTokens })
  if (ofSession !== undefined) yield* Attempt.spend(ofSession)
  yield* payLimits(bill)
})

/** Charges an agent's request to the current attempt, and to the limits around it. `ask` must pass every part to `receipt`. */
export const charged = <A, E, R>(payer: Payer, receipt: Receipt, ask: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.onExit(ask, (exit) => payAll(billOf(payer, receipt, exit), payer))
