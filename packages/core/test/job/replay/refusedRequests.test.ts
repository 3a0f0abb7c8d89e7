/**
 * A replay gives each stored refusal to the request that received it, and to no other.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { act, ask, finish, read, step } from "../replays.ts"

const two = Plan.all([read(Effect.void), read(Effect.void)])

it.effect("a replan that its own budget refused is refused again", () =>
  Effect.gen(function* () {
    const program = Effect.gen(function* () {
      const session = yield* Session.make()
      const refused = yield* Effect.flip(session.replan(two, { budget: { calls: 1 } }))
      return [refused._tag, yield* session.replan(ask("go"))]
    }).pipe(Effect.scoped)
    assert.deepStrictEqual(yield* finish(program), ["PlanError", "go"])
  })
)

it.effect("a faulty plan does not receive the refusal of the next plan", () =>
  Effect.gen(function* () {
    const program = Effect.gen(function* () {
      const session = yield* Session.make({ budget: { calls: 1 } })
      yield* Effect.flip(session.fanout(Plan.all({ "a/b": read(Effect.void) })))
      yield* Effect.flip(session.fanout(two))
      return yield* session.fanout(ask("go"))
    }).pipe(Effect.scoped)
    assert.strictEqual(yield* finish(program), "go")
  })
)

it.effect("a loop that began in a finished part is refused again", () =>
  Effect.gen(function* () {
    const Fails = Tool.make("fails", {
      contract: Contract.readOnly,
      failure: Schema.String,
      handler: () => Effect.fail("503")
    })
    const program = Effect.gen(function* () {
      const session = yield* Session.make({ loop: 1 })
      yield* session.once(Effect.ignore(session.fanout(Plan.call(Fails))), { success: Schema.Void })
      yield* Effect.flip(session.fanout(Plan.call(Fails)))
      return yield* session.fanout(ask("go"))
    }).pipe(Effect.scoped)
    assert.strictEqual(yield* finish(program), "go")
  })
)

for (const where of ["program", "handler"])
  it.effect(`a refused plan in one branch of a ${where} does not repeat the effect of another branch`, () =>
    Effect.gen(function* () {
      let paid = 0
      const pay = Plan.effect(
        Effect.sync(() => ++paid),
        Contract.irreversible
      )
      const refused = Effect.flip(Fanout.run(two, { budget: { calls: 1 } }))
      const branches = Effect.all(
        [
          step(1).pipe(Effect.andThen(Effect.yieldNow), Effect.andThen(refused)),
          Effect.andThen(step(600), Fanout.run(pay))
        ],
        { concurrency: 2 }
      ).pipe(Effect.andThen(Fanout.run(ask("go"))))
      const end = yield* finish(where === "program" ? branches : Fanout.run(read(branches)))
      assert.deepStrictEqual({ end, paid }, { end: "go", paid: 1 })
    })
  )

it.effect("in a handler, a faulty plan does not receive the refusal of the next plan", () =>
  Effect.gen(function* () {
    const done: Array<string> = []
    const handler = Effect.gen(function* () {
      yield* Effect.flip(Fanout.run(Plan.quorum(3, [])))
      yield* Effect.flip(Fanout.run(two, { budget: { calls: 1 } }))
      yield* Fanout.run(act(done, "pay"))
      return yield* Fanout.run(ask("go"))
    })
    assert.deepStrictEqual({ end: yield* finish(Fanout.run(read(handler))), done }, { end: "go", done: ["pay"] })
  })
)
