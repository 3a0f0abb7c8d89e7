import { assert, describe, expect, expectTypeOf, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Context, Deferred, Effect, type Exit, Fiber, Latch, Queue, Random, Redacted, Ref, Semaphore } from "effect"

const idle = { setup: Effect.void, actors: () => ({ one: Effect.sleep(1) }), invariant: () => true }
const errorOf = <A>(sweep: Effect.Effect<A, Sweep.RaceError>) => Effect.runPromise(Effect.flip(sweep))

describe("the report of a race", () => {
  it("tells the change, its line, the calls and the option that repeats it", async () => {
    const { message } = await errorOf(
      Sweep.everyRace(
        {
          setup: Effect.sync(() => ({ balance: 100 })),
          actors: (bank) => {
            const handler = Effect.fnUntraced(function* () {
              if (bank.balance < 80) return
              yield* Effect.sleep(10)
              bank.balance -= 80
            })
            const debit = Fanout.call(Tool.make("debit", { contract: Contract.request(), handler }), {})
            return { turn: Effect.all([debit, Effect.delay(debit, 50)], { concurrency: 2, discard: true }) }
          },
          invariant: (bank) => bank.balance >= 0
        },
        { seed: 7 }
      )
    )
    const lines = message.replace(/\S*reports\.test\.ts:\d+:\d+/g, "HERE").split("\n")
    expect(lines.slice(0, 4)).toEqual([
      "the invariant failed: it returned false for { balance: -60 }",
      "change: a sleep of 10 ms in `debit` #1 was slow",
      "  `debit` #1 was at HERE",
      "      yield* Effect.sleep(10)"
    ])
    expect(lines.filter((line) => / ms {2}.*`debit`.*(began|slow|returned)$/.test(line))).toEqual([
      "     0 ms  `debit` #1 began",
      "  > 10 ms  a sleep of 10 ms in `debit` #1 was slow",
      "    50 ms  `debit` #2 began",
      "    60 ms  `debit` #2 returned",
      "    61 ms  `debit` #1 returned"
    ])
    expect(lines.at(-1)).toBe('repeat this run: { only: ["slow sleep #1 of debit #1"], seed: 7 }')
  })

  it("has a line for the interruption of code without yield*", async () => {
    const { message } = await errorOf(
      Sweep.everyRace({
        setup: Effect.sync(() => ({ open: 0 })),
        actors: (pool) => ({
          one: Effect.sync(() => pool.open++).pipe(
            Effect.andThen(Effect.sleep(10)), // the gap
            Effect.map(() => pool.open--)
          )
        }),
        invariant: (pool) => pool.open === 0
      })
    )
    assert.match(message, /change: one was interrupted\n {2}one was at .*\n.*the gap/)
    assert.match(message, /one began.*> 0 ms {2}one was interrupted.*one stopped/s)
  })

  it("shows a rejection that is no Error", async () => {
    const reject = () => Promise.reject({ status: 409 })
    const Pay = Tool.fromPromise("pay", { contract: Contract.request(), execute: reject })
    const actors = () => ({ call: Fanout.run(Plan.call(Pay, {})), tried: Effect.tryPromise(reject) })
    const { cause, message } = await errorOf(Sweep.everyRace({ ...idle, actors, invariant: reject }))
    for (const who of ["the invariant", "`pay` #1 of call", "tried"])
      expect(message).toContain(`${who} failed: { status: 409 }`)
    expect(message).not.toContain("[object")
    expect(cause).toEqual({ status: 409 })
  })

  it("shows the user's data, but no insides and no secrets", async () => {
    const setup = Effect.all([
      Semaphore.make(1),
      Latch.make(),
      Deferred.make(),
      Queue.unbounded(),
      Ref.make({ seats: 2 }),
      Effect.succeed(Redacted.make("key"))
    ])
    const { reason } = await errorOf(Sweep.everyRace({ ...idle, setup, invariant: () => false }))
    expect(reason.why).toContain("[ [Semaphore], [Latch], [Deferred], [Queue], { seats: 2 }, <redacted> ]")
  })

  it("says where an actor hangs, and still releases its resources", async () => {
    let open = 0
    const one = Effect.gen(function* () {
      yield* Effect.acquireRelease(
        Effect.sync(() => open++),
        () => Effect.sync(() => open--)
      )
      yield* Effect.never
    })
    const { message, reason } = await errorOf(Sweep.everyRace({ ...idle, actors: () => ({ one }) }, { patience: 5 }))
    assert.match(message, /^one never ended.*\n {2}one was at .*\n +yield\* Effect.never/)
    assert.deepStrictEqual([reason._tag, open], ["Hung", 0])
  })

  it("stays short if a heartbeat keeps a hung run busy", async () => {
    const setup = Effect.asVoid(Effect.forkScoped(Effect.forever(Effect.sleep("1 second"))))
    const { message } = await errorOf(Sweep.everyRace({ ...idle, setup, actors: () => ({ one: Effect.never }) }))
    assert.match(message, /^one never ended: the run never rests/)
    assert.isBelow(message.split("\n").length, 60)
  })

  it("warns if a repeat of the run passes", async () => {
    let runs = 0
    expect((await errorOf(Sweep.everyRace({ ...idle, invariant: () => ++runs !== 2 }))).message).toContain(
      "a repeat of this run ended differently"
    )
  })

  it("warns of a pass whose actor had failed all along", async () => {
    const { summary } = await Effect.runPromise(
      Sweep.everyRace({ ...idle, actors: () => ({ one: Effect.die("typo") }) })
    )
    expect(summary).toContain("check: in the plain run, one failed: typo")
  })
})

it.each([
  [{}, { only: ["slow sleep #9 of one"] }, "NotReached", 'never came to "slow sleep #9 of one"'],
  [{}, { only: ["slow sleep #1 of one, until wake-up #9"] }, "NotReached", "never came to"],
  [{}, { only: ["start one at wait #9"] }, "NotReached", "never came to"],
  [{}, { only: ["a", "b", "c"] }, "BadTest", "only must be a list of at most two changes"],
  [{}, { slowBy: "soon" }, "BadTest", "slowBy must be a finite duration"],
  [{}, { slowBy: 0 }, "BadTest", "slowBy must be"],
  [{}, { slowBy: null }, "BadTest", "slowBy must be"],
  [{}, { steps: 3 }, "BadTest", 'steps must be "own" or "all", got 3'],
  [{}, { faults: "all" }, "BadTest", "has no field faults"],
  [{ actors: undefined }, {}, "BadTest", "actors must be a function"],
  [{ actors: () => Effect.void }, {}, "BadTest", "actors must return Effects by name"],
  [{ actors: () => ({ one: Promise.resolve() }) }, {}, "BadTest", "the actor one must be an Effect"],
  [{ actors: () => assert.fail("typo") }, {}, "BadTest", "the function actors failed: typo"],
  [{ setup: Effect.fail("no database") }, {}, "BadTest", "the setup failed: no database"],
  [{ setup: Effect.addFinalizer(() => Effect.die("busy")) }, {}, "TeardownFailed", "the teardown failed: busy"]
])("everyRace explains wrong test %#", async (subject, options, tag, words) => {
  const { message, reason } = await errorOf(
    Sweep.everyRace({ ...idle, ...subject } as typeof idle, options as Sweep.RaceOptions)
  )
  expect(message).toContain(words)
  expect(reason._tag).toBe(tag)
})

it("everyRace draws the same numbers in every run of one seed", async () => {
  const drawn = new Set<number>()
  const setup = Effect.map(Random.next, (number) => void drawn.add(number))
  for (const seed of [1, 2]) await Effect.runPromise(Sweep.everyRace({ ...idle, setup }, { seed }))
  expect(drawn.size).toBe(2)
})

it.live("an interrupted sweep tears its run down", () =>
  Effect.gen(function* () {
    const [begun, closed] = [yield* Deferred.make<void>(), yield* Ref.make(false)]
    const setup = Effect.addFinalizer(() => Effect.delay(Ref.set(closed, true), 5))
    const actors = () => ({ one: Effect.andThen(Deferred.succeed(begun, undefined), Effect.never) })
    const sweep = yield* Effect.forkChild(Sweep.everyRace({ ...idle, setup, actors }))
    yield* Deferred.await(begun)
    yield* Fiber.interrupt(sweep)
    assert.isTrue(yield* Ref.get(closed))
  })
)

it.effect("everyRace types the exits, and passes the test's services on", () => {
  class Price extends Context.Service<Price, number>()("Price") {}
  const sweep = Sweep.everyRace(
    {
      setup: Effect.scope,
      actors: () => ({ one: Effect.service(Price), other: Effect.fail("no" as const) }),
      invariant: (_, exits, { interrupted }) => {
        expectTypeOf(exits.other).toEqualTypeOf<Exit.Exit<never, "no">>()
        expectTypeOf(interrupted).toEqualTypeOf<ReadonlyArray<"one" | "other">>()
        expect(exits.one).toMatchObject({ value: 80 })
      }
    },
    { only: [] }
  )
  expectTypeOf<Effect.Services<typeof sweep>>().toEqualTypeOf<Price>()
  return Effect.provideService(sweep, Price, 80)
})
