/**
 * The model's wait and stop, for the background calls of a chat.
 */
import { assert, describe, it } from "@effect/vitest"
import { Chat } from "@toolscope/agent"
import { Contract } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Prompt } from "effect/ai"
import * as Effect from "effect/Effect"
import { lastRequest, on, say, untilEnd, withChats } from "./chatting.ts"
import { call, mailTo, stop, wait, World } from "./world.ts"

const server = (w: World) => w.tool("serve", Contract.command(), Effect.andThen(w.note("serve"), Effect.never))

describe("a stop of the model", () => {
  it.each(["serve", "1"])("ends the call that it names as %s, before the next call starts", (name) => {
    const w = new World()
    const steps = [[call("serve")], on(w, "Restart", [stop(name), call("serve", "second")])]
    return withChats(w, steps, function* (start) {
      const chat = yield* start({ background: [server(w)] })
      yield* say(chat, "Go", 10)
      yield* say(chat, "Restart", 30)
      assert.deepStrictEqual([w.count("serve"), w.open, w.mostOpen], [2, 1, 1])
      assert.include(lastRequest(w), "you stopped this call")
    })
  })

  it("says that a mail may have been sent, and its repeat does not run", () => {
    const w = new World()
    return withChats(
      w,
      [[mailTo("mail")], on(w, "No", [stop("mail")]), on(w, "No", [mailTo("again")])],
      function* (start) {
        const chat = yield* start({ background: [w.mail(600)] })
        yield* say(chat, "Go", 10)
        yield* say(chat, "No", 30)
        assert.include(lastRequest(w), "may have happened")
        assert.deepStrictEqual([w.ledger, w.open], [["mail"], 0])
      }
    )
  })

  it("fails for an unknown call, and names those that run", () => {
    const w = new World()
    return withChats(w, [[call("serve")], [stop("7")]], function* (start) {
      yield* say(yield* start({ background: [server(w)] }), "Go", 10)
      assert.include(w.told("stop_7"), "nothing was stopped. Running: serve.")
      assert.strictEqual(w.open, 1)
    })
  })
})

describe("a wait of the model", () => {
  it("returns after 20 seconds, and lists a server apart", () => {
    const w = new World()
    return withChats(w, [[call("serve")], [wait("wait")]], function* (start) {
      yield* say(yield* start({ background: [server(w)] }), "Go", 15)
      assert.isFalse(w.known.results.has("wait"))
      yield* Effect.sleep("15 seconds")
      assert.deepInclude(w.known.results.get("wait"), { running: [], runningInBackground: ["serve"] })
    })
  })

  it("brings the result of a background call, and no longer lists it", () => {
    const w = new World()
    return withChats(w, [[call("build")], [wait("wait", { seconds: 600 })]], function* (start) {
      yield* say(yield* start({ background: [w.read("build", 60)] }), "Go", 70)
      assert.strictEqual(w.told("wait"), '{"running":[]}')
      assert.include(lastRequest(w), "build: fine")
    })
  })

  it("has the same list in a replay, although the call has ended since", () => {
    const w = new World()
    const options = { background: [w.read("build", 20)], tools: [w.write("pay", 1, {}, { approval: "always" })] }
    return withChats(w, [[call("build")], [wait("wait", { seconds: 1 })], [call("pay")]], function* (start) {
      yield* Effect.scoped(Effect.flatMap(start(options), (chat) => say(chat, "Go", 60)))
      const chat = yield* start(options)
      yield* chat.answer("c", (yield* untilEnd(chat)).find(({ _tag }: any) => _tag === "Asked").question, true)
      yield* Effect.sleep("30 seconds")
      assert.deepStrictEqual([w.known.results.get("wait").runningInBackground, w.count("pay")], [["build"], 1])
    })
  })
})

describe("a second background mail", () => {
  const mails = async (steps: (w: World) => Parameters<typeof withChats>[1], seconds = 30, options = {}) => {
    const w = new World()
    await withChats(w, steps(w), function* (start) {
      const chat = yield* start({ background: [w.mail(seconds)], asyncAfter: undefined, ...options })
      yield* say(chat, "Go", 20)
      yield* say(chat, "Once more", 120)
    })
    return w.count("mail")
  }
  const slowly = (calls: ReadonlyArray<ReturnType<typeof call>>) => (known: { made: Set<string> }) =>
    known.made.has(calls[0]!.id) ? undefined : { calls, after: 10_000 }

  it("is refused while the first runs", async () =>
    assert.strictEqual(await mails(() => [[mailTo("a")], [mailTo("b")]]), 1))
  it("is refused if the first has ended while the model wrote it", async () =>
    assert.strictEqual(await mails(() => [[mailTo("a")], slowly([mailTo("b")])], 5), 1))
  it("stays blocked after the first has succeeded, until the user writes", async () =>
    assert.strictEqual(await mails((w) => [[mailTo("a")], on(w, "has ended", [mailTo("b")])], 5), 1))
  it("runs after a message of the user", async () =>
    assert.strictEqual(await mails((w) => [[mailTo("a")], on(w, "Once more", [mailTo("b")])]), 2))
  it("runs with another text", async () =>
    assert.strictEqual(
      await mails(() => [[mailTo("a")], [mailTo("b", "ada", "Your invoice for May is attached.")]]),
      2
    ))
  it("runs under holdRepeats: false", async () =>
    assert.strictEqual(await mails(() => [[mailTo("a")], [mailTo("b")]], 30, { holdRepeats: false }), 2))
})

it("a request names the running calls that shorten has hidden, without their parameters", () => {
  const w = new World()
  const shorten = (prompt: Prompt.Prompt) =>
    JSON.stringify(prompt).includes("Forget") ? Prompt.fromMessages(prompt.content.slice(-1)) : prompt
  const first = [mailTo("mail"), call("tests"), call("brief")]
  return withChats(w, [on(w, "Go", first), () => "Soon."], function* (start) {
    const chat = yield* start({ tools: [w.read("tests", 600), w.read("brief", 5)], background: [w.mail(600)], shorten })
    yield* say(chat, "Go", 20)
    assert.notInclude(lastRequest(w), "no longer shown")
    yield* say(chat, "Forget it all", 5)
    const [notice]: any = w.requests.at(-1)!.content[0]!.content
    assert.deepStrictEqual(notice.text.split("\n").slice(1), ["- mail (mail, background call 1)", "- tests (tests)"])
  })
})

it("stop with keepBackground ends the reply, and the model still answers the result of a background call", () => {
  const w = new World()
  return withChats(w, [[call("build"), call("tests")]], function* (start) {
    const chat = yield* start({ tools: [w.read("tests", 600)], background: [w.read("build", 60)] })
    yield* say(chat, "Go", 10)
    yield* chat.stop("c", { keepBackground: true })
    const events = yield* untilEnd(chat)
    assert.deepStrictEqual([events.at(-1).end, w.open], ["Stopped", 1])
    assert.strictEqual((yield* untilEnd(chat, events.at(-1).cursor)).at(-1).end, "Answered")
    assert.include(lastRequest(w), "build: fine")
  })
})

it("a write runs although the model's refused repeat of it had no stored end when it began", () => {
  const w = new World()
  return withChats(w, [[mailTo("mail")], [mailTo("again")]], function* (start) {
    const log = yield* SqliteLog.make(":memory:")
    const delayIf = <A, E>(isSlow: () => boolean, millis: number, request: Effect.Effect<A, E>) =>
      Effect.suspend(() => (isSlow() ? Effect.delay(request, millis) : request))
    // the first call reads the chat's log while the start of the second one still reads the chat's mailbox
    const slowLog: typeof log = {
      ...log,
      read: (id) => delayIf(() => w.requests.length > 0, 2_000, log.read(id)),
      mail: (id) => delayIf(() => w.requests.length === 2 && id === "c", 5_000, log.mail(id))
    }
    const chat = yield* start({
      background: [w.mail(1)],
      host: Chat.local(Effect.succeed(slowLog)),
      asyncAfter: undefined
    })
    yield* say(chat, "Go", 30)
    assert.include(w.told("again"), "Not started")
    assert.notInclude(
      (yield* chat.history("c")).map(({ _tag }: Chat.Event) => _tag),
      "Asked"
    )
    assert.deepStrictEqual(w.ledger, ["mail"])
  })
})
