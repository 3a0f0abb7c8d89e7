/**
 * The option `stop` of `Session.run`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Fanout, Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { TestClock } from "effect/testing"
import { untilQuiet } from "../support.ts"
import { act, inSession, step } from "./replays.ts"
import { tripOf } from "../session/trip.ts"

const id = "trip"

describe("a session that replays only to stop", () => {
  const stopped = (
    program: Effect.Effect<unknown, unknown>,
    moment: Effect.Effect<unknown>,
    then: Effect.Effect<unknown>
  ) =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* Effect.raceFirst(Session.run(program, { id, log, onInterrupt: "handOver", drain: 0 }), moment)
      yield* then
      yield* Effect.exit(Session.run(program, { id, log, stop: true }))
      return yield* Session.status(log, id)
    })

  it.live("continues no branch while another one catches up", () =>
    Effect.gen(function* () {
      const [first, second] = [tripOf(), tripOf()]
      const slow = Effect.replicateEffect(Effect.yieldNow, 200)
      const program = Effect.all(
        [Effect.andThen(first.booking, first.payment), Effect.all([slow, second.booking, second.payment])],
        { concurrency: 2 }
      )
      const confirm = Effect.all([first.isConfirmed.open, second.isConfirmed.open])
      assert.strictEqual(yield* stopped(program, second.isBooked.await, confirm), "interrupted")
      assert.deepStrictEqual([...first.ledger, ...second.ledger], ["book", "undo", "book", "undo"])
    })
  )

  const continuations: Record<string, (payment: Effect.Effect<unknown>) => Effect.Effect<unknown, unknown>> = {
    "a call": (payment) => payment,
    "parallel calls": (payment) => Effect.all([payment, payment], { concurrency: 2 }),
    "a nested program": (payment) => Session.run(payment, { id: "inner", log: Log.memory() })
  }
  for (const [name, next] of Object.entries(continuations))
    it.live(`does not let a forked fiber start ${name} while the finalizers run`, () =>
      Effect.gen(function* () {
        const [first, second] = [tripOf(), tripOf()]
        const forked = Effect.forkChild(Effect.andThen(first.booking, next(first.payment)))
        const program = Effect.all([forked, Effect.ensuring(second.booking, Effect.sleep(100))])
        const areBooked = Effect.all([first.isBooked.await, second.isBooked.await])
        assert.strictEqual(yield* stopped(program, areBooked, Effect.void), "interrupted")
        assert.deepStrictEqual(first.ledger, ["book", "undo"])
      })
    )

  it.live("lets a finalizer finish its cleanup under a timeout", () =>
    Effect.gen(function* () {
      const [{ booking, isBooked }, isClean] = [tripOf(), Latch.makeUnsafe()]
      const cleanup = Effect.timeoutOption(Effect.delay(isClean.open, 10), 1_000)
      yield* stopped(Effect.ensuring(booking, cleanup), isBooked.await, isClean.close)
      assert.isTrue(isClean.isOpen())
    })
  )

  it.live("continues no nested program", () =>
    Effect.gen(function* () {
      const [inner, outer] = [tripOf(), tripOf()]
      const slow = Effect.replicateEffect(Effect.yieldNow, 200)
      const nested = Session.run(Effect.andThen(inner.booking, inner.payment), { id: "inner", log: Log.memory() })
      const program = Effect.all([nested, Effect.andThen(slow, outer.booking)], { concurrency: 2 })
      yield* stopped(program, outer.isBooked.await, inner.isConfirmed.open)
      assert.deepStrictEqual(inner.ledger, ["book", "undo"])
    })
  )

  it.live("undoes a booking that follows a nested program with an empty log", () =>
    Effect.gen(function* () {
      const { booking, isBooked, ledger } = tripOf()
      const program = Effect.andThen(Session.run(Effect.yieldNow, { id: "inner", log: Log.memory() }), booking)
      assert.strictEqual(yield* stopped(program, isBooked.await, Effect.void), "interrupted")
      assert.deepStrictEqual(ledger, ["book", "undo"])
    })
  )

  it.live("starts no call in a nested program with an empty log", () =>
    Effect.gen(function* () {
      const [{ booking, isBooked, ledger, payment }, isReady] = [tripOf(), Latch.makeUnsafe()]
      const slow = Effect.replicateEffect(Effect.yieldNow, 200)
      const nested = Session.run(Effect.all([isReady.await, Effect.exit(payment), payment]), {
        id: "inner",
        log: Log.memory()
      })
      yield* stopped(
        Effect.all([nested, Effect.andThen(slow, booking)], { concurrency: 2 }),
        isBooked.await,
        isReady.open
      )
      assert.notInclude(ledger, "pay")
    })
  )

  it.live("runs the plans of its finalizers", () =>
    Effect.gen(function* () {
      const { booking, isBooked, ledger, payment } = tripOf()
      const program = Effect.onInterrupt(booking, () => payment)
      assert.strictEqual(yield* stopped(program, isBooked.await, Effect.void), "interrupted")
      assert.deepStrictEqual(ledger, ["book", "undo", "pay"])
    })
  )

  it.live("starts no call if it is stopped a second time", () =>
    Effect.gen(function* () {
      const [{ booking, isBooked, ledger, payment }, log] = [tripOf(), Log.memory()]
      const program = Effect.andThen(booking, payment)
      yield* Effect.raceFirst(Session.run(program, { id, log }), isBooked.await)
      const ticks = yield* log.read(id)
      yield* Effect.exit(Session.run(program, { id, log, stop: true }))
      assert.deepStrictEqual(ledger, ["book", "undo"])
      assert.deepStrictEqual(yield* log.read(id), ticks)
    })
  )

  it.live("continues no nested program that was already stopped", () =>
    Effect.gen(function* () {
      const [inner, outer] = [tripOf(), tripOf()]
      const slow = Effect.replicateEffect(Effect.yieldNow, 200)
      const log = Log.memory()
      const nested = (stop: boolean) =>
        Session.run(Effect.andThen(inner.booking, inner.payment), { id: "inner", log, stop })
      const program = Effect.all([nested(false), Effect.andThen(slow, outer.booking)], { concurrency: 2 })
      // as after a crash in the middle of a stop: only the nested program has stored its end
      yield* stopped(program, outer.isBooked.await, Effect.exit(nested(true)))
      assert.deepStrictEqual([...inner.ledger, ...outer.ledger], ["book", "undo", "book", "undo"])
    })
  )

  it.live("starts no call if the program died last time", () =>
    Effect.gen(function* () {
      const [{ ledger, payment }, log] = [tripOf(), Log.memory()]
      const program = (middle: Effect.Effect<void>) => Effect.all([step(0), middle, payment])
      yield* Effect.exit(Session.run(program(Effect.die("a bug")), { id, log }))
      yield* Effect.exit(Session.run(program(Effect.void), { id, log, stop: true }))
      assert.deepStrictEqual([ledger, yield* Session.status(log, id)], [[], "interrupted"])
    })
  )

  it.effect("ends a program that died last time, and now waits outside a run", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      yield* Effect.exit(Session.run(Effect.andThen(step(0), Effect.die("a bug")), { id, log }))
      yield* Effect.forkChild(Session.run(Effect.andThen(step(0), Effect.never), { id, log, stop: true }))
      yield* untilQuiet
      yield* TestClock.adjust("2 seconds")
      assert.strictEqual(yield* Session.status(log, id), "interrupted")
    })
  )

  it.live("undoes a booking that follows a nested program which died", () =>
    Effect.gen(function* () {
      const { booking, isBooked, ledger } = tripOf()
      const nested = Session.run(Effect.andThen(step(0), Effect.die("a bug")), { id: "inner", log: Log.memory() })
      const program = Effect.catchDefect(nested, () => booking)
      assert.strictEqual(yield* stopped(program, isBooked.await, Effect.void), "interrupted")
      assert.deepStrictEqual(ledger, ["book", "undo"])
    })
  )

  it.live("does not interrupt a run that had ended before the program died", () =>
    Effect.gen(function* () {
      const [log, done] = [Log.memory(), [] as Array<string>]
      const paying = Effect.onInterrupt(Fanout.run(act(done, "pay")), () =>
        Effect.orDie(Fanout.run(act(done, "cancel")))
      )
      const program = Effect.andThen(paying, Effect.die("a bug"))
      yield* Effect.exit(Session.run(program, { id, log }))
      yield* Effect.exit(Session.run(program, { id, log, stop: true }))
      assert.deepStrictEqual(done, ["pay"])
    })
  )

  it.live("runs the finalizer around its last run, although that run had ended", () =>
    Effect.gen(function* () {
      const [hasWorked, done] = [Latch.makeUnsafe(), [] as Array<string>]
      const [lock, work, unlock] = ["lock", "work", "unlock"].map((name) => Effect.orDie(Fanout.run(act(done, name))))
      // only the first process gets no further than its work
      const stalls = Effect.flatMap(hasWorked.open, (isFirst) => (isFirst ? Effect.never : Effect.void))
      const program = Effect.acquireUseRelease(
        lock!,
        () => Effect.andThen(work!, stalls),
        () => unlock!
      )
      assert.strictEqual(yield* stopped(program, hasWorked.await, Effect.void), "interrupted")
      assert.deepStrictEqual(done, ["lock", "work", "unlock"])
    })
  )

  it.live("stops a forked nested program whose log opens slowly", () =>
    Effect.gen(function* () {
      const [inner, outer, memory] = [tripOf(), tripOf(), Log.memory()]
      const log: Log.Log = { ...memory, open: (id) => Effect.delay(memory.open(id), 5) }
      const nested = Session.run(Effect.andThen(inner.booking, inner.payment), { id: "inner", log })
      const forked = Effect.forkChild(nested, { startImmediately: true })
      const program = Effect.andThen(forked, Effect.ensuring(outer.booking, Effect.sleep(100)))
      yield* stopped(program, Effect.all([inner.isBooked.await, outer.isBooked.await]), inner.isConfirmed.open)
      assert.notInclude(inner.ledger, "pay")
    })
  )

  it.live("runs a nested program of a finalizer at the stop, and not at the handover before it", () =>
    Effect.gen(function* () {
      const { booking, isBooked, ledger, payment } = tripOf()
      const program = Effect.onInterrupt(booking, () =>
        Effect.orDie(Session.run(payment, { id: "inner", log: Log.memory() }))
      )
      yield* stopped(program, isBooked.await, Effect.void)
      assert.deepStrictEqual(ledger, ["book", "undo", "pay"])
    })
  )

  it.live("leaves a new message unread", () =>
    Effect.gen(function* () {
      const [log, done] = [Log.memory(), [] as Array<string>]
      const program = inSession((session) =>
        Effect.flatMap(
          session.receive,
          Effect.forEach(() => session.fanout(act(done, "answer")))
        )
      )
      yield* Session.run(Effect.andThen(step(0), program), { id, log })
      yield* Session.send(log, id, "hello")
      yield* Session.run(Effect.andThen(step(0), program), { id, log, stop: true })
      yield* Session.run(Effect.andThen(step(0), program), { id, log })
      assert.deepStrictEqual(done, ["answer"])
    })
  )

  it.live("returns the result of a program that has succeeded", () =>
    Effect.gen(function* () {
      const nested = Session.run(Effect.yieldNow, { id: "inner", log: Log.memory() })
      const [log, program] = [Log.memory(), Effect.as(Effect.andThen(step(0), nested), "done")]
      yield* Session.run(program, { id, log })
      assert.strictEqual(yield* Session.run(program, { id, log, stop: true }), "done")
    })
  )
})
