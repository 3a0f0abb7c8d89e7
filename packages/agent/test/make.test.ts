import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { Cause, Context, Effect, ExecutionPlan, Exit, Fiber, Layer, Schedule, Schema } from "effect"
import type { LanguageModel } from "effect/ai"
import { TestClock } from "effect/testing"
import { calling, down, inTime, makeOffice } from "./office.ts"

describe("an agent as an Effect", () => {
  it.effect("encodes its input and decodes its output", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(['{"cents":"12"}'])
      const Quote = Agent.make("quote", {
        instructions: "Quote.",
        input: Schema.Struct({ id: Schema.BigInt }),
        output: Schema.Struct({ cents: Schema.BigInt }),
        languageModel: model.layer
      })
      assert.deepStrictEqual(yield* Quote.run({ id: 7n }), { cents: 12n })
      assert.deepStrictEqual(yield* Fanout.call(Quote, { id: 7n }), { cents: 12n })
      for (const { content } of model.prompts())
        assert.deepNestedInclude(content[1], { "content[0].text": '{"id":"7"}' })
    })
  )

  it.effect("fails with a reason that has the history, the usage and the loose ends at any depth", () =>
    Effect.gen(function* () {
      const Wire = Tool.make("wire", { contract: Contract.irreversible, timeout: 100, handler: () => Effect.never })
      const Settle = Tool.composite("settle", { tools: [Wire], handler: () => Fanout.call(Wire) })
      const Clerk = Agent.make("clerk", {
        tools: [Settle],
        session: { budget: { costs: { tokens: 99 } } },
        languageModel: calling("settle", down).layer
      })
      const { message, reason } = yield* inTime(Effect.flip(Clerk.run("Pay")))
      assert.include(message, 'the agent "clerk" could not use its model')
      assert.strictEqual(reason._tag, "ModelFailed")
      assert.strictEqual(reason.history.content.map(({ role }) => role).join(), "user,assistant,tool")
      assert.isAtLeast(reason.usage["tokens"]!.used, 15)
      assert.deepStrictEqual(
        reason.looseEnds.map(({ state, tool }) => `${tool} ${state}`),
        ["wire unknown"]
      )
    })
  )

  it.effect("refuses a wrong input, a wrong option, and a limit that only a call has, before it asks", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(["Hi"])
      const runs = {
        "the input does not fit": Agent.make("a").run(7 as never),
        maxTurns: Agent.make("a", { maxTurns: 0 }).run("Hi"),
        "its approval": Agent.make("a", { approval: "always" }).run("Hi"),
        // @ts-expect-error only a call has that limit
        "its totalTimeout": Agent.make("a", { totalTimeout: 1 }).run("Hi") as never,
        "its guard": Tool.guarded(Agent.make("a"), (reach) => reach).run("Hi")
      }
      for (const [why, run] of Object.entries(runs)) {
        const { message, reason } = yield* Effect.flip(Effect.provide(run, model.layer))
        assert.strictEqual(reason._tag, "Invalid")
        assert.include(message, why)
      }
      assert.isEmpty(model.prompts())
      assert.throws(() => Agent.make("a", { input: {} as never }), /input must be a Schema/)
    })
  )

  it.effect("keeps the token limit beside a price in dollars", () =>
    Effect.gen(function* () {
      const { Pay } = makeOffice()
      const Clerk = Agent.make("clerk", {
        tools: [Pay],
        model: { ceiling: { usd: 1 }, charge: () => ({ usd: 1 }) },
        session: { budget: { costs: { tokens: 30, usd: 99 } } }
      })
      const { reason } = yield* Effect.flip(Effect.provide(Clerk.run("Pay"), ScriptedModel.layer([[{ call: "pay" }]])))
      assert.deepStrictEqual([reason._tag, reason.turns], ["BudgetExceeded", 2])
    })
  )
})

describe("an agent as a tool", () => {
  it.effect("is stopped and undone if it loses, under one budget", () =>
    Effect.gen(function* () {
      const { did, hold } = makeOffice()
      const booker = (name: string, after: number) =>
        Plan.call(
          Agent.make(`by_${name}`, { tools: [hold(name)], languageModel: calling(name, { text: name, after }).layer }),
          "Book"
        )
      const handle = yield* Fanout.start(Plan.firstSuccess([booker("train", 1_000), booker("bus", 9_000)]), {
        budget: { costs: { tokens: 9_999 } }
      })
      const { budget, drained, value } = yield* inTime(handle.report)
      assert.deepStrictEqual([value, drained, did], ["train", true, ["train", "bus", "undo bus"]])
      assert.isAbove(budget["tokens"]!.used, 45)
    })
  )

  it.effect("takes its text from another agent's model", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make([[{ call: "inner", params: { task: "Count" } }], "Three", "It is three."])
      const Outer = Agent.make("outer", { tools: [Agent.make("inner")] })
      assert.strictEqual(yield* Effect.provide(Outer.run("How many?"), model.layer), "It is three.")
      assert.deepNestedInclude(model.prompts()[1]!.content[0], { "content[0].text": "Count" })
    })
  )

  for (const how of ["run", "call"])
    it.effect(`is undone with its chain, as a step (${how}) of a tool made of tools`, () =>
      Effect.gen(function* () {
        const { did, hold } = makeOffice()
        const Room = Agent.make("rooms", { tools: [hold("room")], languageModel: calling("room", "ok").layer })
        const Seat = Agent.make("seats", { tools: [hold("seat")], languageModel: calling("seat", down).layer })
        const chain = Effect.gen(function* () {
          for (const agent of [Room, Seat]) yield* how === "run" ? agent.run("Go") : Fanout.call(agent, "Go")
        })
        const Trip = Tool.composite("trip", {
          tools: [Room, Seat],
          failure: Agent.NoAnswer,
          handler: () => Fanout.atomic(chain)
        })
        assert.include((yield* Effect.flip(Fanout.call(Trip))).message, "could not use its model")
        assert.deepStrictEqual(did, ["room", "seat", "undo seat", "undo room"])
      })
    )

  it.effect("does not lend its tools to a handler that lists it behind a guard", () =>
    Effect.gen(function* () {
      const { did, Pay } = makeOffice()
      const Clerk = Agent.make("clerk", { tools: [Pay], languageModel: calling("pay", "ok").layer })
      yield* Fanout.call(
        Tool.composite("settle", { tools: [Tool.guarded(Clerk, () => Effect.never)], handler: () => Clerk.run("Pay") })
      )
      assert.isEmpty(did)
    })
  )
})

describe("a retry", () => {
  class User extends Context.Service<User, { readonly id: string; readonly greet?: () => void }>()("User") {}
  type Run = Effect.Effect<string, unknown, LanguageModel.LanguageModel>
  const twice = (run: Run): Run => Effect.retry(run, { times: 2 })
  const late = { text: "late", after: "1 minute" } as const
  const shapes: Record<string, readonly [ScriptedModel.Turn, (run: () => Run) => Run]> = {
    "of the same Effect": [down, (run) => twice(run())],
    "of a new Effect, after a pause": [down, (run) => Effect.retry(Effect.suspend(run), Schedule.spaced(500))],
    "that maps the error": [down, (run) => twice(Effect.mapError(Effect.suspend(run), () => "down"))],
    "around another": [down, (run) => twice(Effect.retry(Effect.suspend(run), { times: 0 }))],
    "after a timeout": [late, (run) => twice(Effect.timeout(Effect.suspend(run), "2 seconds"))],
    "around a timeout around another": [late, (run) => twice(Effect.timeout(twice(Effect.suspend(run)), "2 seconds"))],
    "of which one attempt fails before the agent": [
      down,
      (run) => {
        let attempts = 0
        const attempt = Effect.suspend((): Run => (++attempts === 2 ? Effect.fail("no database") : run()))
        return twice(Effect.timeout(attempt, "1 minute"))
      }
    ],
    "by an ExecutionPlan whose first step times out twice": [
      late,
      (run) =>
        Effect.withExecutionPlan(
          Effect.timeout(Effect.suspend(run), "2 seconds"),
          ExecutionPlan.make(
            { provide: calling("pay", late).layer, attempts: 2 },
            { provide: calling("pay", "Paid").layer }
          )
        )
    ],
    "of an answer that was cut off": [{ text: "Pa", finish: "length" }, (run) => twice(run())],
    "that builds its layers again": [
      down,
      (run) =>
        twice(
          Effect.provide(
            Effect.suspend(run),
            Layer.sync(User, () => ({ id: "ada", greet: () => {} }))
          )
        )
    ],
    "by hand": [down, (run) => Effect.catch(run(), run)],
    "by an ExecutionPlan": [
      down,
      (run) =>
        Effect.withExecutionPlan(
          Effect.suspend(run),
          ExecutionPlan.make({ provide: calling("pay", down).layer }, { provide: calling("pay", "Paid").layer })
        )
    ]
  }
  const hidesError = (shape: string) =>
    /maps the error|around another|timeout|times out|fails before|by hand/.test(shape)
  const inJob = (run: Run): Run => Effect.provide(Session.resumable(run, "job"), Log.layerMemory)
  const assertRefused = (run: Effect.Effect<unknown, unknown>) =>
    Effect.map(Effect.exit(run), (exit) => assert.include(String(exit), "name each job with Session.resumable"))
  for (const [shape, [failure, retried]] of Object.entries(shapes))
    for (const isStored of [false, true])
      it.effect(`${shape} pays once, ${isStored ? "with" : "without"} a log`, () =>
        Effect.gen(function* () {
          const { did, Pay } = makeOffice()
          const Clerk = Agent.make("clerk", { tools: [Pay] })
          const program = retried(() => Clerk.run("Pay"))
          const run = inTime(
            Effect.provide(
              isStored ? Session.run(program, { id: "a", log: Log.memory() }) : program,
              calling("pay", failure, "Paid").layer
            )
          )
          if (!isStored && hidesError(shape)) {
            yield* assertRefused(run)
            return assert.lengthOf(did, 1)
          }
          assert.strictEqual(yield* run, "Paid")
          assert.lengthOf(did, 1)
          // a replay repeats nothing, and a new run starts afresh
          assert.strictEqual(yield* run, "Paid")
          assert.lengthOf(did, isStored ? 1 : 2)
        })
      )

  it.effect("tells the model of a payment that a timeout has cut off, and holds its repeat", () =>
    Effect.gen(function* () {
      const { did, note } = makeOffice()
      const Pay = Tool.make("pay", {
        contract: Contract.irreversible,
        handler: () => Effect.andThen(note("pay"), Effect.never)
      })
      const model = calling("pay", [{ call: "pay" }], "Unsure")
      const run = inJob(twice(Effect.timeout(Agent.make("clerk", { tools: [Pay] }).run("Pay"), "2 seconds")))
      assert.strictEqual(yield* inTime(Effect.provide(run, model.layer)), "Unsure")
      assert.include(JSON.stringify(model.prompts()[1]), "Unknown")
      assert.lengthOf(did, 1)
    })
  )

  it.effect("starts afresh once an atomic scope has undone the failed run", () =>
    Effect.gen(function* () {
      const { did, hold } = makeOffice()
      const run = twice(Fanout.atomic(Agent.make("clerk", { tools: [hold("room")] }).run("Book")))
      yield* Effect.provide(run, calling("room", down, "Booked").layer)
      assert.deepStrictEqual(did, ["room", "undo room", "room"])
    })
  )

  for (const how of ["retry", "timeout", "restart", "nested"])
    it.effect(`holds the payment of a sub-agent that had no answer (${how})`, () =>
      Effect.gen(function* () {
        const { did, Pay } = makeOffice()
        const failure =
          how === "timeout" ? late : how === "restart" ? ({ text: "Pa", finish: "length" } as const) : down
        const model = calling("pay", failure, "Paid")
        const Clerk = Agent.make("clerk", { tools: [Pay], languageModel: model.layer })
        const delegate = (id: string, call = "clerk") => [{ call, id, params: { task: "Pay" } }]
        const languageModel = ScriptedModel.make([
          delegate("a"),
          ...(how === "nested" ? [] : [down]),
          delegate("b"),
          "Done"
        ]).layer
        const Boss = Agent.make("boss", { tools: [Clerk], languageModel })
        const run: Run = (how === "nested" ? Agent.make("chief", { tools: [Boss] }) : Boss).run("Go")
        const attempt: Run =
          how === "restart" ? Session.run(run, { id: "a", log: Log.memory() }) : Effect.timeout(run, "2 seconds")
        const retried = how === "timeout" ? inJob(twice(attempt)) : twice(attempt)
        yield* inTime(Effect.provide(retried, ScriptedModel.layer([delegate("c", "boss"), "Done"])))
        assert.lengthOf(did, 1)
        assert.include(JSON.stringify(model.prompts().at(-1)), "has already happened")
      })
    )

  it.effect("lets a sub-agent pay again once the person has written", () =>
    Effect.gen(function* () {
      const { did, Pay } = makeOffice()
      const tools = [Agent.make("clerk", { tools: [Pay], languageModel: calling("pay", down, "Paid").layer })]
      const session = yield* Session.make()
      for (const prompt of ["Pay", "Pay once more"])
        yield* Effect.provide(
          Agent.run({ prompt, session, tools }),
          ScriptedModel.layer([[{ call: "clerk", params: { task: "Pay" } }], "Done"])
        )
      assert.lengthOf(did, 2)
    })
  )

  it.effect("around Fanout.call pays once without a log", () =>
    Effect.gen(function* () {
      const { did, Pay } = makeOffice()
      const Clerk = Agent.make("clerk", { tools: [Pay] })
      const attempt: Run = Fanout.call(Clerk, "Pay")
      const run = inTime(Effect.provide(twice(attempt), calling("pay", down, down, "Paid").layer))
      for (const payments of [1, 2]) assert.deepStrictEqual([yield* run, did.length], ["Paid", payments])
    })
  )

  it.effect("around a plan of agents continues each of them, and a loser of a success starts afresh", () =>
    Effect.gen(function* () {
      const { did, Pay } = makeOffice()
      const Clerk = Agent.make("clerk", { tools: [Pay] })
      let outages = 2
      const model = ScriptedModel.layer(({ content }) =>
        content.length === 1 ? [{ call: "pay" }] : outages-- > 0 ? down : "Paid"
      )
      const both = Plan.quorum(1, [Plan.call(Clerk, "Pay"), Plan.call(Clerk, "Pay")])
      yield* inTime(Effect.provide(Effect.retry(Fanout.run(both), { times: 2 }), model))
      assert.lengthOf(did, 2)
      outages = 1
      for (let i = 0; i < 2; i++) yield* inTime(Effect.provide(Fanout.run(both), model))
      assert.lengthOf(did, 6)
    })
  )

  for (const isUndone of [false, true])
    it.effect(`around a call makes a change again only if it was undone (${isUndone})`, () =>
      Effect.gen(function* () {
        const { did, hold } = makeOffice()
        const call = Fanout.call(Agent.make("clerk", { tools: [hold("room")] }), "Book")
        yield* Effect.provide(twice(isUndone ? Fanout.atomic(call) : call), calling("room", down, "Booked").layer)
        assert.deepStrictEqual(did, isUndone ? ["room", "undo room", "room"] : ["room"])
      })
    )

  const daily = { schedule: Schedule.spaced("1 day"), times: 1 }
  const nextDay: Record<
    string,
    readonly [number, (run: Run) => Effect.Effect<unknown, unknown, LanguageModel.LanguageModel>]
  > = {
    "a loop starts afresh": [2, (run) => Effect.andThen(Effect.ignore(run), Effect.delay(run, "1 day"))],
    "Effect.repeat starts afresh": [2, (run) => Effect.repeat(Effect.ignore(run), daily)],
    "Effect.retry continues": [1, (run) => Effect.retry(run, daily)],
    "Effect.retry of an error with that cause continues": [
      1,
      (run) =>
        Effect.retry(
          Effect.mapError(run, (cause) => new Error("down", { cause })),
          daily
        )
    ]
  }
  for (const [what, [payments, job]] of Object.entries(nextDay))
    it.effect(`a day later, ${what}`, () =>
      Effect.gen(function* () {
        const { did, Pay } = makeOffice()
        const run = job(Agent.make("clerk", { tools: [Pay] }).run("Pay"))
        const fiber = yield* Effect.forkChild(Effect.provide(run, calling("pay", down, "Paid").layer))
        yield* inTime(Effect.sleep("1 second"))
        yield* TestClock.adjust("1 day")
        yield* inTime(Fiber.join(fiber))
        assert.lengthOf(did, payments)
      })
    )

  for (const isStored of [false, true])
    it.effect(`spends one budget, ${isStored ? "with" : "without"} a log`, () =>
      Effect.gen(function* () {
        const { Pay } = makeOffice()
        const model = ScriptedModel.make([[{ call: "pay" }]])
        const Clerk = Agent.make("clerk", { tools: [Pay], session: { budget: { costs: { tokens: 30 } } } })
        const program = Effect.flip(Effect.retry(Clerk.run("Pay"), { times: 2 }))
        const stored = Session.run(program, { id: "a", log: Log.memory() })
        for (const run of isStored ? [stored, stored] : [program]) {
          const { reason } = yield* Effect.provide(run, model.layer)
          assert.deepStrictEqual(
            [reason._tag, reason.usage["tokens"]!.used, model.prompts().length],
            ["BudgetExceeded", 30, 2]
          )
        }
      })
    )

  it.effect("never gives one user the conversation of another", () =>
    Effect.gen(function* () {
      const { did, Pay } = makeOffice()
      const run = Agent.make("clerk", { tools: [Pay], languageModel: calling("pay", down).layer }).run("Pay")
      for (const id of ["ada", "bob"]) yield* Effect.ignore(Effect.provideService(run, User, { id }))
      assert.lengthOf(did, 2)
      const exit = yield* run.pipe(
        Effect.provideServiceEffect(
          User,
          Effect.sync(() => ({ id: `user ${did.length}` }))
        ),
        Effect.retry({ times: 2 }),
        Effect.exit
      )
      assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", "the service User has changed")
      assert.lengthOf(did, 3)
    })
  )
})
