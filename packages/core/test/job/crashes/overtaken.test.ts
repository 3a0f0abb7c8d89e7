/**
 * A process freezes after its effect has passed the gate. Its request arrives when another process has taken the session over.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import type { Scope } from "effect/Scope"
import { TestClock } from "effect/testing"
import { untilQuiet } from "../../support.ts"
import { withoutLateRequests } from "../../lateRequests.ts"

const ledgerOf = (commit: "marked" | "atStart", repeat: "never" | "keyed", isHandedOver: boolean) =>
  Effect.gen(function* () {
    const log = Log.memory()
    const ledger: Array<string> = []
    const [frozen, woken] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    const write = (entry: string) => Effect.sync(() => ledger.push(entry))
    const contract = Contract.make({ effect: "additive", commit, repeat, compensate: () => write("released") })
    const run = (book: Effect.Effect<number>) => {
      const plan = Plan.effect(commit === "marked" ? Commit.run(() => book) : Effect.uninterruptible(book), contract)
      return Effect.exit(
        Session.run(Fanout.run(plan), { id: "trip", log, onInterrupt: "handOver", ifRunning: "takeOver" })
      )
    }
    const late = frozen.open.pipe(Effect.andThen(woken.await), Effect.andThen(write("booked late")))
    const first = yield* Effect.forkChild(run(late))
    yield* frozen.await
    yield* run(write("booked"))
    if (isHandedOver) first.interruptUnsafe()
    yield* woken.open
    yield* Fiber.await(first)
    return ledger
  })

for (const commit of ["marked", "atStart"] as const)
  for (const isHandedOver of [false, true])
    describe(`a replaced process${isHandedOver ? " that is shutting down" : ""}, with commit: ${commit}`, () => {
      it.effect("undoes its effect again if the new owner's undo came first", () =>
        Effect.gen(function* () {
          assert.deepStrictEqual(yield* ledgerOf(commit, "never", isHandedOver), [
            "released",
            "booked late",
            "released"
          ])
        }).pipe(withoutLateRequests)
      )

      it.effect("undoes nothing that the new owner keeps", () =>
        Effect.gen(function* () {
          assert.deepStrictEqual(yield* ledgerOf(commit, "keyed", isHandedOver), ["booked", "booked late"])
        })
      )
    })

it.effect("a replaced process reads the log once for all effects that end together", () =>
  Effect.gen(function* () {
    const [memory, woken] = [Log.memory(), Latch.makeUnsafe()]
    let [reads, undos] = [0, 0]
    const log: Log.Log = { ...memory, read: (id) => Effect.suspend(() => (reads++, memory.read(id))) }
    const contract = Contract.compensable({ compensate: () => Effect.sync(() => undos++) })
    const plan = Plan.all(Array.from({ length: 8 }, () => Plan.effect(Effect.uninterruptible(woken.await), contract)))
    const run = Effect.exit(Session.run(Fanout.run(plan), { id: "trip", log, ifRunning: "takeOver" }))
    const first = yield* Effect.forkChild(run)
    yield* untilQuiet
    yield* run
    yield* woken.open
    yield* Fiber.await(first)
    assert.deepStrictEqual({ reads, undos }, { reads: 1, undos: 16 })
  }).pipe(withoutLateRequests)
)

it.effect("a short undo limit does not cut off the repeated undo of another run", () =>
  Effect.gen(function* () {
    const [memory, woken] = [Log.memory(), Latch.makeUnsafe()]
    const log: Log.Log = { ...memory, read: (id) => Effect.delay(memory.read(id), 200) }
    const undone: Array<number> = []
    const book = (undo: number) => {
      const contract = Contract.compensable({ compensate: () => Effect.sync(() => undone.push(undo)) })
      return Effect.exit(Fanout.run(Plan.effect(Effect.uninterruptible(woken.await), contract), { undo }))
    }
    const run = Effect.exit(
      Session.run(Effect.forEach([100, 5_000], book, { concurrency: 2 }), { id: "trip", log, ifRunning: "takeOver" })
    )
    const first = yield* Effect.forkChild(run)
    yield* untilQuiet
    yield* run
    undone.length = 0
    yield* woken.open
    yield* untilQuiet
    yield* TestClock.adjust(1_000)
    yield* Fiber.await(first)
    assert.deepStrictEqual(undone, [5_000])
  }).pipe(withoutLateRequests)
)

/** Leaves a caller behind while its child run is open, because a commit outlives the handler. Returns what the service saw. */
const outlived = (next: (run: Effect.Effect<unknown>, log: Log.Log) => Effect.Effect<unknown, unknown>) =>
  Effect.gen(function* () {
    const ledger: Array<string> = []
    const book = (name: string, millis: number) => {
      const compensate = () => Effect.sync(() => ledger.push(`${name} released`))
      const books = Effect.sync(() => ledger.push(name))
      return Plan.effect(Effect.uninterruptible(Effect.delay(books, millis)), Contract.compensable({ compensate }))
    }
    const handler = Effect.all([
      Effect.forkScoped(Fanout.run(Plan.atomic(Plan.all([book("flight", 0), book("hotel", 5_000)])))),
      Effect.forkDetach(Commit.run(Effect.sleep(5_000))),
      Effect.sleep(10)
    ])
    const caller = Plan.effect(Effect.asVoid(handler), Contract.make({ effect: "additive", commit: "marked" }))
    const program = Effect.andThen(Fanout.run(caller, { drain: 1_000 }), Effect.sleep(5_000))
    const log = Log.memory()
    const run = Effect.scoped(Session.run(program, { id: "trip", log, onInterrupt: "handOver", ifRunning: "takeOver" }))
    yield* Effect.forkChild(next(Effect.exit(run), log))
    yield* TestClock.adjust("1 minute")
    return ledger
  })

describe("a child run whose caller was left behind", () => {
  const undone = ["flight", "flight released", "hotel", "hotel released"]

  it.effect("is undone despite a takeover, because the new owner never continues it", () =>
    Effect.gen(function* () {
      const ledger = yield* outlived((run) => Effect.all([run, Effect.delay(run, 1_050)], { concurrency: 2 }))
      assert.deepStrictEqual(ledger, undone)
    })
  )

  it.effect("is undone despite a handover", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* outlived((run) => Effect.timeout(run, 1_050)), undone)
    })
  )

  it.effect("is left to the new owner if the log lacks the end of the caller", () =>
    Effect.gen(function* () {
      const ledger = yield* outlived((run, log) =>
        Effect.all([run, Effect.delay(log.open("trip"), 500)], { concurrency: 2 })
      )
      assert.deepStrictEqual(ledger, ["flight", "hotel"])
    })
  )

  for (const retried of ["its caller", "a handler above its caller"])
    for (const isTakenOver of [false, true])
      it.effect(`prevents a retry of ${retried}, which would reuse its keys (taken over: ${isTakenOver})`, () =>
        Effect.gen(function* () {
          const ledger: Array<string> = []
          const write = (entry: string) => Effect.sync(() => ledger.push(entry))
          const hotel = Plan.effect(
            Effect.uninterruptible(Effect.andThen(write("booked"), Effect.sleep(5_000))),
            Contract.make({ effect: "additive", repeat: "keyed", compensate: () => write("released") })
          )
          const handler = Effect.all([
            Effect.forkScoped(Fanout.run(Plan.atomic(hotel))),
            Effect.forkDetach(Commit.run(Effect.sleep(5_000))),
            Effect.delay(Effect.fail("no"), 10)
          ])
          const keyed = Contract.make({ effect: "additive", commit: "marked", repeat: "keyed" })
          const above = Effect.tapError(Fanout.run(Plan.effect(handler, keyed), { drain: 1_000 }), () =>
            Effect.sleep(100)
          )
          const body: Effect.Effect<unknown, unknown, Scope> = retried === "its caller" ? handler : above
          const plan = Plan.effect(body, keyed, { retry: 1 })
          const program = Effect.andThen(Effect.exit(Fanout.run(plan, { drain: 1_000 })), Effect.sleep(9_000))
          const log = Log.memory()
          yield* Effect.forkChild(Session.run(program, { id: "trip", log, ifRunning: "takeOver" }))
          if (isTakenOver)
            yield* Effect.forkChild(Effect.delay(Session.run(program, { id: "trip", log: { ...log } }), 1_050))
          yield* TestClock.adjust("1 minute")
          assert.deepStrictEqual(ledger, ["booked", "released"])
        })
      )
})
