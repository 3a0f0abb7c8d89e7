/**
 * A `Chat` service whose heap is nearly full.
 */
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Logger from "effect/Logger"
import { WatchedHeap } from "../../src/internal/service/host/heapLimit.ts"
import { eventually, host, questionIn, until } from "./chats.ts"

const paysOnce = ScriptedModel.layer(({ content }) => (content.length === 1 ? [{ call: "pay" }] : "Done."))

/** A service with no free heap, whose payments last until `mayEnd`. */
const start = Effect.fnUntraced(function* (options: object = {}, approval?: "always") {
  const heap = { freeBytes: 0 }
  const begun: Array<string> = []
  const mayEnd = Latch.makeUnsafe()
  const handler = () =>
    Effect.andThen(
      Effect.map(Chat.current, ({ id }) => begun.push(id)),
      mayEnd.await
    )
  const tools = [Tool.make("pay", { contract: Contract.irreversible, handler, ...(approval && { approval }) })]
  const chat = yield* Chat.make({ host, tools, ...options }).pipe(
    Effect.provide(paysOnce),
    Effect.provideService(WatchedHeap, { limitBytes: 2 ** 28, readFreeBytes: () => heap.freeBytes })
  )
  const send = (...ids: ReadonlyArray<string>) => Effect.forEach(ids, (id) => chat.send(id, "Pay", { owner: id }))
  const awaitQueued = (count: number) =>
    eventually(Effect.map(Effect.provideService(Chat.health, Chat.Chat, chat), ({ queued }) => queued === count))
  return { awaitQueued, begun, chat, heap, mayEnd, send }
})

it.live("replies wait without a refusal, and start when the heap has room again", () =>
  Effect.gen(function* () {
    const { awaitQueued, begun, heap, send } = yield* start({ maxQueued: 0 })
    yield* Effect.andThen(send("a", "b", "c", "d"), awaitQueued(3))
    heap.freeBytes = 2 ** 27
    yield* eventually(() => begun.length === 4)
    assert.sameMembers(begun, ["a", "b", "c", "d"])
  })
)

it.live(
  "a reply starts although the heap stays full and the running one does not end, and a warning says why it waited",
  () =>
    Effect.gen(function* () {
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
      const { awaitQueued, begun, send } = yield* Effect.provide(start(), logger)
      yield* Effect.andThen(send("a", "b"), awaitQueued(1))
      yield* eventually(() => begun.length === 2)
      assert.deepStrictEqual(begun, ["a", "b"])
      assert.lengthOf(
        lines.filter((line) => line.includes("the heap is nearly full")),
        1
      )
    })
)

it.live("replies that wait for an approval hold up no other, and continue after it", () =>
  Effect.gen(function* () {
    const { begun, chat, mayEnd, send } = yield* start({}, "always")
    yield* Effect.andThen(mayEnd.open, send("a", "b"))
    const suspended = { a: yield* until(chat, "Ended", [], "a"), b: yield* until(chat, "Ended", [], "b") }
    for (const [id, events] of Object.entries(suspended)) yield* chat.answer(id, questionIn(events), true)
    yield* eventually(() => begun.length === 2)
    assert.sameMembers(begun, ["a", "b"])
  })
)

it.live.each([3, Infinity])("with a concurrency of %d, the heap is not looked at", (concurrency) =>
  Effect.gen(function* () {
    const { begun, heap, send } = yield* start({ concurrency })
    let readings = 0
    Object.defineProperty(heap, "freeBytes", { get: () => (readings++, 0) })
    yield* send("a", "b", "c")
    yield* eventually(() => begun.length === 3)
    assert.strictEqual(readings, 0)
  })
)
