/**
 * The program of one delivery of an order. The number of the order picks one of four ways to pay.
 */
import { Attempt, Commit, Contract, Fanout, Plan, Refusal, Report, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { requestTo } from "./plans.ts"
import { landsWithin } from "./vendor.ts"

export const Delivery = Schema.Struct({
  vendor: Schema.String,
  order: Schema.Number,
  /** A `declined` card charges nothing. A `lost` response follows a charge. */
  fate: Schema.Literals(["paid", "declined", "lost"]),
  hasOnce: Schema.Boolean
})
export type Delivery = typeof Delivery.Type

const ways = ["plain", "keyed", "probed", "gated"] as const
export const wayOf = (order: number): (typeof ways)[number] => ways[order % ways.length]!

/** The name of an order in the vendor's ledger. */
export const accountOf = (order: number): string => `order-${order}`

/** Tells the vendor how the call has ended. */
export const payOrder = ({ fate, hasOnce, order, vendor }: Delivery, id: string): Effect.Effect<void> => {
  const request = requestTo(vendor, accountOf(order))
  const way = wayOf(order)
  const charge = Effect.fnUntraced(function* (key: string) {
    const isCharged = fate !== "declined" && (yield* request("act", key, { millis: "300" }))
    if (!isCharged) return yield* Effect.fail(new Refusal("declined"))
    if (fate === "lost") return yield* Effect.fail("the response was lost")
  })
  const fields = {
    plain: {},
    keyed: { repeat: "keyed" },
    probed: { probe: ({ key }: Contract.Done) => request("probe", key), landsWithin },
    gated: { commit: "marked" }
  } as const
  const Pay = Tool.make("pay", {
    parameters: Schema.Struct({ order: Schema.Number }),
    failure: Schema.String,
    contract: hasOnce
      ? Contract.once(["order"], fields[way])
      : Contract.make({ effect: "destructive", identity: ["order"], isAnswer: () => false, ...fields[way] }),
    handler: () =>
      way === "gated"
        ? Effect.andThen(Effect.sleep(100), Commit.run(charge))
        : Effect.flatMap(Attempt.current, ({ idempotencyKey }) => charge(idempotencyKey))
  })
  return Effect.gen(function* () {
    const { calls } = Report.toJson(yield* (yield* Fanout.start(Plan.call(Pay, { order }))).report)
    yield* request("told", id, { detail: calls[0]!.outcome })
  }).pipe(Effect.scoped, Effect.orDie)
}
