/**
 * The model and the reader of the events learn what the calls inside a tool did.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Plan, Questions, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { suspendedBy } from "./chats.ts"
import { calls, resultsOf } from "./support.ts"

const done = () => Effect.succeed("done")
const Look = Tool.make("look", { contract: Contract.readOnly, handler: done })
const Pay = Tool.make("pay", { contract: Contract.irreversible, approval: "always", handler: done })
const Mail = Tool.make("mail", { contract: Contract.irreversible, handler: done })
const Book = Tool.make("book", { contract: Contract.compensable({ compensate: () => Effect.void }), handler: done })
const Hang = Tool.make("hang", { contract: Contract.readOnly, handler: () => Effect.never })
const run = (tool: Tool.Any) => Fanout.run(Plan.call(tool as typeof Look))

const payAndMail = Fanout.run(Plan.all({ pay: Plan.call(Pay), mail: Plan.call(Mail) }))
const settling = Effect.andThen(Session.step("step", Effect.void, { success: Schema.Void }), payAndMail)
const Settle = Tool.composite("settle", {
  tools: [Look, Pay, Mail],
  handler: () => Effect.andThen(run(Look), settling)
})
const Plain = Tool.make("settle", {
  contract: Contract.make({ effect: "additive", commit: "marked" }),
  handler: () => Effect.orDie(payAndMail)
})

const refusing = Questions.answering(({ id }, { deny }) => Effect.delay(deny(id, { reason: "too dear" }), 20))

/** The result that the model reads after it has made one call. */
const told = (tool: Tool.Any, call: ScriptedModel.Turn = calls(["1", tool.name])) =>
  Agent.run({ prompt: "go", tools: [tool as typeof Look] }).pipe(
    Effect.provide([ScriptedModel.layer([call, "Done."]), refusing]),
    Effect.map((end) => resultsOf(end)["1"]!.result)
  )

describe("the model reads what each call inside a tool did", () => {
  it.live("if a person refuses one of them", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* told(Settle), {
        outcome: "Denied",
        message: "Not allowed: too dear. It had already changed something, and that remains. Ask before you repeat it.",
        calls: ["only read: look", 'pay: denied ("too dear")', "mail: succeeded; its change remains"]
      })
    })
  )

  it.live("if an ordinary handler dies with the error of its fan-out", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* told(Plain), {
        outcome: "Unknown",
        message:
          "No result: a plan inside it failed: EssentialFailed (/call_1/pay: denied: too dear). It had already changed something, and that remains.",
        calls: ["pay: denied", "mail: succeeded; its change remains"]
      })
    })
  )

  it.live("if the tool is stopped and undone, through nested tools", () =>
    Effect.gen(function* () {
      const Rooms = Tool.composite("rooms", { tools: [Book], handler: () => Effect.replicateEffect(run(Book), 3) })
      const Trip = Tool.composite("trip", {
        tools: [Rooms, Hang],
        handler: () => Effect.andThen(run(Rooms), run(Hang))
      })
      const plan = { atomic: { deadline: "1 second", of: { call: "trip" } } }
      const result = yield* told(Trip, calls(["1", "fanout", { plan }]))
      assert.deepStrictEqual(result.calls[0].calls, [
        "rooms > book, 3 calls: succeeded; its change was undone",
        "hang: stopped"
      ])
    })
  )

  it.live("in a few lines however many there are, changes first", () =>
    Effect.gen(function* () {
      const many = (name: string, plan: Plan.Plan<unknown, unknown>) =>
        Array.from({ length: 100 }, (_, i) => [`${name}${i}`, Plan.settled(plan)])
      const plan = Plan.all(
        Object.fromEntries([...many("h", Plan.call(Hang, {}, { timeout: 5 })), ...many("m", Plan.call(Mail))])
      )
      const Many = Tool.composite("many", {
        tools: [Hang, Mail],
        handler: () => Effect.andThen(Fanout.run(plan as never as Plan.Plan<unknown>), Effect.die("oops"))
      })
      const { calls } = yield* told(Many)
      assert.deepStrictEqual(calls.slice(11), [
        "mail (m11): succeeded; its change remains",
        "188 more calls, of which 88 changed something or may have"
      ])
    })
  )

  it.live("but only the value if the tool succeeds", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* told(Tool.composite("send", { tools: [Mail], handler: () => run(Mail) })), "done")
    })
  )
})

describe("the events of an agent", () => {
  const process = (tool: Tool.Any, log: Log.Log) =>
    Effect.gen(function* () {
      const seen: Array<string> = []
      const events = Stream.runForEach(Agent.stream({ prompt: "go", tools: [tool as typeof Look] }), (event) =>
        Effect.sync(() => {
          if (event._tag === "Settled") seen.push(`${event.path} Settled ${event.call.tool}`)
          else if ("tool" in event) seen.push(`${event.path} ${event._tag} ${event.tool}`)
        })
      )
      const model = ScriptedModel.layer(({ content }) => (content.length === 1 ? calls(["a", "settle"]) : "Done."))
      yield* Effect.ignore(Effect.provide(Session.run(events, { id: "s", log }), model))
      return seen
    })

  it.live("show the calls inside a tool made of tools, without its steps, in each process", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      assert.sameMembers(yield* process(Settle, log), [
        ...["/ Started settle", "/a Started look", "/a InnerSettled look"],
        ...["/a Asked pay", "/a Started mail", "/a InnerSettled mail"]
      ])
      assert.deepStrictEqual(yield* process(Settle, log), ["/ Started settle", "/a Asked pay"])
      const [question] = yield* Session.questions(log, "s")
      yield* Session.answer(log, "s", question!.id, true)
      assert.deepStrictEqual(yield* process(Settle, log), [
        "/ Started settle",
        "/a Started pay",
        "/a InnerSettled pay",
        "/ Settled settle"
      ])
    })
  )

  it.live("show a question inside any tool", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* process(Plain, Log.memory()), ["/ Started settle", "/a Asked pay"])
    })
  )
})

describe("Agent.asTool", () => {
  const task = calls(["1", "clerk", { task: "Pay the bill" }])

  it.live(
    "gives its agent the task and the instructions, and continues after an approval without repeating anything",
    () =>
      Effect.gen(function* () {
        const inner = ScriptedModel.make([calls(["1", "mail"]), calls(["2", "pay"]), "Paid."])
        const Clerk = Agent.asTool("clerk", {
          tools: [Mail, Pay],
          instructions: "Be brief",
          languageModel: inner.layer
        })
        const log = Log.memory()
        const chat = Effect.provide(
          Session.run(Agent.run({ prompt: "go", tools: [Clerk] }), { id: "s", log }),
          ScriptedModel.layer([task, "Done."])
        )
        const [question] = suspendedBy(yield* Effect.flip(chat))
        yield* Session.answer(log, "s", question!.id, true)
        assert.strictEqual(resultsOf(yield* chat)["1"]!.result, "Paid.")
        assert.strictEqual(inner.prompts().length, 3)
        assert.match(JSON.stringify(inner.prompts()[0]), /Be brief.*Pay the bill/)
      })
  )

  it.live("says why its agent has no answer, and what it did", () =>
    Effect.gen(function* () {
      const languageModel = ScriptedModel.layer([calls(["a", "mail"])])
      const result = yield* told(Agent.asTool("clerk", { tools: [Mail], maxTurns: 1, languageModel }), task)
      assert.include(result.message, "Failed: NoAnswer: the agent used all of its 1 turns. It had already changed")
      assert.deepStrictEqual(result.calls, ["only read: model", "mail: succeeded; its change remains"])
    })
  )

  it.live("has the contract of its tools, and is undone with them", () =>
    Effect.gen(function* () {
      assert.strictEqual(Agent.asTool("reader", { tools: [Look] }).contract.effect, "none")
      const languageModel = ScriptedModel.layer([calls(["a", "book"]), "Booked."])
      const Clerk = Agent.asTool("clerk", { tools: [Book], languageModel })
      const plan = Plan.atomic(Plan.all([Plan.call(Clerk, { task: "Book" }), Plan.call(Hang, {}, { timeout: 100 })]))
      const error = yield* Effect.flip(Fanout.run(plan))
      assert(error._tag === "FanoutError")
      assert.deepStrictEqual(
        error.report.calls[0]!.effects.map(({ state }) => state),
        ["compensated"]
      )
    })
  )

  it("refuses a tool whose name the agent needs", () => {
    const Model = Tool.make("model", { contract: Contract.readOnly, handler: done })
    assert.throws(() => Agent.asTool("clerk", { tools: [Model] }), /needs the name "model": rename that tool/)
  })
})
