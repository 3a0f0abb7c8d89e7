/**
 * Stops that the log cannot store at once.
 */
import { Session } from "@toolscope/core"
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { tripOf } from "../../../core/test/session/trip.ts"
import { Program, Runner } from "../../src/index.ts"

const Trip = Program.make("Trip", { input: Schema.String })
const id = "trip"

const runner = (program: Effect.Effect<void>) =>
  Effect.provide(
    Layer.provideMerge(
      Trip.layer(() => program),
      Runner.sqlite(":memory:")
    )
  )

/** Leaves a session as a runner would that dies when `moment` comes. */
const diesAt = (program: Effect.Effect<void>, moment: Effect.Effect<unknown>) =>
  Effect.flatMap(Runner.Runner, ({ log }) =>
    Effect.raceFirst(Session.run(program, { id, log, onInterrupt: "handOver", drain: 0 }), moment)
  )

const staysStopped = Effect.gen(function* () {
  const { log } = yield* Runner.Runner
  const ends = yield* Effect.replicateEffect(
    Effect.match(Trip.run(id, ""), { onFailure: ({ reason }) => reason._tag, onSuccess: () => "succeeded" }),
    2
  )
  assert.deepStrictEqual(ends, ["Stopped", "Stopped"])
  assert.isEmpty(yield* log.mail(id))
  assert.strictEqual(yield* Session.status(log, id), "interrupted")
})

/** Holds the next replay at `hold`, and stops the session there. */
const replayStop = () => {
  const [isHeld, mayPass] = [Latch.makeUnsafe(), Latch.makeUnsafe(true)]
  return {
    hold: Effect.suspend(() => (mayPass.isOpen() ? Effect.void : Effect.andThen(isHeld.open, mayPass.await))),
    stop: Effect.all([mayPass.close, Trip.adopt(id, ""), isHeld.await, Trip.stop(id), mayPass.open])
  }
}

describe("a stopped session undoes its booking and never pays", () => {
  it.live("if the stop comes during its replay", () => {
    const { booking, isBooked, isConfirmed, ledger, payment } = tripOf()
    const { hold, stop } = replayStop()
    const program = Effect.asVoid(Effect.all([hold, booking, payment]))
    return Effect.gen(function* () {
      yield* diesAt(program, isBooked.await)
      yield* isConfirmed.open
      yield* stop
      yield* staysStopped
      assert.deepStrictEqual(ledger, ["book", "undo"])
    }).pipe(runner(program))
  })

  it.live("if its runner loses the log before the undo has ended", () => {
    const isLost = Latch.makeUnsafe()
    const { booking, isBooked, isConfirmed, isUndoing, ledger, payment } = tripOf(isLost.await)
    const program = Effect.andThen(booking, payment)
    return Effect.gen(function* () {
      const { log } = yield* Runner.Runner
      yield* Effect.all([Trip.start(id, ""), isBooked.await, Trip.stop(id), isUndoing.await])
      // from here on, the log looks as if the runner had died
      yield* log.open(id)
      yield* Effect.all([isLost.open, isConfirmed.open])
      yield* staysStopped
      assert.deepStrictEqual(ledger, ["book", "undo"])
    }).pipe(runner(program))
  })
})

it.live("a stop is kept if it comes during the replay of a program that died", () => {
  const { ledger, payment } = tripOf()
  const { hold, stop } = replayStop()
  let bug: Effect.Effect<void> = Effect.die("a bug")
  const step = Session.step("look", Effect.void, { success: Schema.Void })
  const program = Effect.asVoid(Effect.all([hold, step, Effect.suspend(() => bug), payment]))
  return Effect.gen(function* () {
    yield* Effect.exit(Trip.run(id, ""))
    bug = Effect.void
    yield* stop
    yield* staysStopped
    assert.isEmpty(ledger)
  }).pipe(runner(program))
})

it.live("a session that has succeeded keeps its result if a stop comes during its replay", () => {
  const [isHeld, mayPass] = [Latch.makeUnsafe(), Latch.makeUnsafe(true)]
  const step = Session.step("look", Effect.void, { success: Schema.Void })
  const program = Effect.asVoid(Effect.all([step, isHeld.open, mayPass.await]))
  return Effect.gen(function* () {
    // as after a crash between the job's end and the storing of its result
    yield* Session.run(program, { id, log: (yield* Runner.Runner).log })
    yield* Effect.all([isHeld.close, mayPass.close, Trip.adopt(id, "")])
    yield* Effect.all([Trip.run(id, ""), Effect.all([isHeld.await, Trip.stop(id), mayPass.open])], { concurrency: 2 })
  }).pipe(runner(program))
})
