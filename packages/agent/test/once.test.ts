import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { Tool as AiTool, Toolkit } from "effect/ai"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Agent, AiTools, ScriptedModel } from "../src/index.ts"

const parameters = Schema.Struct({ order: Schema.String.check(Schema.isPattern(/^\w+$/)) })
const contract = Contract.once(["order"])
const order = { order: "7" }

const makeBank = () => {
  const bank = { charges: 0, answers: 0 }
  const Pay = Tool.make("pay", { parameters, contract, handler: () => Effect.sync(() => `receipt ${++bank.charges}`) })
  const modelOf = (call: string) =>
    ScriptedModel.layer(({ content }) => {
      bank.answers++
      return content.at(-1)!.role === "user" ? [{ call, params: order }] : "Done."
    })
  return { bank, modelOf, Pay }
}

it.effect("one agent is refused before its model is asked where no log serves it, and runs where one does", () =>
  Effect.gen(function* () {
    const { bank, modelOf, Pay } = makeBank()
    const clerk = Agent.make("clerk", { tools: [Pay] })
    const run = Effect.provide(clerk.run("Pay"), modelOf("pay"))
    const boss = Effect.provide(Agent.make("boss", { tools: [clerk] }).run("Pay"), modelOf("clerk"))
    const unserved: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
      run,
      boss,
      Effect.provide(run, Log.layerMemory),
      AiTools.conversation("7")(run)
    ]
    for (const one of unserved)
      assert.match(String(yield* Effect.flip(one)), /"pay" has once, and needs a log: .*Session\.resumable\(jobId\)/)
    assert.deepStrictEqual(bank, { charges: 0, answers: 0 })
    const served = Effect.andThen(Session.resumable(run, "job"), AiTools.conversation("7")(run))
    yield* Effect.provide(served, Log.layerMemory)
    assert.deepStrictEqual(bank, { charges: 1, answers: 4 })
  })
)

it.effect(
  "an identity of free text is refused before the model is asked, but a job that has begun with it replays",
  () =>
    Effect.gen(function* () {
      const { bank, modelOf, Pay } = makeBank()
      const handler = () => Effect.sync(() => `receipt ${++bank.charges}`)
      const Loose = Tool.make("pay", { parameters: Schema.Struct({ order: Schema.String }), contract, handler })
      const job = (tool: typeof Pay, id: string) =>
        Effect.provide(Session.resumable(Agent.make("clerk", { tools: [tool] }).run("Pay"), id), modelOf("pay"))
      for (const _ of [1, 2]) assert.match(String(yield* Effect.flip(job(Loose, "new"))), /give order a pattern/)
      assert.deepStrictEqual(bank, { charges: 0, answers: 0 })
      assert.strictEqual(yield* job(Pay, "new"), "Done.")
      assert.strictEqual(yield* job(Loose, "new"), "Done.")
      assert.deepStrictEqual(bank, { charges: 1, answers: 2 })
    }).pipe(Effect.provide(Log.layerMemory))
)

it.effect("an agent without a log may have a tool that begins a job for its payment", () =>
  Effect.gen(function* () {
    const { bank, modelOf, Pay } = makeBank()
    const Checkout = Tool.composite("checkout", {
      tools: [Pay],
      parameters,
      handler: (params) => Effect.orDie(Session.resumable(Fanout.call(Pay, params), "checkout"))
    })
    yield* Effect.provide(Agent.run({ prompt: "Pay", tools: [Checkout] }), [modelOf("checkout"), Log.layerMemory])
    assert.strictEqual(bank.charges, 1)
  })
)

const Receipt = Schema.Struct({ receipt: Schema.Number, at: Schema.Date })
const Kit = Toolkit.make(
  AiTool.make("pay", { parameters, success: Receipt, failureMode: "return" }).annotate(AiTools.Contract, contract)
)
const pay = Effect.flatMap(Kit, (kit) => Effect.flatMap(kit.handle("pay", order), Stream.runCollect))

it.effect("guarded gives the application the typed value, and the model only the first handler's output", () =>
  Effect.gen(function* () {
    let charges = 0
    const handlers = Kit.toLayer({
      pay: (_, { modelOutput }) =>
        Effect.as(modelOutput([{ type: "text", text: "paid" }] as never), { receipt: ++charges, at: new Date(0) })
    }).pipe(AiTools.guarded(Kit))
    const [refused] = yield* Effect.provide(pay, handlers)
    assert.match(JSON.stringify(refused!.encodedResult), /needs a log: .*AiTools\.conversation\(chatId\)/)
    const twice = Effect.all([pay, pay].map((one) => AiTools.conversation("7")(one)))
    const [[first], [second]] = (yield* Effect.provide(twice, [handlers, Log.layerMemory])) as any
    assert.deepStrictEqual([second.result, charges], [{ receipt: 1, at: new Date(0) }, 1])
    assert.deepStrictEqual(
      [first, second].map(({ modelOutput }) => modelOutput.map(({ text }: any) => text.slice(0, 20))),
      [["paid"], ["This was done before", "paid"]]
    )
  })
)

it.effect("a name that is no parameter is refused for every tool of effect/ai, before any call", () =>
  Effect.gen(function* () {
    const json = { type: "object", properties: { order: { type: "string" } } } as const
    for (const tool of [AiTool.make("pay", { parameters }), AiTool.dynamic("pay", { parameters: json })]) {
      const kit: Toolkit.Toolkit<any> = Toolkit.make(tool.annotate(AiTools.Contract, Contract.once(["id"])))
      const handlers = kit.toLayer({ pay: () => Effect.void } as never)
      const starts: ReadonlyArray<Effect.Effect<unknown, unknown, any>> = [
        Layer.build(handlers.pipe(AiTools.guarded(kit))),
        Effect.provide(AiTools.fromToolkit(kit), handlers)
      ]
      for (const start of starts)
        assert.include(Cause.pretty(yield* Effect.flip(Effect.sandbox(start as Effect.Effect<void>))), 'names "id"')
    }
  })
)

it.effect.each([
  ["free text", Schema.String, /"charge" uses Contract.once, but its parameter order accepts both/],
  ["a pattern", Schema.String.check(Schema.isPattern(/^[1-9]\d*$/)), /^offered$/]
] as const)("a composite tool that passes %s on to a loose identity", ([, order, expected]) =>
  Effect.gen(function* () {
    const Charge = Tool.make("charge", {
      parameters: Schema.Struct({ order: Schema.String }),
      contract: Contract.once(["order"]),
      handler: () => Effect.void
    })
    const Checkout = Tool.composite("checkout", {
      parameters: Schema.Struct({ order }),
      tools: [Charge],
      handler: (params) => Fanout.call(Charge, params)
    })
    const end = yield* Agent.make("clerk", { tools: [Checkout] })
      .run("Pay order #1042")
      .pipe(
        Session.resumable("request-1"),
        Effect.provide([Log.layerMemory, ScriptedModel.layer(["Done."])]),
        Effect.match({ onSuccess: () => "offered", onFailure: ({ message }) => message })
      )
    assert.match(end, expected)
  })
)
