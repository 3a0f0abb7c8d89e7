/**
 * The ways to test a subject. Each resolves to its report, or to `undefined` if it has found nothing.
 */
import { Sweep } from "@toolscope/testing"
import { Arbitrary, Cause, Effect, Exit, Fiber, Record, Scheduler, Schema } from "effect"
import { constUndefined } from "effect/Function"
import { TestClock } from "effect/testing"
import * as fc from "fast-check"
import { judge, type Version } from "./subject.ts"

type Way = (version: Version, seed: number) => Promise<string | undefined>

const io = Effect.sleep(10)

const reportOf = (sweep: Effect.Effect<unknown, Error>): Promise<string | undefined> =>
  Effect.runPromise(Effect.match(sweep, { onFailure: ({ message }) => message, onSuccess: constUndefined }))

const everyRace: Way = ({ open }, seed) =>
  reportOf(
    Sweep.everyRace(
      {
        setup: open(io),
        actors: ({ actors }) => actors,
        invariant: (test, exits, { interrupted }) => judge(test, exits, interrupted)
      },
      { seed }
    )
  )

const everyStep: Way = ({ isReal, open }, seed) =>
  reportOf(
    Sweep.everyStep(
      {
        setup: open(io),
        program: ({ actors }) =>
          Effect.all(
            Record.map(actors, (actor) => Effect.exit(actor)),
            { concurrency: "unbounded" }
          ),
        invariant: (test, exit) => judge(test, Exit.isSuccess(exit) ? exit.value : {}, [])
      },
      { seed, clock: isReal ? "live" : "virtual" }
    )
  )

/** The waits that a generated case controls. */
interface Timing {
  readonly io: Effect.Effect<void>
  readonly start: (actor: number) => Effect.Effect<void>
  readonly interruption: Effect.Effect<void>
  /** Nobody is interrupted if there is no such actor. */
  readonly victim: number
}

const playCase = Effect.fnUntraced(function* ({ open }: Version, timing: Timing) {
  const test = yield* open(timing.io)
  const names = Object.keys(test.actors)
  const fibers = yield* Effect.all(
    Record.map(test.actors, (actor, name) => Effect.forkChild(Effect.andThen(timing.start(names.indexOf(name)), actor)))
  )
  const victim = names[timing.victim]
  const interrupted: Array<string> = []
  const interrupt = Effect.suspend(() => {
    if (victim === undefined || fibers[victim]!.pollUnsafe() !== undefined) return Effect.void
    interrupted.push(victim)
    return Fiber.interrupt(fibers[victim]!)
  })
  yield* Effect.forkChild(Effect.andThen(timing.interruption, interrupt))
  yield* judge(test, yield* Effect.all(Record.map(fibers, Fiber.await)), interrupted)
}, Effect.scoped)

/** Lets time pass until the case ends: on a `TestClock`, or in real time for a real resource. `release` may end a wait instead. */
const drive = (
  { isReal }: Version,
  played: Effect.Effect<void, unknown>,
  release?: () => Promise<unknown> | undefined
): Effect.Effect<void, unknown> => {
  const driven = Effect.gen(function* () {
    const fiber = yield* Effect.forkDetach(played)
    for (let tick = 0; tick < 2_000 && fiber.pollUnsafe() === undefined; tick++) {
      yield* isReal ? Effect.sleep(2) : Effect.repeat(Effect.yieldNow, { times: 3 })
      const released = release?.()
      if (released !== undefined) yield* Effect.promise(() => released)
      else if (!isReal) yield* TestClock.adjust(tick < 300 ? 1 : 100)
    }
    const exit = fiber.pollUnsafe()
    fiber.interruptUnsafe()
    yield* exit ?? Effect.fail("it hangs")
  })
  return isReal ? driven : Effect.provide(driven, TestClock.layer())
}

const between = (minimum: number, maximum: number) =>
  Arbitrary.schema(Schema.Int.check(Schema.isBetween({ minimum, maximum })))

const timings = Arbitrary.all({
  starts: Arbitrary.all(Array.from({ length: 4 }, () => between(0, 30))),
  waits: Arbitrary.all(Array.from({ length: 8 }, () => between(1, 20))),
  at: between(0, 50),
  victim: between(0, 3),
  operations: between(3, 20)
})

/** `it.prop` passes its property to `Arbitrary.checkEffect`. With `yieldsOften`, a fiber also yields after a few operations. */
const itProp =
  (yieldsOften: boolean): Way =>
  async (version, seed) => {
    const checked = Arbitrary.checkEffect(
      timings,
      ({ at, operations, starts, victim, waits }) => {
        let count = 0
        const played = playCase(version, {
          io: Effect.suspend(() => Effect.sleep(waits[count++ % waits.length]!)),
          start: (actor) => Effect.sleep(starts[actor % starts.length]!),
          interruption: Effect.sleep(at),
          victim
        })
        return drive(
          version,
          yieldsOften ? Effect.provideService(played, Scheduler.MaxOpsBeforeYield, operations) : played
        ).pipe(
          Effect.as(true),
          Effect.catchCause((cause) => Effect.fail(Cause.pretty(cause)))
        )
      },
      { seed, runs: 100, maxShrinks: 0 }
    )
    return Arbitrary.formatCheckFailure(await Effect.runPromise(checked))
  }

const fastCheck: Way = async (version, seed) => {
  const property = fc.property(fc.scheduler(), fc.nat(3), (scheduler, victim) => {
    const turn = Effect.promise(() => scheduler.schedule(Promise.resolve()))
    const played = playCase(version, { io: turn, start: () => turn, interruption: turn, victim })
    return Effect.runPromise(drive(version, played, () => (scheduler.count() > 0 ? scheduler.waitNext(1) : undefined)))
  })
  return fc.assert(property, { seed, numRuns: 100, endOnFailure: true }).then(() => undefined, String)
}

export const ways: Readonly<Record<string, Way>> = {
  everyRace,
  everyStep,
  "it.prop": itProp(false),
  "it.prop+yields": itProp(true),
  "fast-check": fastCheck
}
