/**
 * Reads reports from a log, without the program and its tools.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Questions, Report, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"

class NoRoom extends Schema.TaggedError<NoRoom>()("NoRoom", { until: Schema.Date }) {}

const Book = Tool.make("book", {
  parameters: Schema.Struct({ from: Schema.Date, fails: Schema.Boolean }),
  success: Schema.Date,
  failure: NoRoom,
  contract: Contract.compensable({ compensate: () => Effect.void }),
  handler: ({ fails, from }) => (fails ? Effect.fail(new NoRoom({ until: from })) : Effect.succeed(from))
})
const book = (fails = false) => Plan.call(Book, { from: new Date(0), fails })
const read = <A, E>(self: Effect.Effect<A, E>, name?: string) =>
  Plan.effect(self, Contract.readOnly, name === undefined ? {} : { name })
const marked = Contract.make({ effect: "mutating", commit: "marked", probe: () => Effect.succeed(true) })

const plans: { readonly [name: string]: Plan.Plan<any, any> } = {
  "a call": book(),
  "a tool named like a method of every object": Plan.call(
    Tool.make("valueOf", { contract: Contract.irreversible, handler: () => Effect.void })
  ),
  "a call that fails with an error of its own": book(true),
  "an all with an advisory and a failure": Plan.all({ a: book(), b: Plan.advisory(read(Effect.never)), c: book(true) }),
  "a quorum that compares values": Plan.quorum(2, [book(), read(Effect.succeed(1), "one"), book()], { agree: true }),
  "a quorum that compares values with a function": Plan.quorum(
    2,
    [1, 2, 3].map((n) => read(Effect.delay(Effect.succeed(n), n))),
    { agree: (a, b) => a % 2 === b % 2 }
  ),
  "an atomic that is undone": Plan.settled(
    Plan.atomic(Plan.all({ a: book(), b: read(Effect.delay(Effect.fail("no"), 5)) }))
  ),
  "rivals that start one by one": Plan.firstSuccess({ a: book(true), b: book() }, { stagger: "infinity" }),
  "a deadline": Plan.deadline(
    Plan.all({ slow: read(Effect.never), gate: Plan.effect(Commit.run(Effect.void), marked) }),
    "1 second"
  ),
  "a timeout, after a retry": Plan.effect(Effect.never, Contract.readOnly, { timeout: 20, retry: 1 }),
  "a fan-out inside a handler": read(Effect.orDie(Fanout.run(Plan.all({ x: book(), y: book() })))),
  "a question": Plan.all({ ask: read(Question.ask({ prompt: "Which room?", schema: Schema.Number })), a: book() })
}

describe("the report that a log has of a fan-out, without its tools,", () => {
  for (const [name, plan] of Object.entries(plans))
    it.effect(`is that of its process: ${name}`, () =>
      Effect.gen(function* () {
        const log = Log.memory()
        const reports: Array<Report.Json> = []
        const program = Effect.flatMap(Fanout.start(plan), ({ report }) =>
          Effect.map(report, (one) => void reports.push(Report.toJson(one)))
        )
        const run = Session.run(Effect.scoped(program), { id: "s", log }).pipe(Effect.provide(Questions.suspend))
        const running = yield* Effect.forkChild(Effect.exit(run), { startImmediately: true })
        yield* TestClock.adjust("1 minute")
        running.interruptUnsafe()
        const [stored, ...more] = yield* Session.runs(log, "s")
        assert.deepStrictEqual(more, [])
        if (name === "a question") {
          assert.deepStrictEqual(
            [stored!.state, stored!.report.calls.map(({ outcome }) => outcome)],
            ["suspended", ["Suspended", "Succeeded"]]
          )
          return
        }
        assert.strictEqual(stored!.state, "ended")
        assert.deepStrictEqual(JSON.parse(JSON.stringify(stored!.report)), JSON.parse(JSON.stringify(reports[0])))
      })
    )

  it.effect("says of a session whose process has died which calls have an outcome", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const trip = Fanout.run(Plan.all({ a: book(), slow: read(Effect.never) }))
      yield* Effect.forkDetach(Session.run(trip, { id: "s", log, ifRunning: "takeOver" }), { startImmediately: true })
      yield* TestClock.adjust("1 second")
      const [{ report, state }] = (yield* Session.runs(log, "s")) as [Session.StoredRun]
      assert.deepStrictEqual(
        [state, report.calls.map(({ outcome }) => outcome)],
        ["unfinished", ["Succeeded", "Suspended"]]
      )
    })
  )
})

it.effect("beginsWith compares a plan with the first one in the log", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const answers = Effect.forEach([book(), book(true), Plan.quorum(3, [])], (plan) =>
      Session.beginsWith(log, "s", plan)
    )
    assert.deepStrictEqual(yield* answers, [false, false, false])
    yield* Session.run(Effect.andThen(Fanout.run(book()), Effect.flip(Fanout.run(book(true)))), { id: "s", log })
    assert.deepStrictEqual(yield* answers, [true, false, false])
  })
)
