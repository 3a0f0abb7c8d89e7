/**
 * The program that the runners of `chaos.ts` have in common.
 */
import { Questions } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Delivery, payOrder } from "../../../durable/test/chaos/payment.ts"
import { programOf, requestTo } from "../../../durable/test/chaos/plans.ts"
import { Program } from "../../src/index.ts"

const Plans = Schema.Struct({ vendor: Schema.String, seed: Schema.Number, slow: Schema.Number })

export const Chaos = Program.make("Chaos", { input: Schema.Union([Plans, Delivery]) })

/** Pays an order, or runs random plans and tells the outside world which process runs them. */
export const live = Chaos.layer((input, id) => {
  if ("order" in input) return payOrder(input, id)
  const { seed, slow, vendor } = input
  const request = requestTo(vendor, id)
  const program = Effect.provide(programOf(request, seed, slow), Questions.suspend)
  return Effect.andThen(request("up", String(process.pid)), program)
})
