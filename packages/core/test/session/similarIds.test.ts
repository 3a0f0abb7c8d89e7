/**
 * Places use "@" to separate a call from its child runs. An id may contain that character too, and must not look like a part of its sibling.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Journal, Log, Plan, Question, Session, Tool } from "@toolscope/core"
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
        const run = Session.run(Fanout.run(Plan.all({ ann: asks, [sibling]: asks })), { id: "s" })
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
