/** `LanguageModel.generateText` is the judge of what a toolkit means. */
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Fanout, Log, Session } from "@toolscope/core"
import { Context, Effect, Schema, SchemaGetter } from "effect"
import { LanguageModel, Prompt, Tool, Toolkit } from "effect/ai"
import { down, inTime } from "./office.ts"

const Limit = Context.Reference("Limit", { defaultValue: () => Infinity })
const Cents = Schema.Int.pipe(
  Schema.decodeTo(Schema.Int, {
    decode: SchemaGetter.transform((euros) => euros * 100),
    encode: SchemaGetter.passthrough()
  })
)
const toolkit = Toolkit.make(
  Tool.make("refund", {
    parameters: Schema.Struct({ amount: Cents }),
    success: Schema.String,
    needsApproval: ({ amount }, { toolCallId }) =>
      Effect.delay(
        Effect.map(Effect.service(Limit), (limit) => toolCallId !== "c" || amount > limit),
        10
      )
  }),
  Tool.make("pay", {
    parameters: Schema.Struct({ amount: Cents }),
    success: Schema.String,
    needsApproval: ({ amount }) => Effect.map(Effect.service(Limit), (limit) => amount > limit)
  }).annotate(Tool.Readonly, true)
)
type Needs = LanguageModel.LanguageModel | Tool.HandlersFor<typeof toolkit.tools>

const observe = Effect.fnUntraced(function* (
  run: Effect.Effect<unknown, unknown, Needs>,
  script: ScriptedModel.Script
) {
  const paid: Array<number> = []
  const pay = (
    { amount }: { amount: number },
    { modelOutput }: Pick<Toolkit.HandlerContext<Tool.Any>, "modelOutput">
  ) => {
    paid.push(amount)
    const receipt = Prompt.filePart({ mediaType: "image/png", data: new URL("https://example.com/a.png") })
    return Effect.as(modelOutput([Prompt.textPart({ text: "paid" }), receipt]), "for staff only")
  }
  const model = ScriptedModel.make(script)
  yield* run.pipe(
    Effect.ignore,
    Effect.provide([toolkit.toLayer({ pay, refund: pay }), model.layer]),
    Effect.provideService(Limit, 1_000),
    inTime
  )
  const parts = (model.prompts().at(-1)?.content ?? []).flatMap((one) => (one.role === "tool" ? one.content : []))
  return {
    paid,
    read: parts.flatMap((part) => (part.type === "tool-result" ? [part.modelOutput ?? part.result] : []))
  }
})

const plain = Effect.flatMap(LanguageModel.generateText({ prompt: "Go", toolkit }), ({ content }) =>
  LanguageModel.generateText({ prompt: Prompt.fromResponseParts(content) })
)

describe("a toolkit", () => {
  const ways = {
    "Agent.run": Agent.run({ prompt: "Go", tools: toolkit }),
    "Agent.run, with its handlers": Effect.flatMap(toolkit, (tools) => Agent.run({ prompt: "Go", tools })),
    "Agent.make": Effect.suspend(() => Agent.make("a", { tools: toolkit }).run("Go")),
    "an agent in a plan": Fanout.call(Agent.make("a", { tools: toolkit }), "Go")
  }
  for (const [way, run] of Object.entries(ways))
    it.effect(`asks, decodes and shows as under generateText: ${way}`, () =>
      Effect.gen(function* () {
        for (const amount of [5, 50]) {
          const script = [[{ call: "refund", id: "c", params: { amount } }], "Done"]
          const expected = yield* observe(plain, script)
          assert.deepStrictEqual(expected.paid, amount === 5 ? [500] : [])
          assert.deepStrictEqual(yield* observe(run, script), expected)
        }
      })
    )

  it.effect("shows the same output after a replay", () =>
    Effect.gen(function* () {
      const script = [[{ call: "refund", id: "c", params: { amount: 5 } }], down]
      const run = Session.run(ways["Agent.make"], { id: "a", log: Log.memory() })
      yield* observe(run, script)
      assert.deepStrictEqual(yield* observe(run, ["Done"]), { ...(yield* observe(plain, script)), paid: [] })
    })
  )

  it.effect("keeps its rule and its output inside a model's plan", () =>
    Effect.gen(function* () {
      const planned = (amount: number) =>
        observe(ways["Agent.run"], [
          [{ call: "fanout", params: { plan: { call: "pay", params: { amount } } } }],
          "Done"
        ])
      const { paid, read } = yield* planned(5)
      assert.deepStrictEqual(
        [paid, JSON.stringify(read).includes("paid"), JSON.stringify(read).includes("staff")],
        [[500], true, false]
      )
      assert.isEmpty((yield* planned(50)).paid)
    })
  )

  it.effect("gives code the value, and the handler the parameters that code has passed", () =>
    Effect.gen(function* () {
      const called = Effect.flatMap(AiTools.fromToolkit(toolkit), ({ pay }) => Fanout.call(pay, { amount: 500 }))
      const { paid } = yield* observe(
        Effect.map(called, (value) => assert.strictEqual(value, "for staff only")),
        []
      )
      assert.deepStrictEqual(paid, [500])
    })
  )
})
