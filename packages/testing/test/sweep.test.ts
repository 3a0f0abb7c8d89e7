import { assert, describe, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { Contract, Fanout, Plan } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"

interface Pool {
  open: number
}
const pool = Effect.sync((): Pool => ({ open: 0 }))
const open = (pool: Pool) => Effect.sync(() => pool.open++)
const close = (pool: Pool) => Effect.sync(() => pool.open--)
const nothingIsOpen = (pool: Pool) => Effect.sync(() => assert.strictEqual(pool.open, 0))

const careless = (pool: Pool) =>
  Effect.gen(function* () {
    yield* open(pool)
    yield* Effect.ensuring(Effect.sleep("1 hour"), close(pool))
  })
const careful = (pool: Pool) =>
  Effect.acquireUseRelease(
    open(pool),
    () => Effect.sleep("1 hour"),
    () => close(pool)
  )

/** Runs `count` operations, each of which logs its number. */
const steps = (count: number, log: Array<number>) =>
  Effect.gen(function* () {
    for (let i = 0; i < count; i++) yield* Effect.sync(() => log.push(i))
  })

describe("a sweep", () => {
  it.effect("finds a resource that is acquired outside an uninterruptible region, and replays that step alone", () =>
    Effect.gen(function* () {
      const subject = { setup: pool, program: careless, invariant: nothingIsOpen }
      const { message, reason } = yield* Effect.flip(Sweep.everyStep(subject))
      assert(reason._tag === "InvariantFailed")
      const { step } = reason.moment
      assert.include(message, `{ only: ${step} }`)
      const again = yield* Effect.flip(Sweep.everyStep(subject, { only: step }))
      assert.deepStrictEqual(again.reason._tag === "InvariantFailed" && again.reason.moment, reason.moment)
      assert.deepStrictEqual((yield* Sweep.everyStep(subject, { only: step - 1 })).swept, 1)
    })
  )

  it.effect("finds nothing in the same program once the region is in place", () =>
    Effect.gen(function* () {
      const { steps, swept } = yield* Sweep.everyStep({ setup: pool, program: careful, invariant: nothingIsOpen })
      assert.isAbove(steps, 4)
      assert.strictEqual(swept, steps)
    })
  )

  it.effect(
    "finds a callback that leaves its listener behind, which only an interruption during the wait can reveal",
    () =>
      Effect.gen(function* () {
        const subject = {
          setup: Effect.sync(() => new Set<() => void>()),
          program: (listeners: Set<() => void>) =>
            Effect.all(
              [
                Effect.callback<void>((resume) => {
                  const listener = () => {
                    listeners.delete(listener)
                    resume(Effect.void)
                  }
                  listeners.add(listener)
                }),
                Effect.andThen(
                  Effect.sleep("1 second"),
                  Effect.sync(() => listeners.forEach((listener) => listener()))
                )
              ],
              { concurrency: "unbounded", discard: true }
            ),
          invariant: (listeners: Set<() => void>) => Effect.sync(() => assert.strictEqual(listeners.size, 0))
        }
        const { reason } = yield* Effect.flip(Sweep.everyStep(subject))
        assert(reason._tag === "InvariantFailed")
      })
  )

  it.effect("finds a program that hangs after an interruption", () =>
    Effect.gen(function* () {
      const { message, reason } = yield* Effect.flip(
        Sweep.everyStep(
          Effect.onInterrupt(Effect.sleep("1 second"), () => Effect.never),
          () => Effect.void,
          {
            patience: 5
          }
        )
      )
      assert(reason._tag === "Hung")
      assert.strictEqual(reason.hang, "stuck")
      assert.include(message, `{ only: ${reason.moment.step} }`)
    })
  )

  it.effect("finds a program that never comes to rest after an interruption", () =>
    Effect.gen(function* () {
      const { reason } = yield* Effect.flip(
        Sweep.everyStep(
          Effect.onInterrupt(Effect.sleep("1 second"), () => Effect.forever(Effect.yieldNow)),
          () => Effect.void
        )
      )
      assert(reason._tag === "Hung")
      assert.strictEqual(reason.hang, "endless")
    })
  )

  it.effect("also checks the invariant without an interruption", () =>
    Effect.gen(function* () {
      const { reason } = yield* Effect.flip(Sweep.everyStep(Effect.void, () => Effect.fail("wrong from the start")))
      assert(reason._tag === "InvariantFailed")
      assert.strictEqual(reason.moment.step, 0)
    })
  )

  it.effect("reports a failed setup as such", () =>
    Effect.gen(function* () {
      const { reason } = yield* Effect.flip(
        Sweep.everyStep({ setup: Effect.fail("no"), program: () => Effect.void, invariant: () => Effect.void })
      )
      assert.strictEqual(reason._tag, "SetupFailed")
    })
  )
})

describe("the coverage of a sweep", () => {
  it.effect.prop(
    "includes a stop after every number of operations, from none to all",
    { count: Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 12 })) },
    ({ count }) =>
      Effect.gen(function* () {
        const done = new Set<number>()
        yield* Sweep.everyStep({
          setup: Effect.sync((): Array<number> => []),
          program: (log) => steps(count, log),
          invariant: (log) => Effect.sync(() => done.add(log.length))
        })
        assert.deepStrictEqual(
          [...done].sort((a, b) => a - b),
          Array.from({ length: count + 1 }, (_, i) => i)
        )
      }),
    { arbitrary: { runs: 13 } }
  )

  it.effect("includes an interruption during each wait, and between the events of two instants", () =>
    Effect.gen(function* () {
      const waits = new Set<number>()
      yield* Sweep.everyStep(
        Effect.andThen(Effect.sleep(10), Effect.andThen(Effect.sleep(20), Effect.sleep(30))),
        (exit, { time, where }) =>
          Effect.sync(() => {
            if (where === "wait" && Exit.isFailure(exit)) waits.add(time)
          })
      )
      // includes the instant at which the program would have continued
      assert.deepStrictEqual([...waits], [0, 10, 30, 60])
    })
  )

  it.effect("includes the operations of forked fibers", () =>
    Effect.gen(function* () {
      const seen = new Set<string>()
      yield* Sweep.everyStep({
        setup: Effect.sync(() => ({ a: [] as Array<number>, b: [] as Array<number> })),
        program: ({ a, b }) =>
          Effect.gen(function* () {
            const fiber = yield* Effect.forkChild(steps(3, a))
            yield* steps(1, b)
            yield* Fiber.join(fiber)
          }),
        invariant: ({ a, b }) => Effect.sync(() => seen.add(`${a.length}${b.length}`))
      })
      for (const state of ["00", "01", "11", "21", "31"]) assert.isTrue(seen.has(state), state)
    })
  )

  it.effect("leaves an uninterruptible region whole", () =>
    Effect.gen(function* () {
      yield* Sweep.everyStep({
        setup: Effect.sync((): Array<number> => []),
        program: (log) => Effect.uninterruptible(steps(5, log)),
        invariant: (log) => Effect.sync(() => assert.include([0, 5], log.length))
      })
    })
  )

  it.effect("includes the inside of an operation that wakes another fiber, if reentrant is set", () =>
    Effect.gen(function* () {
      const subject = {
        setup: Effect.sync(() => ({ told: Deferred.makeUnsafe<void>(), noted: false })),
        program: (env: { told: Deferred.Deferred<void>; noted: boolean }) =>
          Effect.flatMap(Deferred.succeed(env.told, undefined), () => {
            env.noted = true
            return Effect.void
          }),
        invariant: (env: { told: Deferred.Deferred<void>; noted: boolean }) =>
          Effect.sync(() => assert.strictEqual(Deferred.isDoneUnsafe(env.told), env.noted))
      }
      yield* Sweep.everyStep(subject)
      const { message, reason } = yield* Effect.flip(Sweep.everyStep(subject, { reentrant: true }))
      assert(reason._tag === "InvariantFailed")
      assert.isFalse(Number.isInteger(reason.moment.step))
      assert.include(message, "reentrant: true")
    })
  )

  it.effect("can be limited to a sample, which contains the first and the last step", () =>
    Effect.gen(function* () {
      const at: Array<number> = []
      const program = Effect.asVoid(steps(500, []))
      const check = (_: unknown, { step }: Sweep.Moment) => Effect.sync(() => at.push(step))
      const { steps: last, swept } = yield* Sweep.everyStep(program, check, { sample: 5 })
      assert.strictEqual(swept, 5)
      assert.deepStrictEqual([at.length, at[0], at[1], at.at(-1)], [6, 0, 1, last])
    })
  )

  it.effect("includes half steps in a sample, if it is reentrant", () =>
    Effect.gen(function* () {
      const at: Array<number> = []
      const check = (_: unknown, { step }: Sweep.Moment) => Effect.sync(() => at.push(step))
      yield* Sweep.everyStep(Effect.asVoid(steps(3, [])), check, { sample: 1_000, reentrant: true })
      assert.includeMembers(at, [1, 1.5, 2])
    })
  )

  it.effect("refuses a sample that would check nothing", () =>
    Effect.forEach([0, -1, NaN], (sample) =>
      Effect.map(Effect.exit(Sweep.everyStep(Effect.void, () => Effect.void, { sample })), (exit) =>
        assert.include(String(exit), "sample must be a whole number of at least 1")
      )
    )
  )

  it.effect("fails if a finalizer of its setup does", () =>
    Effect.gen(function* () {
      const setup = Effect.addFinalizer(() => Effect.die("the pool has open connections"))
      const { message } = yield* Effect.flip(
        Sweep.everyStep({ setup, program: () => Effect.void, invariant: () => Effect.void })
      )
      assert.match(message, /the teardown failed:.*the pool has open connections/s)
    })
  )

  it.effect("names the call and the function in which the interruption came", () =>
    Effect.gen(function* () {
      const book = Effect.fn("book")(function* () {
        yield* Effect.sleep(10)
      })
      const program = Fanout.run(Plan.all({ room: Plan.effect(book(), Contract.readOnly) }))
      const neverInBook = (_: unknown, { span }: Sweep.Moment) => (span === "book" ? Effect.fail("no") : Effect.void)
      const { message } = yield* Effect.flip(Sweep.everyStep(program, neverInBook))
      assert.include(message, "interrupted before an operation in the handler of /room, attempt 1, in book, 0 ms after")
    })
  )

  it.effect("shows the last line that the program had reached, also in a replay", () =>
    Effect.gen(function* () {
      const subject = {
        setup: Effect.sync(() => ({ open: 0 })),
        program: Effect.fnUntraced(function* (pool: { open: number }) {
          yield* Effect.sync(() => pool.open++)
          yield* Effect.sleep(10) // leaks
          pool.open--
        }),
        invariant: (pool: { open: number }) => pool.open === 0
      }
      const { message } = yield* Effect.flip(Sweep.everyStep(subject))
      assert.match(
        message,
        /the program had reached \S*sweep\.test\.ts:\d+:\d+\n +yield\* Effect\.sleep\(10\) \/\/ leaks\n/
      )
      const only = Number(/only: (\d+)/.exec(message)![1])
      assert.include((yield* Effect.flip(Sweep.everyStep(subject, { only }))).message, "// leaks")
    })
  )

  describe("names the line at which the interruption has landed", () => {
    type Pool = { open: number }
    const leak = Effect.fnUntraced(function* (pool: Pool) {
      pool.open++
      yield* Effect.sleep(10).pipe(Effect.onInterrupt(() => harmless)) // leaks
      pool.open--
    })
    const harmless = Effect.gen(function* () {
      for (let i = 0; i < 5; i++) yield* Effect.yieldNow
    })
    const call = (handler: Effect.Effect<void>) => Plan.effect(handler, Contract.readOnly)
    const places: Record<string, (work: Effect.Effect<void>) => Effect.Effect<unknown, unknown>> = {
      "in a handler": (work) => Fanout.run(call(work)),
      "in one of two handlers": (work) => Fanout.run(Plan.all([call(work), call(harmless)])),
      "in the second of two handlers": (work) => Fanout.run(Plan.all([call(harmless), call(work)])),
      "in the first of two fibers": (work) => Effect.all([work, harmless], { concurrency: 2 }),
      "in the second of two fibers": (work) => Effect.all([harmless, work], { concurrency: 2 })
    }
    for (const [place, run] of Object.entries(places))
      it.effect(place, () =>
        Effect.gen(function* () {
          const program = Effect.fnUntraced(function* (pool: Pool) {
            yield* run(leak(pool))
          })
          const setup = Effect.sync((): Pool => ({ open: 0 }))
          const sweep = Sweep.everyStep({ setup, program, invariant: ({ open }) => open === 0 })
          assert.include((yield* Effect.flip(sweep)).message, "// leaks")
        })
      )
  })

  it.effect("refuses a program with too many steps, and a step that does not exist", () =>
    Effect.gen(function* () {
      const long = steps(200, [])
      const tooMany = yield* Effect.flip(Sweep.everyStep(long, () => Effect.void, { maxSteps: 100 }))
      assert.strictEqual(tooMany.reason._tag, "TooManySteps")
      const nowhere = yield* Effect.flip(Sweep.everyStep(long, () => Effect.void, { only: 9_999 }))
      assert.strictEqual(nowhere.reason._tag, "NotReached")
    })
  )
})

describe("each run of a sweep", () => {
  it.effect("has a new setup, scope, clock and random generator", () =>
    Effect.gen(function* () {
      const starts: Array<string> = []
      yield* Sweep.everyStep({
        setup: Effect.clockWith((clock) =>
          Effect.sync(() => ({ time: clock.currentTimeMillisUnsafe(), closed: false }))
        ),
        program: (env) =>
          Effect.gen(function* () {
            yield* Effect.addFinalizer(() =>
              Effect.andThen(
                Effect.sleep(5),
                Effect.sync(() => (env.closed = true))
              )
            )
            yield* Effect.sleep("1 day")
          }),
        invariant: (env, exit) =>
          Effect.sync(() => {
            starts.push(String(env.time))
            if (Exit.isSuccess(exit)) assert.isTrue(env.closed)
          })
      })
      assert.deepStrictEqual([...new Set(starts)], ["0"])
    })
  )

  it.effect("lets the program adjust the test clock", () =>
    Sweep.everyStep(
      Effect.gen(function* () {
        const fiber = yield* Effect.forkChild(Effect.sleep("1 minute"))
        yield* TestClock.adjust("1 minute")
        yield* Fiber.join(fiber)
        return yield* Effect.clockWith((clock) => clock.currentTimeMillis)
      }),
      (exit) =>
        Effect.sync(() => {
          if (Exit.isSuccess(exit)) assert.strictEqual(exit.value, 60_000)
        })
    )
  )

  it.effect("waits for promises, and for real time with the live clock", () =>
    Effect.gen(function* () {
      const later = Effect.promise(() => new Promise<number>((resolve) => setTimeout(resolve, 2, 1)))
      const check = () => Effect.void
      assert.isAbove((yield* Sweep.everyStep(later, check)).swept, 1)
      const slept = Effect.andThen(later, Effect.sleep(1))
      assert.isAbove((yield* Sweep.everyStep(slept, check, { clock: "live" })).swept, 2)
    })
  )
})
