import { it } from "@effect/vitest"
import { Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { afterEveryCrash, type World } from "../job/everyCrash.ts"

it("tries the fallback after a crash, if a probe finds that the child run of the first choice did not act", () => {
  const probed = Contract.make({ effect: "additive", failure: "nothing", probe: () => Effect.succeed(false) })
  const mail = Plan.effect(Effect.delay(Effect.fail("no such address"), 10), probed)
  const agent = Plan.effect(Fanout.run(mail), Contract.make({ effect: "additive", commit: "marked" }))
  const program = ({ act }: World) =>
    Fanout.run(
      Plan.firstSuccess([agent, Plan.effect(Effect.as(act("look"), "fallback"), Contract.readOnly)], {
        stagger: Infinity
      })
    )
  return afterEveryCrash(program, ({ end }) => end, "fallback")
})
