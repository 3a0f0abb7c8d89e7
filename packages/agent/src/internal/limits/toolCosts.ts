/**
 * `ToolCosts` owns what the attempts of tools owe to one quota client.
 *
 * - **Paid once, counted once.** A tool that asks a model directly may report that cost itself, so it pays the greater of the two amounts.
 * - **No tool waits for itself.** Its direct requests draw on its own hold, while that has room.
 */
import type { Budget } from "@toolscope/core"
import { sumAmounts } from "@toolscope/core/internal/shared/data"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Record from "effect/Record"
import type { CostRange, QuotaHold, QuotaClient } from "./quotaClient.ts"

interface AttemptCosts {
  /** The amounts of the attempt's hold, while it has one. */
  held: Budget.Amounts | undefined
  reported: Budget.Amounts
  /** The cost of the tool's direct model requests, including the reservations of running ones that draw on the hold. */
  modelCosts: Budget.Amounts
  paid: Budget.Amounts
}

/** The amount that the attempt still owes in one unit. `unreported` stands in for a cost that the tool has not reported. */
const amountDue = ({ modelCosts, paid, reported }: AttemptCosts, unit: string, unreported = 0): number =>
  Math.max(0, Math.max(reported[unit] ?? unreported, modelCosts[unit] ?? 0) - (paid[unit] ?? 0))

export class ToolCosts {
  readonly quotaClient: QuotaClient
  private readonly getAttemptCosts = memoize((_attempt: object): AttemptCosts => ({
    held: undefined,
    reported: {},
    modelCosts: {},
    paid: {}
  }))

  constructor(quotaClient: QuotaClient) {
    this.quotaClient = quotaClient
  }

  makeHoldForTool(attempt: object, maxCost: Budget.Amounts): QuotaHold {
    const costs = this.getAttemptCosts(attempt)
    const { settle, take } = this.quotaClient.makeHold({ maxCost })
    costs.held = maxCost
    return {
      take,
      settle: (cost) => {
        const due = this.mapUnits((unit) => amountDue(costs, unit, cost(unit, maxCost[unit] ?? 0)))
        costs.held = undefined
        costs.paid = sumAmounts(costs.paid, due)
        settle((unit) => due[unit]!)
      }
    }
  }

  /** `attempt` is that of a tool that asks the model directly. */
  makeHoldForModel(attempt: object | undefined, costRange: CostRange): QuotaHold {
    if (attempt === undefined) return this.quotaClient.makeHold(costRange)
    const { maxCost } = costRange
    const costs = this.getAttemptCosts(attempt)
    const fitsToolHold = (unit: string): boolean =>
      (costs.modelCosts[unit] ?? 0) - (costs.paid[unit] ?? 0) + (maxCost[unit] ?? 0) <= (costs.held?.[unit] ?? 0)
    const separateHold = this.quotaClient.units.every(fitsToolHold) ? undefined : this.quotaClient.makeHold(costRange)
    const drawnFromToolHold = separateHold === undefined ? maxCost : {}
    costs.modelCosts = sumAmounts(costs.modelCosts, drawnFromToolHold)
    return {
      take: separateHold?.take ?? Effect.void,
      settle: (cost) => {
        const amounts = this.mapUnits((unit) => cost(unit, maxCost[unit] ?? 0))
        costs.modelCosts = this.mapUnits(
          (unit) => (costs.modelCosts[unit] ?? 0) - (drawnFromToolHold[unit] ?? 0) + amounts[unit]!
        )
        if (separateHold !== undefined) costs.paid = sumAmounts(costs.paid, amounts)
        separateHold?.settle(cost)
        this.payIfWithoutHold(costs)
      }
    }
  }

  /** `total` is all that the attempt has cost so far. */
  report(attempt: object, total: Budget.Amounts): void {
    const costs = this.getAttemptCosts(attempt)
    costs.reported = { ...costs.reported, ...total }
    this.payIfWithoutHold(costs)
  }

  /**
   * Pays at once what an attempt without a hold owes. A tool may report a cost that it has not declared, or after its
   * end.
   */
  private payIfWithoutHold(costs: AttemptCosts): void {
    if (costs.held !== undefined) return
    const due = this.mapUnits((unit) => amountDue(costs, unit))
    costs.paid = sumAmounts(costs.paid, due)
    this.quotaClient.payUnreserved((unit) => due[unit]!)
  }

  private mapUnits(amountOf: (unit: string) => number): Budget.Amounts {
    return Record.fromIterableWith(this.quotaClient.units, (unit) => [unit, amountOf(unit)])
  }
}
