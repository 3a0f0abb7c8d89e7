/**
 * Chats that continue with other tools.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Plan, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as TestClock from "effect/testing/TestClock"
import { bank, chatIn, contentOf, mortal, payer, said, suspendedBy, textOf } from "./chats.ts"
import { calls, resultsOf } from "./support.ts"

describe("an answer that another version of the tools began", () => {
  const renamed = (payments: Array<string>, options: { readonly approval?: "always" } = {}) => [
    Tool.make("pay", {
      parameters: Schema.Struct({ payee: Schema.String }),
      contract: Contract.make({ effect: "additive", repeat: "keyed" }),
      handler: ({ payee }) => Effect.sync(() => void payments.push(payee)),
      ...options
    })
  ]

  it.effect("continues without the call that waited for an approval, and withdraws the question", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const { payments, tools } = bank({ approval: "always" })
      const [rent] = suspendedBy(yield* Effect.flip(chatIn(log, { tools }).post("the rent")))
      // an approval of the old call does not count for the new version
      yield* Session.answer(log, "chat-1", rent!.id, true)
      const later: Array<string> = []
      const model = ScriptedModel.make(["Sorry.", calls(["1", "pay", { payee: "the gardener" }]), "Paid."])
      const { post, run } = chatIn(log, { tools: renamed(later) }, model)
      const first = yield* run
      assert.deepStrictEqual(Object.values(resultsOf(first))[0]!.result, {
        outcome: "Skipped",
        message: "Not started: the tools of the agent have changed. Nothing was changed."
      })
      const open = (yield* Session.questions(log, "chat-1")).filter(({ state }) => state === "open")
      assert.deepStrictEqual(open, [])
      const second = yield* post("the gardener")
      assert.deepStrictEqual(said(second.history), [
        ...["the rent", "(results)", "Sorry."],
        ...["the gardener", "(results)", "Paid."]
      ])
      assert.deepStrictEqual(contentOf(yield* run), contentOf(second))
      assert.deepStrictEqual([payments, later], [[], ["the gardener"]])
    }).pipe(Effect.scoped)
  )

  it.effect("continues if a tool's new success schema refuses a stored result", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { payments, tools } = bank({ approval: "always" })
      const model = ScriptedModel.make([calls(["a", "balance", {}]), calls(["b", "pay", { to: "the rent" }]), "Paid."])
      const chatWith = <A>(success: Schema.Codec<A>, value: A) => {
        const handler = () => Effect.succeed(value)
        const Balance = Tool.make("balance", { success, contract: Contract.readOnly, handler })
        return chatIn(log, { tools: [Balance, ...tools] }, model)
      }
      const [rent] = suspendedBy(yield* Effect.flip(chatWith(Schema.Int, 900).post("the rent")))
      yield* Session.answer(log, "chat-1", rent!.id, true)
      const result = yield* chatWith(Schema.String, "900 euros").run
      assert.deepStrictEqual([resultsOf(result)["a"]!.result, payments.length], [900, 1])
    })
  )

  it.effect("continues if the model asked for the rest of a result that now fits", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const Read = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.succeed("x".repeat(3_000)) })
      const { payments, tools } = bank({ approval: "always" })
      const model = ScriptedModel.make([
        calls(["a", "read"]),
        calls(["b", "toolscope_read_more", { id: "a", from: 1_000 }]),
        calls(["c", "pay", { to: "the rent" }]),
        "Paid."
      ])
      const chatWith = (call: number) => chatIn(log, { tools: [Read, ...tools], resultLimits: { call } }, model)
      const [rent] = suspendedBy(yield* Effect.flip(chatWith(2_000).post("the rent")))
      yield* Session.answer(log, "chat-1", rent!.id, true)
      const end = yield* chatWith(4_000).run
      assert.deepStrictEqual([textOf(end), resultsOf(end, 2)["b"]!.isFailure, payments.length], ["Paid.", true, 1])
    })
  )

  for (const kept of [["fail"], ["pay"], []])
    it.effect(`reports the other call of a turn that looped, if the tools are now [${kept.join()}]`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        const Fail = Tool.make("fail", {
          failure: Schema.String,
          contract: Contract.readOnly,
          handler: () => Effect.fail("no")
        })
        const Confirm = Tool.make("confirm", {
          contract: Contract.readOnly,
          approval: "always",
          handler: () => Effect.void
        })
        const { payments, tools } = bank()
        const failing = ["a", "b", "c"].map((id) => calls([id, "fail"]))
        const last = calls(["d", "fail"], ["e", "pay", { to: "the rent" }])
        const model = ScriptedModel.make([...failing, last, calls(["f", "confirm"]), "Paid."])
        const all = [Fail, ...tools]
        const [question] = suspendedBy(yield* Effect.flip(chatIn(log, { tools: [...all, Confirm] }, model).post("Pay")))
        yield* Session.answer(log, "chat-1", question!.id, true)
        const end = yield* chatIn(log, { tools: [...all.filter(({ name }) => kept.includes(name)), Confirm] }, model)
          .run
        const { d, e } = resultsOf(end, 4)
        assert.deepStrictEqual([textOf(end), d!.result.outcome, e!.isFailure], ["Paid.", "Refused", false])
        assert.strictEqual(payments.length, 1)
      })
    )

  it.effect("ends if its session closes just before it gives up the old calls", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const model = ScriptedModel.make([calls(["a", "pay", { to: "the rent" }]), "Paid."])
      const chat = (closes: boolean) =>
        Effect.gen(function* () {
          const scope = yield* Scope.make()
          const session = yield* Scope.provide(Session.make(), scope)
          return yield* Agent.run({
            chat: true,
            session,
            tools: bank({ approval: "always" }).tools,
            plan: ([call]) => {
              if (closes) Effect.runFork(Scope.close(scope, Exit.void))
              return closes ? Plan.settled(call!.plan) : call!.plan
            }
          })
        }).pipe((program) => Session.run(program, { id: "chat-1", log }), Effect.provide(model.layer), Effect.flip)
      yield* Agent.send(log, "chat-1", "Pay")
      suspendedBy(yield* chat(false))
      assert.include(String(yield* chat(true)), "closed")
    })
  )

  it.effect("undoes the calls of an unfinished atomic if their tools still exist", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const undone: Array<unknown> = []
      const contract = Contract.compensable({
        compensate: ({ params, value }) => Effect.sync(() => undone.push(params, value))
      })
      const Book = Tool.make("book", {
        parameters: Schema.Struct({ nights: Schema.FiniteFromString }),
        success: Schema.FiniteFromString,
        contract,
        handler: () => Effect.succeed(204)
      })
      const Pay = Tool.make("pay", { contract, approval: "always", handler: () => Effect.void })
      const plan = (all: ReadonlyArray<Agent.Call<never>>) => Plan.atomic(Plan.all(all.map(({ plan }) => plan)))
      const model = ScriptedModel.make([calls(["a", "book", { nights: "2" }], ["b", "pay", {}]), "Sorry."])
      yield* Effect.flip(chatIn(log, { tools: [Book, Pay], plan }, model).post("a room"))
      const { reports } = yield* chatIn(log, { tools: [Book], plan }, model).run
      assert.deepStrictEqual(undone, [{ nights: 2 }, Option.some(204)])
      assert.strictEqual(reports[0]!.calls[0]!.effects[0]!.state, "compensated")
    }).pipe(Effect.scoped)
  )

  it.effect("does not tell the model that its plan succeeded if only the first call did", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const Book = Tool.make("book", { contract: Contract.irreversible, handler: () => Effect.void })
      const { tools } = bank({ approval: "always" })
      const all = [
        { id: "a", call: "book" },
        { id: "b", call: "pay", params: { to: "the hotel" } }
      ]
      const model = ScriptedModel.make([calls(["1", "fanout", { toolscope: 1, plan: { all } }]), "Sorry."])
      yield* Effect.flip(chatIn(log, { tools: [Book, ...tools] }, model).post("a room"))
      const { isFailure, result } = resultsOf(yield* chatIn(log, { tools: [Book] }, model).run)["1"]!
      assert.deepStrictEqual([isFailure, result.plan], [true, "failed"])
    }).pipe(Effect.scoped)
  )

  for (const [shape, plan] of Object.entries<(all: ReadonlyArray<Agent.Call<never>>) => Plan.Plan<unknown, unknown>>({
    "put that plan into a record": (all) => Plan.all(Object.fromEntries(all.map(({ id, plan }) => [id, plan]))),
    "put that plan into a list": (all) => Plan.all(all.map(({ plan }) => Plan.settled(plan))),
    "ran that plan alone": ([only]) => only!.plan
  }))
    it.effect(`shows the model the calls of its plan if the application ${shape}`, () =>
      Effect.gen(function* () {
        const log = yield* SqliteLog.make(":memory:")
        const Book = Tool.make("book", { contract: Contract.irreversible, handler: () => Effect.void })
        const { tools } = bank({ approval: "always" })
        const all = [
          { id: "a", call: "book" },
          { id: "b", call: "pay", params: { to: "the hotel" } }
        ]
        const model = ScriptedModel.make([calls(["trip", "fanout", { toolscope: 1, plan: { all } }]), "Sorry."])
        yield* Effect.flip(
          chatIn(log, { tools: [Book, ...tools], plan, declares: { plans: true } }, model).post("a room")
        )
        const { result } = resultsOf(yield* chatIn(log, { tools: [Book], plan, declares: { plans: true } }, model).run)[
          "trip"
        ]!
        assert.deepStrictEqual([result.outcome, result.calls?.length], ["Unknown", 2])
      }).pipe(Effect.scoped)
    )

  it.effect("continues with each further version, and keeps what was done", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const { payments, tools } = bank({ approval: "always" })
      const later: Array<string> = []
      const next = renamed(later, { approval: "always" })
      const model = ScriptedModel.make([
        calls(["a", "pay", { to: "the rent" }], ["b", "pay", { to: "the gardener" }]),
        calls(["c", "pay", { payee: "the gardener" }]),
        calls(["d", "pay", { to: "the gardener" }]),
        "Done."
      ])
      const [old, changed] = [chatIn(log, { tools }, model), chatIn(log, { tools: next }, model)]
      const [rent, gardener] = suspendedBy(yield* Effect.flip(old.post("Pay my bills")))
      yield* Session.answer(log, "chat-1", rent!.id, true)
      assert.deepStrictEqual(suspendedBy(yield* Effect.flip(old.run)), [gardener!])
      for (const { run } of [changed, changed, old, old])
        assert.strictEqual(suspendedBy(yield* Effect.flip(run)).length, 1)
      const [last] = suspendedBy(yield* Effect.flip(old.run))
      yield* Session.answer(log, "chat-1", last!.id, true)
      const end = yield* old.run
      assert.strictEqual(textOf(end), "Done.")
      const outcomes = [1, 2, 3].flatMap((turn) =>
        Object.values(resultsOf(end, turn)).map(({ isFailure, result }) => (isFailure ? result.outcome : "Succeeded"))
      )
      assert.deepStrictEqual(outcomes, ["Succeeded", "Skipped", "Skipped", "Succeeded"])
      assert.deepStrictEqual(
        payments.map(([, to]) => to),
        ["the rent", "the gardener"]
      )
      assert.deepStrictEqual([later, model.prompts().length], [[], 4])
    }).pipe(Effect.scoped)
  )

  it.effect("shows the model a stored value through toModelOutput", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const account = Tool.make("account", {
        success: Schema.Struct({ opened: Schema.Date, notes: Schema.String }),
        contract: Contract.readOnly,
        handler: () => Effect.succeed({ opened: new Date(0), notes: "not for the model" }),
        toModelOutput: ({ opened }) => `opened in ${opened.getUTCFullYear()}`
      })
      const model = ScriptedModel.make([calls(["a", "account", {}], ["b", "pay", { to: "the rent" }]), "Sorry."])
      const tools = [account, ...bank({ approval: "always" }).tools]
      suspendedBy(yield* Effect.flip(chatIn(log, { tools }, model).post("the rent")))
      yield* chatIn(log, { tools: [account, ...renamed([])] }, model).run
      assert.include(JSON.stringify(model.prompts().at(-1)), "opened in 1970")
    })
  )

  it.effect("does not run a call that the earlier version refused", () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const { payments, tools } = bank({ approval: "always" })
      const model = ScriptedModel.make([
        calls(["a", "pay", { payee: "the rent" }]),
        calls(["b", "pay", { to: "the rent" }]),
        "Sorry."
      ])
      suspendedBy(yield* Effect.flip(chatIn(log, { tools }, model).post("the rent")))
      const later: Array<string> = []
      const end = yield* chatIn(log, { tools: renamed(later) }, model).run
      const results = [1, 2].flatMap((turn) => Object.values(resultsOf(end, turn)))
      assert.deepStrictEqual(
        results.map(({ result }) => result.outcome),
        ["Refused", "Skipped"]
      )
      assert.deepStrictEqual([textOf(end), payments, later], ["Sorry.", [], []])
    }).pipe(Effect.scoped)
  )

  it.effect("does not give a refused call the result of a sibling with the same tool", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const look = Tool.make("look", {
        parameters: Schema.Struct({ at: Schema.Number }),
        contract: Contract.readOnly,
        handler: ({ at }) => Effect.succeed(at)
      })
      const turn = calls(["a", "look", { at: 1 }], ["b", "look", { at: "two" }], ["c", "pay", { to: "the rent" }])
      const model = ScriptedModel.make([turn, "Sorry."])
      const tools = [look, ...bank({ approval: "always" }).tools]
      suspendedBy(yield* Effect.flip(chatIn(log, { tools }, model).post("the rent")))
      const end = yield* chatIn(log, { tools: [look, ...renamed([])] }, model).run
      assert.deepStrictEqual(
        Object.values(resultsOf(end)).map(({ isFailure }) => isFailure),
        [false, true, true]
      )
    })
  )

  it.effect("gives each call its own result if the application made the plan", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      let looks = 0
      const look = Tool.make("look", {
        parameters: Schema.Struct({ at: Schema.Number, near: Schema.optionalKey(Schema.String) }),
        contract: Contract.readOnly,
        handler: ({ at }) => Effect.succeed(at === 3 ? `twin ${++looks}` : at)
      })
      const params = [{ at: 1 }, { at: 2, near: null }, { at: "two" }, { at: 3 }, { at: 3 }]
      const turn = calls(...params.map((one, i) => [`c${i}`, "look", one] as const), ["p", "pay", { to: "the rent" }])
      const model = ScriptedModel.make([turn, "Sorry."])
      const plan = (calls: ReadonlyArray<Agent.Call<never>>) => Plan.all(calls.map(({ plan }) => plan).toReversed())
      const tools = [look, ...bank({ approval: "always" }).tools]
      suspendedBy(yield* Effect.flip(chatIn(log, { tools, plan }, model).post("the rent")))
      const end = yield* chatIn(log, { tools: [look, ...renamed([])], plan }, model).run
      assert.deepStrictEqual(
        Object.values(resultsOf(end)).map(({ result }) => result.outcome ?? result),
        [1, 2, "Refused", "twin 1", "twin 2", "Skipped"]
      )
    })
  )

  it.effect("gives no call the result of a sibling if the application has rewritten their parameters", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { tools } = bank()
      const confirm = Tool.make("confirm", {
        contract: Contract.readOnly,
        approval: "always",
        handler: () => Effect.void
      })
      const turn = calls(["a", "pay", { to: 7 }], ["b", "pay", { to: "rent" }], ["c", "confirm", {}])
      const model = ScriptedModel.make(({ content }) => (content.some(({ role }) => role === "tool") ? "Done." : turn))
      const plan = ([pay, other]: ReadonlyArray<Agent.Call<never>>) =>
        Plan.all([Plan.call(tools[0]!, { to: "RENT" }), other?.plan ?? pay!.plan])
      suspendedBy(yield* Effect.flip(chatIn(log, { tools: [...tools, confirm], plan }, model).post("the rent")))
      const { a, b } = resultsOf(yield* chatIn(log, { tools: [...renamed([]), confirm] }, model).run)
      for (const { isFailure, result } of [a!, b!])
        assert.deepStrictEqual([isFailure, result.outcome, result.calls.length], [true, "Unknown", 1])
    })
  )

  it.effect("tells the model what was done, and what may have been done, wherever its process ended", () =>
    Effect.gen(function* () {
      const memory = Log.memory()
      const outcomes = new Set<string>()
      for (let at = 0, isOver = false; !isOver; at++) {
        const id = `chat-${at}`
        const { log, process } = mortal(memory, at)
        const { payments, tools } = bank()
        const model = ScriptedModel.make(({ content }) => {
          const results = content.filter(({ role }) => role === "tool").length
          return results === 2 ? "Done." : calls([`c${results}`, "pay", { to: `bill ${results}` }])
        })
        const start = (tools: ReadonlyArray<Tool.Any>) =>
          Effect.provide(Session.run(Agent.run({ chat: true, tools }), { id, log, ifRunning: "takeOver" }), model.layer)
        yield* Agent.send(log, id, "Pay my bills")
        yield* Effect.forkDetach(start(tools))
        yield* TestClock.adjust("1 second")
        isOver = !process.hasEnded
        process.hasEnded = false
        const paid = [...payments]
        const end = yield* start(renamed([]))
        assert.strictEqual(textOf(end), "Done.", `ended before tick ${at}`)
        const results = [1, 2].flatMap((turn) => Object.values(resultsOf(end, turn)))
        results.forEach(({ isFailure, result }, i) => {
          const outcome = isFailure ? result.outcome : "Succeeded"
          outcomes.add(outcome)
          if (outcome === "Unknown") assert.strictEqual(result.idempotencyKeys.length, 1)
          const payment = paid[i]
          // a payment that was made is never said to be missing
          if (payment !== undefined && outcome !== "Succeeded")
            assert.deepStrictEqual(result.idempotencyKeys, [payment[0]], `ended before tick ${at}`)
        })
        assert.deepStrictEqual(payments, paid)
      }
      assert.deepStrictEqual([...outcomes].sort(), ["Refused", "Succeeded", "Unknown"])
    })
  )
})

describe("a chat whose plan was invalid", () => {
  it.effect("continues once the model's settings are corrected", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const model = ScriptedModel.make(() => "Hello.")
      const post = (timeout: `${number} minutes`) => chatIn(log, { tools: [], model: { timeout } }, model).post("Hi")
      yield* post("2 minutes")
      assert.strictEqual((yield* Effect.flip(post("2 mins" as never)))._tag, "PlanError")
      assert.strictEqual(textOf(yield* post("2 minutes")), "Hello.")
    })
  )

  it.effect("continues after a crash at any tick, once the tool that made the plan invalid is removed", () =>
    Effect.gen(function* () {
      for (let at = 0, hasCrashed = true; hasCrashed; at++) {
        const memory = Log.memory()
        const { log, process } = mortal(memory, at)
        // the bank cannot undo a payment, so the session refuses this plan
        const plan: Agent.Options<[]>["plan"] = (calls) => Plan.atomic(Plan.all(calls.map((call) => call.plan)))
        yield* Effect.forkDetach(chatIn(log, { tools: bank().tools, plan }).post("the rent"))
        yield* TestClock.adjust("1 second")
        hasCrashed = process.hasEnded
        const next = Session.run(Agent.run({ chat: true, tools: [], plan }), { id: "chat-1", log: memory })
        assert.strictEqual(textOf(yield* Effect.provide(next, payer().layer)), "Paid.", `tick ${at}`)
      }
    })
  )

  /** The session refuses the first turn as invalid, and the third as a loop. The fourth waits for an approval. */
  const refusedTwice = (isChanged: boolean) =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { payments, tools } = bank({ approval: "always" })
      const handler = () => Effect.fail("no")
      const Fail = Tool.make("fail", { failure: Schema.String, contract: Contract.readOnly, handler })
      const model = ScriptedModel.make([
        calls(["a", "pay", { to: "the rent" }], ["b", "pay", { to: "the gardener" }]),
        calls(["c", "fail"]),
        calls(["d", "fail"]),
        calls(["e", "pay", { to: "the rent" }]),
        "Paid."
      ])
      const chat = (isAtomic: boolean) => {
        const plan: Agent.Options<[]>["plan"] = (calls) => {
          const all = Plan.all(calls.map((call) => call.plan))
          return isAtomic && calls.length > 1 ? Plan.atomic(all) : all
        }
        return chatIn(log, { tools: [Fail, ...tools], plan, session: { loop: 1 } }, model)
      }
      const [rent] = suspendedBy(yield* Effect.flip(chat(true).post("Pay")))
      yield* Session.answer(log, "chat-1", rent!.id, true)
      const running = yield* Effect.forkChild(chat(!isChanged).run)
      yield* TestClock.adjust("1 minute")
      return { end: yield* Fiber.join(running), paid: payments.map(([, to]) => to) }
    })

  for (const isChanged of [false, true])
    it.effect(`continues after a later refusal and an approval${isChanged ? ", if that plan is now valid" : ""}`, () =>
      Effect.gen(function* () {
        const { end, paid } = yield* refusedTwice(isChanged)
        assert.deepStrictEqual([textOf(end), paid], ["Paid.", ["the rent"]])
      })
    )

  it.effect("still tells the model why, after a restart", () =>
    Effect.gen(function* () {
      const { end } = yield* refusedTwice(false)
      assert.include(resultsOf(end)["a"]!.result.message, "cannot be undone")
    })
  )

  it.effect("still tells the model that the application made no plan, after a restart", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const model = ScriptedModel.make([
        calls(["a", "pay", { to: "the rent" }], ["b", "pay", { to: "the gardener" }]),
        calls(["c", "pay", { to: "the rent" }]),
        "Paid."
      ])
      const plan: Agent.Options<[]>["plan"] = (calls) => {
        if (calls.length > 1) throw new Error("one payment at a time")
        return calls[0]!.plan
      }
      const { post, run } = chatIn(log, { tools: bank({ approval: "always" }).tools, plan }, model)
      const [rent] = suspendedBy(yield* Effect.flip(post("Pay")))
      yield* Session.answer(log, "chat-1", rent!.id, true)
      assert.include(resultsOf(yield* run)["a"]!.result.message, "failed to make a plan")
    })
  )
})
