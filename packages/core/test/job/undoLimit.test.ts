/**
 * The time limit of an undo counts only the time in which the undo can run. If the limit elapses, the change stays for ever.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Journal, Log, Plan, Session } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import { awayLog, freezable } from "../away.ts"

/** Books, fails, and undoes the booking. Returns the state of the effect. */
const bookInVain = (compensate: Effect.Effect<unknown>, log = Log.memory()) => {
  const book = Plan.effect(Effect.void, Contract.compensable({ compensate: () => compensate }))
  const fails = Plan.effect(Effect.delay(Effect.fail("no"), 10), Contract.readOnly)
  const plan = Plan.settled(Plan.atomic(Plan.all({ book, fails })))
  const started = Effect.flatMap(Fanout.start(plan, { undo: "5 seconds" }), ({ report }) => report)
  return Effect.map(Session.run(Effect.scoped(started), { id: "s", log }), ({ calls }) =>
    calls.flatMap(({ effects }) => effects.map(({ error, state }) => error ?? state))
  )
}

describe("the time limit of an undo", () => {
  it.effect("begins when the log has stored why the undo is needed", () =>
    Effect.gen(function* () {
      const { log, setAway } = awayLog()
      const fiber = yield* Effect.forkChild(bookInVain(Effect.sleep("4 seconds"), log))
      yield* TestClock.adjust(5)
      setAway(true)
      yield* TestClock.adjust("8 seconds")
      setAway(false)
      yield* TestClock.adjust("20 seconds")
      assert.deepStrictEqual(yield* Fiber.join(fiber), ["compensated"])
    })
  )

  it.effect("does not count the time in which the process is frozen", () =>
    Effect.gen(function* () {
      const { clock, freeze } = yield* freezable
      const answer = yield* Deferred.make<void>()
      const fiber = yield* Effect.forkChild(
        Effect.provideService(bookInVain(Deferred.await(answer)), Clock.Clock, clock)
      )
      yield* TestClock.adjust("1500 millis")
      yield* freeze(9_000)
      yield* TestClock.adjust("2 seconds")
      yield* Deferred.succeed(answer, undefined)
      yield* TestClock.adjust(0)
      assert.deepStrictEqual(yield* Fiber.join(fiber), ["compensated"])
    })
  )

  it.effect("does not count it either if the undo comes after the report", () =>
    Effect.gen(function* () {
      const { clock, freeze } = yield* freezable
      const answer = yield* Deferred.make<void>()
      const journal = Journal.memory()
      const contract = Contract.compensable({ compensate: () => Deferred.await(answer) })
      const deaf = Plan.effect(Effect.uninterruptible(Effect.sleep("2 seconds")), contract)
      const fails = Plan.effect(Effect.delay(Effect.fail("no"), 10), Contract.readOnly)
      const run = Fanout.run(Plan.atomic(Plan.all({ deaf, fails })), { drain: "1 second" })
      yield* Effect.forkChild(
        Effect.exit(run).pipe(
          Effect.provideService(Clock.Clock, clock),
          Effect.provideService(Journal.Current, journal)
        )
      )
      yield* TestClock.adjust("3 seconds")
      yield* freeze(9_000)
      yield* TestClock.adjust("2 seconds")
      yield* Deferred.succeed(answer, undefined)
      yield* TestClock.adjust(0)
      assert.deepInclude(journal.events.at(-1), { type: "effect.compensated", call: "/deaf" })
    })
  )

  it.effect("ends an undo that hangs, also after a freeze", () =>
    Effect.gen(function* () {
      const { clock, freeze } = yield* freezable
      const fiber = yield* Effect.forkChild(Effect.provideService(bookInVain(Effect.never), Clock.Clock, clock))
      yield* TestClock.adjust("1500 millis")
      yield* freeze(9_000)
      yield* TestClock.adjust("5 seconds")
      assert.deepStrictEqual(yield* Fiber.join(fiber), ["not undone within 5000 ms"])
    })
  )
})
