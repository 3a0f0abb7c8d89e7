/**
 * Calls that were left behind, and whose process ends before they do. If their part of the plan was discarded, their effects must not remain.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Journal, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { unsalted } from "../replays.ts"

const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
const asks = Fanout.run(Plan.effect(ask, Contract.readOnly))

/** Leaves a booking behind, and waits for a person. Returns the undos that ran when the program had run again. */
const continued = (programOf: (books: Effect.Effect<unknown>) => Effect.Effect<unknown, unknown>) =>
  Effect.gen(function* () {
    const undone: Array<string> = []
    const contract = Contract.compensable({ compensate: ({ key }) => Effect.sync(() => undone.push(unsalted(key))) })
    const deaf = Plan.effect(Effect.uninterruptible(Effect.never), contract)
    const fails = Plan.effect(Effect.delay(Effect.fail("no"), 10), Contract.readOnly)
    const books = Effect.exit(Fanout.run(Plan.atomic(Plan.all({ deaf, fails })), { drain: 20 }))
    const log = Log.memory()
    const journal = Journal.memory()
    // each process has its own `Log` for the same store
    const process = Effect.suspend(() => Session.run(programOf(books), { id: "s", log: { ...log } }))
    const run = Effect.provideService(process, Journal.Current, journal)
    const first = yield* Effect.forkChild(Effect.exit(run))
    yield* TestClock.adjust("1 minute")
    yield* Fiber.join(first)
    assert.deepStrictEqual(undone, [])
    for (const { id } of yield* Session.questions(log, "s")) yield* Session.answer(log, "s", id, 204)
    for (const _time of ["second", "third"]) {
      const next = yield* Effect.forkChild(run)
      yield* TestClock.adjust("1 minute")
      yield* Fiber.join(next)
    }
    return { undone, told: journal.events.filter(({ type }) => type === "effect.compensated").length }
  })

describe("a call that was left behind by a process that has ended", () => {
  it.effect("is undone by the next process", () =>
    Effect.gen(function* () {
      const { told, undone } = yield* continued((books) => Effect.andThen(books, asks))
      assert.deepStrictEqual([undone, told], [["s.1/deaf#0"], 1])
    })
  )

  it.effect("is undone by the next process if a handler had run its plan", () =>
    Effect.gen(function* () {
      const { told, undone } = yield* continued((books) =>
        Fanout.run(Plan.effect(Effect.andThen(books, ask), Contract.readOnly))
      )
      assert.deepStrictEqual([undone.length, told], [1, 1])
    })
  )
})

/** Continues a session while a booking that was left behind still runs. Returns what the service saw. */
const ledgerOf = (discarded: "before" | "after", logOf: (log: Log.Log) => Log.Log) =>
  Effect.gen(function* () {
    const ledger: Array<string> = []
    const write = (entry: string) => Effect.sync(() => ledger.push(entry))
    const contract = Contract.compensable({ compensate: () => write("released") })
    const slow = Plan.deadline(
      Plan.effect(Effect.uninterruptible(Effect.delay(write("booked"), "90 seconds")), contract),
      10
    )
    const books = discarded === "before" ? Plan.atomic(slow) : slow
    const plan = Plan.quorum(1, { books, asks: Plan.effect(ask, Contract.readOnly) }, { surplus: "undo" })
    const log = Log.memory()
    for (const _time of ["first", "second", "third"]) {
      const run = yield* Effect.forkChild(Session.run(Fanout.run(plan), { id: "s", log: logOf(log) }))
      yield* TestClock.adjust("1 minute")
      if ((yield* Fiber.await(run))._tag === "Failure") yield* Session.answer(log, "s", "s.1/asks?0", 204)
    }
    return ledger
  })

for (const discarded of ["before", "after"] as const)
  describe(`a call that still runs, and is discarded ${discarded} its session continues`, () => {
    it.effect("is undone once, after its end, if the session stays in its process", () =>
      Effect.gen(function* () {
        assert.deepStrictEqual(yield* ledgerOf(discarded, (log) => log), ["booked", "released"])
      })
    )

    it.effect("is undone again after its end if the session has moved", () =>
      Effect.gen(function* () {
        const ledger = yield* ledgerOf(discarded, (log) => ({ ...log }))
        // an owner that had stored the discard runs its own undo, and also repeats the one that came too early
        const own = discarded === "before" ? ["released"] : []
        assert.deepStrictEqual(ledger, ["released", "booked", "released", ...own])
      })
    )
  })

describe("an undo that an earlier owner in this process may run", () => {
  it.effect("is run by the next owner if the earlier one learns late that it was replaced", () =>
    Effect.gen(function* () {
      const ledger: Array<string> = []
      const write = (entry: string) => Effect.sync(() => ledger.push(entry))
      const contract = Contract.compensable({ compensate: () => write("released") })
      const books = Plan.effect(Effect.uninterruptible(Effect.delay(write("booked"), "20 seconds")), contract)
      const program = Effect.exit(Fanout.run(Plan.atomic(Plan.deadline(books, 500)), { drain: 500 }))
      const store = Log.memory()
      const slow = (opened: Log.Opened) => ({ ...opened, flush: Effect.delay(opened.flush, 100) })
      const log: Log.Log = { ...store, open: (id) => Effect.map(store.open(id), slow) }
      yield* Effect.forkChild(Session.run(program, { id: "s", log }))
      // the run has closed, and its owner waits for the log
      yield* TestClock.adjust(1_050)
      const second = yield* Effect.forkChild(Session.run(program, { id: "s", log }), { startImmediately: true })
      yield* TestClock.adjust("1 minute")
      yield* Fiber.join(second)
      assert.deepStrictEqual(ledger, ["booked", "released"])
    })
  )

  it.effect("does not count for a new session with the id of a deleted one", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      // each `ledgerOf` starts with an empty store
      const sameLog = (store: Log.Log) => Object.assign(log, store)
      yield* ledgerOf("before", sameLog)
      assert.deepStrictEqual(yield* ledgerOf("after", sameLog), ["booked", "released"])
    })
  )
})
