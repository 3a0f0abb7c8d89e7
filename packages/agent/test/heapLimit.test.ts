/**
 * How many replies the queue starts in a heap of a given size.
 */
import { assert, it } from "@effect/vitest"
import { HeapLimit } from "../src/internal/service/host/heapLimit.ts"
import { Queue, type Ticket } from "../src/internal/service/host/queue.ts"

const megabyte = 2 ** 20

/** Offers 200 replies to a queue whose heap has `heap.free` of `limit` megabytes free. */
const offerReplies = (limit: number, free: number) => {
  const heap = { free }
  const heapLimit = new HeapLimit({ limitBytes: limit * megabyte, readFreeBytes: () => heap.free * megabyte })
  const queue = new Queue(Infinity, heapLimit, (session: string) =>
    session === "urgent" || session === "awaited" ? session : undefined
  )
  const started: Array<Ticket> = []
  for (let i = 0; i < 200; i++) {
    const ticket: Ticket = { session: `chat ${i}`, needsSlot: true, maxGroupSize: undefined }
    if (queue.tryAcquireSlot(ticket)) started.push(ticket)
    else queue.enqueue(ticket, "ada", () => started.push(ticket))
  }
  const assignSlots = () => queue.assignSlots(() => true)
  const check = (times: number) => Array.from({ length: times }, () => heapLimit.check(assignSlots))
  return { assignSlots, check, heap, heapLimit, queue, started }
}

it.each([
  ["a container of 512 MB, half full", 256, 128, 200],
  ["4 GB, of which the application's data takes 88%", 4_096, 490, 200],
  ["a container of 512 MB, of which the application's data takes 88%", 256, 30, 177],
  ["a full heap", 256, 0, 1]
])("in %s, the replies start that fit", (_, limit, free, expected) => {
  const { check, started } = offerReplies(limit, free)
  check(39)
  assert.lengthOf(started, expected)
})

it("a burst starts at once in a heap that is half free, and only in part in a fuller one", () => {
  const startedAtOnce = [128, 60].map((free) => offerReplies(256, free).started.length)
  assert.deepStrictEqual(startedAtOnce, [200, 105])
})

it("if the running replies have filled the heap, the others wait", () => {
  const { check, heap, started } = offerReplies(256, 0)
  heap.free = 200
  check(4)
  heap.free = 30
  check(39)
  assert.lengthOf(started, 21)
})

it("if the application's data has grown while no reply ran, the replies start that still fit", () => {
  const { heap, queue, started } = offerReplies(256, 200)
  for (const ticket of started) queue.release(ticket)
  heap.free = 30
  const startedAgain = started.filter((ticket) => queue.tryAcquireSlot(ticket))
  assert.lengthOf(startedAgain, 21)
})

it("in a full heap, a reply starts as soon as none runs", () => {
  // Garbage counts as used, so the free size may be negative.
  const { assignSlots, queue, started } = offerReplies(256, -1)
  queue.release(started[0]!)
  assignSlots()
  assert.lengthOf(started, 2)
})

it("a reply takes the place of one that has ended, without a check", () => {
  const { assignSlots, queue, started } = offerReplies(256, 60)
  queue.release(started[0]!)
  assignSlots()
  assert.lengthOf(started, 106)
})

it("in a full heap, one reply starts after every forty checks, although none ends", () => {
  const { check, started } = offerReplies(256, 0)
  const countAfter = (checks: number) => (check(checks), started.length)
  assert.deepStrictEqual([39, 1, 39, 1].map(countAfter), [1, 2, 2, 3])
})

it("after a collection, the queue empties a few replies at a time, and the checks end", () => {
  const { check, heap, heapLimit, started } = offerReplies(256, 0)
  heap.free = 200
  check(1)
  assert.deepStrictEqual([started.length, heapLimit.isHolding.isOpen()], [6, true])
  check(39)
  assert.deepStrictEqual([started.length, heapLimit.isHolding.isOpen()], [200, false])
})

it("a full heap holds back a script's message, but no stop and no background call", () => {
  const { queue } = offerReplies(256, 0)
  const mayRun = (session: string, needsSlot: boolean) => queue.mayRun({ session, needsSlot, maxGroupSize: undefined })
  assert.deepStrictEqual([mayRun("awaited", true), mayRun("urgent", true), mayRun("call", false)], [false, true, true])
})
