/**
 * The steps of the engine that must stay in order. `npm run proof controls -- --only order:` plants the wrong orders.
 * Two controls without that prefix remove the checks of the fence. The agent's `orderOfTurn.test.ts` covers early reads.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { ok, reading, untilQuiet } from "./support.ts"

/** The fields of a stored part that these tests read. */
interface Part {
  readonly starts: ReadonlyArray<number>
  readonly events: ReadonlyArray<{ readonly type: string }>
}

const partsOf = (ticks: ReadonlyArray<unknown>): ReadonlyArray<Part> =>
  ticks.flatMap((tick) => (tick as { readonly parts: ReadonlyArray<Part> }).parts)

/** A log in memory that stores its ticks only at a flush, which takes 10 ms. */
const makeSlowLog = (afterFlush: Effect.Effect<unknown> = Effect.void) => {
  const memory = Log.memory()
  const appended: Array<unknown> = []
  const stored: Array<unknown> = []
  const log: Log.Log = {
    ...memory,
    open: (session) =>
      Effect.map(memory.open(session), (opened) => ({
        ...opened,
        append: (tick) => {
          appended.push(tick)
          opened.append(tick)
        },
        flush: Effect.gen(function* () {
          const count = appended.length
          if (count === stored.length) return
          yield* Effect.sleep(10)
          stored.push(...appended.slice(stored.length, count))
          yield* afterFlush
        })
      }))
  }
  return { log, stored }
}

const runJob = <A, E>(job: Effect.Effect<A, E>, log: Log.Log) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(Session.run(job, { id: "job", log }))
    while (fiber.pollUnsafe() === undefined) yield* Effect.andThen(untilQuiet, TestClock.adjust(10))
    return yield* Fiber.join(fiber)
  })

describe("a tick", () => {
  it.effect("stores the starts that its events cause", () =>
    Effect.gen(function* () {
      const { log, stored } = makeSlowLog()
      yield* runJob(Fanout.run(Plan.all([ok("first", 10), ok("second", 10)]), { concurrency: 1 }), log)
      const firstEnd = partsOf(stored).find(({ events }) => events.some(({ type }) => type === "ended"))
      assert.deepStrictEqual(firstEnd?.starts, [2])
    })
  )

  it.effect("is stored before the handlers that it starts begin", () =>
    Effect.gen(function* () {
      const { log, stored } = makeSlowLog()
      const listStoredStarts = Effect.sync(() => partsOf(stored).flatMap(({ starts }) => starts))
      const plan = Plan.all([Plan.effect(listStoredStarts, reading), Plan.effect(listStoredStarts, reading)])
      assert.deepStrictEqual(yield* runJob(Fanout.run(plan, { concurrency: 1 }), log), [[1], [1, 2]])
    })
  )

  it.effect("stops calls, then undoes effects, and then starts calls", () =>
    Effect.gen(function* () {
      const steps: Array<string> = []
      const note = (step: string) => Effect.sync(() => void steps.push(step))
      const signal = yield* Deferred.make<void>()
      const succeeds = Plan.effect(Deferred.await(signal), reading)
      const fails = Plan.effect(Effect.andThen(Deferred.await(signal), Effect.fail("sold out")), reading)
      const booking = Plan.effect(Effect.void, Contract.compensable({ compensate: () => note("undo") }))
      const loser = Effect.flatMap(Attempt.current, ({ onStop }) => {
        onStop(() => void steps.push("stop"))
        return Effect.never
      })
      // One signal fails the atomic scope, decides the race, and frees a permit for the last call.
      const plan = Plan.all([
        Plan.settled(Plan.atomic(Plan.all([booking, fails]))),
        Plan.firstSuccess([succeeds, Plan.effect(loser, reading)]),
        Plan.effect(note("start"), reading)
      ])
      const fiber = yield* Effect.forkChild(Fanout.run(plan, { concurrency: 3 }))
      yield* untilQuiet
      yield* Deferred.succeed(signal, undefined)
      yield* Fiber.join(fiber)
      assert.deepStrictEqual(steps, ["stop", "undo", "start"])
    })
  )
})

describe("the fence", () => {
  it.effect("of every loser closes before the first one is interrupted", () =>
    Effect.gen(function* () {
      const losers: Array<Attempt.Attempt> = []
      const fencedAtStop: Array<number> = []
      const countFenced = () => void fencedAtStop.push(losers.filter(({ stopping }) => stopping() !== undefined).length)
      const loser = Effect.flatMap(Attempt.current, (attempt) => {
        losers.push(attempt)
        attempt.onStop(countFenced)
        return Effect.onInterrupt(Effect.never, () => Effect.sync(countFenced))
      })
      yield* Fanout.run(Plan.firstSuccess([Plan.effect(loser, reading), Plan.effect(loser, reading), ok("winner")]))
      assert.deepStrictEqual(fencedAtStop, [2, 2, 2, 2])
    })
  )

  /**
   * Aborts a fan-out just as the store releases its write: at once, or in the next task of the scheduler. Returns
   * what has happened, in order.
   */
  const abortAfterFlush = (write: "handler" | "commit", when: "atOnce" | "nextTask") =>
    Effect.gen(function* () {
      const steps: Array<string> = []
      const controller = new AbortController()
      const abort = () => {
        steps.push("abort")
        controller.abort()
      }
      let isWriteNext = write === "handler"
      const afterFlush = Effect.withFiber((fiber) => {
        if (isWriteNext && when === "atOnce") abort()
        if (isWriteNext && when === "nextTask") fiber.currentDispatcher.scheduleTask(abort, 0)
        isWriteNext = false
        return Effect.void
      })
      const act = Effect.sync(() => void steps.push("write"))
      const commit = Effect.suspend(() => {
        isWriteNext = true
        return Commit.run(act)
      })
      const plan =
        write === "handler"
          ? Plan.effect(act, Contract.irreversible)
          : Plan.effect(commit, Contract.make({ effect: "additive", commit: "marked" }))
      yield* runJob(Effect.exit(Fanout.run(plan, { signal: controller.signal })), makeSlowLog(afterFlush).log)
      return steps
    })

  for (const write of ["handler", "commit"] as const) {
    it.effect(`is checked after the wait for the store, so a ${write} does not begin after a stop`, () =>
      Effect.map(abortAfterFlush(write, "atOnce"), (steps) => assert.deepStrictEqual(steps, ["abort"]))
    )

    it.effect(`is checked in the step that begins a ${write}, so no stop comes between them`, () =>
      Effect.map(abortAfterFlush(write, "nextTask"), (steps) => assert.deepStrictEqual(steps, ["write", "abort"]))
    )
  }
})

describe("the end of an attempt", () => {
  it.effect("is stored as one event with its result, its effect, its cost and its retry", () =>
    Effect.gen(function* () {
      const { log, stored } = makeSlowLog()
      const Pay = Tool.make("pay", {
        contract: Contract.make({ effect: "additive", repeat: "keyed" }),
        failure: Schema.String,
        cost: { usd: 5 },
        handler: () =>
          Effect.flatMap(Attempt.current, ({ attempt, spend }) => {
            spend({ usd: 2 })
            return attempt === 1 ? Effect.fail("the line broke") : Effect.void
          })
      })
      const plan = Plan.call(Pay, {}, { retry: Schedule.recurs(1) })
      yield* runJob(Fanout.run(plan, { budget: { costs: { usd: 20 } } }), log)
      const firstEnd = partsOf(stored)
        .flatMap(({ events }) => events)
        .find(({ type }) => type === "ended")
      assert.containSubset(firstEnd, {
        end: { end: "failure" },
        effect: { state: "unknown" },
        charged: { usd: 2 },
        result: "retry"
      })
    })
  )
})

describe("a claim of once", () => {
  it.effect("is posted only when the start of its call and the name of its identity are stored", () =>
    Effect.gen(function* () {
      const { log, stored } = makeSlowLog()
      const Pay = Tool.make("pay", {
        parameters: Schema.Struct({ order: Schema.Number }),
        contract: Contract.once(["order"]),
        handler: () => Effect.void
      })
      const claims: Array<{ readonly hasStart: boolean; readonly hasIdentity: boolean }> = []
      const post: Log.Log["post"] = (mailbox, mail) =>
        Effect.suspend(() => {
          claims.push({
            hasStart: partsOf(stored).some(({ starts }) => starts.length > 0),
            hasIdentity: JSON.stringify(stored).includes(mailbox)
          })
          return log.post(mailbox, mail)
        })
      yield* runJob(Fanout.call(Pay, { order: 7 }), { ...log, post })
      assert.deepStrictEqual(claims[0], { hasStart: true, hasIdentity: true })
    })
  )
})
