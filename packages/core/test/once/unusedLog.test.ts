/**
 * A log alone does not let a tool with `once` run, and the user hears what else it needs.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"
import { Contract, Fanout, Log, Session, Tool } from "../../src/index.ts"

const Pay = Tool.make("pay", {
  parameters: Schema.Struct({ order: Schema.Int }),
  contract: Contract.once(["order"]),
  handler: () => Effect.succeed("paid")
})
const pay = Fanout.call(Pay, { order: 7 })

const warningsOf = async (effect: Effect.Effect<unknown, unknown>) => {
  const heard: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => heard.push(String(message)))])
  await Effect.runPromiseExit(Effect.provide(effect, logger))
  return heard
}

it("warns that the call needs a job or a conversation, if a log is provided", async () => {
  const heard = await warningsOf(Effect.provide(pay, Log.layerMemory))
  assert.lengthOf(heard, 1)
  assert.match(heard[0]!, /a log is provided, but "pay" runs outside a job or a named conversation/)
})

it("does not warn in a job, or without a log", async () => {
  assert.isEmpty(await warningsOf(Effect.provide(Session.resumable(pay, "request-1"), Log.layerMemory)))
  assert.isEmpty(await warningsOf(pay))
})
