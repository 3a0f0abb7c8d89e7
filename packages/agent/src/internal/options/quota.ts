/**
 * The type of the option `quota`.
 */
import type { Budget } from "@toolscope/core"

/**
 * A budget that lives in the log. All executions, chats and processes that name the same `id` share it.
 *
 * @since 0.10.0
 */
export interface Quota {
  /** Names who pays, and for which period, such as `"ada/2027-01"`. A new id starts at zero. Up to 200 characters. */
  readonly id: string
  /** The most that models and tools may cost, such as `{ usd: 20 }`. Only these units are counted. */
  readonly costs: Budget.Amounts
}

export type Quotas = Quota | ReadonlyArray<Quota>
