/**
 * Sweeps of services with a Layer and workers, and the warnings of a pass that proves nothing.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import { type Cause, Context, Deferred, Effect, Layer, Queue, Stream } from "effect"
import { TestClock } from "effect/testing"
import { finds, warningsOf } from "./support.ts"

class Hall extends Context.Service<Hall, { seats: number; readonly jobs: Queue.Queue<Deferred.Deferred<void>> }>()(
  "Hall"
) {}

const sell = Effect.fnUntraced(function* (hall: { seats: number }) {
  if (hall.seats === 0) return
  yield* Effect.sleep(10)
  hall.seats--
})

const hallWith = (workers: number) =>
  Layer.effect(
    Hall,
    Effect.gen(function* () {
      const hall: Hall["Service"] = { seats: 1, jobs: yield* Queue.unbounded<Deferred.Deferred<void>>() }
      const work = Effect.flatMap(Queue.take(hall.jobs), (done) => Deferred.complete(done, sell(hall)))
      for (let i = 0; i < workers; i++) yield* Effect.forkScoped(Effect.forever(work))
      return hall
    })
  )

const enqueue = ({ jobs }: Hall["Service"]) => Effect.tap(Deferred.make<void>(), (done) => Queue.offer(jobs, done))
const book = Effect.flatMap(Hall.use(enqueue), Deferred.await)
const hasNotOversold = ({ seats }: Hall["Service"]) => seats >= 0
const test = {
  setup: Effect.service(Hall),
  actors: () => ({ ada: book, bob: Effect.delay(book, 50) }),
  invariant: hasNotOversold
}
const own = { steps: "own" } as const

it.effect("everyRace finds a race between the workers of a layer, which the test around it has built too", () =>
  finds(/^slow sleep #1 of the background$/, (isFixed, options) => {
    const layer = Layer.merge(hallWith(isFixed ? 1 : 2), TestClock.layer())
    return Effect.provide(Sweep.everyRace({ ...test, layer }, { ...own, ...options }), layer)
  })
)

interface Parts {
  readonly layer: Layer.Layer<Hall, unknown>
  readonly setup: Effect.Effect<unknown, unknown, Hall>
  readonly invariant: () => Effect.Effect<unknown, never, Hall>
}

const sweeps: Record<string, (parts: Parts) => Effect.Effect<unknown, Error>> = {
  everyRace: (parts) => Sweep.everyRace({ ...parts, actors: () => ({ book }) }, own),
  everyStep: (parts) => Sweep.everyStep({ ...parts, program: () => book })
}

describe.each(Object.entries(sweeps))("the layer of %s", (_, sweep) => {
  const watched = () => {
    const events: Array<string> = []
    const note = (event: string) => Effect.sync(() => events.push(event))
    const layer = Layer.merge(
      hallWith(1),
      Layer.effectDiscard(Effect.acquireRelease(note("open"), () => note("close")))
    )
    return {
      events,
      parts: {
        layer,
        setup: Hall.use(({ seats }) => note(`${seats} seat`)),
        invariant: () => Hall.use(() => note("judge"))
      }
    }
  }

  it.effect("is new in each run, and lives until its end", () =>
    Effect.gen(function* () {
      const { events, parts } = watched()
      yield* sweep(parts)
      assert.match(events.join(), /^(open,1 seat,judge,close,?){3,}$/)
    })
  )

  it.effect("closes after a failed setup", () =>
    Effect.gen(function* () {
      const { events, parts } = watched()
      yield* Effect.flip(sweep({ ...parts, setup: Effect.fail("no table") }))
      assert.deepStrictEqual(events, ["open", "close"])
    })
  )

  it("fails the sweep if it fails, or is no Layer", async () => {
    const run = (layer: unknown) => Effect.runPromise(sweep({ ...watched().parts, layer: layer as never }))
    await expect(run(Layer.effect(Hall, Effect.fail("no database")))).rejects.toThrow("no database")
    await expect(run(7)).rejects.toThrow("layer must be a Layer, got 7")
  })
})

describe("a pass", () => {
  const empty: Record<string, readonly [RegExp, Effect.Effect<unknown, Sweep.RaceError>]> = {
    "runs that share a Layer": [
      /Do they share a Layer/,
      Effect.provide(Sweep.everyRace({ ...test, actors: (hall) => ({ ada: sell(hall) }) }, own), hallWith(0))
    ],
    "an actor with a TypeError": [
      /ada .*not a function/,
      Sweep.everyRace(
        { ...test, layer: hallWith(0), actors: (hall: any) => ({ ada: Effect.sync(() => hall.sell()) }) },
        own
      )
    ],
    "workers that have ended": [
      /workers have already ended/,
      Sweep.everyRace(
        { ...test, setup: Effect.provide(test.setup, hallWith(2)), actors: (hall) => ({ ada: enqueue(hall) }) },
        own
      )
    ],
    "workers that nobody waits for": [
      /Let an actor wait/,
      Sweep.everyRace({ ...test, layer: hallWith(1), actors: (hall) => ({ ada: enqueue(hall) }) }, own)
    ],
    "workers that only the invariant waits for": [
      /Let an actor wait/,
      Sweep.everyRace(
        {
          ...test,
          layer: hallWith(1),
          actors: (hall) => ({ ada: Effect.delay(enqueue(hall), 5) }),
          invariant: () => Effect.sleep(50)
        },
        own
      )
    ]
  }

  for (const [name, [words, sweep]] of Object.entries(empty))
    it.effect(`warns once of ${name}`, () =>
      Effect.map(warningsOf(Effect.andThen(sweep, sweep)), (warnings) =>
        expect(warnings).toEqual([expect.stringMatching(words)])
      )
    )

  it.effect("does not warn of an honest service, a refusal, or an invariant that sleeps", () =>
    Effect.gen(function* () {
      assert.isEmpty(yield* warningsOf(Sweep.everyRace({ ...test, layer: hallWith(1) }, own)))
      const refused = Sweep.everyRace({
        setup: Effect.void,
        actors: () => ({ ada: Effect.die(new Error("sold out")) }),
        invariant: () => Effect.sleep(5)
      })
      assert.isEmpty(yield* warningsOf(refused))
      assert.include((yield* refused).summary, "tried: 0 delays,")
    })
  )
})

it.effect("a writer that its reader needs is interrupted only from its first wait on", () =>
  finds(/^interrupt writer at wait/, (isFixed, options) =>
    Sweep.everyRace(
      {
        setup: Queue.unbounded<number, Cause.Done>(),
        actors: (queue) => {
          const write = Effect.delay(Queue.offer(queue, 1), 10)
          const writer = isFixed ? Effect.ensuring(write, Queue.end(queue)) : Effect.andThen(write, Queue.end(queue))
          return { writer, reader: Stream.runCollect(Stream.fromQueue(queue)) }
        },
        invariant: () => true
      },
      { patience: 100, ...options }
    )
  )
)
