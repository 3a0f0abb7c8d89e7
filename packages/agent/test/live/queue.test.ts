/**
 * Which instance begins an answer and when, and what its operator sees of that.
 */
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Tool } from "@toolscope/core"
import { extendStore } from "@toolscope/core/internal/shared/store"
import { type OpenWorkRows, makeMailEntry } from "@toolscope/core/internal/shared/chats"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Logger from "effect/Logger"
import * as Metric from "effect/Metric"
import { type WorkOrigin, TimeLeft } from "../../src/internal/service/host/timeLeft.ts"
import { eventually, rowsOf, until } from "./chats.ts"

const paysOnce = ScriptedModel.layer(({ content }) => (content.length === 1 ? [{ call: "pay" }] : "Done."))

/** An instance with one place, whose payments last until `mayEnd`. */
const start = Effect.fnUntraced(function* (log: Chat.Store, options: object = {}) {
  const [begun, lines, mayEnd] = [new Array<string>(), new Array<string>(), Latch.makeUnsafe()]
  const handler = () =>
    Effect.andThen(
      Effect.map(Chat.current, ({ id }) => begun.push(id)),
      mayEnd.await
    )
  const tools = [Tool.make("pay", { contract: Contract.irreversible, handler })]
  const host = Chat.local(Effect.succeed({ ...log }), { drain: 10 })
  const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
  const chat = yield* Effect.provide(Chat.make({ host, tools, concurrency: 1, ...options }), [paysOnce, logger])
  const send = (id: string) => chat.send(id, "Pay", { owner: id })
  return { begun, chat, lines, mayEnd, send, isPaying: eventually(() => begun.length > 0) }
})

const leave = (log: Chat.Store, session: string, takes = false) =>
  rowsOf(log, "dead").admit!({ session, takes, dueIn: 0 }, makeMailEntry("message 1", "Pay"))

const healthOf = (chat: Chat.Service) => Effect.provideService(Chat.health, Chat.Chat, chat)

const dueIn = (log: Chat.Store) => Effect.map(rowsOf(log).look(0), ({ due }) => due.map(({ session }) => session))

it.live("a queued answer stays with its instance until that closes, and does not begin there", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    const old = yield* start(log)
    yield* Effect.all([old.send("a"), old.isPaying, old.send("b")])
    assert.isEmpty(yield* dueIn(log))
    const draining = yield* Effect.forkChild(old.chat.drain("30 seconds"), { startImmediately: true })
    yield* Effect.andThen(old.mayEnd.open, Fiber.join(draining))
    assert.deepStrictEqual([old.begun, yield* dueIn(log)], [["a"], ["b"]])
    assert.deepInclude(yield* healthOf(old.chat), { isReady: false, reason: "closing", running: 0, queued: 0 })
  })
)

it.live("with shareQueue, an idle instance takes an answer that has waited, which then leaves the queue", () =>
  Effect.gen(function* () {
    const [shared, kept] = [yield* SqliteLog.make(":memory:"), yield* SqliteLog.make(":memory:")]
    const fill = Effect.fnUntraced(function* (log: Chat.Store, options: object) {
      const busy = yield* start(log, options)
      yield* Effect.all([busy.send("a"), busy.isPaying, busy.send("b")])
      return { busy, idle: yield* start(log, { pollEvery: 100 }) }
    })
    const without = yield* fill(kept, {})
    const { busy, idle } = yield* fill(shared, { shareQueue: true })
    yield* idle.isPaying
    yield* eventually(Effect.map(healthOf(busy.chat), ({ queued }) => queued === 0))
    yield* Effect.all([busy.mayEnd.open, idle.mayEnd.open, until(busy.chat, "Ended", [], "b")])
    assert.deepStrictEqual([busy.begun, idle.begun, without.idle.begun], [["a"], ["b"], []])
    assert.include(String(yield* Effect.flip(start(kept, { shareQueue: "yes" }))), "shareQueue")
  })
)

it.live("unclaimed answers take no room in the queue, and get the next free place", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    for (const id of ["a", "b", "c"]) yield* leave(log, id)
    const { begun, chat, mayEnd, send } = yield* start(log, { maxQueued: 1 })
    yield* send("own")
    assert.deepInclude((yield* Effect.flip(send("more"))).reason, { _tag: "Refused" })
    yield* Effect.andThen(mayEnd.open, until(chat, "Ended", [], "own"))
    assert.deepStrictEqual([begun.length, begun.at(-1)], [4, "own"])
  })
)

it.live("work begins nothing in the second half of its time, and says that some is left", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    for (const id of ["a", "b"]) yield* leave(log, id)
    const { begun, chat, mayEnd } = yield* start(log, { pollEvery: "never" })
    const working = yield* Effect.forkChild(chat.work({ timeout: "6 seconds" }), { startImmediately: true })
    yield* Effect.delay(mayEnd.open, 3_100)
    assert.deepStrictEqual([yield* Fiber.join(working), begun.length], [{ isDone: false }, 1])
    assert.deepStrictEqual([yield* chat.work(), begun.length], [{ isDone: true }, 2])
  })
)

it.each([
  [7, 1, ["request"]],
  [7, 4, []],
  [600, 200, ["request", "queue"]],
  [600, 400, []],
  [7, 20, ["request", "queue", "look"]]
])("a drain of %i seconds, after %i of them, begins work from %j", (seconds, elapsed, expected) => {
  let now = 0
  const timeLeft = new TimeLeft(() => now, true)
  timeLeft.beginDrain(seconds * 1_000)
  now = elapsed * 1_000
  const origins: ReadonlyArray<WorkOrigin> = ["request", "queue", "look"]
  assert.deepStrictEqual(
    origins.filter((origin) => timeLeft.allows("c", origin)),
    expected
  )
})

it.live("the health and the metrics show the same work, and a takeover logs a line", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    yield* Effect.andThen(leave(log, "a", true), rowsOf(log).expire(["dead"], 0))
    const { chat, isPaying, lines, send } = yield* start(log, { pollEvery: 50 })
    yield* Effect.all([isPaying, send("b"), send("c"), leave(log, "d"), rowsOf(log).postpone(["d"], -60_000)])
    const metrics = Effect.map(Metric.snapshot, (all) =>
      Object.fromEntries(
        all.map(({ id, state }) => [id.replace("toolscope.chats.", ""), Object.values(state)[0] as number])
      )
    )
    yield* eventually(Effect.map(metrics, ({ queued, wait }) => queued === 2 && wait! >= 60))
    const [expected, health] = [{ running: 1, queued: 2, unclaimed: 1, takeovers: 1 }, yield* healthOf(chat)]
    assert.deepInclude(yield* metrics, expected)
    assert.deepInclude(health, { ...expected, isReady: true, inboxEntries: 0 })
    assert.isAtLeast(health.oldestWaitSeconds, 60)
    assert.match(lines.join("\n"), /^toolscope: this instance takes over the chat "a"[^\n]*$/)
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
)

it.live("several services add their gauges up, until one closes", () =>
  Effect.gen(function* () {
    const gauges = Effect.map(Metric.snapshot, (all) =>
      ["running", "queued"].map((name) => Object(all.find(({ id }) => id === `toolscope.chats.${name}`)?.state).value)
    )
    const busy = Effect.gen(function* () {
      const { chat, isPaying, send } = yield* start(yield* SqliteLog.make(":memory:"))
      yield* Effect.all([send("a"), isPaying, send("b")])
      yield* eventually(Effect.map(healthOf(chat), ({ queued }) => queued === 1))
    })
    const show = (expected: string) => eventually(Effect.map(gauges, (values) => values.join() === expected))
    yield* busy
    yield* Effect.scoped(Effect.andThen(busy, show("2,2")))
    assert.deepStrictEqual(yield* gauges, [1, 1])
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
)

it.live("an instance is not ready while its log fails or is silent", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    let before: Effect.Effect<void, Log.LogError> = Effect.void
    const openRows: OpenWorkRows = (_, holder) => ({
      ...rowsOf(log, holder),
      look: (now) => Effect.andThen(before, rowsOf(log).look(now))
    })
    const { chat } = yield* start(extendStore({ ...log }, { openWorkRows: openRows }))
    const reasons = []
    for (before of [
      Effect.fail(new Log.LogError({ reason: new Log.Unavailable({ cause: "down" }) })),
      Effect.void,
      Effect.never
    ])
      reasons.push((yield* healthOf(chat)).reason)
    assert.deepStrictEqual(reasons, ["logUnavailable", undefined, "logUnavailable"])
  })
)
