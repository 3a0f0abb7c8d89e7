/**
 * What the help desk needs to start without a provider: a scripted model, and a customer with two orders.
 */
import { ScriptedModel } from "@toolscope/agent"
import type { Prompt } from "effect/ai/Prompt"
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"

const answerTo = ({ content }: Prompt): ScriptedModel.Turn => {
  const said = JSON.stringify(content)
  if (said.includes("short reply")) {
    const euros = Number(/refundedEuros\D+(\d+)/.exec(said)?.[1])
    return euros > 0 ? `We are sorry, and have refunded ${euros} euros.` : "We have found nothing to refund."
  }
  const last = content.at(-1)!
  const order = /order (\d+)/i.exec(said)?.[1]
  if (last.role === "user" && order !== undefined) return [{ call: "refund", params: { order } }]
  const result = last.role === "tool" ? last.content.find((part) => part.type === "tool-result")?.result : undefined
  return JSON.stringify({ refundedEuros: typeof result === "number" ? result : 0 })
}

export const scriptedModel = ScriptedModel.layer(answerTo)

export const addSamples: Effect.Effect<void, SqlError, SqlClient> = Effect.gen(function* () {
  const sql = yield* SqlClient
  yield* sql`INSERT OR IGNORE INTO customers VALUES ('customer', 'customer-token', 0), ('reviewer', 'reviewer-token', 0)`
  yield* sql`INSERT OR IGNORE INTO reviewers VALUES ('reviewer')`
  yield* sql`INSERT OR IGNORE INTO orders VALUES (17, 'customer', 40, 0), (18, 'customer', 400, 0)`
})
