/**
 * A replay waits for the program to interrupt a run as it did before, but not forever.
 */
import { assert, it } from "@effect/vitest"
import { Fanout, Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import { TestClock } from "effect/testing"
import { runProcess } from "../process.ts"
import { act, read, runOnce, step } from "../replays.ts"

for (const isLast of [true, false])
  it.effect(`a run that is not interrupted again fails as Stopped${isLast ? "" : ", and later runs replay"}`, () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const run = Fanout.run(read(Effect.never)).pipe(
        Effect.catchTag("FanoutError", ({ reason }) => Effect.succeed(reason._tag))
      )
      const program = (isGone: Latch.Latch) =>
        Effect.tap(Effect.raceFirst(run, Effect.as(isGone.await, "gone")), isLast ? Effect.void : step(10))
      const isGone = Latch.makeUnsafe()
      yield* Effect.forkChild(Effect.delay(isGone.open, 100))
      assert.strictEqual(yield* runOnce(program(isGone), log), "gone")
      for (const time of ["first", "second"])
        assert.strictEqual(yield* runOnce(program(Latch.makeUnsafe()), log), "Stopped", time)
    })
  )

it.effect("a run waits for a timeout that a replay reaches late", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const timedOut = (before: Effect.Effect<void>) =>
      Effect.raceFirst(Fanout.run(read(Effect.never)), before.pipe(Effect.andThen(step(100)), Effect.as("timed out")))
    assert.strictEqual(yield* runOnce(timedOut(Effect.void), log), "timed out")
    const isReady = Latch.makeUnsafe()
    yield* Effect.forkChild(Effect.delay(isReady.open, 5_000))
    assert.strictEqual(yield* runOnce(timedOut(isReady.await), log), "timed out")
  })
)

it.effect("a program that was stopped during a pause does not continue after that pause", () =>
  Effect.gen(function* () {
    const [log, done] = [Log.memory(), [] as Array<string>]
    const program = Effect.delay(Fanout.run(act(done, "mail")), 10_000)
    yield* Effect.forkChild(Effect.timeout(Session.run(program, { id: "s", log }), 1_000))
    for (let i = 0; i < 10; i++) yield* TestClock.adjust(500)
    assert.isTrue(Exit.hasDies(yield* Effect.exit(runOnce(program, log))))
    assert.isEmpty(done)
  })
)

it.effect("a program that was stopped during a step dies with an error that says so", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    yield* Effect.forkChild(Effect.timeout(Session.run(step(10_000), { id: "s", log }), 1_000))
    for (let i = 0; i < 10; i++) yield* TestClock.adjust(500)
    const exit = yield* Effect.exit(runOnce(step(10_000), log))
    assert.include(String(exit), 'the program cannot continue, because it was stopped during its step "think"')
  })
)

it.effect("a pause starts again if the failure that interrupted it has been corrected", () =>
  Effect.gen(function* () {
    const [log, done] = [Log.memory(), [] as Array<string>]
    const reminder = Effect.delay(Fanout.run(act(done, "remind")), 60_000)
    const program = (concurrency: number) =>
      Effect.all([reminder, Fanout.run(act(done, "book"), { concurrency })], { concurrency: 2 })
    assert.strictEqual(yield* runOnce(program(0), log), "PlanError")
    for (const time of ["first", "second"])
      assert.deepStrictEqual(yield* runOnce(program(1), log), ["remind", "book"], time)
    assert.deepStrictEqual(done, ["book", "remind"])
  })
)

it.effect("a timeout around work outside the log tolerates a replay that is slower, or that reaches the limit", () =>
  Effect.gen(function* () {
    const [log, done] = [Log.memory(), [] as Array<string>]
    for (const millis of [10, 3_000, 20_000, 10]) {
      const isConnected = Latch.makeUnsafe()
      yield* Effect.forkChild(Effect.delay(isConnected.open, millis))
      const program = Effect.andThen(Effect.timeoutOption(isConnected.await, 10_000), Fanout.run(act(done, "mail")))
      assert.strictEqual(yield* runOnce(program, log), "mail", `${millis} ms`)
    }
    assert.deepStrictEqual(done, ["mail"])
  })
)

for (const [name, finalizer] of Object.entries({
  "runs a plan": Fanout.run(read(Effect.void)),
  pauses: Effect.sleep(5)
}))
  it.effect(`a program replays after it was interrupted, although its finalizer ${name}`, () =>
    Effect.gen(function* () {
      const [log, done] = [Log.memory(), [] as Array<string>]
      const stopped = Effect.ensuring(Effect.exit(Fanout.run(read(Effect.never))), Effect.orDie(finalizer))
      const program = Effect.andThen(stopped, Fanout.run(act(done, "tell")))
      yield* Effect.forkChild(Effect.timeout(Session.run(program, { id: "s", log }), 100))
      for (let i = 0; i < 10; i++) yield* TestClock.adjust(100)
      for (const time of ["first", "second"]) assert.strictEqual(yield* runOnce(program, log), "tell", time)
      assert.deepStrictEqual(done, ["tell"])
    })
  )

it.effect("a program that is interrupted in the middle of its replay ends at once", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    // a replay yields between the results of parallel steps
    const steps = Effect.andThen(Effect.all([step(20), step(10), step(30)], { concurrency: 3 }), step(10))
    yield* runOnce(steps, log)
    const left = Effect.flatMap(Effect.forkChild(steps, { startImmediately: true }), Fiber.interrupt)
    assert.strictEqual(yield* runOnce(Effect.andThen(left, Effect.fail({ _tag: "Left" })), log), "Left")
  })
)

it("a finished program starts nothing when it runs again, although it had interrupted a run that had just ended", async () => {
  const [log, done] = [Log.memory(), [] as Array<string>]
  const mail = Effect.andThen(step(10), Fanout.run(act(done, "mail")))
  // all three steps end in one instant, in order; the race waits for its loser before it fails
  const race = Effect.raceFirst(Effect.andThen(step(10), Effect.fail("sold out")), step(10))
  const run = Session.run(Effect.flip(Effect.all([race, mail], { concurrency: 2 })), { id: "s", log })
  for (const time of ["first", "second"])
    assert.deepStrictEqual((await runProcess(run)).exit, Exit.succeed("sold out"), time)
  assert.isEmpty(done)
})

it("a run that had ended when it was interrupted returns its result if the replay does not interrupt it", async () => {
  const log = Log.memory()
  const program = (check: Effect.Effect<void>) =>
    Effect.all([step(10), step(10), Effect.andThen(step(10), check)], { concurrency: 3 }).pipe(
      Effect.as("booked"),
      Effect.ensuring(step(0))
    )
  const run = async (check: Effect.Effect<void>) =>
    (await runProcess(Session.run(program(check), { id: "s", log }))).exit
  assert.deepStrictEqual(await run(Effect.die("a bug")), Exit.die("a bug"))
  for (const time of ["first", "second"]) assert.deepStrictEqual(await run(Effect.void), Exit.succeed("booked"), time)
})
