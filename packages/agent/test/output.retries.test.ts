/**
 * An agent reads the value that its model means, and pays for a bounded number of answers that do not fit.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as ExecutionPlan from "effect/ExecutionPlan"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"

const output = Schema.Struct({ is: Schema.String })
const json = (is: string) => JSON.stringify({ is })
const fenced = (is: string) => `\n\`\`\`json\n${json(is)}\n\`\`\`\n`
const wrong = '{"is":1}'

it.effect.each([
  [`<think>Hm.</think>${json("said")}`, "said"],
  [`Hm, a 5" disk.</think>${json("said")}`, "said"],
  [`<think>${fenced("draft")}No.</think>\n${json("said")}`, "said"],
  [`<thinking>${fenced("draft")}</thinking>${fenced("said")}`, "said"],
  [`<think>Hm.</think><think>${fenced("draft")}</think>${json("said")}`, "said"],
  [`<think>${fenced("draft")}</think>Here: ${json("said")}`, "again"],
  [`<think>${fenced("draft")}</think>{"is":"said",}`, "again"],
  [`<think>${fenced("draft")}</think>\n{"is":"sai`, "again"],
  [`<think>${fenced("draft")}</think>{"is":"a 5" disk"}`, "again"],
  [`<think>${fenced("draft")}</think>{"is":"two\nlines"}`, "again"],
  [`<think>${fenced("draft")}</think>Answer: null`, "again"],
  [`<think>${fenced("only")}</think>That is all.`, "only"],
  [json('<think>a</think>{"is":"b"}'), '<think>a</think>{"is":"b"}'],
  [`<think>Hm.</think>${json("</think>")}`, "</think>"],
  [`I would write ${json("example")}`, "again"]
] as const)("reads no draft and no example as the value: %j", ([text, is]) =>
  Effect.gen(function* () {
    const run = Agent.make("reader", { output }).run("Go")
    assert.deepStrictEqual(yield* Effect.provide(run, ScriptedModel.layer([text, json("again")])), { is })
  })
)

it.effect.each([
  ["false", "The answer is true.", "again"],
  ["41", "Answer: 42", "again"],
  ['"spam"', 'It is "ham".', "again"],
  ["[1]", "It is [1, 2].", "again"],
  ["42", "The 2 items cost 42.", 42],
  ["true", "I have read 2 pages.", true]
] as const)("takes no draft that a later sentence contradicts: %j", ([draft, said, value]) =>
  Effect.gen(function* () {
    const model = ScriptedModel.layer([`<think>\n\`\`\`json\n${draft}\n\`\`\`\n</think>${said}`, '"again"'])
    const run = Agent.make("reader", { output: Schema.Json }).run("Go")
    assert.strictEqual<unknown>(yield* Effect.provide(run, model), value)
  })
)

it.effect.each([
  '{"value":{"is":"said"},"note":"x"}',
  '{"note":"x","value":{"is":"said"}}',
  '{"is":"said","value":null}'
])("strictOutput loses no value to a key that the model adds: %s", (text) =>
  Effect.gen(function* () {
    const loose = Schema.NullOr(Schema.Struct({ is: Schema.optionalKey(Schema.String) }))
    const run = Agent.make("reader", { output: loose, strictOutput: true }).run("Go")
    assert.deepStrictEqual(yield* Effect.provide(run, ScriptedModel.layer([text])), { is: "said" })
  })
)

it.effect.each([
  ["TurnsExceeded", { maxTurns: 2 }],
  ["BudgetExceeded", { session: { budget: { calls: 2 } } }]
] as const)("%s says why the answers did not fit, and warns once", ([_tag, limit]) =>
  Effect.gen(function* () {
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
    const run = Effect.flip(Agent.make("reader", { output, ...limit }).run("Go"))
    const { message, reason } = yield* Effect.provide(Effect.andThen(run, run), [ScriptedModel.layer([wrong]), logger])
    assert.strictEqual(reason._tag, _tag)
    assert.match(Object(reason).misfit, /Expected string/)
    assert.notMatch(message, /Expected/)
    assert.match(lines.join("\n"), /^.*"reader".*Expected string.*$/)
  })
)

describe("outputRetries", () => {
  const ways: Record<string, (options: any) => Effect.Effect<unknown, unknown, any>> = {
    "a run": (options) => Agent.make("reader", options).run("Go"),
    "a stream": (options) =>
      Effect.map(Stream.runCollect(Agent.make("reader", options).stream("Go")), (all) => Object(all.at(-1)).output),
    "a sub-agent": (options) => Fanout.call(Agent.asTool("reader", options), { task: "Go" }),
    "a job": (options) =>
      Agent.make("reader", options)
        .run("Go")
        .pipe(Session.resumable("job"), (job) => Effect.andThen(job, job)),
    "a pipeline": (options) =>
      Agent.make("reader", options)
        .run("Go")
        .pipe(Session.resumable("item"), Agent.withLimits({ modelConcurrency: 1, budget: { costs: { tokens: 1e6 } } })),
    "a chat": (options) =>
      Effect.map(
        Session.run(Agent.run({ ...options, prompt: "Go", chat: true }), { id: "chat", log: Log.memory() }),
        (end) => Object(end).value
      )
  }

  it.each(Object.entries(ways))("hands %s to the next model, and runs no tool again", async (_, way) => {
    let mails = 0
    const tools = [Tool.make("mail", { contract: Contract.request(), handler: () => Effect.sync(() => ++mails) })]
    const cheap = ScriptedModel.make([[{ call: "mail" }], wrong])
    const strong = ScriptedModel.make([wrong, json("right")])
    const models = Agent.fallback(ExecutionPlan.make({ provide: cheap.layer, attempts: 3 }, { provide: strong.layer }))
    const run = Effect.provide(way({ output, outputRetries: 1, strictOutput: true, tools }), [models, Log.layerMemory])
    assert.deepStrictEqual(await Effect.runPromise(run as Effect.Effect<unknown>), { is: "right" })
    assert.deepStrictEqual([mails, cheap.prompts().length, strong.prompts().length], [1, 3, 2])
  })

  it.effect("holds after a restart, and follows a deploy that changes it", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make([wrong, wrong, wrong, json("right")])
      const price = {
        session: { budget: { costs: { usd: 4 } } },
        model: { ceiling: { usd: 1 }, charge: () => ({ usd: 1 }) }
      }
      const job = (outputRetries: number) =>
        Agent.make("reader", { output, outputRetries, ...price })
          .run("Go")
          .pipe(Session.resumable("job"), Effect.provide(model.layer))
      for (let i = 0; i < 2; i++) {
        const { reason } = Object(yield* Effect.flip(job(1)))
        assert.deepInclude(reason.error.reason, { _tag: "StructuredOutputError", responseText: wrong })
        assert.lengthOf(model.prompts(), 2)
      }
      for (const retries of [3, 0]) assert.deepStrictEqual(yield* job(retries), { is: "right" })
      assert.lengthOf(model.prompts(), 4)
    }).pipe(Effect.provide(Log.layerMemory))
  )

  it.effect("gives a model that beforeTurn chooses its own tries", () =>
    Effect.gen(function* () {
      const languageModel = ScriptedModel.layer([json("right")])
      const reader = Agent.make("reader", {
        output,
        outputRetries: 0,
        beforeTurn: ({ turn }) => (turn > 1 ? { languageModel } : {})
      })
      assert.deepStrictEqual(yield* Effect.provide(reader.run("Go"), ScriptedModel.layer([wrong])), { is: "right" })
    })
  )

  it.effect.each([-1, 1.5, NaN, "2"])("refuses %o before it asks", (outputRetries: any) =>
    Effect.gen(function* () {
      const model = ScriptedModel.make([wrong])
      const { message } = yield* Effect.flip(
        Effect.provide(Agent.make("reader", { output, outputRetries }).run("Go"), model.layer)
      )
      assert.include(message, "outputRetries must be a whole number of at least 0")
      assert.isEmpty(model.prompts())
    })
  )
})
