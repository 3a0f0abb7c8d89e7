/**
 * With a fast log, a fan-out can end before a parallel branch of its program has begun. A replay must keep their places.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { ok } from "../../support.ts"
import { act, runOnce, step } from "../replays.ts"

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

it.effect("parallel branches keep their results if their runs end at once, and the replay is slower", () =>
  Effect.gen(function* () {
    const [log, done] = [Log.memory(), [] as Array<string>]
    const first = Effect.andThen(Fanout.run(act(done, "a")), Fanout.run(act(done, "b")))
    const branches = both(first, Fanout.run(act(done, "c")))
    // another open run delays the results of the replay
    const program = (before: Effect.Effect<unknown>) => Effect.andThen(before, Effect.tap(branches, step(0)))
    const other = Effect.forkChild(Effect.sleep("1 hour"), { startImmediately: true })
    for (const before of [Effect.void, other]) assert.deepStrictEqual(yield* runOnce(program(before), log), ["b", "c"])
    assert.sameMembers(done, ["a", "b", "c"])
  })
)

it.effect("a loop of steps that never wait lets other fibers run", () =>
  Effect.gen(function* () {
    let [steps, isOver] = [0, false]
    const look = Session.step(
      "look",
      Effect.sync(() => isOver || ++steps === 1_000),
      { success: Schema.Boolean }
    )
    yield* Effect.forkChild(Effect.sync(() => (isOver = true)))
    yield* Session.run(Effect.repeat(look, { until: (isOver) => isOver }), { id: "s", log: Log.memory() })
    assert.isBelow(steps, 1_000)
  })
)
