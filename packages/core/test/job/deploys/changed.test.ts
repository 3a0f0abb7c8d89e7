/**
 * A stored program that has changed fails instead of mixing up results. A pause takes no time when an unchanged program runs again.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { untilQuiet } from "../../support.ts"
import { act, ask, inSession, runOnce } from "../replays.ts"

const works = (millis: number) => Fanout.run(Plan.effect(Effect.sleep(millis), Contract.readOnly))

/** Runs a program to its end, and then another one with the same log. */
const changed = <A, B, E1, E2>(before: Effect.Effect<A, E1>, after: Effect.Effect<B, E2>, within = 60_000) =>
  Effect.gen(function* () {
    const log = Log.memory()
    const first = yield* Effect.forkChild(Session.run(before, { id: "p", log }))
    yield* TestClock.adjust("1 hour")
    yield* Fiber.join(first)
    const second = yield* Effect.forkChild(Effect.flip(Session.run(after, { id: "p", log })))
    yield* Effect.andThen(untilQuiet, TestClock.adjust(within))
    const error = second.pollUnsafe()
    assert(error?._tag === "Success" && typeof error.value === "object" && error.value !== null, "no error in time")
    return "run" in error.value ? error.value.run : error.value
  })

describe("a stored program that has changed", () => {
  it.effect("fails if it ends without a plan that it had run", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* changed(Effect.andThen(works(1), works(1)), works(1)), "p.2")
    })
  )

  it.effect("fails if it ends without any plan", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* changed(works(1), Effect.void), "p.1")
    })
  )

  it.effect("continues if its session refuses an invalid plan, and the log lacks that refusal", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const program = (first: (session: Session.Session) => Effect.Effect<unknown>) =>
        inSession((session) => Effect.andThen(first(session), Effect.as(works(1), "done")))
      yield* runOnce(
        program(() => Effect.void),
        log
      )
      const refused = program((session) => Effect.exit(session.fanout(Plan.firstSuccess([]))))
      assert.strictEqual(yield* runOnce(refused, log), "done")
    })
  )

  it.effect("fails if results wait for a plan that it no longer runs", () =>
    Effect.gen(function* () {
      const both = (branch: Effect.Effect<unknown, unknown>) =>
        Effect.all([branch, works(50)], { concurrency: "unbounded" })
      assert.strictEqual(yield* changed(both(Effect.andThen(works(10), works(10))), both(works(10))), "p.3")
    })
  )
})

describe("after a parameter schema has changed, a program with a fallback for refused plans", () => {
  const [accepts, rejects] = [Schema.Number, Schema.Number.check(Schema.isLessThan(3))]
  type Start = (plan: Plan.Plan<string>) => Effect.Effect<string, { readonly _tag: string }>
  const trip = (
    done: Array<string>,
    nights: Schema.Codec<number>,
    first: Start = Fanout.run,
    second: Start = Fanout.run
  ) => {
    const handler = () =>
      Effect.as(
        Effect.sync(() => done.push("hotel")),
        "hotel"
      )
    const book = Tool.make("book", { parameters: Schema.Struct({ nights }), contract: Contract.irreversible, handler })
    return Effect.catch(first(Plan.call(book, { nights: 5 })), (error) =>
      error._tag === "PlanError" ? second(act(done, "tent")) : Effect.fail(error)
    )
  }

  for (const [name, before, after, booked] of [
    ["starts no fallback for a plan that has already run", accepts, rejects, "hotel"],
    ["does not start a plan whose fallback has already run", rejects, accepts, "tent"]
  ] as const)
    it.effect(name, () =>
      Effect.gen(function* () {
        const done: Array<string> = []
        const log = Log.memory()
        const ends = yield* Effect.forEach([before, after, before], (nights) => runOnce(trip(done, nights), log))
        assert.deepStrictEqual({ done, ends }, { done: [booked], ends: [booked, "Diverged", booked] })
      })
    )

  for (const [name, before, after, booked] of [
    ["starts no fallback for a child run that has already run", accepts, rejects, "hotel"],
    ["does not start a child run whose fallback has already run", rejects, accepts, "tent"]
  ] as const)
    it.effect(name, () =>
      Effect.gen(function* () {
        const done: Array<string> = []
        const log = Log.memory()
        const keep = Question.ask({ prompt: "Keep it?", schema: Schema.String })
        const marked = Contract.make({ effect: "additive", commit: "marked" })
        const run = (nights: Schema.Codec<number>) =>
          runOnce(Fanout.run(Plan.effect(Effect.andThen(trip(done, nights), keep), marked)), log)
        yield* run(before)
        yield* Session.answer(log, "s", "s.1/?0", "yes")
        assert.deepStrictEqual([yield* run(after), yield* run(before), done], ["Diverged", "yes", [booked]])
      })
    )

  for (const first of ["fanout", "replan"] as const)
    for (const second of ["fanout", "replan", "Fanout.run"] as const)
      for (const [name, before, after, booked] of [
        ["starts no fallback for a plan that has run", accepts, rejects, "hotel"],
        ["starts no plan whose fallback has run", rejects, accepts, "tent"]
      ] as const)
        it.effect(`${name} (session.${first}, then ${second})`, () =>
          Effect.gen(function* () {
            const done: Array<string> = []
            const log = Log.memory()
            const program = (nights: Schema.Codec<number>) =>
              inSession((session) =>
                trip(done, nights, session[first], second === "Fanout.run" ? Fanout.run : session[second])
              )
            const ends = yield* Effect.forEach([before, after, before], (nights) => runOnce(program(nights), log))
            assert.deepStrictEqual({ done, ends }, { done: [booked], ends: [booked, "Diverged", booked] })
          })
        )

  it.effect("runs a corrected plan if its session did nothing after the refusal", () =>
    Effect.gen(function* () {
      const done: Array<string> = []
      const log = Log.memory()
      const program = (nights: Schema.Codec<number>) =>
        inSession((session) => trip(done, nights, session.fanout, () => Effect.succeed("nothing")))
      const ends = yield* Effect.forEach([rejects, accepts, accepts], (nights) => runOnce(program(nights), log))
      assert.deepStrictEqual({ done, ends }, { done: ["hotel"], ends: ["nothing", "hotel", "hotel"] })
    })
  )
})

describe("a pause of a stored program", () => {
  it.effect("takes no time when the program runs again", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const run = Session.run(Effect.andThen(Effect.sleep("1 day"), works(1)), { id: "p", log })
      const first = yield* Effect.forkChild(run)
      yield* TestClock.adjust("2 days")
      yield* Fiber.join(first)
      yield* run
    })
  )

  it.effect("is explained if a replay omits it, as when a layer had to retry only the first time", () =>
    Effect.gen(function* () {
      const options = { id: "p", log: Log.memory() }
      const first = yield* Effect.forkChild(Session.run(Effect.sleep(20), options))
      yield* TestClock.adjust(20)
      yield* Fiber.join(first)
      const { message } = yield* Effect.flip(Session.run(Effect.void, options))
      assert.include(message, "no longer reaches this sleep, timeout or retry delay")
      assert.include(message, "provide layers outside Session.run")
    })
  )

  it.effect("is no fan-out in what the log tells", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const fiber = yield* Effect.forkChild(Session.run(Effect.andThen(Effect.sleep(1), works(1)), { id: "p", log }))
      yield* TestClock.adjust(10)
      yield* Fiber.join(fiber)
      const runs = yield* Session.runs(log, "p")
      assert.deepStrictEqual(
        runs.map(({ report }) => report["runId"]),
        ["p.1"]
      )
    })
  )
})

describe("a changed program that gives up its stored fan-outs", () => {
  /** Returns, for each stored request, whether it has a plan and how it ends. */
  const giveUp = (times: number) =>
    inSession((session) =>
      Effect.replicateEffect(
        Effect.suspend(() => {
          const begun = session.begun()!
          // a refused request is refused again, so no new plan has to give it up
          assert.strictEqual(session.begun(Plan.all([])) === undefined, begun.plan === null)
          return Effect.map(Effect.flip(begun.giveUp("changed")), (error) => [
            begun.plan !== null,
            "reason" in error && error.reason._tag
          ])
        }),
        times
      )
    )

  it.effect("gets the same refusals between them", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const fails = Plan.call(Tool.make("fails", { contract: Contract.readOnly, handler: () => Effect.die("503") }))
      const before = Effect.flatMap(Session.make({ loop: 1 }), (session) =>
        Effect.forEach(
          [session.fanout(fails), session.fanout(fails), session.replan(fails), session.fanout(ask("go"))],
          (request) => Effect.ignore(request)
        )
      )
      assert.strictEqual(yield* runOnce(Effect.scoped(before), log), "Suspended")
      assert.deepStrictEqual(yield* runOnce(giveUp(4), log), [
        [true, "EssentialFailed"],
        [false, "LoopDetected"],
        [false, "LoopDetected"],
        [true, "Stopped"]
      ])
    })
  )

  it.effect("reports the effects that it cannot undo without their tools", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const book = Plan.effect(Effect.void, Contract.compensable({ compensate: () => Effect.void }))
      yield* runOnce(
        inSession((session) => session.fanout(Plan.atomic(Plan.all([book, ask("go")])))),
        log
      )
      yield* runOnce(giveUp(1), log)
      const { error, state } = (yield* Session.runs(log, "s"))[0]!.report.calls[0]!.effects[0]!
      assert.strictEqual(state, "compensationFailed")
      assert.include(error, "do that by hand")
    })
  )
})
