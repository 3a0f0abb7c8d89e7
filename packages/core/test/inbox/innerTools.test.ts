/** A worker that lacks a composite tool uses the tool inside, but only the very object that the composite tool lists. */
import { assert, it } from "@effect/vitest"
import { Fanout, Inbox, Log, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { hotel, open, pass, play } from "./support.ts"

/**
 * Leaves the failed undo of `hotel`, inside a trip, inside `holiday`. Returns why entries are open after the worker's tries.
 * The process remembers the names of composite tools, so each test names its own trip.
 */
const workWith = Effect.fnUntraced(function* (
  tripName: string,
  choose: (tools: Record<"inner" | "middle", Tool.Any>) => Tool.Any
) {
  const { tool, trip, world } = hotel(Infinity)
  const Trip = Tool.composite(tripName, { tools: [tool], handler: () => trip })
  const Holiday = Tool.composite("holiday", { tools: [Trip], handler: () => Fanout.call(Trip) })
  const log = Log.memory()
  yield* play(log, Fanout.call(Holiday))
  world.failures = 0
  yield* Effect.forkChild(Inbox.work(log, [choose({ inner: tool, middle: Trip }) as never]))
  yield* pass(3)
  return { rooms: world.rooms.size, reasons: (yield* open(log)).map(({ why }) => why) }
})

it.effect.each(["inner", "middle"] as const)("the worker undoes a nested call with the %s tool", (which) =>
  Effect.map(
    workWith(`${which}_trip`, (tools) => tools[which]),
    (result) => assert.deepStrictEqual(result, { rooms: 0, reasons: [] })
  )
)

it.effect("another tool with the same name is not used, and the message names the composite tool", () =>
  Effect.gen(function* () {
    const namesake = hotel(0)
    Tool.composite("conference", { tools: [namesake.tool], handler: () => namesake.trip })
    const { reasons, rooms } = yield* workWith("long_trip", () => namesake.tool)
    assert.deepStrictEqual([rooms, namesake.world.undos], [1, []])
    assert.include(
      reasons.join(),
      "give it the composite tool long_trip, or the same hotel object that long_trip lists"
    )
  })
)

it.effect("if two composite tools of one name each list their own tool, the entry stays open", () =>
  Effect.gen(function* () {
    const namesake = hotel(0)
    Tool.composite("twin_trip", { tools: [namesake.tool], handler: () => namesake.trip })
    const { reasons, rooms } = yield* workWith("twin_trip", () => namesake.tool)
    assert.deepStrictEqual([rooms, namesake.world.undos], [1, []])
    assert.include(reasons.join(), "give it the composite tool twin_trip, because several")
  })
)

it.effect("a composite tool that is built again around the same tool leaves no doubt", () =>
  Effect.gen(function* () {
    const result = yield* workWith("rebuilt_trip", ({ inner }) => {
      Tool.composite("rebuilt_trip", { tools: [inner as never], handler: () => Effect.void })
      return inner
    })
    assert.deepStrictEqual(result, { rooms: 0, reasons: [] })
  })
)
