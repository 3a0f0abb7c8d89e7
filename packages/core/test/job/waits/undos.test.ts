/** The job of a `Program` waits for an undo whose service is away, and repeats it with its own tools. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { pass, soldOut } from "../../inbox/support.ts"
import { makeRunner } from "./bank.ts"

describe.each(["code", "plan"] as const)("in the atomic scope of a %s", (kind) => {
  const makeHotel = (error: object = { status: 503 }) => {
    const hotel = { isDown: true, rooms: 0 }
    const Book = Tool.make("book", {
      contract: Contract.request(),
      handler: () => Effect.sync(() => ++hotel.rooms),
      compensate: () => Effect.suspend(() => (hotel.isDown ? Effect.fail(error) : Effect.succeed(hotel.rooms--)))
    })
    const trip: Effect.Effect<unknown, unknown> =
      kind === "code"
        ? Fanout.atomic(Effect.andThen(Fanout.call(Book), Fanout.run(soldOut)))
        : Fanout.run(Plan.atomic(Plan.all([Plan.call(Book), soldOut])))
    return { Book, hotel, trip: Effect.ignore(trip) }
  }

  it.effect("undoes the write once its service is back", () =>
    Effect.gen(function* () {
      const { hotel, trip } = makeHotel()
      const { entries, run } = makeRunner()
      assert.deepStrictEqual([yield* run(trip), yield* run(trip)], ["service", "service"])
      yield* pass(10)
      const listed = (yield* entries).map(({ kind, owner }) => `${kind} ${owner}`)
      assert.sameMembers(listed, ["undo runtime", "stalled runtime"])
      hotel.isDown = false
      assert.deepStrictEqual([yield* run(trip), hotel.rooms, yield* entries], ["succeeded", 0, []])
    })
  )

  it.effect.each(["kept", "notHappened"] as const)("undoes nothing after a person has closed it as %s", (verdict) =>
    Effect.gen(function* () {
      const { hotel, trip } = makeHotel()
      const { entries, log, run } = makeRunner()
      yield* run(trip)
      yield* pass(10)
      yield* Inbox.close(log, (yield* entries).find(({ kind }) => kind === "undo")!.id, verdict)
      hotel.isDown = false
      assert.deepStrictEqual([yield* run(trip), hotel.rooms, yield* entries], ["succeeded", 1, []])
    })
  )

  it.effect("leaves the undo to the inbox if another job has made the same write meanwhile", () =>
    Effect.gen(function* () {
      const { Book, hotel, trip } = makeHotel()
      const { entries, run } = makeRunner()
      yield* run(trip)
      hotel.isDown = false
      yield* run(Fanout.call(Book), "second")
      assert.deepStrictEqual([yield* run(trip), hotel.rooms], ["succeeded", 2])
      assert.match((yield* entries)[0]!.error!, /could remove that write/)
    })
  )

  it.effect.each([
    { repeatsUndos: true, first: "service", rooms: 0 },
    { repeatsUndos: false, first: "succeeded", rooms: 1 }
  ])("waits after a lost answer only if the worker would repeat the undo too: %o", ({ first, repeatsUndos, rooms }) =>
    Effect.gen(function* () {
      const { hotel, trip } = makeHotel({ code: "ECONNRESET" })
      const { run } = makeRunner(undefined, undefined, { repeatsUndos })
      assert.strictEqual(yield* run(trip), first)
      hotel.isDown = false
      assert.deepStrictEqual([yield* run(trip), hotel.rooms], ["succeeded", rooms])
    })
  )

  it.effect("does not wait after a refusal", () =>
    Effect.gen(function* () {
      const { entries, run } = makeRunner()
      assert.strictEqual(yield* run(makeHotel({ status: 403 }).trip), "succeeded")
      assert.deepStrictEqual(
        (yield* entries).map(({ kind }) => kind),
        ["undo"]
      )
    })
  )
})
