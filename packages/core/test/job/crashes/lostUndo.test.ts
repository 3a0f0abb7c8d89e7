/**
 * An undo that a handler gave to `Commit.run` is lost with its process.
 */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

it.effect("firstSuccess tries no alternative if the undo of the failed one was lost", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const booked: Array<string> = []
    const book = (hotel: string) =>
      Plan.effect(
        Commit.run(() => Effect.sync(() => booked.push(hotel)), { compensate: () => Effect.sync(() => booked.pop()) }),
        Contract.make({ effect: "additive", commit: "marked", compensate: "atCommit" })
      )
    const confirm = Plan.effect(Question.ask({ prompt: "Keep it?", schema: Schema.Boolean }), Contract.readOnly)
    const plan = Plan.firstSuccess({ a: Plan.all({ book: book("A"), confirm }), b: book("B") }, { stagger: "infinity" })
    const run = Effect.exit(Session.run(Fanout.run(plan), { id: "trip", log }))
    yield* run
    const [question] = yield* Session.questions(log, "trip")
    yield* Session.deny(log, "trip", question!.id)
    yield* run
    assert.deepStrictEqual(booked, ["A"])
    const { report } = (yield* Session.runs(log, "trip"))[0]!
    assert.deepStrictEqual([report.status, report.calls[0]!.effects[0]!.state], ["failed", "compensationFailed"])
  })
)
