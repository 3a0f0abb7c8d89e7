/**
 * Two agents answer a ticket: a clerk, who may refund the orders of the current user, and a writer.
 */
import { Agent } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import type { LanguageModel } from "effect/ai/LanguageModel"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import { CurrentUser } from "./api.ts"

class NotRefundable extends Schema.TaggedError<NotRefundable>()("NotRefundable", {}) {}

const refund = Effect.fn(function* (order: number) {
  const [sql, user] = [yield* SqlClient, yield* CurrentUser]
  const [found] = yield* sql<{ readonly euros: number }>`
    UPDATE orders SET refunded = 1 WHERE id = ${order} AND customer = ${user.id} AND refunded = 0 RETURNING euros`
  if (found === undefined) return yield* new NotRefundable()
  yield* sql`UPDATE customers SET credit = credit + ${found.euros} WHERE id = ${user.id}`
  return found.euros
})

const Refund = Tool.make("refund", {
  description: "Refunds an order of this customer, and returns the euros",
  parameters: Schema.Struct({ order: Schema.Int }),
  success: Schema.Int,
  failure: NotRefundable,
  contract: Contract.make({ effect: "mutating", failure: { NotRefundable: "nothing" } }),
  // the transaction ends inside the handler, so the log says "committed" only after the database has
  handler: ({ order }) =>
    SqlClient.use((sql) => sql.withTransaction(refund(order))).pipe(Effect.catchTag("SqlError", Effect.die))
})

const tools: Tool.List<CurrentUser | SqlClient> = [Refund]

const Settlement = Schema.Struct({ refundedEuros: Schema.Int })

const Clerk = Agent.make("clerk", { instructions: "Refund an order if it arrived damaged.", tools, output: Settlement })

const Writer = Agent.make("writer", {
  instructions: "Write a short reply to the ticket.",
  input: Schema.Struct({ ticket: Schema.String, ...Settlement.fields })
})

export const replyTo = (
  ticket: string
): Effect.Effect<string, Agent.Failure, CurrentUser | LanguageModel | SqlClient> =>
  Effect.flatMap(Clerk.run(ticket), (settlement) => Writer.run({ ticket, ...settlement }))
