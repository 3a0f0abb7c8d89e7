/**
 * What a chat may begin before its tick is stored, and what must wait ("Stored first" in docs/contributing/replay.md).
 * `proof/failedWrites.test.ts` sweeps the failures of the log.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, type Log, Tool } from "@toolscope/core"
import { Effect, Stream } from "effect"
import { makeDatabase } from "./database.ts"

type Options = Partial<Chat.Options<ReadonlyArray<Tool.Any>>>

/** A chat whose model calls these tools, and then answers. `starts` says of each call whether the log had its start. */
const openChat = Effect.fnUntraced(function* (
  calls: ReadonlyArray<string>,
  options: Options = {},
  wrapLog: (log: Chat.Store) => Chat.Store = (log) => log
) {
  const database = yield* makeDatabase
  const log = yield* database.openLog()
  const starts: Array<string> = []
  const noteStart = (tool: string) => starts.push(`${tool} ${database.countOpenCalls(tool) > 0 ? "stored" : "ahead"}`)
  const makeTool = (name: string, contract: Contract.Contract, millis: number) =>
    Tool.make(name, { contract, handler: () => Effect.suspend(() => (noteStart(name), Effect.sleep(millis))) })
  const tools = [makeTool("read", Contract.readOnly, 100), makeTool("pay", Contract.irreversible, 1)]
  const model = ScriptedModel.byPlace(({ content }) => {
    noteStart("model")
    return {
      after: 100,
      ...(content.at(-1)?.role === "user" ? { calls: calls.map((call) => ({ call })) } : { text: "Done." })
    }
  })
  const chat = yield* Effect.provide(
    Chat.make({ host: Chat.local(Effect.succeed(wrapLog(log))), tools, ...options }),
    Agent.priced(model, { charge: () => ({ usd: 1 }) })
  )
  const awaitEvent = (tag: Chat.Event["_tag"], after = 0) =>
    Effect.map(Stream.runCollect(Stream.takeUntil(chat.events("c", { after }), ({ _tag }) => _tag === tag)), (events) =>
      events.at(-1)!
    )
  const ask = Effect.andThen(chat.send("c", "Go"), awaitEvent("Ended"))
  return { ask, awaitEvent, chat, database, log, starts }
})

const test = (name: string, body: () => Generator<Effect.Effect<unknown, unknown, any>, void>): void =>
  it.live(name, () => Effect.gen(body) as Effect.Effect<void, unknown>)

const allStored = ["model stored", "read stored", "model stored"]

describe("starts before its tick is stored", () => {
  test("a read, and a request to the model", function* () {
    const { ask, starts } = yield* openChat(["read"])
    yield* ask
    assert.deepStrictEqual(starts, ["model ahead", "read ahead", "model ahead"])
  })

  test("so a message with three reads needs at most twelve commits", function* () {
    const { ask, database } = yield* openChat(["read", "read", "read"])
    const before = database.commits.length
    yield* Effect.andThen(ask, Effect.sleep(100))
    assert.isAtMost(database.commits.length - before, 12)
  })
})

describe("waits until its start is stored", () => {
  test("a write, and a read in the same turn", function* () {
    const { ask, starts } = yield* openChat(["read", "pay"])
    yield* ask
    assert.includeMembers(starts, ["read stored", "pay stored"])
  })

  test("an approved read", function* () {
    const { awaitEvent, chat, starts } = yield* openChat(["read"], { fanout: { approval: () => true } })
    yield* chat.send("c", "Go")
    const asked = (yield* awaitEvent("Asked")) as Extract<Chat.Event, { _tag: "Asked" }>
    yield* Effect.andThen(chat.answer("c", asked.question, true), awaitEvent("Result"))
    assert.include(starts, "read stored")
  })

  test("a read that the user has allowed for the whole chat", function* () {
    const options = { fanout: { approval: () => true }, allowAlways: true }
    const { awaitEvent, chat, starts } = yield* openChat(["read"], options)
    yield* chat.send("c", "Go")
    const asked = (yield* awaitEvent("Asked")) as Extract<Chat.Event, { _tag: "Asked" }>
    yield* Effect.andThen(chat.answer("c", asked.question, { approved: true, always: true }), Effect.sleep(1_000))
    yield* Effect.andThen(chat.send("c", "Again"), Effect.sleep(1_000))
    assert.deepStrictEqual(
      starts.filter((start) => start.startsWith("read")),
      ["read stored", "read stored"]
    )
  })

  for (const [name, options] of Object.entries<Options>({
    "a budget of calls": { session: { budget: { calls: 10 } } },
    "a budget of money": { session: { budget: { costs: { usd: 10 } } } },
    "a quota": { quota: () => ({ id: "ada", costs: { usd: 10 } }) }
  }))
    test(`every call under ${name}`, function* () {
      const { ask, starts } = yield* openChat(["read"], options)
      yield* ask
      assert.deepStrictEqual(starts, allStored)
    })

  test("the reply to an edit", function* () {
    const { ask, awaitEvent, chat, starts } = yield* openChat(["read"])
    const { cursor } = yield* ask
    yield* Effect.andThen(chat.send("c", "Go on", { replaces: 1 }), awaitEvent("Ended", cursor))
    assert.deepStrictEqual(starts.slice(3), allStored)
  })

  test("the request that carries the approval of a provider's tool", function* () {
    const { awaitEvent, chat, starts } = yield* openChat(["read"])
    const carried = { type: "tool-approval-response", approvalId: "a", approved: true }
    const part = { type: "text", text: "[a reply to an approval]", options: { toolscope: { carried } } } as const
    yield* Effect.andThen(chat.send("c", [part]), awaitEvent("Ended"))
    assert.deepStrictEqual(starts, allStored)
  })

  test("every call after a crash, so that a call which kills its process is found", function* () {
    const { ask, database, starts } = yield* openChat(["read"])
    yield* database.sql`INSERT INTO toolscope_work (session, service, holder, wanted, served, crashes, failures, warned, due)
      VALUES ('c', 'Chat', NULL, 1, 0, 1, 0, 0, 9e15)`
    yield* ask
    assert.deepStrictEqual(starts, allStored)
  })
})

test("the end of a write is stored within milliseconds, while a read of its turn still runs", function* () {
  const { awaitEvent, chat, database } = yield* openChat(["read", "pay"])
  yield* Effect.andThen(chat.send("c", "Go"), awaitEvent("Called"))
  yield* Effect.sleep(12)
  assert.strictEqual(database.countOpenCalls("pay"), 1)
})

test("the start of a slow read is stored after a second", function* () {
  const Slow = Tool.make("slow", { contract: Contract.readOnly, handler: () => Effect.sleep(5_000) })
  const { awaitEvent, chat, database } = yield* openChat(["slow"], { tools: [Slow] })
  yield* Effect.andThen(chat.send("c", "Go"), awaitEvent("Called"))
  yield* Effect.sleep(1_010)
  assert.strictEqual(database.countOpenCalls("slow"), 1)
})

test("nothing more starts once the log has stalled for a second", function* () {
  const stallFlushes = (log: Chat.Store): Chat.Store => ({
    ...log,
    open: (id: string) =>
      Effect.map(log.open(id), (opened): Log.Opened => ({ ...opened, flush: Effect.delay(opened.flush, 9_000) }))
  })
  const Slow = Tool.make("slow", { contract: Contract.readOnly, handler: () => Effect.sleep(2_000) })
  const { chat, starts } = yield* openChat(["slow"], { tools: [Slow] }, stallFlushes)
  yield* Effect.andThen(chat.send("c", "Go"), Effect.sleep(8_000))
  assert.deepStrictEqual(starts, ["model ahead"])
})

test("a runner that was replaced during a read stores no tick and no event", function* () {
  const { awaitEvent, chat, database } = yield* openChat(["read"])
  yield* Effect.andThen(chat.send("c", "Go"), awaitEvent("Called"))
  yield* (yield* database.openLog()).open("c")
  const countRows = database.sql`SELECT (SELECT COUNT(*) FROM toolscope_ticks) AS ticks, COUNT(*) AS mail FROM toolscope_mail`
  const before = yield* countRows
  yield* Effect.sleep(3_000)
  assert.deepStrictEqual(yield* countRows, before)
})
