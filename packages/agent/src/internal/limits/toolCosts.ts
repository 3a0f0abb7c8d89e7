/**
 * `ToolCosts` owns what the attempts of tools owe to one quota client.
 *
 * - **Paid once, counted once.** A tool that asks a model directly may report that cost itself, so it pays the greater of the two amounts.
 * - **No tool waits for itself.** Its direct requests draw on its own hold, while that has room.
 */
import type { Budget } from "@toolscope/core"
import { sum } from "@toolscope/core/internal/shared/data"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Record from "effect/Record"
import type { QuotaHold, QuotaClient } from "./quotaClient.ts"

interface AttemptCosts {
  /** Present while the attempt has a hold. */
  held: Budget.Amounts | undefined
  reported: Budget.Amounts
  /** Includes the reservations of the running requests that draw on the hold. */
  ofModels: Budget.Amounts
  paid: Budget.Amounts
}

/** `unreported` stands in for a cost that the tool has not reported. */
const dueIn = ({ ofModels, paid, reported }: AttemptCosts, unit: string, unreported = 0): number =>
  Math.max(0, Math.max(reported[unit] ?? unreported, ofModels[unit] ?? 0) - (paid[unit] ?? 0))

export class ToolCosts {
  readonly quotaClient: QuotaClient
  private readonly costsOf = memoize((_attempt: object): AttemptCosts => ({
    held: undefined,
    reported: {},
    ofModels: {},
    paid: {}
  }))

  constructor(quotaClient: QuotaClient) {
    this.quotaClient = quotaClient
  }

  makeHoldForTool(attempt: object, most: Budget.Amounts): QuotaHold {
    const costs = this.costsOf(attempt)
    const { settle, take } = this.quotaClient.makeHold(most)
    costs.held = most
    return {
      take,
      settle: (cost) => {
        const due = this.each((unit) => dueIn(costs, unit, cost(unit, most[unit] ?? 0)))
        costs.held = undefined
        costs.paid = sum(costs.paid, due)
        settle((unit) => due[unit]!)
      }
    }
  }

  /** `attempt` is that of a tool that asks the model directly. */
  makeHoldForModel(attempt: object | undefined, most: Budget.Amounts): QuotaHold {
    if (attempt === undefined) return this.quotaClient.makeHold(most)
    const costs = this.costsOf(attempt)
    const hasRoom = (unit: string): boolean =>
      (costs.ofModels[unit] ?? 0) - (costs.paid[unit] ?? 0) + (most[unit] ?? 0) <= (costs.held?.[unit] ?? 0)
    const own = this.quotaClient.units.every(hasRoom) ? undefined : this.quotaClient.makeHold(most)
    const drawn = own === undefined ? most : {}
    costs.ofModels = sum(costs.ofModels, drawn)
    return {
      take: own?.take ?? Effect.void,
      settle: (cost) => {
        const amounts = this.each((unit) => cost(unit, most[unit] ?? 0))
        costs.ofModels = this.each((unit) => (costs.ofModels[unit] ?? 0) - (drawn[unit] ?? 0) + amounts[unit]!)
        if (own !== undefined) costs.paid = sum(costs.paid, amounts)
        own?.settle(cost)
        this.payUnheld(costs)
      }
    }
  }

  /** `total` is all that the attempt has cost so far. */
  report(attempt: object, total: Budget.Amounts): void {
    const costs = this.costsOf(attempt)
    costs.reported = { ...costs.reported, ...total }
    this.payUnheld(costs)
  }

  /** A tool may report a cost that it has not declared, or after its end. */
  private payUnheld(costs: AttemptCosts): void {
    if (costs.held !== undefined) return
    const due = this.each((unit) => dueIn(costs, unit))
    costs.paid = sum(costs.paid, due)
    this.quotaClient.pay((unit) => due[unit]!)
  }

  private each(amountOf: (unit: string) => number): Budget.Amounts {
    return Record.fromIterableWith(this.quotaClient.units, (unit) => [unit, amountOf(unit)])
  }
}
