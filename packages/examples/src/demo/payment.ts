/**
 * A story of the demo: a bank takes a payment and drops the connection, and a scripted model tries again.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { CallError, Contract, Log, Refusal, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { say } from "./say.ts"

const pay = [{ call: "pay", params: { order: "1042" } }]
const model = ScriptedModel.layer([pay, pay, "The payment may have gone through. Please check your statement."])

const print = (event: Agent.Event): void => {
  if (event._tag === "Called") say("model", event.turn === 1 ? "calls pay for order 1042" : "calls pay again")
  if (event._tag === "Ended" && event.end._tag === "Answered") say("model", event.end.text)
  if (event._tag !== "Settled") return
  const { effects, outcome } = event.call
  if (effects.some(({ state }) => state === "unknown")) say("Toolscope", "tells the model that it may have paid")
  if (
    outcome._tag === "Failed" &&
    CallError.isCallError(outcome.error) &&
    outcome.error.reason._tag === "RepeatRefused"
  )
    say("Toolscope", "blocks the duplicate")
}

/** Returns how many payments the bank has counted. */
export const showLostPayment = async (): Promise<number> => {
  let payments = 0
  const bank = createServer((_, response) => {
    say("bank", `takes payment ${++payments}, and the connection breaks before its response`)
    response.destroy()
  })
  await once(bank.listen(0, "127.0.0.1"), "listening")
  const url = `http://127.0.0.1:${(bank.address() as AddressInfo).port}`
  const Pay = Tool.fromPromise("pay", {
    parameters: Schema.Struct({ order: Schema.String.check(Schema.isPattern(/^[1-9]\d*$/u)) }),
    contract: Contract.once(["order"]),
    execute: async ({ order }) => {
      const response = await fetch(`${url}/pay/${order}`, { method: "POST" })
      const body = await response.text()
      if (body === "card_declined") throw new Refusal("The card was declined")
      if (!response.ok) throw Object.assign(new Error(body), { status: response.status })
    }
  })

  console.log("\n2. An agent pays an order over HTTP. Its model is a script that retries after an error.\n")
  await Agent.stream({ prompt: "Pay order 1042", tools: [Pay] }).pipe(
    Stream.runForEach((event) => Effect.sync(() => print(event))),
    Session.resumable("order-1042"),
    Effect.provide([model, Log.layerMemory, Logger.layer([])]),
    Effect.ensuring(Effect.sync(() => bank.close())),
    Effect.runPromise
  )
  say("bank", `has counted ${payments} payment`)
  return payments
}
