/**
 * A deploy adds a field to the output of an agent whose job has finished.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { Effect, Logger, Schema } from "effect"

const Post = Tool.make("post", { contract: Contract.request(), handler: () => Effect.void })
const before = { output: Schema.Struct({ cents: Schema.Int }), answer: '{"cents":7}' }
const after = {
  output: Schema.Struct({ cents: Schema.Int, currency: Schema.String }),
  answer: '{"cents":7,"currency":"EUR"}'
}

type Shape = (read: Effect.Effect<unknown, unknown, any>) => Effect.Effect<unknown, unknown, any>

const night = async (log: Log.Log, shape: Shape, { answer, output }: typeof before | typeof after) => {
  const warnings: Array<string> = []
  const model = ScriptedModel.make([answer])
  const began = Date.now()
  const job = shape(Agent.make("reader", { output, outputRetries: 1 }).run("Invoice 7")).pipe(
    Session.resumable("invoice"),
    Effect.match({ onSuccess: () => "done", onFailure: (error) => (error as Error).message }),
    Effect.provideService(Log.Current, log),
    Effect.provide([model.layer, Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))])])
  )
  const end = await Effect.runPromise(job as Effect.Effect<string>)
  return { end, requests: model.prompts().length, millis: Date.now() - began, warnings }
}

it("a job with later calls fails at once and unpaid, and names the agent, the field and the remedy", async () => {
  const log = Log.memory()
  const shape: Shape = Effect.andThen(Fanout.call(Post))
  await night(log, shape, before)
  const { end, millis, requests } = await night(log, shape, after)
  assert.match(end, /"reader".*currency.*optional/)
  assert.strictEqual(requests, 0)
  assert.isAtMost(millis, 1_000)
  assert.strictEqual((await night(log, shape, before)).end, "done")
})

it.each<[string, Shape]>([
  ["only the agent", (read) => read],
  ["calls in another branch", (read) => Effect.all([read, Effect.delay(Fanout.call(Post), 5_000)], { concurrency: 2 })]
])("a job with %s asks again", async (_, shape) => {
  const log = Log.memory()
  await night(log, shape, before)
  const { end, requests } = await night(log, shape, after)
  assert.deepStrictEqual([end, requests], ["done", 1])
})

it("stored answers that have never fitted get a warning on replay", async () => {
  const log = Log.memory()
  const first = await night(log, (read) => read, { ...before, answer: "no idea" })
  const second = await night(log, (read) => read, before)
  assert.strictEqual(second.end, first.end)
  assert.notInclude(first.warnings.join(), "earlier run")
  assert.include(second.warnings.join(), '"reader" has not asked its model')
})
