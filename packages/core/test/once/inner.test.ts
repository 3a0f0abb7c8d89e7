/** A tool with `once` whose handler leaves the write to another tool. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Contract, Fanout, Refusal, Tool } from "../../src/index.ts"
import { makeBank } from "./bank.ts"

const parameters = Schema.Struct({ order: Schema.Number })

const makeDesk = (end: "marked" | "refuses", contract: Contract.Contract, fault?: unknown) => {
  const bank = makeBank()
  let requests = 0
  const execute = async () => (++requests === 1 && fault !== undefined ? Promise.reject(fault) : "receipt")
  const Card = Tool.fromPromise("card", { contract, execute })
  const Pay = Tool.make("pay", {
    parameters,
    contract: Contract.once(["order"], end === "marked" ? { commit: "marked" } : {}),
    handler: (): Effect.Effect<unknown, Refusal> => {
      const paid = Effect.orElseSucceed(Fanout.call(Card), () => "failed")
      return end === "marked" ? paid : Effect.andThen(paid, Effect.fail(new Refusal("no")))
    }
  })
  return { ...bank, pay: () => bank.job(Fanout.call(Pay, { order: 7 })), requests: () => requests }
}

describe.each(["marked", "refuses"] as const)("a call without a change of its own (%s)", (end) => {
  it("holds its identity for a write inside it", async () => {
    const desk = makeDesk(end, Contract.irreversible)
    await desk.pay()
    assert.match(String(await desk.pay()), end === "marked" ? /^receipt$/ : /has already happened/)
    assert.strictEqual(desk.requests(), 1)
  })

  it.each([
    ["happened", 1],
    ["notHappened", 2]
  ] as const)("holds it for a doubt inside it, until that is closed as %s", async (as, requests) => {
    const desk = makeDesk(end, Contract.irreversible, { status: 502 })
    await desk.pay()
    assert.match(String(await desk.pay()), /may already have happened/)
    await desk.close(as)
    await desk.pay()
    assert.strictEqual(desk.requests(), requests)
  })

  it.each([
    ["a read", Contract.readOnly, undefined],
    ["an idempotent write", Contract.idempotent, undefined],
    ["a refused write", Contract.irreversible, new Refusal("declined")]
  ])("leaves it free after %s", async (_, contract, fault) => {
    const desk = makeDesk(end, contract, fault)
    await desk.pay()
    await desk.pay()
    assert.strictEqual(desk.requests(), 2)
  })
})

it("a composite tool refuses once, which it would ignore", () => {
  const options = { tools: [], parameters, contract: Contract.once(["order"]), handler: () => Effect.void }
  assert.throws(() => Tool.composite("pay", options), /give once to the tool inside/)
})
