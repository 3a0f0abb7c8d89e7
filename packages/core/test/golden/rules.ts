/**
 * Programs whose runs differ between rules 1 and rules 2. `0e67a7d4/NAME.json` has the ticks that this release stored
 * for each of them until it was suspended, and never changes.
 */
import { Attempt, Contract, Fanout, Plan, type Report, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const Confirm = Tool.make("confirm", { contract: Contract.readOnly, approval: "always", handler: () => Effect.void })

/** Keeps the run open until a person has approved its last call. */
const confirmed = (plan: Plan.Plan<unknown, unknown>): Effect.Effect<Report.Report, unknown> =>
  Effect.scoped(
    Effect.flatMap(Fanout.start(Plan.all([Plan.settled(plan), Plan.call(Confirm)])), ({ report }) => report)
  )

export const programs = (act: (what: string) => void) => {
  const Set = Tool.make("set", {
    parameters: Schema.Struct({ euros: Schema.Int }),
    contract: Contract.make({ effect: "mutating", resource: "price" }),
    approval: ({ euros }) => euros > 100,
    handler: ({ euros }) => Effect.sync(() => act(`set ${euros}`))
  })
  const slow = Effect.flatMap(Attempt.current, ({ attempt }) =>
    Effect.delay(
      Effect.sync(() => act(`attempt ${attempt}`)),
      30
    )
  )
  const deaf = Contract.make({ effect: "mutating", repeat: "natural", interruption: "never" })
  const hangs = Plan.effect(Effect.never, Contract.readOnly)
  const mail = Plan.effect(
    Effect.sync(() => act("mail")),
    Contract.irreversible
  )
  const flaky = Effect.flatMap(Attempt.current, ({ attempt }) =>
    Effect.andThen(Fanout.run(mail), attempt === 1 ? Effect.fail("flaky") : Effect.void)
  )
  const stuck = Plan.effect(Effect.uninterruptible(Effect.sleep(200)), Contract.irreversible, { timeout: 5 })
  const twoWrites = Effect.andThen(Fanout.run(Plan.settled(stuck), { drain: 5 }), Fanout.run(mail))
  return {
    resourceOrder: confirmed(Plan.all([Plan.call(Set, { euros: 400 }), Plan.call(Set, { euros: 40 })])),
    lateValue: confirmed(Plan.effect(slow, deaf, { timeout: 10, retry: 1 })),
    nestedDeadlines: confirmed(Plan.deadline(Plan.all([Plan.deadline(hangs, 10), hangs]), 10)),
    retriedChild: confirmed(Plan.effect(flaky, Contract.readOnly, { retry: 1 })),
    writeAfterLeftBehind: confirmed(Plan.effect(twoWrites, Contract.readOnly))
  }
}
