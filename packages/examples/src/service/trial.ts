/**
 * Lets the help desk start without a provider, with a scripted model, a mailer that prints, and a customer with two orders.
 */
import { ScriptedModel } from "@toolscope/agent"
import type { Prompt } from "effect/ai/Prompt"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import { Mailer } from "./mailer.ts"

const answerTo = ({ content }: Prompt): ScriptedModel.Turn => {
  const said = JSON.stringify(content)
  if (said.includes("short reply")) {
    const euros = Number(/refundedEuros\D+(\d+)/.exec(said)?.[1])
    return euros > 0 ? `We are sorry, and have refunded ${euros} euros.` : "We have refunded nothing."
  }
  if (content.at(-1)?.role === "user") return [{ call: "orders" }]
  const order = /order (\d+)/i.exec(said)?.[1]
  return JSON.stringify({ damagedOrder: order === undefined ? null : Number(order) })
}

export const scriptedModel = ScriptedModel.layer(answerTo)

export const printingMailer: Layer.Layer<Mailer> = Layer.succeed(Mailer, {
  send: ({ text, to }) => Effect.log(`mail to ${to}: ${text}`)
})

export const addSamples: Effect.Effect<void, SqlError, SqlClient> = Effect.gen(function* () {
  const sql = yield* SqlClient
  yield* sql`INSERT INTO customers VALUES ('customer', 'customer-token', 0), ('reviewer', 'reviewer-token', 0),
    ('ratings', 'ratings-token', 0) ON CONFLICT DO NOTHING`
  yield* sql`INSERT INTO reviewers VALUES ('reviewer') ON CONFLICT DO NOTHING`
  yield* sql`INSERT INTO orders VALUES (17, 'customer', 40, 0), (18, 'customer', 400, 0) ON CONFLICT DO NOTHING`
})
