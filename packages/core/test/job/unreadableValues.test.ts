/**
 * The log and the retries read the errors and values of tools, which may throw when they are read.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { no, ok, reading } from "../support.ts"

const revoked = Proxy.revocable({}, {})
revoked.revoke()
const revokedFunction = Proxy.revocable(() => {}, {})
revokedFunction.revoke()

const values: Record<string, unknown> = {
  "a getter that throws": {
    get reason(): never {
      throw new Error("not loaded")
    }
  },
  "a proxy that claims every property": new Proxy({}, { has: () => true }),
  "a revoked proxy": revoked.proxy,
  "a revoked proxy of a function": revokedFunction.proxy,
  "a getter that throws a value without a prototype": {
    get reason(): never {
      throw Object.create(null)
    }
  },
  "an error whose message is a bigint": Object.assign(new Error(), { message: 1n }),
  "an object without a prototype": Object.assign(Object.create(null) as object, { size: 1n })
}

const statusOf = Effect.fn(function* (plan: Plan.Plan<unknown, unknown>) {
  const program = Effect.scoped(Effect.flatMap(Fanout.start(plan), ({ report }) => report))
  const fiber = yield* Effect.forkChild(Session.run(program, { id: "s", log: Log.memory() }))
  yield* TestClock.adjust("1 minute")
  return (yield* Fiber.join(fiber)).status
})

for (const [title, value] of Object.entries(values))
  describe(`a stored fan-out returns despite ${title}`, () => {
    it.effect("as an error", () =>
      Effect.gen(function* () {
        assert.strictEqual(yield* statusOf(no(value, 1)), "failed")
        assert.strictEqual(yield* statusOf(Plan.effect(Effect.fail(value), reading, { retry: 1 })), "failed")
      })
    )

    it.effect("as an error that its schema accepts", () =>
      Effect.gen(function* () {
        const handler = () => Effect.delay(Effect.fail(value), 1)
        const tool = Tool.make("t", { failure: Schema.Unknown, contract: reading, handler })
        assert.strictEqual(yield* statusOf(Plan.call(tool)), "failed")
      })
    )

    it.effect("as a result", () =>
      Effect.gen(function* () {
        assert.strictEqual(yield* statusOf(ok(value, 1)), "succeeded")
      })
    )

    it.effect("as the exception of a schema", () =>
      Effect.gen(function* () {
        const validate = () => {
          throw value
        }
        const schema = { "~standard": { version: 1, vendor: "test", validate } } as never
        const handler = () => Effect.delay(Effect.fail("no" as never), 1)
        const tool = Tool.make("t", { failure: schema, contract: reading, handler })
        assert.strictEqual(yield* statusOf(Plan.call(tool)), "failed")
      })
    )

    it.effect("as the value of an effect in a child run", () =>
      Effect.gen(function* () {
        const child = Effect.asVoid(Fanout.run(ok(value, 1, Contract.irreversible)))
        assert.strictEqual(yield* statusOf(Plan.effect(child, reading)), "succeeded")
      })
    )
  })
