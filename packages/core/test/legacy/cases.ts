/**
 * Plans whose snapshots are special. `golden/7669f81.json` has those that commit 7669f81 took.
 */
import { Contract, Fanout, Plan, Question, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

export const casesFor = (ledger: Array<string>) => {
  const acts = (name: string, approval: "always" | "never") =>
    Tool.make(name, {
      approval,
      cost: { usd: 2 },
      contract: Contract.irreversible,
      handler: () => Effect.sync(() => (ledger.push(name), `${name} done`))
    })
  const [book, pay] = [Plan.call(acts("book", "never")), Plan.call(acts("pay", "always"))]
  const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number, expires: "1 hour" })
  const around = (handler: Effect.Effect<unknown, unknown>) =>
    Plan.all({ outer: Plan.effect(handler, Contract.make({ effect: "mutating", commit: "marked" })) })
  const read = Plan.effect(Effect.succeed(1), Contract.readOnly)
  return {
    trip: Plan.all({ book, pay }),
    room: Plan.all({ book, room: Plan.effect(ask, Contract.readOnly) }),
    insideChild: around(Fanout.run(Plan.all({ book, pay }))),
    afterChildWrite: around(Effect.andThen(Fanout.run(Plan.all({ book })), ask)),
    afterChildRead: around(Effect.andThen(Fanout.run(Plan.all({ read })), ask))
  }
}
