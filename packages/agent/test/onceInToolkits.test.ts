/**
 * A tool with `once` claims its identity a single time, however often it is wrapped.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import { Context, Effect, Layer, Schema } from "effect"
import { LanguageModel, Tool as AiTool, Toolkit } from "effect/ai"

class Bank extends Context.Service<Bank, { readonly charges: Array<string> }>()("test/Bank") {}

const common = {
  parameters: Schema.Struct({ order: Schema.String.check(Schema.isPattern(/^\w+$/)) }),
  contract: Contract.once(["order"])
}
const Pay = Tool.make("pay", {
  ...common,
  handler: Effect.fn(function* ({ order }) {
    ;(yield* Bank).charges.push(order)
    if (order === "lost") return yield* Effect.die(new Error("socket hang up"))
    return "paid"
  }),
  probe: ({ params }) => Bank.useSync(({ charges }) => charges.includes(params.order))
})
const { layer, toolkit } = AiTools.toToolkit([Pay])

type Way = (order: string, handlers: Layer.Layer<any>) => Effect.Effect<unknown, unknown, any>
const ask = (tools: any) => Agent.run({ prompt: "Pay", tools })
const ways: Record<string, Way> = {
  "Agent.run": (_, handlers) => Effect.provide(ask(toolkit), handlers),
  "Agent.make": (_, handlers) => Effect.provide(Agent.make("clerk", { tools: toolkit }).run("Pay"), handlers),
  "a captured toolkit": (_, handlers) => Effect.flatMap(Effect.provide(toolkit, handlers), ask),
  "guarded handlers": (_, handlers) => Effect.provide(ask(toolkit), AiTools.guarded(toolkit)(handlers)),
  "a contract of the toolkit's own": (_, handlers) =>
    Effect.provide(ask(Toolkit.make(toolkit.tools.pay.annotate(AiTools.Contract, { ...Pay.contract }))), handlers),
  fromToolkit: (order, handlers) =>
    Effect.flatMap(Effect.provide(AiTools.fromToolkit(toolkit), handlers), ({ pay }) =>
      Effect.ignore(Fanout.call(pay, { order }))
    ),
  "a second toolkit": (_, handlers) =>
    Effect.flatMap(Effect.provide(AiTools.fromToolkit(toolkit), handlers), ({ pay }) => {
      const second = AiTools.toToolkit([pay])
      return Effect.provide(ask(second.toolkit), second.layer)
    })
}

describe.each(Object.keys(ways))("through %s", (way) => {
  it.live.each(["1042", "lost"])("two requests pay order %s once, and leave no entry", (order) =>
    Effect.gen(function* () {
      const charges: Array<string> = []
      const log = Log.memory()
      const handlers = Layer.provide(layer, Layer.succeed(Bank, { charges })) as Layer.Layer<any>
      for (const id of ["first", "second"]) {
        const model = ScriptedModel.layer([[{ call: "pay", params: { order } }], "Done."])
        yield* Effect.provide(Session.run(ways[way]!(order, handlers), { id, log }), model) as Effect.Effect<unknown>
      }
      assert.deepStrictEqual([charges, (yield* Inbox.list(log)).items], [[order], []])
    })
  )
})

it.live("the tool still needs its approval", () =>
  Effect.gen(function* () {
    const kit = AiTools.toToolkit([Tool.make("pay", { ...common, approval: "always", handler: () => Effect.void })])
    const { pay } = yield* Effect.provide(AiTools.fromToolkit(kit.toolkit), kit.layer)
    const error = yield* Effect.flip(Session.run(Fanout.call(pay, { order: "1" }), { id: "s", log: Log.memory() }))
    assert.strictEqual(error._tag, "Suspended")
  })
)

it.live("a wrapper with the identity of its tool is told so, and does not wait for itself", () =>
  Effect.gen(function* () {
    const Wrapper = Tool.make("pay", { ...common, handler: (params) => Effect.orDie(Fanout.call(Pay, params)) })
    const error = yield* Effect.flip(Session.run(Fanout.call(Wrapper, { order: "1" }), { id: "s", log: Log.memory() }))
    assert.include(error.message, "remove Contract.once from the wrapper")
  }).pipe(Effect.provideService(Bank, { charges: [] }))
)

describe("a dynamic tool, whose JSON Schema effect/ai does not check", () => {
  const id = { type: "string", pattern: "^[1-9]\\d*$" }
  const withOrder = (order: object) => ({ type: "object", properties: { order } })
  const generate = (toolkit: any) => LanguageModel.generateText({ prompt: "Pay", toolkit })
  const loops: Record<string, (toolkit: any, handlers: Layer.Layer<any>) => Effect.Effect<unknown, unknown, any>> = {
    agent: (toolkit, handlers) => Effect.provide(ask(toolkit), handlers),
    runCalls: (toolkit, handlers) => generate(toolkit).pipe(AiTools.runCalls(), Effect.provide(handlers)),
    guarded: (toolkit, handlers) => Effect.provide(generate(toolkit), AiTools.guarded(toolkit)(handlers))
  }
  const forms: Record<string, readonly [schema: object, toOrder: (id: string) => unknown]> = {
    "a text": [withOrder(id), (id) => id],
    "a text under allOf": [{ type: "object", allOf: [withOrder(id)] }, (id) => id],
    "a list": [withOrder({ type: "array", items: id }), (id) => [id]],
    "an object": [withOrder({ type: "object", properties: { id } }), (id) => ({ id })]
  }
  const cases = Object.keys(loops).flatMap((loop) => Object.keys(forms).map((form) => [loop, form] as const))

  it.live.each(cases)("pays one spelling through %s, as %s", ([loop, form]) =>
    Effect.gen(function* () {
      const [parameters, toOrder] = forms[form]!
      const [log, charges] = [Log.memory(), [] as Array<unknown>]
      const tool = AiTool.dynamic("pay", { parameters: { ...parameters }, success: Schema.Finite })
      const toolkit = Toolkit.make(tool.annotate(AiTools.Contract, common.contract))
      const handlers = toolkit.toLayer({ pay: (params) => Effect.sync(() => charges.push(params)) })
      for (const id of ["#1042", "1042"]) {
        const model = ScriptedModel.layer([[{ call: "pay", params: { order: toOrder(id) } }], "Done."])
        const job = Session.run(loops[loop]!(toolkit, handlers as Layer.Layer<any>), { id: `job${id.length}`, log })
        yield* Effect.exit(Effect.provide(job, model)) as Effect.Effect<unknown>
      }
      assert.deepStrictEqual(charges, [{ order: toOrder("1042") }])
    })
  )
})
