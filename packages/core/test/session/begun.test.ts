/**
 * A changed program gives up a stored fan-out with `session.begun`.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const cases = [
  ["the tools of begun", ["given"], [], "given"],
  ["the tools of Session.run", [], ["option"], "option"],
  ["the tools of Session.run, if both have the name", ["given"], ["option"], "option"]
] as const

for (const [what, given, option, expected] of cases)
  it.effect(`undoes the calls of a child run with ${what}`, () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const undone: Array<string> = []
      const hotel = (version: string) =>
        Tool.make("hotel", {
          contract: Contract.compensable({ compensate: () => Effect.sync(() => undone.push(version)) }),
          handler: () => Effect.void
        })
      const trip = Tool.make("trip", {
        contract: Contract.make({ effect: "additive", commit: "marked", compensate: () => Effect.void }),
        handler: () => Effect.orDie(Fanout.run(Plan.call(hotel("first"))))
      })
      const confirm = Plan.effect(Question.ask({ prompt: "Keep it?", schema: Schema.Boolean }), Contract.readOnly)
      const run = (use: (session: Session.Session) => Effect.Effect<unknown, unknown>) =>
        Effect.exit(
          Session.run(Effect.scoped(Effect.flatMap(Session.make(), use)), { id: "s", log, tools: option.map(hotel) })
        )

      yield* run((session) => session.fanout(Plan.atomic(Plan.all([Plan.call(trip), confirm]))))
      assert.deepStrictEqual(undone, [])
      yield* run((session) => session.begun(undefined, [trip, ...given.map(hotel)])!.giveUp("the tools have changed"))
      assert.deepStrictEqual(undone, [expected])
    })
  )

it.effect("does not undo a call with the tool that wraps it under the same name", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const compensate = () => Effect.void
    const inner = Tool.make("book", { contract: Contract.compensable({ compensate }), handler: () => Effect.void })
    const outer = Tool.make("book", {
      contract: Contract.make({ effect: "additive", commit: "marked", compensate }),
      handler: () => Effect.orDie(Fanout.run(Plan.call(inner)))
    })
    const confirm = Plan.effect(Question.ask({ prompt: "Keep it?", schema: Schema.Boolean }), Contract.readOnly)
    const run = (use: (session: Session.Session) => Effect.Effect<unknown, unknown>) =>
      Effect.exit(Session.run(Effect.scoped(Effect.flatMap(Session.make(), use)), { id: "s", log }))

    yield* run((session) => session.fanout(Plan.atomic(Plan.all([Plan.call(outer), confirm]))))
    yield* run((session) => session.begun(undefined, [outer])!.giveUp("the tools have changed"))
    const { effects } = (yield* Session.runs(log, "s"))[0]!.report.calls[0]!
    assert.deepStrictEqual(
      effects.map(({ state }) => state),
      ["compensationFailed"]
    )
  })
)
