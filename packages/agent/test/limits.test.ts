/**
 * A limit covers everything below it, and ends in an answer.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { RateLimit } from "@toolscope/node"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as ExecutionPlan from "effect/ExecutionPlan"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import * as TestClock from "effect/testing/TestClock"

const inAnHour = Effect.fnUntraced(function* <A, E, R>(effect: Effect.Effect<A, E, R>) {
  const fiber = yield* Effect.forkChild(effect)
  yield* TestClock.adjust("1 hour")
  return yield* Fiber.join(fiber)
})

const scouts = (n: number) => Array.from({ length: n }, (_, i) => ({ call: "scout", params: { task: `${i}` } }))
const perSecond = (limit: number, key = "provider") => RateLimit.tool({ key, limit, window: 1_000 })

describe("the limit of a model", () => {
  const timesWith = Effect.fnUntraced(function* (ofScout: object, limit: (model: Tool.Any) => Tool.Any = perSecond(1)) {
    const clock = yield* Clock.Clock
    const times: Array<number> = []
    const model = ScriptedModel.layer(() => (times.push(clock.currentTimeMillisUnsafe()) === 1 ? scouts(3) : "Done."))
    const tools = [Agent.asTool("scout", { description: "", tools: [], ...ofScout })]
    yield* inAnHour(Effect.provide(Agent.run({ prompt: "Go", tools, model: { limit, timeout: 100 } }), model))
    return times
  })

  it.effect.each([
    { own: "no limit", model: { timeout: 100 } },
    { own: "the same limit", model: { limit: perSecond(1) } },
    { own: "a looser limit", model: { limit: perSecond(9, "own") } }
  ])("holds for sub-agents with $own", ({ model }) =>
    Effect.map(timesWith({ model }), (times) => assert.deepStrictEqual(times, [0, 1_000, 2_000, 3_000, 4_000]))
  )

  it.effect("holds for a sub-agent that guards the model with the same semaphore, without a deadlock", () =>
    Effect.gen(function* () {
      const one = Semaphore.makeUnsafe(1)
      const locked = (model: Tool.Any) => Tool.guarded(model, (reach) => one.withPermits(1)(reach))
      const times = yield* timesWith({ model: { limit: locked } }, (model) => perSecond(1)(locked(model)))
      assert.deepStrictEqual(times, [0, 1_000, 2_000, 3_000, 4_000])
    })
  )

  it.effect("keeps its own guard for a sub-agent that has only a rate limit", () =>
    Effect.gen(function* () {
      let passes = 0
      yield* timesWith(
        { model: { limit: perSecond(1) } },
        Tool.guarded((reach) => (passes++, reach))
      )
      assert.strictEqual(passes, 5)
    })
  )

  it.effect("does not slow a sub-agent with another model", () =>
    Effect.map(timesWith({ languageModel: ScriptedModel.layer(["Done."]) }), (times) =>
      assert.deepStrictEqual(times, [0, 1_000])
    )
  )
})

describe("a write that waits for its rate limit", () => {
  const ring = (bell: number) => ({ call: "ring", params: { bell } })
  const ringsOf = Effect.fnUntraced(function* (
    calls: ReadonlyArray<ReturnType<typeof ring> | ReturnType<typeof scouts>[number]>
  ) {
    const rung: Array<number> = []
    const Ring = Tool.make("ring", {
      parameters: Schema.Struct({ bell: Schema.Int }),
      contract: Contract.make({ effect: "additive" }),
      handler: ({ bell }) => Effect.sync(() => rung.push(bell))
    }).pipe(perSecond(1))
    const Scout = Agent.asTool("scout", { tools: [Ring], languageModel: ScriptedModel.layer([[ring(2)], "Done."]) })
    const run = Agent.run({ prompt: "Go", tools: [Ring, Scout], fanout: { concurrency: 1 } })
    yield* inAnHour(Effect.provide(run, ScriptedModel.layer([calls, "Done."])))
    return rung
  })

  it.effect("does not make the same writes behind it fail", () =>
    Effect.map(ringsOf([1, 2, 2, 2].map(ring)), (rung) => assert.deepStrictEqual(rung, [1, 2, 2, 2]))
  )

  it.effect("is not awaited by the same write of a sub-agent that has its permit", () =>
    Effect.map(ringsOf([ring(1), ring(2), ...scouts(1)]), (rung) => assert.deepStrictEqual(rung, [1, 2]))
  )
})

it.effect("an early read that must wait for its rate limit runs with its turn, without a timeout", () =>
  Effect.gen(function* () {
    let runs = 0
    const Read = Tool.make("read", {
      contract: Contract.readOnly,
      timeout: 100,
      handler: () => Effect.sync(() => ++runs)
    })
    const model = ScriptedModel.layer([[1, 2, 3].map(() => ({ call: "read", after: 10 })), "Done."])
    const end = yield* inAnHour(
      Effect.provide(Agent.run({ prompt: "Go", tools: [Read.pipe(perSecond(1))], early: true }), model)
    )
    assert.deepStrictEqual(
      [runs, ...new Set(end.reports[0]!.calls.map(({ outcome }) => outcome._tag))],
      [3, "Succeeded"]
    )
  })
)

it.effect("a tool made of tools gives its permit back for an approval, and needs it again afterwards", () =>
  Effect.gen(function* () {
    const starts: Array<number> = []
    const work = Effect.flatMap(Clock.currentTimeMillis, (now) => (starts.push(now), Effect.sleep(100)))
    const Work = Tool.make("work", { contract: Contract.readOnly, approval: "always", handler: () => work })
    const Host = Tool.composite("host", { tools: [Work], handler: () => Fanout.run(Plan.call(Work)) })
    const handle = yield* Fanout.start(Plan.all([1, 2, 3].map(() => Plan.call(Host))), {
      limits: { tools: { host: 1 }, concurrency: 2 }
    })
    yield* TestClock.adjust(0)
    for (const { id } of handle.questions()) yield* handle.answer(id, true)
    yield* inAnHour(handle.report)
    assert.deepStrictEqual(starts, [0, 100, 200])
  })
)

it.effect.each([
  { outer: {}, inner: {}, depth: 32 },
  { outer: { maxDepth: 34 }, inner: {}, depth: 34 },
  { outer: { maxDepth: 3 }, inner: { maxDepth: 9 }, depth: 3 }
])("agents that hand a task down stop at a depth of $depth, and answer", ({ depth, inner, outer }) =>
  Effect.gen(function* () {
    let tools: Array<Tool.Any> = []
    for (let i = 0; i < 36; i++) tools = [Agent.asTool("scout", { description: "", tools, ...inner })]
    const model = ScriptedModel.make(({ content }) => (content.at(-1)!.role === "tool" ? "Done." : scouts(1)))
    const run = Agent.run({
      prompt: "Go",
      tools: tools as Array<never>,
      session: { limits: { tools: { scout: 1 } } },
      ...outer
    })
    const end = yield* inAnHour(Effect.provide(run, model.layer))
    assert.deepStrictEqual([end._tag, model.prompts().length], ["Answered", 2 * depth])
    assert.include(JSON.stringify(model.prompts()[depth]), `agents may be nested only ${depth} deep`)
  })
)

describe("a model that stays silent", () => {
  const silence = { text: "Late.", after: "1 day" } as const
  const ask = (retries: number) => inAnHour(Agent.run({ prompt: "Go", tools: [], model: { retries } }))

  it.effect("is asked again within retries", () =>
    Effect.gen(function* () {
      const model = () => ScriptedModel.layer([silence, silence, "Hello."])
      assert.deepInclude(yield* Effect.provide(ask(2), model()), { text: "Hello." })
      assert.strictEqual((yield* Effect.provide(ask(1), model()))._tag, "ModelFailed")
    })
  )

  it.effect("gives way at once if another model can take over", () =>
    Effect.gen(function* () {
      const plan = ExecutionPlan.make(
        { provide: ScriptedModel.layer([silence, "First."]) },
        { provide: ScriptedModel.layer(["Second."]) }
      )
      assert.deepInclude(yield* Effect.provide(ask(2), Agent.fallback(plan)), { text: "Second." })
    })
  )
})
