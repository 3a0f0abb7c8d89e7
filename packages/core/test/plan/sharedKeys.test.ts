import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"

const makeBank = (contract: Contract.Contract = Contract.request({ repeat: "keyed" })) => {
  const requests: Array<string> = []
  const Pay = Tool.make("pay", {
    parameters: Schema.Struct({ to: Schema.String }),
    contract,
    handler: ({ to }) => Effect.sync(() => void requests.push(to))
  })
  const options = { idempotencyKey: "order-17" }
  return { Pay, pay: (to: string) => Plan.call(Pay, { to }, options), requests }
}

it.effect("a plan that gives two different writes one idempotency key starts neither", () =>
  Effect.gen(function* () {
    const { pay, requests } = makeBank()
    const { message } = yield* Effect.flip(Fanout.run(Plan.all([pay("ada"), pay("bob")])))
    assert.match(message, /"pay" has the idempotencyKey of \/0, but other parameters/)
    assert.isEmpty(requests)
  })
)

it.effect("equal writes, alternatives, and tools without keys may share one", () =>
  Effect.gen(function* () {
    const { Pay, pay, requests } = makeBank()
    yield* Fanout.run(Plan.all([pay("ada"), pay("ada"), Plan.call(Pay, { to: "bob" }, { idempotencyKey: "other" })]))
    yield* Fanout.run(Plan.firstSuccess([pay("ada"), pay("bob")], { stagger: Infinity }))
    const unkeyed = makeBank(Contract.request())
    yield* Fanout.run(Plan.all([unkeyed.pay("ada"), unkeyed.pay("bob")]))
    assert.deepStrictEqual([requests.length, unkeyed.requests.length], [4, 2])
  })
)
