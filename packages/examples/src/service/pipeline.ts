/**
 * A clerk decides about a ticket, the code refunds, a writer drafts the reply, and the code mails it.
 * The agents only read, because a write waits for its service only if the code has made it.
 */
import { Agent } from "@toolscope/agent"
import { Attempt, Contract, Fanout, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import { SqlError } from "effect/sql/SqlError"
import { CurrentUser } from "./api.ts"
import { Mail, MailError, Mailer } from "./mailer.ts"

class NotRefundable extends Schema.TaggedError<NotRefundable>()("NotRefundable", {
  order: Schema.Int,
  euros: Schema.Int
}) {}

const refund = Effect.fn(function* (order: number, euros: number) {
  const [sql, user] = [yield* SqlClient, yield* CurrentUser]
  // After a crash, the call runs again with the same idempotency key, and finds its refund here.
  const { requestId } = yield* Attempt.current
  const [earlier] = yield* sql<{ readonly euros: number }>`SELECT euros FROM refunds WHERE request_id = ${requestId}`
  if (earlier !== undefined) return earlier.euros
  // a reviewer may have changed the amount, but never beyond the price
  const [found] = yield* sql`UPDATE orders SET refunded = 1
    WHERE id = ${order} AND customer = ${user.id} AND refunded = 0 AND ${euros} BETWEEN 1 AND euros RETURNING id`
  if (found === undefined) return yield* new NotRefundable({ order, euros })
  yield* sql`UPDATE customers SET credit = credit + ${euros} WHERE id = ${user.id}`
  yield* sql`INSERT INTO refunds VALUES (${requestId}, ${euros})`
  return euros
})

const Order = Schema.Struct({ order: Schema.Int, euros: Schema.Int })

const ListOrders = Tool.make("orders", {
  description: "Lists the orders of this customer that can be refunded",
  success: Schema.Array(Order),
  failure: SqlError,
  contract: Contract.readOnly,
  handler: Effect.fn(function* () {
    const [sql, user] = [yield* SqlClient, yield* CurrentUser]
    return yield* sql<typeof Order.Type>`
      SELECT id AS "order", euros FROM orders WHERE customer = ${user.id} AND refunded = 0`
  })
})

const Refund = Tool.make("refund", {
  parameters: Order,
  success: Schema.Int,
  failure: Schema.Union([NotRefundable, SqlError]),
  contract: Contract.once(["order"], { repeat: "keyed", keyLasts: Infinity, failure: { NotRefundable: "nothing" } }),
  approval: ({ euros }) => euros > 100,
  approver: "reviewer",
  // the transaction ends inside the handler, so the log says "committed" only after the database has
  handler: ({ euros, order }) => SqlClient.use((sql) => sql.withTransaction(refund(order, euros)))
})

export const SendMail = Tool.make("mail", {
  parameters: Mail,
  success: Schema.Void,
  failure: MailError,
  contract: Contract.request(),
  handler: (mail) => Mailer.use((mailer) => mailer.send(mail))
})

const Clerk = Agent.make("clerk", {
  instructions: "Name the order that has arrived damaged, if there is one.",
  tools: [ListOrders],
  output: Schema.Struct({ damagedOrder: Schema.NullOr(Schema.Int) }),
  outputRetries: 2
})

const Writer = Agent.make("writer", {
  instructions: CurrentUser.useSync(({ id }) => `Write a short reply to the ticket of ${id}.`),
  input: Schema.Struct({ ticket: Schema.String, refundedEuros: Schema.Int })
})

/** Returns the refunded euros. The customer's own orders or a reviewer decide the amount, whatever the model has said. */
const refundIfAllowed = Effect.fn(
  function* (damagedOrder: number) {
    const order = (yield* Fanout.call(ListOrders)).find(({ order }) => order === damagedOrder)
    return order === undefined ? 0 : yield* Fanout.call(Refund, order)
  },
  Effect.catchTag("NotRefundable", () => Effect.succeed(0)),
  Effect.catch((error) => (Fanout.reasonOf(error)?._tag === "Denied" ? Effect.succeed(0) : Effect.fail(error)))
)

export const replyTo = Effect.fn(function* (ticket: string) {
  const { damagedOrder } = yield* Clerk.run(ticket)
  const refundedEuros = damagedOrder === null ? 0 : yield* refundIfAllowed(damagedOrder)
  const text = yield* Writer.run({ ticket, refundedEuros })
  yield* Fanout.call(SendMail, { to: (yield* CurrentUser).id, text })
  return text
})
