/**
 * The rules of stops on unusual histories, with missing memos, and beside other generations.
 */
import { assert, describe, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { extendStore, storeOf } from "@toolscope/core/internal/shared/store"
import { LanguageModel, type Prompt } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { makeMailroom, refusal, type Settings } from "./mailroom.ts"
import { call } from "./shop.ts"

type Message = Prompt.MessageEncoded

const user: Message = { role: "user", content: "Go on" }
const answer: Message = { role: "assistant", content: "One moment." }
const mail = { type: "tool-call", id: "0", name: "mail", params: { order: "1" } } as const
const result = { type: "tool-result", id: "0", name: "mail", isFailure: false, result: "M-16" } as const
const request = (approvalId: string) => ({ type: "tool-approval-request", approvalId, toolCallId: "0" }) as const
const assistant = (...content: Array<Prompt.AssistantMessagePartEncoded>): Message => ({ role: "assistant", content })
const decision = (approvalId: string, approved: boolean): Message => ({
  role: "tool",
  content: [{ type: "tool-approval-response", approvalId, approved }]
})

const approved = [user, assistant(mail, request("a")), decision("a", true)]
const unknown = "If it changes anything, that may have happened"

const test = (name: string, body: () => Generator<Effect.Effect<any, any, any>, void, never>) =>
  it.live(name, () => Effect.gen(body) as Effect.Effect<void, unknown>)

/** The application keeps the history, and passes all of it to each generation. */
const open = (settings: Settings = {}) => {
  const room = makeMailroom({ mail: { needsApproval: true }, turns: [], ...settings })
  const reply = (loop: Effect.Effect<unknown, unknown, any>): Effect.Effect<unknown, unknown, any> =>
    Effect.provide(room.around(loop), room.layer)
  const generate = (...prompt: Array<Message>) => LanguageModel.generateText({ prompt, toolkit: room.toolkit })
  const send = (...prompt: Array<Message>) => reply(generate(...prompt))
  return { ...room, generate, reply, send, stopEarly: Effect.timeoutOption(reply(Effect.never), 10) }
}

const title = LanguageModel.generateText({ prompt: "A title, please" })
const on = (log: Log.Log) => Effect.provideService(Log.Current, log)

const withSlowIndex = (log: Log.Log): Log.Log =>
  extendStore({ ...log }, { writes: { ...storeOf(log).writes!, since: () => Effect.never } })

describe("an unusual history", () => {
  test("gets no result for a call that the provider runs", function* () {
    const { read, send } = open()
    yield* send(user, assistant({ ...mail, name: "browse", providerExecuted: true }), user)
    assert.notInclude(read(), "tool-result")
  })

  test("may begin with a decision whose call was cut away", function* () {
    const { seen, send } = open()
    yield* send(decision("a", true), user)
    assert.deepStrictEqual([seen.prompts.length, seen.begun], [1, 0])
  })

  test("does not revive an old yes because a no stands beside it", function* () {
    const { seen, send } = open()
    yield* send(...approved, decision("a", false), answer, user)
    assert.strictEqual(seen.begun, 0)
  })

  for (const isApproved of [true, false])
    test(`obeys a ${isApproved ? "yes" : "no"} for a call with the id of an approved one that was stopped`, function* () {
      const { read, seen, send } = open()
      yield* Effect.timeoutOption(send(...approved), 10)
      const second = assistant({ ...mail, params: { order: "2" } }, request("b"))
      yield* Effect.ignore(send(...approved, user, second, decision("b", isApproved)))
      assert.deepStrictEqual([seen.sent, seen.refused], [Number(isApproved), 0])
      assert.match(read(), isApproved ? /may have happened.*M-17/ : /may have happened.*execution-denied/)
    })

  test("is not sent again with a copy of a result that stands in a message of the model", function* () {
    const { seen, send } = open()
    yield* Effect.flip(send(user, assistant(mail), user, assistant(result), user))
    assert.strictEqual(seen.refused, 1)
  })

  test("gets no notice of a late result if only its approval came in between", function* () {
    const { read, send } = open({ turns: [refusal("no")] })
    const asked = [user, assistant(mail), assistant(request("a")), decision("a", true)]
    yield* send(...asked, { role: "tool", content: [result] }, answer)
    assert.notInclude(read(), "only now")
  })
})

describe("a missing memo", () => {
  test("does not hold back an approval that no message has followed", function* () {
    const { seen, send } = open()
    yield* send(...approved).pipe(on(withSlowIndex(Log.memory())))
    assert.strictEqual(seen.sent, 1)
  })

  test("of a later version puts in doubt that a write has not run", function* () {
    const log = Log.memory()
    const { read, reply, send, stopEarly, toolkit } = open({ mail: {}, turns: [[{ ...call("mail"), id: "0" }]] })
    const parts = LanguageModel.streamText({ prompt: [user], toolkit })
    yield* reply(Stream.runDrain(Stream.takeUntil(parts, ({ type }) => type === "tool-call"))).pipe(on(log))
    yield* stopEarly.pipe(on(log))
    yield* send(user, assistant(mail), user).pipe(on(log))
    assert.include(read(), "Not run")

    const upgrade = (_: string, value: unknown) =>
      typeof value === "string" && value.includes("blindStop") ? '{"version":2}' : value
    const readLater = (id: string) => Effect.map(log.read(id), (ticks) => JSON.parse(JSON.stringify(ticks), upgrade))
    yield* send(user, assistant(mail), user).pipe(on({ ...log, read: readLater }))
    assert.include(read(), unknown)
  })

  test("whose process died while storing it hides no other memo", function* () {
    const log = Log.memory()
    const { read, send, stopEarly } = open()
    yield* Effect.andThen(Effect.timeoutOption(send(...approved), 30), stopEarly).pipe(on(log))
    const readCut = (id: string) =>
      Effect.map(log.read(id), (ticks) => (JSON.stringify(ticks).includes("blindStop") ? ticks.slice(0, 1) : ticks))
    yield* send(...approved, user).pipe(on({ ...log, read: readCut }))
    assert.include(read(), "M-17")
  })
})

describe("a generation with an open call", () => {
  const slow = { turns: [{ text: "Done.", after: 60_000 }] }

  test("does not run it again after waiting in vain for the reply that owns it", function* () {
    const { read, seen, send } = open(slow)
    yield* Effect.all([send(...approved), Effect.delay(send(...approved, user), 100)], { concurrency: 2 })
    assert.deepStrictEqual([seen.begun, read().includes(unknown)], [1, true])
  })

  test("does not wait for its own reply", function* () {
    const { generate, read, reply, seen } = open(slow)
    const second = Effect.delay(generate(...approved, user), 100)
    yield* reply(Effect.raceAll([generate(...approved), second, Effect.sleep("5 seconds")]))
    assert.deepStrictEqual([seen.begun, seen.prompts.length, read().includes("M-17")], [1, 2, true])
  })

  test("does not wait for another conversation that uses its id", function* () {
    const { seen, send } = open()
    yield* Effect.race(open(slow).send(...approved), Effect.delay(send(...approved, user), 100))
    assert.strictEqual(seen.sent, 1)
  })
})

describe("a stop before the history was seen", () => {
  test("reaches a log that is provided inside the reply", function* () {
    const log = Log.memory()
    const { generate, reply, seen } = open()
    yield* Effect.timeoutOption(reply(title.pipe(on(log))), 10)
    yield* reply(generate(...approved, user).pipe(on(log)))
    assert.strictEqual(seen.begun, 0)
  })

  test("cuts off no approval if it only ends the request for a title", function* () {
    const log = Log.memory()
    const { reply, seen, send } = open()
    yield* reply(Effect.timeoutOption(title, 10)).pipe(on(withSlowIndex(log)))
    yield* send(...approved, user).pipe(on(log))
    assert.strictEqual(seen.sent, 1)
  })

  test("says nothing of an approval that the next reply runs", function* () {
    const { read, seen, send, stopEarly } = open()
    yield* Effect.all([stopEarly, send(...approved), send(...approved, answer, user)])
    assert.deepStrictEqual([seen.sent, read().includes(unknown)], [1, true])
  })

  test("says nothing of an approval that an answer has followed", function* () {
    const { read, send, stopEarly } = open()
    yield* Effect.andThen(stopEarly, send(...approved, answer, user))
    assert.include(read(), unknown)
  })
})
