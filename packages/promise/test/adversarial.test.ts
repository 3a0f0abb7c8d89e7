/**
 * Every run ends with an outcome for each call, no matter how its tools behave.
 */
import { assert, describe, it } from "@effect/vitest"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import {
  advisory,
  all,
  call,
  type Contract,
  contract,
  type Report,
  run,
  settled,
  type StandardSchema,
  tool
} from "@toolscope/promise"

const named = (execute: () => unknown, itsContract: Contract = contract.readOnly, result?: StandardSchema) =>
  result === undefined
    ? tool({ name: "it", contract: itsContract, execute })
    : tool({ name: "it", contract: itsContract, result, execute })

const only = async (it: ReturnType<typeof named>): Promise<Report["calls"][number]> => {
  const report = await run(settled(call(it)), { tools: [it], drain: 20 })
  assert.strictEqual(report.status, "succeeded")
  return report.calls[0]!
}

const throwing = (error: unknown) => (): never => {
  throw error
}

describe("misbehaving tools", () => {
  it.each<[string, () => unknown, string]>([
    ["throw at once", throwing(new Error("x")), "Rejected"],
    ["throw undefined", throwing(undefined), "Rejected"],
    ["reject", () => Promise.reject(new Error("x")), "Rejected"],
    ["reject with undefined", () => Promise.reject(undefined), "Rejected"],
    ["reject with an object that has no prototype", () => Promise.reject(Object.create(null) as Error), "Rejected"],
    [
      "reject with an error that throws when it is read",
      () => Promise.reject(Object.defineProperty(new Error("x"), "name", { get: throwing(new Error("name")) })),
      "Rejected"
    ],
    ["return a thenable whose then() throws", () => ({ then: throwing(new Error("x")) }), "Rejected"],
    [
      "return an object that throws when then is read",
      () => Object.defineProperty({}, "then", { get: throwing("x") }),
      "Rejected"
    ],
    [
      "return a thenable that rejects twice",
      () => ({ then: (_: unknown, no: (e: string) => void) => (no("a"), no("b")) }),
      "Rejected"
    ],
    [
      "return a promise that throws when its constructor is read",
      () => Object.defineProperty(Promise.resolve(1), "constructor", { get: throwing("x") }),
      "Rejected"
    ]
  ])("fail if they %s", async (_, execute, tag) => {
    const { error, outcome } = await only(named(execute))
    assert.deepStrictEqual([outcome, error?._tag], ["Failed", tag])
  })

  it.each<[string, () => unknown, unknown]>([
    ["a plain value", () => 1, 1],
    ["undefined", () => undefined, null],
    [
      "a thenable",
      () => ({
        then: (yes: (n: number) => void) => {
          yes(2)
        }
      }),
      2
    ],
    [
      "a thenable that answers twice",
      () => ({
        then: (yes: (n: number) => void) => {
          yes(3)
          yes(4)
        }
      }),
      3
    ],
    [
      "a thenable that answers, then throws",
      () => ({
        then: (yes: (n: number) => void) => {
          yes(5)
          throw new Error("late")
        }
      }),
      5
    ],
    ["a promise of a promise", async () => Promise.resolve(6), 6]
  ])("succeed if they return %s", async (_, execute, value) => {
    const call = await only(named(execute))
    assert.deepStrictEqual([call.outcome, call.value], ["Succeeded", value])
  })

  it("fail if they throw or reject, and report an effect in doubt unless their contract rules it out", async () => {
    class SoldOut extends Error {
      readonly _tag = "SoldOut"
    }
    const says: Contract = { effect: "additive", failure: { SoldOut: "nothing" } }
    const failing = [throwing, (error: unknown) => () => Promise.reject(error)]
    for (const fail of failing) {
      const lost = await only(named(fail(new Error("x")), says))
      assert.deepStrictEqual([lost.outcome, lost.effects[0]?.state], ["Failed", "unknown"])
      const safe = await only(named(fail(new SoldOut()), says))
      assert.deepStrictEqual([safe.outcome, safe.effects], ["Failed", []])
    }
  })

  it("are left behind at the bound if they ignore their signal, and their late answers change nothing", async () => {
    let finish: (value: string) => void = () => {}
    const deaf = tool({
      name: "deaf",
      contract: contract.irreversible,
      execute: () => new Promise<string>((resolve) => (finish = resolve))
    })
    const plan = all({ a: advisory(call(deaf), { grace: 1 }) })
    const controller = new AbortController()
    const running = run(plan, { tools: [deaf], drain: 30, signal: controller.signal })
    controller.abort()
    const report = await running
    assert.strictEqual(report.drainMillis, 30)
    const copy = JSON.stringify(report)
    const [left] = report.calls
    assert.deepStrictEqual([left?.outcome, left?.leftBehind, report.drained], ["Unknown", true, false])
    finish("late")
    await Promise.resolve()
    assert.strictEqual(JSON.stringify(report), copy)
  })

  it("do not hold up other calls", async () => {
    const good = tool({ name: "good", contract: contract.readOnly, execute: async () => 1 })
    const bad = tool({ name: "bad", contract: contract.readOnly, execute: throwing(new Error("x")) })
    const report = await run(all([settled(call(bad)), call(good), advisory(call(bad))]), { tools: [good, bad] })
    assert.strictEqual(report.status, "succeeded")
    assert.deepStrictEqual(
      report.calls.map(({ outcome }) => outcome),
      ["Failed", "Succeeded", "Failed"]
    )
  })
})

describe("an answer that does not match the result schema", () => {
  const later = (result: () => unknown): StandardSchema =>
    ({
      "~standard": { version: 1, vendor: "test", validate: async () => result() }
    }) as StandardSchema

  it.each<[string, StandardSchema, RegExp]>([
    ["refuses it synchronously", z.object({ n: z.number() }), /\/n: Invalid input/],
    [
      "refuses it asynchronously",
      later(() => ({ issues: [{ message: "too odd", path: ["n", { key: 0 }] }] })),
      /\/n\/0: too odd/
    ],
    ["returns undefined", later(() => undefined), /cannot be applied/],
    ["rejects", later(throwing(new Error("schema"))), /the result schema threw: Error: schema/],
    [
      "throws",
      { "~standard": { version: 1, vendor: "test", validate: throwing(new Error("schema")) } },
      /the result schema threw/
    ]
  ])("fails the call as MalformedResult if the schema %s", async (_, result, message) => {
    const call = await only(named(() => ({ n: "1" }), contract.readOnly, result))
    assert.deepStrictEqual([call.outcome, call.error?._tag], ["Failed", "MalformedResult"])
    assert.match(call.error?.message ?? "", message)
  })

  it("leaves the effect in doubt, even if a failure would have ruled it out", async () => {
    const call = await only(named(() => "x", { effect: "additive", failure: "nothing" }, z.number()))
    assert.deepStrictEqual(
      call.effects.map(({ state }) => state),
      ["unknown"]
    )
  })

  it("is replaced by the output of an asynchronous schema", async () => {
    const sum = tool({
      name: "sum",
      contract: contract.readOnly,
      result: z.array(z.number()).transform(async (ns) => ns.reduce((a, b) => a + b, 0)),
      execute: () => [1, 2, 3]
    })
    assert.strictEqual((await run(call(sum), { tools: [sum] })).value, 6)
  })
})

describe("a plan with 10,000 calls", () => {
  it("ends with an outcome for each call", async () => {
    const one = tool({
      name: "one",
      parameters: z.object({ n: z.number() }),
      contract: contract.readOnly,
      execute: ({ n }) => n
    })
    const plan = all(Array.from({ length: 10_000 }, (_, n) => call(one, { n })))
    const report = await run(plan, { tools: [one], concurrency: 10_000 })
    assert.strictEqual(report.status, "succeeded")
    assert.deepStrictEqual(
      report.value,
      Array.from({ length: 10_000 }, (_, n) => n)
    )
  })
})

describe("a commit that its handler does not await", () => {
  it.each<[string, (signal: AbortSignal) => Promise<void>, () => void]>([
    ["comes after a stop", (signal) => sleep(60_000, undefined, { signal }).catch(() => {}), () => {}],
    ["fails", () => Promise.resolve(), throwing(new Error("no"))]
  ])("causes no unhandled rejection if it %s", async (_, before, effect) => {
    const unhandled: Array<unknown> = []
    const listener = (reason: unknown) => void unhandled.push(reason)
    process.on("unhandledRejection", listener)
    const forgets = tool({
      name: "forgets",
      contract: { effect: "mutating", commit: "marked" },
      execute: async (_params, { commit, signal }) => {
        await before(signal)
        void commit(effect)
      }
    })
    const fails = tool({
      name: "fails",
      contract: contract.readOnly,
      execute: async () => {
        await sleep(5)
        throw new Error("no")
      }
    })
    const report = await run(all([call(forgets), call(fails)]), { tools: [forgets, fails] })
    await sleep(5)
    process.off("unhandledRejection", listener)
    assert.strictEqual(report.status, "failed")
    assert.deepStrictEqual(unhandled, [])
  })
})
