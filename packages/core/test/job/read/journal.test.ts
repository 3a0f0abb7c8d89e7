/**
 * The journal that is read from a session's log equals the one that was written while the session ran.
 */
import { Commit, Contract, Fanout, Journal, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { dyingLog, runProcess } from "../process.ts"

/** Events that only a live journal has. */
const unknown = new Set(["session.opened", "session.closed"])

const plain = (events: ReadonlyArray<Journal.Event>): unknown =>
  JSON.parse(
    JSON.stringify(
      events.filter(({ type }) => !unknown.has(type)),
      (key, value: unknown) => (key === "seq" ? 0 : value)
    )
  )

const both = (plan: Plan.Plan<any, any, any>, options?: Fanout.Options) =>
  Effect.gen(function* () {
    const [log, written] = [Log.memory(), Journal.memory()]
    const program = Effect.exit(Fanout.run(plan, { drain: 100, ...options }))
    const running = yield* Effect.forkChild(
      Session.run(program, { id: "trip", log }).pipe(Effect.provideService(Journal.Current, written))
    )
    yield* TestClock.adjust("1 hour")
    running.interruptUnsafe()
    return { written: written.events, read: yield* Session.journal(log, "trip"), log }
  })

const undoable = Contract.make({ effect: "additive", commit: "marked", compensate: "atCommit" })
const book = Commit.run(() => Effect.sleep(5), { compensate: () => Effect.sleep(5) })
const wait = (millis: number) => Plan.effect(Effect.sleep(millis), Contract.readOnly)

describe("the journal of a log has what was written while the session ran:", () => {
  const plans: { readonly [what: string]: Plan.Plan<any, any, any> } = {
    "a quorum that stops a call": Plan.quorum(1, { a: wait(10), b: wait(99) }),
    "a stopped call that cleans up slowly": Plan.quorum(1, {
      a: wait(10),
      b: Plan.effect(
        Effect.andThen(
          Effect.addFinalizer(() => Effect.sleep(20)),
          Effect.never
        ),
        Contract.readOnly
      )
    }),
    "a retry that fails": Plan.effect(Effect.fail("no"), Contract.readOnly, { retry: Schedule.recurs(1) }),
    "a change that is undone": Plan.atomic(
      Plan.all({
        a: Plan.effect(book, undoable),
        b: Plan.effect(Effect.delay(Effect.fail("no"), 9), Contract.readOnly)
      })
    ),
    "a plan inside of a handler": Plan.all({
      a: Plan.effect(
        Fanout.run(Plan.all({ b: wait(10), c: Plan.effect(Fanout.run(wait(5)), Contract.readOnly) })),
        Contract.readOnly
      )
    }),
    "a call that is left behind": Plan.quorum(1, {
      a: wait(10),
      b: Plan.effect(Effect.uninterruptible(Effect.sleep(900)), Contract.irreversible)
    })
  }
  for (const [what, plan] of Object.entries(plans))
    it.effect(what, () =>
      Effect.gen(function* () {
        const { read, written } = yield* both(plan)
        assert.deepStrictEqual(plain(read), plain(written))
      })
    )

  const asks = Plan.effect(Question.ask({ prompt: "Which?", schema: Schema.Number }), Contract.readOnly)
  const budgetsIn = (events: ReadonlyArray<Journal.Event>) =>
    events.flatMap((event) => (event.type === "fanout.closed" ? [event.report.budget] : []))
  for (const [what, plan] of Object.entries({ ...plans, "a suspended run": Plan.all({ a: wait(10), asks }) }))
    it.effect(`the budget of ${what}`, () =>
      Effect.gen(function* () {
        // the log counts time up to its last tick, and the test clock moves on before a program is suspended
        const time = what in plans ? { wallClock: 500 } : {}
        const { read, written } = yield* both(plan, { budget: { calls: 9, attempts: 9, ...time } })
        assert.isAbove(budgetsIn(written).at(-1)!["calls"]!.used, 0)
        assert.deepStrictEqual(budgetsIn(read), budgetsIn(written))
      })
    )
})

it.effect("says when another process continued", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
    const plan = Plan.all({ room: Plan.effect(Effect.andThen(ask, Effect.sleep(10)), Contract.readOnly) })
    const trip = Session.run(Fanout.run(plan), { id: "trip", log })
    yield* Effect.flip(trip)
    const last = (yield* Session.journal(log, "trip")).at(-1)
    assert.strictEqual(last?.type === "fanout.closed" && last.report.status, "suspended")
    yield* TestClock.adjust("1 hour")
    yield* Session.answer(log, "trip", "trip.1/room?0", 204)
    const running = yield* Effect.forkChild(trip)
    yield* TestClock.adjust("1 second")
    running.interruptUnsafe()
    const events = yield* Session.journal(log, "trip")
    const types = events.map(({ time, type }) => `${time} ${type}`)
    assert.include(types, "3600000 fanout.resumed")
    assert.strictEqual(types.at(-1), "3600010 fanout.closed")
  })
)

describe("the journal of a log has the same fan-outs as the written one, if the program", () => {
  const named = (runId: string) => Fanout.run(wait(1), { runId })
  const inSession = (use: (session: Session.Session) => Effect.Effect<unknown, unknown>) =>
    Effect.scoped(Effect.flatMap(Session.make(), use))
  const twice = inSession((session) => Effect.andThen(session.fanout(wait(1)), session.fanout(wait(1))))
  const programs: { readonly [what: string]: Effect.Effect<unknown, unknown> } = {
    "opens a session": Effect.andThen(Fanout.run(wait(1)), twice),
    "opens a session in a handler": Fanout.run(Plan.effect(twice, Contract.readOnly)),
    "stores the result of a part": inSession((session) =>
      session.once(session.fanout(wait(1)), { success: Schema.Void })
    ),
    pauses: Effect.delay(Fanout.run(wait(1)), 5),
    'gives a run an id with "@"': Effect.andThen(named("ann"), named("ann@example.com"))
  }
  for (const [what, program] of Object.entries(programs))
    it.effect(what, () =>
      Effect.gen(function* () {
        const [log, written] = [Log.memory(), Journal.memory()]
        yield* Effect.forkChild(Effect.provideService(Session.run(program, { id: "s", log }), Journal.Current, written))
        for (let i = 0; i < 10; i++) yield* TestClock.adjust(1)
        assert.deepStrictEqual(plain(yield* Session.journal(log, "s")), plain(written.events))
        const callers = (events: ReadonlyArray<Journal.Event>) =>
          events.flatMap((event) =>
            event.type === "session.opened" && event.inside ? [[event.session, event.inside]] : []
          )
        assert.deepStrictEqual(callers(yield* Session.journal(log, "s")), callers(written.events))
        const opened = new Set(written.events.map(({ run }) => run))
        for (const { report } of yield* Session.runs(log, "s")) assert.isTrue(opened.has(report.runId), report.runId)
      })
    )
})

it("closes a run only after its last call has settled, no matter when its process died", async () => {
  const ask = Effect.delay(Question.ask({ prompt: "Which room?", schema: Schema.Number }), 40)
  const program = Fanout.run(
    Plan.all({ mail: Plan.effect(Effect.sleep(300), Contract.irreversible), room: Plan.effect(ask, Contract.readOnly) })
  )
  for (let ticks = 1; ticks <= 4; ticks++) {
    const log = Log.memory()
    const dying = dyingLog(log, ticks)
    await runProcess(Session.run(program, { id: "trip", log: dying.log }), dying.isAlive)
    await runProcess(Session.run(program, { id: "trip", log }))
    const [run] = await Effect.runPromise(Session.runs(log, "trip"))
    const outcomes = run!.report.calls.map(({ outcome }) => outcome)
    assert.deepStrictEqual(outcomes, ["Unknown", "Cancelled"], `after ${ticks} ticks`)
    assert.strictEqual((await Effect.runPromise(Session.journal(log, "trip"))).at(-1)?.type, "fanout.closed")
  }
})

it("suspends a child run together with its parent run", async () => {
  const room = Plan.effect(Question.ask({ prompt: "Which room?", schema: Schema.Number }), Contract.readOnly)
  const program = Fanout.run(Plan.all({ agent: Plan.effect(Fanout.run(Plan.all({ room })), Contract.readOnly) }))
  const [log, written] = [Log.memory(), Journal.memory()]
  await runProcess(Effect.provideService(Session.run(program, { id: "trip", log }), Journal.Current, written))
  const closed = (events: ReadonlyArray<Journal.Event>) =>
    events.flatMap((event) => (event.type === "fanout.closed" ? [`${event.run} ${event.report.status}`] : [])).sort()
  assert.deepStrictEqual(closed(await Effect.runPromise(Session.journal(log, "trip"))), closed(written.events))
})

it("lists the effects of a child run in the report of a run whose process died while it waited for an answer", async () => {
  const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
  const child = Fanout.run(Plan.effect(Effect.andThen(book, ask), undoable))
  const program = Fanout.run(Plan.all({ agent: Plan.effect(child, undoable) }))
  let suspended = 0
  for (let ticks = 1; ticks <= 12; ticks++) {
    const log = Log.memory()
    const dying = dyingLog(log, ticks)
    await runProcess(Session.run(program, { id: "trip", log: dying.log }), dying.isAlive)
    const [{ report, state }] = (await Effect.runPromise(Session.runs(log, "trip"))) as [Session.StoredRun]
    if (state !== "suspended") continue
    if (!dying.isAlive()) suspended++
    assert.lengthOf(report.calls[0]!.effects, 1, `after ${ticks} ticks`)
  }
  assert.isAbove(suspended, 0)
})

describe("the journal of a log infers the end of an attempt", () => {
  const asks = (cleanup: number) =>
    Plan.effect(
      Effect.ensuring(Question.ask({ prompt: "Which?", schema: Schema.Number }), Effect.sleep(cleanup)),
      Contract.readOnly
    )
  const tool = Tool.make("t", { contract: Contract.irreversible, handler: () => Effect.void })
  const cases = [
    ["that was suspended before its run was stopped", Plan.all([asks(0), asks(50)]), "stop"],
    ["that a guard held back at a handover", Plan.call(Tool.guarded(tool, Effect.delay(50))), "handOver"]
  ] as const
  const endsIn = (events: ReadonlyArray<Journal.Event>) =>
    events.flatMap((event) => (event.type === "attempt.ended" ? [[event.call, event.attempt, event.result]] : []))
  it.each(cases)("%s", async (_, plan: Plan.Plan<unknown, unknown>, onInterrupt) => {
    const [log, written] = [Log.memory(), Journal.memory()]
    const run = Effect.provideService(
      Session.run(Fanout.run(plan), { id: "s", log, onInterrupt }),
      Journal.Current,
      written
    )
    await runProcess(Effect.timeout(run, 10))
    await runProcess(run)
    assert.deepStrictEqual(endsIn(Effect.runSync(Session.journal(log, "s"))), endsIn(written.events))
  })
})
