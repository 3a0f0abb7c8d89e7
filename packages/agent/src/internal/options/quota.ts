/**
 * The type of the option `quota`.
 */
import type { Budget } from "@toolscope/core"

/**
 * A budget that lives in the log. All executions, chats and processes that name the same `id` share it.
 *
 * If running calls have reserved all that is left, a new call waits for them. It gives up 30 seconds after the latest
 * reservation, and `LimitExceeded` then has the field `reserved`.
 *
 * With the option `quota`, `Agent.withLimits` and the chat service create the tables `toolscope_quotas` and
 * `toolscope_quotas_migrations` when they start. If your application's database role cannot create tables, start once under one
 * that can. Then grant your role access to both.
 *
 * Deleting a session leaves its quotas. Delete those of past periods by the column `id`, which is not encrypted. The other
 * columns are private.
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
