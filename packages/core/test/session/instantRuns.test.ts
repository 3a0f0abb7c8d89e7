/**
 * With a log in memory, a fan-out can return before a parallel branch of its program has begun. A replay must keep that order.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { TestClock } from "effect/testing"
import { ok } from "../support.ts"

const resultOf = Effect.fn(function* <A, E>(program: Effect.Effect<A, E>, log: Log.Log) {
  const fiber = yield* Effect.forkChild(Session.run(program, { id: "s", log }))
  while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust("1 second")
  return yield* Fiber.join(fiber)
})

const both = <A, E, B, F>(a: Effect.Effect<A, E>, b: Effect.Effect<B, F>) => Effect.all([a, b], { concurrency: 2 })

it.effect("a branch that never waits receives its own results when the program runs again", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const program = both(Effect.all([Fanout.run(ok("a1")), Fanout.run(ok("a2"))]), Fanout.run(ok("b")))
    for (const time of ["first", "second"])
      assert.deepStrictEqual(yield* resultOf(program, log), [["a1", "a2"], "b"], time)
  })
)

it.effect("a result that a replay delivers late is not awaited twice by the next replay", () =>
  Effect.gen(function* () {
    const [log, rest] = [Log.memory(), Log.memory()]
    const program = both(Fanout.run(ok("a")), Effect.delay(Fanout.run(ok("b")), 10))
    yield* resultOf(program, log)
    // the first process dies during the pause
    const ticks = yield* log.read("s")
    const pause = ticks.findIndex((tick) => JSON.stringify(tick).includes("s~pause1"))
    ticks.slice(0, pause + 1).forEach((yield* rest.open("s")).append)
    const slow: Log.Log = {
      ...rest,
      open: (id) =>
        Effect.map(rest.open(id), (opened) => ({ ...opened, flush: Effect.andThen(Effect.yieldNow, opened.flush) }))
    }
    for (const time of ["second", "third"]) assert.deepStrictEqual(yield* resultOf(program, slow), ["a", "b"], time)
  })
)

it.effect("a plan that was refused in a parallel branch does not make the replay run a call again", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const refused = Effect.ignore(Fanout.run(ok("b"), { concurrency: -1 }))
    let mails = 0
    const send = Effect.sync(() => mails++)
    const mail = Fanout.run(Plan.effect(send, Contract.irreversible))
    const program = both(Effect.andThen(Fanout.run(ok("a", 10)), mail), refused)
    for (const _ of [1, 2]) yield* resultOf(program, log)
    assert.strictEqual(mails, 1)
  })
)

it.effect("a plan that its budget refused is refused again, although the next fan-out has its number", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    let mails = 0
    const send = Effect.sync(() => ++mails)
    const plan = Plan.all([ok("a"), Plan.effect(send, Contract.irreversible)])
    const within = (calls: number) =>
      Effect.catchTag(Fanout.run(plan, { budget: { calls } }), "PlanError", () => Effect.succeed("refused"))
    const program = Effect.all([within(1), within(2)])
    for (const time of ["first", "second"])
      assert.deepStrictEqual(yield* resultOf(program, log), ["refused", ["a", 1]], time)
  })
)
