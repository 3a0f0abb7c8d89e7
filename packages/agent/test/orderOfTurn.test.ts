/**
 * The rules of a turn that depend on the order of its steps. Each test has a negative control:
 * `npm run proof controls -- --only order:`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import type * as End from "@toolscope/agent/End"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Excerpt from "@toolscope/core/internal/shared/excerpt"
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { call, mailTo, outage, wait, World } from "./async/world.ts"
import { answer, watch } from "./early.ts"
import { resultsOf } from "./support.ts"

/** The message that `Chat.stop` stores. */
const halt = { text: "", stop: true, signal: "halt" }

/** The message that a chat stores for the result of a background call, without the fields for pages. */
const backgroundResult = { text: "The build has ended.", key: "toolscope/background/1" }

type TimedMessage = readonly [afterSeconds: number, content: Schema.Json]

/** Lets a chat answer "Go", which has the key "go", and sends it further messages meanwhile. */
const answerChat = (agent: Effect.Effect<End.End, unknown>, ...messages: ReadonlyArray<TimedMessage>) =>
  Effect.gen(function* () {
    const log = Log.memory()
    yield* Agent.send(log, "chat", "Go", { key: "go" })
    for (const [afterSeconds, content] of messages)
      yield* Effect.forkChild(Effect.delay(Session.send(log, "chat", content), afterSeconds * 1_000))
    return yield* Session.run(agent, { id: "chat", log })
  }).pipe(Effect.runPromise)

const asChat = { chat: true, prompt: [] }

describe("before a request", () => {
  it("a halt ends a paused answer, even if a message arrives while its calls stop", async () => {
    const w = new World()
    const stopsSlowly = Effect.onInterrupt(Effect.never, () => Effect.sleep("3 seconds"))
    // the model answers while its call runs, which pauses the loop
    const agent = w.agent([w.tool("tests", Contract.readOnly, stopsSlowly)], [[call("tests")], () => "Soon."], asChat)
    const end = await answerChat(agent, [5, halt], [7, { text: "Something else" }])
    assert.deepStrictEqual([end._tag, w.requests.length], ["Stopped", 2])
  })

  it.each([
    ["a person's message resets", { text: "Keep trying" }, "Answered"],
    ["the result of a background call also resets", backgroundResult, "Answered"],
    ["a repeated message does not reset", { text: "Go", key: "go" }, "LoopDetected"]
  ])("%s the count of equal turns", async (_, message, expectedEnd) => {
    const w = new World()
    const polls = [[call("poll", "first")], [call("poll", "second")]]
    const agent = w.agent([w.read("poll", 1)], polls, { ...asChat, maxEqualTurns: 1 })
    // the message arrives during the first poll
    assert.strictEqual((await answerChat(agent, [1.5, message]))._tag, expectedEnd)
  })

  it("a message with the first cut text brings the tool that reads the rest", async () => {
    const w = new World()
    const texts = { background_1: "the whole output of the build" }
    const parts = [{ type: "text", text: backgroundResult.text, options: { toolscope: { texts } } }]
    const steps = [[call("poll")], [call(Excerpt.toolName, "rest", { id: "background_1", from: 0 })]]
    await answerChat(w.agent([w.read("poll", 1)], steps, asChat), [1.5, { ...backgroundResult, parts }])
    assert.include(w.told("rest"), texts.background_1)
  })
})

describe("after a request", () => {
  it("a turn that waits out an outage emits no Spent", async () => {
    const w = new World()
    const model = w.model([call("deploy")], ({ running }) => (running.size > 0 ? outage : undefined))
    const stream = Agent.stream({ prompt: "Go", tools: [w.write("deploy", 60)], asyncAfter: "2 seconds" })
    const events = await Effect.runPromise(Effect.provide(Stream.runCollect(stream), model))
    assert.deepStrictEqual(
      events.map(({ _tag }) => _tag).filter((tag) => tag === "TurnBegan" || tag === "Spent"),
      ["TurnBegan", "Spent", "TurnBegan", "TurnBegan", "Spent"]
    )
  })

  it("a result that a wait brings counts as unread for the calls beside that wait", async () => {
    const w = new World()
    // the check ends while the model writes its second response
    const steps = [[call("check", "check", { toolscope_policy: "essential" })], [mailTo("mail"), wait("wait")]]
    await w.run([w.read("check", 2.5), w.mail(1)], steps)
    assert.deepStrictEqual(w.ledger, ["check reads"])
    assert.include(w.told("mail"), "you had not read its result")
  })

  it("an invalid call of the closing turn is told its own fault", async () => {
    const w = new World()
    const model = ScriptedModel.layer([[call("look")], [mailTo("valid"), call("mail", "invalid", { text: "Hello" })]])
    const options = { prompt: "Go", tools: [w.read("look", 1), w.mail(1)], maxTurns: 1, closingAnswer: true }
    const results = resultsOf(await Effect.runPromise(Effect.provide(Agent.run(options), model)), 2)
    assert.include(JSON.stringify(results["valid"]!.result), "no turns are left")
    assert.match(JSON.stringify(results["invalid"]!.result), /Missing key/)
  })
})

describe("a bookmark", () => {
  /**
   * A halt matters after a bookmark only if the last stored answer has failed: any other answer waits for a new
   * message, which lifts the halt. Returns how the run after such an answer ends.
   */
  const endAfterFailedAnswer = (lastRun: "skips" | "replays") =>
    Effect.gen(function* () {
      const memory = Log.memory()
      const sendLate = yield* Effect.cached(Agent.send(memory, "chat", "Try again"))
      let losesTicks = false
      const log: Log.Log = {
        ...memory,
        open: (id) =>
          Effect.map(memory.open(id), (opened) => ({
            ...opened,
            append: (tick) => (losesTicks ? undefined : opened.append(tick)),
            // A message arrives just after the agent has emptied its mailbox. It lifts the halt inside the answer.
            mail: Effect.tap(opened.mail, (waiting) => (waiting.length === 0 ? sendLate : Effect.void))
          }))
      }
      const model = ScriptedModel.make([outage, "Done."])
      const run = (log: Log.Log) =>
        Effect.provide(Session.run(Agent.run({ chat: true, tools: [] }), { id: "chat", log }), model.layer)
      yield* Agent.send(log, "chat", "Go")
      yield* Session.send(log, "chat", halt)
      assert.strictEqual((yield* run(log))._tag, "ModelFailed")
      // this run sets the bookmark behind the failed answer, and its own answer is lost, as in a crash
      losesTicks = true
      yield* run(log)
      losesTicks = false
      // a copy of the log has no bookmarks
      return (yield* run(lastRun === "skips" ? log : { ...log }))._tag
    })

  it.effect("restores a halt, so a run that skips ends like one that replays", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* endAfterFailedAnswer("skips"), yield* endAfterFailedAnswer("replays"))
    })
  )
})

describe("the call of an early read", () => {
  /** Returns how often the handler was called, and the result that the model has read. */
  const readEarly = (work: Effect.Effect<string, unknown>) =>
    Effect.gen(function* () {
      let handlerCalls = 0
      const handler = () => {
        handlerCalls++
        return Effect.orDie(work)
      }
      const Read = Tool.make("read", { contract: Contract.readOnly, handler })
      const { end } = yield* watch({ tools: [Read] }, answer(["a", "read"]))
      return { handlerCalls, result: resultsOf(end)["a"]!.result }
    })

  it.effect("takes the early result, and does not call the handler again", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* readEarly(Effect.succeed("found")), { handlerCalls: 1, result: "found" })
    })
  )

  it.effect("falls back to the handler if the early read gives up after the turn has begun", () =>
    Effect.gen(function* () {
      // an early read cannot open a child run
      const childRun = Fanout.run(Plan.effect(Effect.succeed("found"), Contract.readOnly))
      assert.deepStrictEqual(yield* readEarly(Effect.delay(childRun, 500)), { handlerCalls: 2, result: "found" })
    })
  )
})
