import { assert, describe, expect, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { Effect, Layer, Schema } from "effect"
import { LanguageModel } from "effect/ai"
import { chatIn, textOf } from "./chats.ts"

type Options = Partial<Agent.Options<ReadonlyArray<Tool.Any>, any>>

const makeDesk = (...turns: ReadonlyArray<ScriptedModel.Turn>) => {
  const [ran, choices] = [[] as Array<string>, [] as Array<unknown>]
  const tool = (name: string, contract: Contract.Contract, result: Effect.Effect<unknown, string>) =>
    Tool.make(name, { contract, failure: Schema.String, handler: () => (ran.push(name), result) })
  const tools = [
    tool("find", Contract.readOnly, Effect.succeed("order 7")),
    tool("account", Contract.readOnly, Effect.delay(Effect.fail("locked"), 5)),
    tool("refund", Contract.irreversible, Effect.succeed({ receipt: 31 })),
    tool("hold", Contract.compensable({ compensate: () => Effect.void }), Effect.succeed("held"))
  ]
  const model = ScriptedModel.make(turns)
  const watching = Effect.map(LanguageModel.LanguageModel, (real) => ({
    ...real,
    streamText: (options: any) => (choices.push(options.toolChoice), real.streamText(options))
  }))
  const layer = Layer.provide(Layer.effect(LanguageModel.LanguageModel, watching as never), model.layer)
  const run = (options: Options) =>
    Effect.provide(Agent.run({ prompt: "Go", tools, ...options }), layer) as Effect.Effect<any, unknown>
  return { choices, model, ran, run, tools }
}

const calls = (...names: ReadonlyArray<string>) => names.map((call) => ({ call }))
const plan = (plan: unknown) => [{ call: "fanout", params: { plan } }]
const endsRun: Options["beforeTurn"] = ({ errors, values }) => ({ stop: errors.account as string, output: values.find })

describe.each([
  ["find", { _tag: "Answered", text: "order 7" }],
  ["account", { _tag: "Stopped", by: { source: "policy", reason: "locked" } }]
])("after a call of %s", (name, end) => {
  it.live.each([1, 20])(
    "the run ends without another request, also on a replay without the option (maxTurns %i)",
    (maxTurns) =>
      Effect.gen(function* () {
        const [{ model, ran, run, tools }, log] = [makeDesk(calls(name), calls("refund")), Log.memory()]
        for (const options of [{ beforeTurn: endsRun }, {}]) {
          const job = Effect.tap(run({ ...options, maxTurns }), () => Fanout.call(tools[3]!, {}))
          expect(yield* Session.run(job as Effect.Effect<unknown>, { id: "job", log })).toMatchObject(end)
        }
        assert.deepStrictEqual([ran, model.prompts().length], [[name, "hold"], 1])
      })
  )
})

it.live("a stored turn replays although a deploy would now end the run before it", () =>
  Effect.gen(function* () {
    const [{ run }, log] = [makeDesk(calls("find"), "From the model."), Log.memory()]
    for (const options of [{}, { beforeTurn: endsRun }])
      assert.strictEqual((yield* Session.run(run(options), { id: "job", log })).text, "From the model.")
  })
)

it.live("the output has the agent's schema, and the last turn ends as usual without a decision", () =>
  Effect.gen(function* () {
    const options: Options = {
      output: Schema.Struct({ receipt: Schema.Number }),
      maxTurns: 1,
      beforeTurn: ({ values }) => ({ output: values.refund })
    }
    assert.deepStrictEqual((yield* makeDesk(calls("refund")).run(options)).value, { receipt: 31 })
    assert.strictEqual((yield* makeDesk(calls("find")).run(options))._tag, "TurnsExceeded")
  })
)

it.live("values come from plans too, and leave out what was undone", () =>
  Effect.gen(function* () {
    const seen: Array<unknown> = []
    const all = [
      { id: "a", call: "find" },
      {
        id: "b",
        settled: {
          atomic: {
            all: [
              { id: "c", call: "hold" },
              { id: "d", call: "account" }
            ]
          }
        }
      }
    ]
    yield* makeDesk(plan({ all }), "Done.").run({ beforeTurn: ({ history: _, ...soFar }) => void seen.push(soFar) })
    assert.deepStrictEqual(seen, [
      { turn: 1, values: {}, errors: {} },
      { turn: 2, values: { find: "order 7" }, errors: { account: "locked" } }
    ])
  })
)

it.live("the provider gets each choice, other tools are refused even in a plan, and a write is forced once", () =>
  Effect.gen(function* () {
    const { choices, ran, run } = makeDesk(plan({ call: "refund" }), calls("find", "hold"), calls("refund"), "Done.")
    yield* run({ beforeTurn: ({ values }) => ({ toolChoice: { tool: "find" in values ? "refund" : "find" } }) })
    assert.deepStrictEqual(ran, ["find", "refund"])
    assert.deepStrictEqual(choices, [
      { tool: "find" },
      { tool: "find" },
      { tool: "refund" },
      { mode: "auto", oneOf: ["refund"] }
    ])
  })
)

it.live("a turn may have another model", () =>
  Effect.gen(function* () {
    const large = ScriptedModel.layer(() => "From the large one.")
    const end = yield* makeDesk(calls("find")).run({
      beforeTurn: ({ turn }) => ({ languageModel: turn > 1 ? large : undefined })
    })
    assert.strictEqual(end.text, "From the large one.")
  })
)

it.live.each([
  ["throws", () => assert.fail("bug")],
  ["is async", async () => ({})],
  ["returns an Effect", () => Effect.succeed({})],
  ["misspells a key", () => ({ stopp: "now" })],
  ["stops without a reason", () => ({ stop: true })],
  ["chooses an unknown tool", () => ({ toolChoice: { tool: "fnid" } })],
  ["chooses by a bare name", () => ({ toolChoice: "find" })],
  ["gives an output that does not fit", () => ({ output: 7 })]
] as const)("a function that %s fails the run before the model is asked", ([, beforeTurn]) =>
  Effect.gen(function* () {
    const { model, run } = makeDesk("Done.")
    assert.deepStrictEqual(
      [(yield* run({ beforeTurn: beforeTurn as never }))._tag, model.prompts()],
      ["ModelFailed", []]
    )
  })
)

it.live("in a chat, each message begins anew, also after a stop", () =>
  Effect.gen(function* () {
    const { model, tools } = makeDesk(calls("account"), calls("find"), "From the model.")
    const turns: Array<number> = []
    const beforeTurn: Options["beforeTurn"] = (soFar) => (turns.push(soFar.turn), endsRun(soFar))
    const { post } = chatIn(Log.memory(), { tools, beforeTurn } as never, model)
    const ends = yield* Effect.forEach(["One", "Two", "Three"], post)
    assert.deepStrictEqual(
      [ends.map(textOf), turns],
      [
        ["Stopped", "order 7", "From the model."],
        [1, 2, 1, 2, 1]
      ]
    )
  })
)
