/**
 * The schemas of a child run's tools also decide what the report of its caller shows.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, type FanoutError, Log, Plan, Report, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const Login = Tool.make("login", {
  failure: Schema.Struct({ status: Schema.Int }),
  contract: Contract.readOnly,
  handler: () => Effect.fail(Object.assign(new Error("refused"), { status: 401, token: "hunter2" }))
})
const Whoami = Tool.make("whoami", {
  success: Schema.Struct({ name: Schema.String }),
  contract: Contract.readOnly,
  handler: () => Effect.succeed({ name: "ada", token: "hunter2" })
})
const child = Effect.catchTag(Fanout.run(Plan.all([Plan.call(Whoami), Plan.call(Login)])), "PlanError", Effect.die)
const wrapped = (as: (error: FanoutError.FanoutError<unknown>) => unknown) => Effect.mapError(child, as)

const handlers: Record<string, Effect.Effect<unknown, unknown>> = {
  "fails with it": child,
  "dies with it": Effect.orDie(child),
  "wraps it": wrapped((inner) => ({ _tag: "Wrapped", inner })),
  "fails with its reason": wrapped(({ reason }) => reason),
  "fails with its report": wrapped(({ report }) => report),
  "is made of tools": Fanout.run(Plan.call(Tool.composite("both", { tools: [Login, Whoami], handler: () => child }))),
  "is two levels above": Fanout.run(Plan.effect(child, Contract.readOnly))
}

describe("a report shows only the declared fields of a child run's errors and results", () => {
  it.effect.each(Object.keys(handlers))("if the handler %s", (name) =>
    Effect.gen(function* () {
      const plan = Plan.effect(handlers[name]!, Contract.readOnly)
      const program = Effect.scoped(Effect.flatMap(Fanout.start(plan), ({ report }) => report))
      const log = Log.memory()
      const stored = Session.run(program, { id: "s", log })
      const shown = [yield* program, yield* stored, yield* stored].map((one) => JSON.stringify(Report.toJson(one)))
      assert.include(shown[0], "401")
      assert.notInclude(shown.join(), "hunter2")
      assert.notInclude(JSON.stringify(yield* log.read("s")), "hunter2")
    })
  )
})
