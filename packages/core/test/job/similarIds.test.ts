/**
 * Places use "@" to separate a call from its child runs. An id may contain that character too, and must not look like a part of its sibling.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Journal, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"

const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
const asks = Plan.effect(ask, Contract.readOnly)

for (const sibling of ["ann@example.com", "ann@163.com", "ann@1", "ann@"])
  describe(`the call ann beside the call ${sibling}`, () => {
    it.effect("is suspended with its own questions only", () =>
      Effect.gen(function* () {
        const journal = Journal.memory()
        const run = Session.run(Fanout.run(Plan.all({ ann: asks, [sibling]: asks })), { id: "s", log: Log.memory() })
        yield* Effect.flip(Effect.provideService(run, Journal.Current, journal))
        const questions = journal.events.flatMap((event) => (event.type === "call.suspended" ? [event.questions] : []))
        assert.deepStrictEqual(questions, [["s.1/ann?0"], [`s.1/${sibling}?0`]])
      })
    )

    it.effect("does not undo the effects of its sibling's child run after a restart", () =>
      Effect.gen(function* () {
        const undone: Array<string> = []
        const contract = Contract.compensable({ compensate: ({ key }) => Effect.sync(() => undone.push(key)) })
        const Book = Tool.make("book", { contract, handler: () => Effect.succeed(1) })
        const fails = Plan.effect(Effect.andThen(ask, Effect.fail("no")), Contract.readOnly)
        const books = Plan.effect(Fanout.run(Plan.call(Book)), Contract.readOnly)
        const plan = Plan.all({ ann: Plan.settled(Plan.atomic(fails)), [sibling]: books })
        const log = Log.memory()
        const run = Session.run(Fanout.run(plan), { id: "s", log, tools: [Book] })
        yield* Effect.flip(run)
        yield* Session.answer(log, "s", "s.1/ann?0", 204)
        const second = yield* Effect.forkChild(run)
        yield* TestClock.adjust("1 minute")
        yield* Fiber.join(second)
        assert.deepStrictEqual(undone, [])
      })
    )
  })

describe("an effect of a child run whose process has ended is undone under its own key", () => {
  type Any = Plan.Plan<unknown, unknown>
  const inHandler = (plan: Any): Any => Plan.effect(Fanout.run(plan), Contract.readOnly)
  const inSession = (plan: Any): Any =>
    Plan.effect(Effect.scoped(Effect.flatMap(Session.make(), ({ fanout }) => fanout(plan))), Contract.readOnly)
  const cases: { readonly [where: string]: (books: Any) => Any } = {
    "below a plain id": (books) => Plan.all({ ann: inHandler(books) }),
    "below an address": (books) => Plan.all({ "ann@163.com": inHandler(books) }),
    "below a version": (books) => Plan.all({ "react@18": inHandler(inHandler(books)) }),
    "in a session of a handler": (books) => Plan.all({ agent: inSession(Plan.all({ ann: inHandler(books) })) })
  }
  for (const [where, planOf] of Object.entries(cases))
    it.effect(where, () =>
      Effect.gen(function* () {
        const booked: Array<string> = []
        const undone: Array<string> = []
        const contract = Contract.compensable({ compensate: ({ key }) => Effect.sync(() => undone.push(key)) })
        const handler = Effect.fnUntraced(function* () {
          booked.push((yield* Attempt.Current)!.idempotencyKey)
          return yield* Effect.never
        })
        const Book = Tool.make("book", { contract, handler })
        // the outermost handler must not run again
        const once = Contract.compensable({ compensate: () => Effect.void })
        const program = Fanout.run(Plan.effect(Fanout.run(planOf(Plan.call(Book))), once))
        const run = Session.run(program, { id: "s", log: Log.memory(), tools: [Book], ifRunning: "takeOver" })
        for (const _owner of ["first", "second"]) {
          yield* Effect.forkChild(run)
          yield* TestClock.adjust("1 second")
        }
        assert.lengthOf(booked, 1)
        assert.deepStrictEqual(undone, booked)
      })
    )
})

describe("ids that look like places", () => {
  const ids = ["a", "a@1", "a@1~2", "a@1~s1", "a@1@1", "a@", "@", "@1", "a%401", "a%25401", "a@x.com"]
  const calling = (plan: Plan.Plan<string, unknown>) => Plan.effect(Fanout.run(plan), Contract.readOnly)
  const answering = (value: string) => calling(Plan.effect(Effect.succeed(value), Contract.readOnly))

  /** Runs the program twice on one log, and returns what it receives the second time. */
  const replayed = <A>(program: Effect.Effect<A, unknown>) =>
    Effect.gen(function* () {
      const [log, journal] = [Log.memory(), Journal.memory()]
      const run = Session.run(program, { id: "u@1", log })
      yield* Effect.provideService(run, Journal.Current, journal)
      const callers = (events: ReadonlyArray<Journal.Event>) =>
        events.flatMap((event) => (event.type === "fanout.opened" ? [[event.run, event.inside?.call]] : []))
      assert.deepStrictEqual(callers(yield* Session.journal(log, "u@1")), callers(journal.events))
      return yield* run
    })

  it.effect("give each child run its own place, whichever two calls have them", () =>
    Effect.gen(function* () {
      for (const call of ids)
        for (const group of ids.filter((id) => id !== call)) {
          const plan = Plan.all({
            [call]: calling(answering("call")),
            [group]: Plan.all({ [call]: answering("group") })
          })
          assert.deepStrictEqual(yield* replayed(Fanout.run(plan)), { [call]: "call", [group]: { [call]: "group" } })
        }
    })
  )

  it.effect("give each run its own place, if they are run ids", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(
        yield* replayed(Effect.forEach(ids, (runId) => Fanout.run(answering(runId), { runId }))),
        ids
      )
    })
  )
})
