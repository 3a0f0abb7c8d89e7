import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { Cause, Effect, Logger } from "effect"

const contract = Contract.irreversible
const calling = (name: string) => ScriptedModel.layer([[{ call: name }], "Done."])
const ofSdk = { inputSchema: {}, execute: () => {} }
const ask = (options: object) => Agent.make("clerk", options).run("Hello")
const Pay = Tool.make("pay", { contract, approval: "always", handler: () => Effect.void })
const Find = Tool.make("find", { contract: Contract.readOnly, handler: () => Effect.void })
const File = Tool.make("file", {
  contract: Contract.make({ effect: "additive", checkWith: ["pay"] }),
  handler: () => Effect.void
})

const mistakes: Record<string, readonly [() => unknown, string]> = {
  "no model": [() => ask({}), "Effect.provide(layer)"],
  "a model as model": [() => ask({ model: calling("pay") }), "model holds only settings"],
  "an approval without a log": [() => Effect.provide(ask({ tools: [Pay] }), calling("pay")), "Session.resumable(id)"],
  "an async handler": [
    () => Tool.make("pay", { contract, handler: (async () => {}) as never }),
    'Tool.fromPromise("pay"'
  ],
  "a tool of the AI SDK": [() => ask({ tools: [ofSdk] }), "parameters: inputSchema"],
  "a record of those": [() => Agent.run({ tools: { ofSdk } as never }), "parameters: inputSchema"],
  "a write in checkWith": [() => ask({ tools: [Pay, Find, File] }), "write one of find"]
}

it.effect.each(Object.entries(mistakes))("%s gets an error that says what to write", ([_, [make, remedy]]) =>
  Effect.map(Effect.flip(Effect.sandbox(Effect.suspend(make as () => Effect.Effect<void>))), (cause) =>
    assert.include(Cause.pretty(cause), remedy)
  )
)

it.effect("the developer hears of a composite tool's faulty plan", () =>
  Effect.gen(function* () {
    const logged: Array<unknown> = []
    const Research = Tool.composite("research", {
      tools: [Find],
      handler: () => Fanout.run(Plan.all({ "/a": Plan.call(Find) }))
    })
    const logger = Logger.layer([Logger.make(({ message }) => logged.push(message))])
    yield* Effect.provide(ask({ tools: [Research] }), [calling("research"), logger])
    assert.include(String(logged), 'a plan inside "research" was refused')
  })
)

it.effect("Agent.run sends its instructions", () =>
  Agent.run({ instructions: "Be brief.", prompt: "Hello", tools: [] }).pipe(
    Effect.provide(ScriptedModel.layer(({ content: [first] }) => (first?.role === "system" ? first.content : "none"))),
    Effect.map((end) => assert.propertyVal(end, "text", "Be brief."))
  )
)

it.effect.each([
  ["compensated", { compensate: () => Promise.resolve() }],
  ["compensated", { contract: Contract.compensable({ compensate: (async () => {}) as never }) }],
  ["compensationFailed", { compensate: () => Promise.reject(new Error("down")) }]
] as const)("an async compensate ends as %s", ([state, undo]) =>
  Effect.gen(function* () {
    const execute = () => Promise.reject(new Error("lost"))
    const Book = Tool.fromPromise("book", { contract: Contract.make({ effect: "additive" }), execute, ...undo })
    const error = yield* Effect.flip(Fanout.run(Plan.atomic(Plan.call(Book))))
    assert.strictEqual(Fanout.reportOf(error)?.calls[0]?.effects[0]?.state, state)
  })
)
