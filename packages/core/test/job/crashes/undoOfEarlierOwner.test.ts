/**
 * A replaced process may still be running an undo. A retry would act under the same key, and that undo would then remove its change.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { untilQuiet } from "../../support.ts"
import { runProcess } from "../process.ts"

const inHandler = (handler: Effect.Effect<unknown, unknown>, retry = 0) =>
  Plan.effect(handler, Contract.make({ effect: "additive", commit: "marked", repeat: "keyed" }), { retry })

/**
 * The first attempt books at 0 ms, fails at 10 ms, and undoes its booking. New owners take over at the given times.
 * The undo takes a second in the first process, and 10 ms in the others.
 */
const play = Effect.fn(function* (depth: number, takeovers: ReadonlyArray<number>) {
  const log = Log.memory()
  const booked = new Set<string>()
  const own = (undoMillis: number) => {
    const book = Plan.effect(
      Effect.map(Attempt.current, ({ idempotencyKey }) => void booked.add(idempotencyKey)),
      Contract.compensable({
        repeat: "keyed",
        compensate: ({ key }) => Effect.uninterruptible(Effect.map(Effect.sleep(undoMillis), () => booked.delete(key)))
      })
    )
    const handler = Effect.flatMap(Attempt.current, ({ attempt }) => {
      // a repetition after a takeover has a higher number too, so the step stores which attempt this is
      const isFirst = Session.step(
        "count",
        Effect.sync(() => attempt === 1),
        { success: Schema.Boolean }
      )
      return Effect.flatMap(isFirst, (isFirst) => {
        const pay = Plan.effect(Effect.delay(isFirst ? Effect.fail("busy") : Effect.void, 10), Contract.readOnly)
        let plan: Plan.Plan<unknown, unknown> = Plan.atomic(Plan.all({ book, pay }))
        for (let i = 1; i < depth; i++) plan = inHandler(Fanout.run(plan))
        return Effect.onError(Fanout.run(plan), () => Effect.sleep(10))
      })
    })
    return Effect.forkChild(
      Effect.exit(Session.run(Fanout.run(inHandler(handler, 1)), { id: "s", log, ifRunning: "takeOver" }))
    )
  }
  let owner = yield* own(1_000)
  for (let now = 0; now < 1_200; now++) {
    if (takeovers.includes(now)) owner = yield* own(10)
    yield* Effect.andThen(now < 100 ? untilQuiet : Effect.void, TestClock.adjust(1))
  }
  return { isBooked: booked.size > 0, exit: (yield* Fiber.join(owner))._tag }
})

for (const depth of [1, 2])
  describe(`a handler whose child run at depth ${depth} has undone a booking`, () => {
    it.effect.each([
      ["is retried if one owner has run the whole undo", [], { isBooked: true, exit: "Success" }],
      ["is retried if the takeover came before the undo", [5], { isBooked: true, exit: "Success" }],
      ["is not retried if the takeover came during the undo", [15], { isBooked: false, exit: "Failure" }],
      ["is not retried by a third owner either", [15, 30], { isBooked: false, exit: "Failure" }]
    ] as const)("%s", ([, takeovers, expected]) =>
      Effect.map(play(depth, takeovers), (played) => {
        assert.deepStrictEqual(played, expected)
      })
    )
  })

/** Commits before its child run, and cannot be repeated if that commit times out. */
const afterCommit = (commit: Effect.Effect<void, string>) => (plan: Plan.Plan<unknown, unknown>) =>
  Plan.effect(
    Effect.andThen(Effect.exit(Commit.run(commit, { timeout: 5 })), Fanout.run(plan)),
    Contract.make({ effect: "additive", commit: "marked", failure: "nothing" })
  )
const nested = (plan: Plan.Plan<unknown, unknown>) => inHandler(Fanout.run(plan))

for (const [where, callers, isRetried] of [
  ["at depth 1", [], true],
  ["at depth 2", [nested], true],
  ["at depth 3", [nested, nested], true],
  ["below a commit that did nothing", [afterCommit(Effect.fail("no"))], true],
  ["below a finished commit, which a retry would repeat", [afterCommit(Effect.sleep(1))], false],
  ["below a commit in doubt", [afterCommit(Effect.sleep(10))], false]
] as const)
  it(`a handler is ${isRetried ? "" : "not "}retried after a suspension inside an undo scope ${where}`, async () => {
    const log = Log.memory()
    const book = Plan.effect(Effect.void, Contract.compensable({ repeat: "keyed", compensate: () => Effect.void }))
    let failures = 0
    const question = Question.ask({ prompt: "Go on?", schema: Schema.Boolean })
    const ask = Plan.effect(
      Effect.suspend(() => (failures === 0 ? question : Effect.succeed(true))),
      Contract.readOnly
    )
    let plan: Plan.Plan<unknown, unknown> = Plan.atomic(Plan.all({ book, ask }))
    for (const caller of callers) plan = caller(plan)
    const failOnce = Effect.suspend(() => (failures++ === 0 ? Effect.fail("busy") : Effect.void))
    const run = Session.run(Fanout.run(inHandler(Effect.andThen(Fanout.run(plan), failOnce), 1)), {
      id: "s",
      log,
      ifRunning: "takeOver"
    })
    await runProcess(run)
    for (const { id } of await Effect.runPromise(Session.questions(log, "s")))
      await Effect.runPromise(Session.answer(log, "s", id, true))
    assert.strictEqual((await runProcess(run)).exit!._tag, isRetried ? "Success" : "Failure")
  })

for (const depth of [1, 2])
  it(`a handler is not retried if a replaced process may repeat the undo of a booking at depth ${depth}`, async () => {
    const log = Log.memory()
    const booked = new Set<string>()
    let payments = 0
    const own = (bookMillis: number, undoMillis: number) => {
      const book = Plan.effect(
        Effect.flatMap(Attempt.current, ({ idempotencyKey: key }) =>
          Effect.delay(
            Effect.sync(() => void booked.add(key)),
            bookMillis
          )
        ),
        Contract.compensable({
          repeat: "keyed",
          compensate: ({ key }) => Effect.map(Effect.sleep(undoMillis), () => booked.delete(key))
        })
      )
      const failsTwice = Effect.suspend(() => (payments++ < 2 ? Effect.fail("busy") : Effect.void))
      const pay = Plan.effect(Effect.delay(failsTwice, bookMillis + 5), Contract.readOnly)
      let plan: Plan.Plan<unknown, unknown> = Plan.atomic(Plan.all({ book, pay }))
      for (let i = 1; i < depth; i++) plan = inHandler(Fanout.run(plan))
      return Effect.exit(
        Session.run(Fanout.run(inHandler(Fanout.run(plan), 1)), { id: "s", log, ifRunning: "takeOver" })
      )
    }
    // the second owner takes over at 5 ms, and has undone the booking when the first owner's request ends at 50 ms
    const owners = Effect.all([own(50, 1_000), Effect.delay(own(20, 5), 5)], { concurrency: 2 })
    const [, exit] = Effect.runSync((await runProcess(owners)).exit!)
    assert.deepStrictEqual([exit._tag, booked.size], ["Failure", 0])
  })

it("a handler is not retried if a replaced process may repeat an undo under a contract that a deployment has brought", async () => {
  const log = Log.memory()
  const booked = new Set<string>()
  let payments = 0
  const own = (commit: "atStart" | "marked", bookMillis: number, undoMillis: number) => {
    const add = (key: string) => Effect.sync(() => void booked.add(key))
    const book = Plan.effect(
      Effect.flatMap(Effect.delay(Attempt.current, bookMillis), ({ idempotencyKey }) =>
        commit === "marked" ? Commit.run(add) : add(idempotencyKey)
      ),
      Contract.make({
        effect: "additive",
        commit,
        repeat: "keyed",
        compensate: ({ key }) => Effect.map(Effect.sleep(undoMillis), () => booked.delete(key))
      })
    )
    const failsOnce = Effect.suspend(() => (bookMillis === 20 && payments++ === 0 ? Effect.fail("busy") : Effect.void))
    const pay = Plan.effect(Effect.delay(failsOnce, bookMillis + 5), Contract.readOnly)
    const plan = inHandler(Fanout.run(Plan.atomic(Plan.all({ book, pay }))), 1)
    return Effect.exit(Session.run(Fanout.run(plan), { id: "s", log, ifRunning: "takeOver" }))
  }
  // the first owner never reaches its gate; the third has undone the booking when the second one's request ends
  const owners = Effect.all(
    [own("marked", 3_000, 5), Effect.delay(own("atStart", 50, 1_000), 5), Effect.delay(own("atStart", 20, 5), 10)],
    { concurrency: 3 }
  )
  const [, , exit] = Effect.runSync((await runProcess(owners)).exit!)
  assert.deepStrictEqual([exit._tag, booked.size], ["Failure", 0])
})
