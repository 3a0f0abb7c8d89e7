/**
 * An edit moves a call to another resource and changes its cost. The plan fails later, so the call is undone.
 */
import { Contract, Fanout, Plan, Questions, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { it } from "vitest"
import * as z from "zod"
import { afterEveryCrash, type Played, type World } from "../everyCrash.ts"

const program =
  (approveFirst: boolean) =>
  ({ act }: World) => {
    const parameters = z.object({ account: z.string(), euros: z.number().transform((euros) => euros * 100) })
    type Params = z.output<typeof parameters>
    const paying = (name: string, approval: "always" | "never") =>
      Tool.make(name, {
        parameters,
        approval,
        cost: ({ euros }) => ({ cents: euros }),
        contract: Contract.make({ effect: "mutating", repeat: "keyed", resource: ({ account }: Params) => account }),
        compensate: ({ params }) => act(`undo ${params.account} ${params.euros}`),
        handler: ({ account, euros }) =>
          Effect.andThen(act(`pay ${account} ${euros}`), Effect.delay(act(`paid ${account} ${euros}`), 10))
      })
    const Refund = paying("refund", "always")
    const Fee = paying("fee", "never")
    const plan = Plan.all({
      first: Plan.call(Fee, { account: "b", euros: 1 }),
      refund: Plan.call(Refund, { account: "a", euros: 800 }),
      behind: Plan.call(Fee, { account: "a", euros: 2 }),
      last: Plan.call(Fee, { account: "b", euros: 3 }),
      fails: Plan.effect(Effect.delay(Effect.fail("no"), 500), Contract.readOnly)
    })
    const editing = Questions.answering(({ id }, { answer }) =>
      Effect.delay(answer(id, { approved: true, params: { account: "b", euros: 80 } }), 5)
    )
    const run = Fanout.run(Plan.atomic(plan), { approveFirst, budget: { costs: { cents: 100_000 } } })
    return Effect.provide(Effect.ignore(run), editing)
  }

/** A crash may repeat a keyed step, so each step counts where it happened last. */
const look = ({ done, runs }: Played) => {
  const steps = done.filter((step, i) => done.lastIndexOf(step) === i)
  return {
    onB: steps.filter((step) => /^pa\w+ b/.test(step)),
    onA: steps.filter((step) => /^pa\w+ a/.test(step)),
    undone: steps.filter((step) => step.startsWith("undo")).sort(),
    cents: runs[0]?.report.budget["cents"]
  }
}

for (const approveFirst of [false, true])
  it(`an edited call keeps its order, cost and undo after any crash (approveFirst: ${approveFirst})`, () =>
    afterEveryCrash(program(approveFirst), look, {
      onB: [100, 8_000, 300].flatMap((cents) => [`pay b ${cents}`, `paid b ${cents}`]),
      onA: ["pay a 200", "paid a 200"],
      undone: ["undo a 200", "undo b 100", "undo b 300", "undo b 8000"],
      cents: { limit: 100_000, used: 8_600, reserved: 0 }
    }))
