/**
 * Values that the text of an identity cannot tell apart. `golden/claims/1-hidden.json` holds their digests, and never changes.
 */
import { assert, expect, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Session, Tool } from "@toolscope/core"
import { Effect, Logger, Option, Redacted } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import * as z from "zod"
import { SqliteLog } from "../src/index.ts"
import { withSeededIds } from "../../core/test/seeded.ts"

const bytes = (fill: number) => new Uint8Array(4).fill(fill)
const tenants = (n: number) => [bytes(n), Redacted.make(`account ${n}`), { kind: "id", buffer: Buffer.from(bytes(n)) }]

const openShop = Effect.fnUntraced(function* (identity: Contract.Acting["identity"] = ["tenant", "order"]) {
  const log = yield* SqliteLog.make(":memory:")
  const warnings: Array<string> = []
  const claims: Array<object> = []
  let jobs = 0
  let charges = 0
  const post: typeof log.post = (session, mail) => (claims.push({ session, mail }), log.post(session, mail))
  const pay = (tenant: unknown, contract = Contract.once(identity, { repeat: "keyed" })) => {
    const parameters = z.object({ tenant: z.unknown(), order: z.number() })
    const Pay = Tool.fromPromise("pay", { parameters, contract, execute: async () => `receipt ${++charges}` })
    return Session.run(Fanout.call(Pay, { tenant, order: 7 }), { id: `job-${++jobs}`, log: { ...log, post } }).pipe(
      Effect.catch(({ message }) => Effect.succeed(message)),
      Effect.provide(Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))]))
    )
  }
  return { claims, log, pay, warnings }
})

it.effect.each([0, 1, 2])("other bytes or secrets get no receipt, and release nothing (%d)", (i) =>
  Effect.gen(function* () {
    const { log, pay, warnings } = yield* openShop()
    assert.strictEqual(yield* pay(tenants(1)[i]), "receipt 1")
    assert.include(warnings.join(), "tenant in its identity holds bytes or a secret")
    assert.include(yield* pay(tenants(2)[i]), "differs from this one only in bytes or secrets")
    assert.isFalse(yield* Inbox.release(log, "pay", { tenant: tenants(2)[i], order: 7 }))
    assert.strictEqual(yield* pay(tenants(1)[i]), "receipt 1")
    assert.isTrue(yield* Inbox.release(log, "pay", { tenant: tenants(1)[i], order: 7 }))
  })
)

it.effect("an identity of nothing else is refused", () =>
  Effect.gen(function* () {
    const { pay } = yield* openShop(["tenant"])
    for (const tenant of [bytes(1), Redacted.make("a"), { buffer: bytes(1) }])
      assert.include(yield* pay(tenant), "cannot tell the values of tenant apart")
  })
)

it.effect("a function that spells a secret as its mask gives no other secret the receipt", () =>
  Effect.gen(function* () {
    const [first, second] = [Redacted.make("a"), Redacted.make("b")]
    const { pay, warnings } = yield* openShop(({ order, tenant }) => `${tenant}/${order}`)
    assert.deepStrictEqual([yield* pay(first), yield* pay(first)], ["receipt 1", "receipt 1"])
    assert.include(yield* pay(second), "only in bytes or secrets")
    assert.include(warnings.join(), "Redacted.value")
    const bare = yield* openShop(({ tenant }) => `${tenant}`)
    assert.include(yield* bare.pay(first), "Redacted.value")
    const honest = yield* openShop(({ tenant }) => Redacted.value<string>(tenant))
    assert.deepStrictEqual([yield* honest.pay(first), yield* honest.pay(second)], ["receipt 1", "receipt 2"])
    assert.isEmpty(honest.warnings)
  })
)

it.effect("a claim without a digest blocks, and shares no receipt", () =>
  Effect.gen(function* () {
    const { pay } = yield* openShop()
    yield* pay(
      bytes(1),
      Contract.once(() => '["7","[4 bytes]"]', { repeat: "keyed" })
    )
    assert.include(yield* pay(bytes(1)), "may already have happened")
  })
)

class Id {
  readonly number = 255
  toJSON() {
    return "ff"
  }
}

it.effect.each([
  [new Id(), /has a toJSON/],
  [Option.none(), /Option.none|needs a value for tenant/],
  [{ _tag: "None" }, /Option.none/],
  [new Date(0), /^$/],
  [{ shop: ["acme", 1] }, /^$/]
] as const)("warns only of a doubtful value (%#)", ([tenant, warning]) =>
  Effect.gen(function* () {
    const { pay, warnings } = yield* openShop()
    yield* pay(tenant)
    assert.match(warnings.join(), warning)
  })
)

const golden = join(import.meta.dirname, "golden/claims/1-hidden.json")

it.effect("the digests are those of the golden file", () =>
  Effect.gen(function* () {
    const { claims, pay } = yield* openShop()
    for (const tenant of tenants(1)) yield* pay(tenant)
    yield* Effect.promise(() => expect(`${JSON.stringify(claims, null, 2)}\n`).toMatchFileSnapshot(golden))
  }).pipe(withSeededIds("claims"))
)

it.effect("the golden claims tell their own values from others", () =>
  Effect.gen(function* () {
    const { log, pay } = yield* openShop()
    for (const { mail, session } of JSON.parse(readFileSync(golden, "utf8"))) yield* log.post(session, mail)
    for (const tenant of tenants(1)) assert.include(yield* pay(tenant), "may already have happened")
    for (const tenant of tenants(2)) assert.include(yield* pay(tenant), "only in bytes or secrets")
  })
)
