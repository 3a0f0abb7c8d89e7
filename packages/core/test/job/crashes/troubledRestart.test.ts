/**
 * A restart meets a probe that hangs, a log that fails, or a budget that earlier parts have used.
 */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Questions, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { hangs } from "../../support.ts"
import { play } from "../everyCrash.ts"
import { wrapLog } from "../process.ts"
import { act, runOnce, unsalted } from "../replays.ts"

/** Runs a plan that hangs, takes its session over, and lets `drain` pass. */
const takenOver = Effect.fn(function* (plan: Plan.Plan<unknown>) {
  const log = Log.memory()
  const run = Effect.forkDetach(Session.run(Fanout.run(plan, { drain: 100 }), { id: "s", log, ifRunning: "takeOver" }))
  yield* run
  yield* TestClock.adjust(1)
  yield* run
  yield* TestClock.adjust(200)
  const [stored] = yield* Session.runs(log, "s")
  const { effects, outcome } = stored!.report.calls[0]!
  return { outcome, effects: effects.map(({ key }) => unsalted(key)), events: yield* Session.journal(log, "s") }
})

it.effect("a probe that hangs after a restart leaves its call Unknown within drain", () =>
  Effect.gen(function* () {
    const contract = Contract.make({ effect: "additive", probe: () => Effect.uninterruptible(Effect.never) })
    const { outcome } = yield* takenOver(Plan.effect(Effect.never, contract))
    assert.strictEqual(outcome, "Unknown")
  })
)

it("a run is not suspended while recovery probes a call that has an open question", async () => {
  const probe = () => Effect.delay(Effect.succeed(true), 10)
  const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
  const handler = Effect.all([Commit.run(Effect.never), ask], { concurrency: 2 })
  const plan = Plan.effect(handler, Contract.make({ effect: "additive", commit: "marked", probe }))
  const { runs } = await play(() => Fanout.run(plan), [6])
  assert.deepStrictEqual([runs[0]!.state, runs[0]!.report.calls[0]!.outcome], ["ended", "Unknown"])
})

it.effect("the journal shows no probe for a contract that has none", () =>
  Effect.gen(function* () {
    const contract = Contract.make({ effect: "additive", commit: "marked" })
    const { events } = yield* takenOver(Plan.effect(Commit.run(Effect.never), contract))
    const types = events.map(({ type }) => type).filter((type) => type.startsWith("effect."))
    assert.deepStrictEqual(types, ["effect.intended", "effect.unknown"])
  })
)

it.effect("an answer that the log did not take never beats one that it did", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const away = new Log.LogError({ reason: new Log.Unavailable({ cause: "away" }) })
    const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
    const program = Fanout.run(Plan.effect(ask, Contract.readOnly))
    const both = Questions.answering(({ id }, { answer }) =>
      Effect.andThen(Session.answer(log, "s", id, 1), answer(id, 2))
    )
    const broken = { ...log, post: () => Effect.fail(away) }
    yield* Effect.exit(Effect.provide(Session.run(program, { id: "s", log: broken }), both))
    assert.strictEqual(yield* Session.run(program, { id: "s", log }), 1)
  })
)

it.effect("a finished part keeps its whole time in the budget, also the time after its last child run", () =>
  Effect.gen(function* () {
    const child = Fanout.run(Plan.effect(Effect.void, Contract.readOnly))
    const plan = Plan.effect(Effect.andThen(child, Effect.sleep(500)), Contract.readOnly)
    const program = Effect.gen(function* () {
      const session = yield* Session.make({ budget: { wallClock: 10_000 } })
      yield* session.once(Effect.as(session.fanout(plan), 1), { success: Schema.Number })
      return session.usage()["wallClock"]?.used
    })
    const run = Session.run(Effect.scoped(program), { id: "s", log: Log.memory() })
    const first = yield* Effect.forkChild(run)
    while (first.pollUnsafe() === undefined) yield* TestClock.adjust(100)
    yield* Fiber.join(first)
    assert.isAtLeast((yield* run)!, 500)
  })
)

it.effect("a caller that does not run again reports the effects of a child run with its own agree", () =>
  Effect.gen(function* () {
    const books = Plan.effect(Effect.void, Contract.irreversible)
    const child = Fanout.run(Plan.quorum(3, { a: books, b: books, c: hangs() }, { agree: () => true }))
    const { effects } = yield* takenOver(Plan.effect(Effect.orDie(child), Contract.irreversible))
    assert.includeMembers(effects, ["s.1//a#0", "s.1//b#0"])
  })
)

it.effect("a program does not see its first fan-out fail because the log is full", () =>
  Effect.gen(function* () {
    const seen: Array<unknown> = []
    const flush = Effect.fail(new Log.LogError({ reason: new Log.Full({ cause: "no space" }) }))
    const log = wrapLog(Log.memory(), () => ({ append: () => {}, flush }))
    const program = Effect.catch(Fanout.run(act([], "book")), (error) => Effect.sync(() => seen.push(error)))
    assert.strictEqual(yield* runOnce(program, log), "LogError")
    assert.isEmpty(seen)
  })
)
