/**
 * A replay waits for the program to interrupt a run as it did before, but not forever.
 */
import { assert, it } from "@effect/vitest"
import { Fanout, Log } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { read, runOnce, step } from "./replays.ts"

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
