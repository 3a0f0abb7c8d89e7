import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Journal, Plan } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import { TestClock } from "effect/testing"

const wait = (millis: number) => Plan.effect(Effect.as(Effect.sleep(millis), millis), Contract.readOnly)
const fail = (millis: number) =>
  Plan.effect(Effect.andThen(Effect.sleep(millis), Effect.fail("no")), Contract.readOnly, { retry: 1 })
const plan = Plan.all({
  first: wait(10),
  quorum: Plan.quorum(1, {
    broken: fail(5),
    slow: wait(40),
    deaf: Plan.effect(Effect.uninterruptible(Effect.sleep("1 hour")), Contract.irreversible)
  }),
  author: Plan.advisory(wait(1000)),
  pair: Plan.firstSuccess([fail(10), wait(20)], { stagger: "infinity" })
})

describe("a fan-out whose owner is interrupted", () => {
  for (const reentrant of [false, true]) {
    const where = reentrant ? "inside of any operation" : "before any operation, and while it waits"
    it.effect(`closes its journal, and returns within its bounds, if the interruption comes ${where}`, () =>
      Sweep.everyStep(
        {
          setup: Effect.sync(() => Journal.memory()),
          program: (journal) => Effect.provideService(Fanout.run(plan), Journal.Current, journal),
          invariant: (journal, _exit, { time, where }) =>
            Effect.clockWith((clock) =>
              Effect.sync(() => {
                const types = journal.events.map(({ type }) => type)
                if (types.length > 0)
                  assert.deepStrictEqual([types[0], types.at(-1)], ["fanout.opened", "fanout.closed"])
                if (where !== "nowhere") assert.isAtMost(clock.currentTimeMillisUnsafe(), time + 2000)
              })
            )
        },
        { reentrant }
      )
    )
  }
})

describe("a fan-out whose scope is closed", () => {
  it.effect("still returns its report, at whatever step the scope closes", () =>
    Sweep.everyStep({
      setup: Effect.sync(() => ({ handle: undefined as Fanout.Handle<unknown, unknown> | undefined })),
      program: (env) =>
        Effect.gen(function* () {
          env.handle = yield* Fanout.start(plan)
          yield* env.handle.result
        }),
      invariant: ({ handle }) =>
        Effect.gen(function* () {
          if (handle === undefined) return
          const report = yield* Effect.timeout(handle.report, "1 minute")
          assert.strictEqual(report.calls.length, 7)
        })
    })
  )
})

describe("an atomic whose owner leaves before it has the result", () => {
  const never = Plan.effect(Effect.never, Contract.readOnly)
  const one = Plan.effect(Effect.succeed(80), Contract.readOnly)
  /** One search is enough for a price, but the other one takes time to stop. */
  const price = Plan.quorum(1, [one, Plan.effect(Effect.uninterruptible(Effect.sleep(1_000)), Contract.readOnly)])
  const trip = (rooms: Set<string>) => {
    const book = Commit.run((key) => Effect.sync(() => rooms.add(key)), {
      compensate: ({ key }) => Effect.sync(() => rooms.delete(key))
    })
    return Plan.atomic(Plan.all({ room: Plan.effect(book, Contract.compensable({ compensate: "atCommit" })), price }))
  }

  it.effect("is undone, at whatever step the owner is interrupted", () =>
    Sweep.everyStep({
      setup: Effect.sync(() => ({ rooms: new Set<string>(), journal: Journal.memory() })),
      program: ({ journal, rooms }) => Effect.provideService(Fanout.run(trip(rooms)), Journal.Current, journal),
      invariant: ({ journal, rooms }) =>
        Effect.sync(() => {
          const last = journal.events.at(-1)
          if (last === undefined) return
          assert(last.type === "fanout.closed")
          assert.strictEqual(rooms.size, last.report.status === "succeeded" ? 1 : 0)
        })
    })
  )

  it.effect("is undone, though it had succeeded and only a sibling still ran", () =>
    Effect.gen(function* () {
      const rooms = new Set<string>()
      const plan = Plan.all([trip(rooms), never])
      const running = yield* Effect.forkChild(Fanout.run(plan))
      yield* TestClock.adjust(1_500)
      assert.strictEqual(rooms.size, 1)
      yield* Fiber.interrupt(running)
      assert.strictEqual(rooms.size, 0)
    })
  )

  it.effect("is reported as interrupted, though its time ran out after it had succeeded", () =>
    Effect.gen(function* () {
      const scope = yield* Scope.make()
      const handle = yield* Scope.provide(Fanout.start(trip(new Set()), { budget: { wallClock: 20 } }), scope)
      yield* TestClock.adjust(30)
      yield* Effect.forkChild(Scope.close(scope, Exit.void))
      yield* TestClock.adjust(2_000)
      assert.strictEqual((yield* handle.report).status, "interrupted")
    })
  )

  it.effect("keeps its effects once the owner has the value, while the rest drains", () =>
    Effect.gen(function* () {
      const rooms = new Set<string>()
      const scope = yield* Scope.make()
      const handle = yield* Scope.provide(Fanout.start(trip(rooms)), scope)
      const value = yield* handle.value
      assert.strictEqual(value.price[0], 80)
      yield* Effect.forkChild(Scope.close(scope, Exit.void))
      yield* TestClock.adjust(2_000)
      const report = yield* handle.report
      assert.deepStrictEqual([report.status, rooms.size], ["succeeded", 1])
    })
  )

  it.effect("is undone if its scope closes before anybody has the value", () =>
    Effect.gen(function* () {
      const rooms = new Set<string>()
      const scope = yield* Scope.make()
      const handle = yield* Scope.provide(Fanout.start(trip(rooms)), scope)
      yield* TestClock.adjust(10)
      assert.strictEqual(rooms.size, 1)
      yield* Effect.forkChild(Scope.close(scope, Exit.void))
      yield* TestClock.adjust(2_000)
      const report = yield* handle.report
      assert.deepStrictEqual([report.status, rooms.size], ["interrupted", 0])
      assert.deepStrictEqual(
        report.calls[0]?.effects.map(({ state }) => state),
        ["compensated"]
      )
      assert.strictEqual((yield* Effect.exit(handle.value))._tag, "Failure")
    })
  )
})
