import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { Effect, ExecutionPlan, Exit, Layer, Schedule, Schema, Stream } from "effect"
import { type AiError, LanguageModel } from "effect/ai"
import { calling, down, inTime, makeOffice } from "./office.ts"

type Model = Layer.Layer<LanguageModel.LanguageModel>
const either = (first: Model, second: Model) =>
  Agent.fallback(ExecutionPlan.make({ provide: first }, { provide: second }))
const silent = { text: "late", after: "1 hour" } as const

describe("a second model", () => {
  for (const [what, failure] of Object.entries({ "an error": down, "a timeout": silent }))
    it.effect(`takes over one call after ${what}, and a replay asks nobody`, () =>
      Effect.gen(function* () {
        const { did, hold, Pay } = makeOffice()
        const first = calling("pay", failure, "Done")
        const second = ScriptedModel.make([[{ call: "room", id: "b" }]])
        const models = either(
          first.layer,
          Agent.priced(second.layer, { ceiling: { eur: 9 }, charge: () => ({ eur: 7 }) })
        )
        const run = Agent.run({
          prompt: "Go",
          tools: [Pay, hold("room")],
          model: { timeout: 1_000, charge: () => ({ eur: 0 }) },
          session: { budget: { costs: { eur: 10 } } }
        }).pipe(Session.run({ id: "a", log: Log.memory() }), Effect.provide(models), inTime)
        for (const end of [yield* run, yield* run])
          assert.deepStrictEqual([end._tag, end.usage["eur"]!.used], ["Answered", 7])
        assert.deepStrictEqual([did, first.prompts().length, second.prompts().length], [["pay", "room"], 3, 1])
      })
    )

  it.effect("is the only one to be paid if the first refuses the request", () =>
    Effect.gen(function* () {
      const at = (usd: number, turn: ScriptedModel.Turn) =>
        Agent.priced(ScriptedModel.layer([turn]), { ceiling: { usd }, charge: () => ({ usd }) })
      const { usage } = yield* Effect.provide(
        Agent.run({ prompt: "Go", tools: [], session: { budget: { costs: { usd: 5 } } } }),
        either(at(4, down), at(2, "Hi"))
      )
      assert.strictEqual(usage["usd"]!.used, 2)
    })
  )

  it.effect("obeys the attempts and the condition of the plan", () =>
    Effect.gen(function* () {
      const [first, second] = [ScriptedModel.make([down]), ScriptedModel.make(["Hi"])]
      const plan = ExecutionPlan.make(
        { provide: first.layer, attempts: 2 },
        { provide: second.layer, while: (error: AiError.AiError) => error.isRetryable }
      )
      const { reason } = yield* Effect.flip(Effect.provide(Agent.make("a").run("Hi"), Agent.fallback(plan)))
      assert.deepStrictEqual([reason._tag, first.prompts().length, second.prompts().length], ["ModelFailed", 2, 0])
    })
  )

  it.effect("does not continue a text that somebody has begun to read, also in a replay", () =>
    Effect.gen(function* () {
      const models = either(
        ScriptedModel.layer([{ text: "Let me", calls: [{ call: "x", after: "1 hour" }] }]),
        ScriptedModel.layer(["Hi"])
      )
      const run = Stream.runCollect(Agent.stream({ prompt: "Go", tools: [], model: { timeout: 1_000 } })).pipe(
        Session.run({ id: "a", log: Log.memory() }),
        Effect.provide(models),
        inTime
      )
      for (const events of [yield* run, yield* run]) assert.nestedInclude(events.at(-1), { "end._tag": "ModelFailed" })
    })
  )

  it.effect("also serves code without an agent", () =>
    Effect.gen(function* () {
      assert.strictEqual((yield* LanguageModel.generateText({ prompt: "Go" })).text, "Hi")
      assert.include(JSON.stringify(yield* Stream.runCollect(LanguageModel.streamText({ prompt: "Go" }))), "Hi")
    }).pipe(Effect.provide(either(ScriptedModel.layer([down]), ScriptedModel.layer(["Hi"]))))
  )
})

describe("a durable program whose model is down", () => {
  type Clerk = Agent.Agent<string, string, string, LanguageModel.LanguageModel>
  const Quick = Agent.make("quick", { languageModel: ScriptedModel.layer(["Paid"]) })
  const Slow = Agent.make("slow", { languageModel: ScriptedModel.layer([{ text: "Paid", after: 3_000 }]) })
  const shapes: Record<string, (clerk: Clerk) => Effect.Effect<unknown, unknown, LanguageModel.LanguageModel>> = {
    "in a chain": (clerk) => Effect.flatMap(Quick.run("Go"), clerk.run),
    "after its retries": (clerk) => Effect.retry(clerk.run("Go"), { times: 2, schedule: Schedule.spaced(300) }),
    "under another error": (clerk) => Effect.orDie(Effect.mapError(clerk.run("Go"), () => 503)),
    "beside other agents": (clerk) =>
      Effect.all([Quick.run("Go"), clerk.run("Go"), Slow.run("Go")], { concurrency: 3 }),
    "in a quorum": (clerk) =>
      Fanout.run(
        Plan.quorum(
          3,
          [Quick, clerk, Slow].map((agent) => Plan.call(agent, "Go"))
        ),
        { budget: { costs: { tokens: 9_999 } } }
      ),
    "in a tool made of tools": (clerk) =>
      Fanout.call(Tool.composite("job", { tools: [clerk], handler: () => clerk.run("Go") })),
    "in a sub-agent": (clerk) => Agent.make("boss", { tools: [clerk], model: { timeout: 1_000 } }).run("Delegate")
  }
  for (const [shape, programOf] of Object.entries(shapes))
    for (const [what, failure] of Object.entries({ "an error": down, "a timeout": silent }))
      it.effect(`continues at that turn after ${what}, ${shape}`, () =>
        Effect.gen(function* () {
          const { did, Pay } = makeOffice()
          const log = Log.memory()
          let firstTurns = 0
          const runWith = (last: ScriptedModel.Turn) => {
            const model = ScriptedModel.layer(({ content }) => {
              const text = JSON.stringify(content)
              assert.isTrue(last !== "Paid" || !text.includes("could not use its model"))
              if (content.length > 1) return last
              return text.includes("Delegate")
                ? [{ call: "clerk", params: { task: "Go" } }]
                : (firstTurns++, [{ call: "pay" }])
            })
            return programOf(Agent.make("clerk", { tools: [Pay], model: { timeout: 1_000 } })).pipe(
              Session.run({ id: "a", log }),
              Effect.provide(model),
              inTime
            )
          }
          for (let i = 0; i < 2; i++) assert.isTrue(Exit.isFailure(yield* Effect.exit(runWith(failure))))
          assert.strictEqual(yield* Session.status(log, "a"), "open")
          const value = yield* runWith("Paid")
          assert.include(JSON.stringify(value), "Paid")
          assert.deepStrictEqual(yield* runWith(failure), value)
          assert.deepStrictEqual([did, firstTurns, yield* Session.status(log, "a")], [["pay"], 1, "succeeded"])
          assert.isNotEmpty(yield* Session.journal(log, "a"))
        })
      )

  it.effect("keeps an outage on which the program has acted, and stores it before that write", () =>
    Effect.gen(function* () {
      const { did, note, Pay } = makeOffice()
      const log = Log.memory()
      const stored = Effect.flatMap(Effect.orDie(Session.runs(log, "a")), (runs) => note(runs[1]!.report.status))
      const run = Agent.make("clerk")
        .run("Go")
        .pipe(
          Effect.tapError(() => Fanout.run(Plan.effect(stored, Pay.contract))),
          Session.run({ id: "a", log }),
          Effect.flip
        )
      for (const turn of [down, "Hi"])
        assert.strictEqual((yield* Effect.provide(run, ScriptedModel.layer([turn])))._tag, "AgentFailure")
      assert.deepStrictEqual([did, yield* Session.status(log, "a")], [["failed"], "failed"])
    })
  )

  it.effect("fails for good if it has caught the outage, and a call of its own then fails", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const Find = Tool.make("find", {
        contract: Contract.readOnly,
        failure: Schema.String,
        handler: () => Effect.fail("no such order")
      })
      yield* Effect.ignore(Agent.make("clerk").run("Go")).pipe(
        Effect.andThen(Fanout.call(Find)),
        Session.run({ id: "a", log }),
        Effect.provide(ScriptedModel.layer([down])),
        Effect.flip,
        inTime
      )
      assert.strictEqual(yield* Session.status(log, "a"), "failed")
    })
  )

  it.effect("keeps the result of a program that has done without the model", () =>
    Effect.gen(function* () {
      const run = Agent.make("clerk")
        .run("Go")
        .pipe(
          Effect.orElseSucceed(() => "Sorry"),
          Session.run({ id: "a" })
        )
      for (const turn of [down, "Hi"])
        assert.strictEqual(yield* Effect.provide(run, ScriptedModel.layer([turn])), "Sorry")
    }).pipe(Effect.provide(Log.layerMemory))
  )
})
