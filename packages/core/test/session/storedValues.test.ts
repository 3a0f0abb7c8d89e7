/**
 * A program that runs again receives the values and errors of its first run.
 */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

it.effect("a commit returns its value again, even if a field of it is undefined", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const handler = Effect.gen(function* () {
      const booking = yield* Commit.run(Effect.succeed({ id: 7, note: undefined }))
      yield* Question.ask({ prompt: "Keep it?", schema: Schema.Boolean })
      return booking.id
    })
    const plan = Plan.effect(handler, Contract.make({ effect: "additive", commit: "marked" }))
    const run = Session.run(Fanout.run(plan), { id: "s", log })
    yield* Effect.flip(run)
    yield* Session.answer(log, "s", "s.1/?0", true)
    assert.strictEqual(yield* run, 7)
  })
)

class Busy extends Schema.TaggedError<Busy>()("Busy", { seconds: Schema.Number }) {}

it.effect("a step with a failure schema fails with the same error again", () =>
  Effect.gen(function* () {
    const step = Session.step("ask", Effect.fail(new Busy({ seconds: 3 })), { success: Schema.Void, failure: Busy })
    const run = Session.run(Effect.flip(step), { id: "s", log: Log.memory() })
    for (const time of ["first", "second"]) assert.deepStrictEqual(yield* run, new Busy({ seconds: 3 }), time)
  })
)

it.effect("a call returns its whole value again, although a report truncates it", () =>
  Effect.gen(function* () {
    const rows = Plan.effect(Effect.succeed(new Array<number>(1_000_010).fill(7)), Contract.readOnly)
    const run = Session.run(Fanout.run(rows), { id: "s", log: Log.memory() })
    for (const time of ["first", "second"]) assert.strictEqual((yield* run).at(-1), 7, time)
  })
)
