/**
 * Two agents answer a ticket: a clerk, who may refund the orders of the current user, and a writer.
 */
import { Agent } from "@toolscope/agent"
import { Attempt, type Authorize, Contract, Tool } from "@toolscope/core"
import type { LanguageModel } from "effect/ai/LanguageModel"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import * as Stream from "effect/Stream"
import { CurrentUser } from "./api.ts"

class NotRefundable extends Schema.TaggedError<NotRefundable>()("NotRefundable", {}) {}

const refund = Effect.fn(function* (order: string) {
  const [sql, user] = [yield* SqlClient, yield* CurrentUser]
  // After a crash, the call runs again with the same idempotency key, and finds its refund here.
  const { requestId } = yield* Attempt.current
  const [earlier] = yield* sql<{ readonly euros: number }>`SELECT euros FROM refunds WHERE request_id = ${requestId}`
  if (earlier !== undefined) return earlier.euros
  const [found] = yield* sql<{ readonly euros: number }>`
    UPDATE orders SET refunded = 1 WHERE id = ${order} AND customer = ${user.id} AND refunded = 0 RETURNING euros`
  if (found === undefined) return yield* new NotRefundable()
  yield* sql`UPDATE customers SET credit = credit + ${found.euros} WHERE id = ${user.id}`
  yield* sql`INSERT INTO refunds VALUES (${requestId}, ${found.euros})`
  return found.euros
})

// An order has one spelling, so that "017" cannot count as another order than "17".
const Order = Schema.Struct({ order: Schema.String.check(Schema.isPattern(/^[1-9]\d*$/)) })

const Refund = Tool.make("refund", {
  description: "Refunds an order of this customer, and returns the euros",
  parameters: Order,
  success: Schema.Int,
  failure: NotRefundable,
  contract: Contract.once(["order"], { repeat: "keyed", keyLasts: Infinity, failure: { NotRefundable: "nothing" } }),
  // the transaction ends inside the handler, so the log says "committed" only after the database has
  handler: ({ order }) =>
    SqlClient.use((sql) => sql.withTransaction(refund(order))).pipe(Effect.catchTag("SqlError", Effect.die))
})

const tools: Tool.List<CurrentUser | SqlClient> = [Refund]

const authorize: Authorize.Rule<CurrentUser | SqlClient> = Effect.fn(function* ({ params }) {
  const [sql, user] = [yield* SqlClient, yield* CurrentUser]
  const { order } = yield* Schema.decodeUnknownEffect(Order)(params)
  const [large] = yield* sql`SELECT id FROM orders WHERE id = ${order} AND customer = ${user.id} AND euros > 100`
  return large === undefined ? "allow" : { decision: "ask", approver: "reviewer", reason: "Over 100 euros." }
})

const Settlement = Schema.Struct({ refundedEuros: Schema.Int })

const Clerk = Agent.make("clerk", {
  instructions: "Refund an order if it arrived damaged.",
  tools,
  authorize,
  output: Settlement
})

const Writer = Agent.make("writer", {
  instructions: CurrentUser.useSync(({ id }) => `Write a short reply to the ticket of ${id}.`),
  input: Schema.Struct({ ticket: Schema.String, ...Settlement.fields })
})

export const replyTo = Effect.fn(function* (
  ticket: string,
  onText?: (delta: string) => void
): Effect.fn.Return<string, Agent.Failure, CurrentUser | LanguageModel | SqlClient> {
  const input = { ticket, ...(yield* Clerk.run(ticket)) }
  if (onText === undefined) return yield* Writer.run(input)
  return yield* Writer.stream(input).pipe(
    Stream.tap((event) => (event._tag === "Text" ? Effect.sync(() => onText(event.delta)) : Effect.void)),
    Stream.runFold(
      () => "",
      (reply, event) => (event._tag === "Output" ? event.output : reply)
    )
  )
})
