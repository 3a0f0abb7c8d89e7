/**
 * The type of the option `quota`.
 */
import type { Budget } from "@toolscope/core"

/**
 * A budget that lives in the log. All executions, chats and processes that name the same `id` share it.
 *
 * A quota covers agents, sub-agents, summaries, tools with a `cost`, background calls and direct calls of
 * `LanguageModel`, including those in a chat's `instructions` and `services`. A replay is free. If a tool calls a
 * provider's own SDK, give that tool a `cost`.
 *
 * | the call | is charged |
 * | --- | --- |
 * | ends, and reports its cost | that cost |
 * | is rejected by the provider, or loses its connection before the first byte | nothing |
 * | is stopped, times out, breaks off, reports no tokens, or has a `charge` that fails | at least its reservation, because the provider may bill it in full |
 * | loses its process | its reservation, which stays under `reserved` for good. To make up for it, raise the limit, or use a new id |
 *
 * A model request reserves the model's `ceiling`. A model without a ceiling inherits the one in the agent's `model`
 * or in `modelSettings`, so give a more expensive model its own. A remainder that is smaller than the ceiling is
 * never spent.
 *
 * Without any ceiling, a request reserves the price of its estimated input and of its output limit. That limit is the
 * `maxOutputTokens` of an AI SDK model plus Claude's budget for thoughts, or else 4,096 tokens. If the quota has less
 * left, but enough for 4,096 output tokens, the request reserves the rest and runs alone. A request that costs more
 * than its reservation can exceed the quota. A request that is stopped or reports no usage costs an estimate with
 * 4,096 output tokens, or with its limit if that is lower.
 *
 * To count model requests, give the model `ceiling: { requests: 1 }` and `charge: () => ({ requests: 1 })`.
 *
 * If a worker runs for months, call `Agent.withLimits` for each item. Otherwise the worker keeps charging the quota
 * of its first month.
 *
 * Quotas work on PostgreSQL, SQLite and the memory log, but not on a `Log` of your own. Each paid call waits for one
 * more SQL statement, and calls that share an id queue on one row.
 *
 * If running calls have reserved all that is left, a new call waits for them. It gives up 30 seconds after the latest
 * reservation, and `LimitExceeded` then has the field `reserved`.
 *
 * A model request that a quota refuses uses up no `calls`, `attempts` or `cohorts` of a budget. In `createChats`, `prepareStep` runs only
 * if the quota can pay for the chat's own model. A call that ends while the log is down is charged once the log is back, if its process still runs.
 *
 * With the option `quota`, `Agent.withLimits` and the chat service create the tables `toolscope_quotas` and
 * `toolscope_quotas_migrations` when they start. If your application's database role cannot create tables, start once under one
 * that can. Then grant your role access to both.
 *
 * Deleting a session leaves its quotas. Delete those of past periods by the column `id`, which is not encrypted. The other
 * columns are private.
 *
 * @example
 * Each user may run two searches a day, and then gets 429:
 *
 * ```ts
 * import { Agent, ScriptedModel } from "@toolscope/agent"
 * import { Contract, Log, Tool } from "@toolscope/core"
 * import { Effect } from "effect"
 *
 * const Search = Tool.make("search", { contract: Contract.readOnly, cost: { searches: 1 }, handler: () => Effect.succeed("tea") })
 * const model = Agent.priced(ScriptedModel.byPlace([[{ call: "search" }], "Found."]), { charge: () => ({ searches: 0 }) })
 * const quota = { id: "ada/2027-01-04", costs: { searches: 2 } }
 *
 * const route = Effect.gen(function* () {
 *   const { limit, reserved, used } = (yield* Agent.quotaUsage(quota))["searches"]!
 *   if (used + reserved >= limit) return 429
 *   yield* Agent.make("scout", { tools: [Search] }).run("Find tea").pipe(Agent.withLimits({ quota }))
 *   return 200
 * })
 * console.log(await Effect.runPromise(Effect.provide(Effect.all([route, route, route]), [model, Log.layerMemory]))) // => [ 200, 200, 429 ]
 * ```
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
