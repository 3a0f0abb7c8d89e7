import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"

const vote = (value: string) => Plan.effect(Effect.succeed(value), Contract.readOnly)

describe("a quorum with `agree: true`", () => {
  it.effect("does not compare results that differ with each other", () =>
    Effect.gen(function* () {
      let looks = 0
      const Vote = Tool.make("vote", {
        parameters: Schema.Int,
        contract: Contract.readOnly,
        handler: (total) => Effect.succeed({ toJSON: () => (looks++, total) })
      })
      const votes = Array.from({ length: 100 }, (_, i) => Plan.call(Vote, i))
      yield* Effect.flip(Fanout.run(Plan.quorum(2, votes, { agree: true })))
      assert.isBelow(looks, 10 * votes.length)
    })
  )

  it.effect("lets the first of two equally large groups win", () =>
    Effect.gen(function* () {
      const values = yield* Fanout.run(Plan.quorum(2, ["a", "b", "b", "a"].map(vote), { agree: true }))
      assert.deepStrictEqual(values, ["a", "a"])
    })
  )

  it.effect("matches a new result with one that a replay has restored", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const ask = Plan.effect(Question.ask({ prompt: "Your vote?", schema: Schema.String }), Contract.readOnly)
      const plan = Plan.quorum(3, [vote("a"), vote("b"), vote("b"), ask], { agree: true })
      const job = Session.run(Fanout.run(plan), { id: "votes", log })
      yield* Effect.flip(job)
      const [question] = yield* Session.questions(log, "votes")
      yield* Session.answer(log, "votes", question!.id, "b")
      assert.deepStrictEqual(yield* job, ["b", "b", "b"])
    })
  )
})
