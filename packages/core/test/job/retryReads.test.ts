/** With `retryReads`, a job that fails right after any failed read stays unfinished, and never repeats a write. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { Effect, Fiber, Schema } from "effect"
import { pass } from "../inbox/support.ts"

type Work = Effect.Effect<unknown, unknown>

const toEnd = Effect.fnUntraced(function* <R>(job: Effect.Effect<unknown, unknown, R>) {
  const fiber = yield* Effect.forkChild(job)
  while (fiber.pollUnsafe() === undefined) yield* pass(0.1, 0.1)
  return (yield* Fiber.await(fiber))._tag
})

/** The read suffers the `fault` the first time. */
const makeShop = (fault: Work) => {
  const did: Array<string> = []
  const Read = Tool.make("read", {
    contract: Contract.readOnly,
    success: Schema.String,
    failure: Schema.Unknown,
    handler: () => {
      const isFirst = !did.includes("read")
      did.push("read")
      return (isFirst ? fault : Effect.succeed("found")) as Effect.Effect<string, unknown>
    }
  })
  const Pay = Tool.make("pay", { contract: Contract.irreversible, handler: () => Effect.sync(() => did.push("pay")) })
  const inTime = (tool: Tool.Tool<string, {}, unknown, unknown, never>): Work =>
    Fanout.run(Plan.deadline(Plan.call(tool), 200))
  return { did, Read, Pay, inTime, pay: Fanout.call(Pay), read: inTime(Read) }
}
type Shop = ReturnType<typeof makeShop>

const faults: Record<string, Work> = {
  "an error of its own": Effect.fail("rebuilding"),
  "a malformed answer": Effect.succeed(7),
  "a missed deadline": Effect.never
}

describe.each(Object.entries(faults))("after %s", (faultName, fault) => {
  const expects = (name: string, expected: string, makeWork: (shop: Shop) => Work, retryReads = true) =>
    it.effect(name, () =>
      Effect.gen(function* () {
        const shop = makeShop(fault)
        const run = toEnd(Session.resumable(makeWork(shop), "order", { retryReads }))
        const ends = [yield* run, yield* run]
        assert.strictEqual([...shop.did, ...ends].join(" "), expected)
      }).pipe(Effect.provide(Log.layerMemory))
    )

  const payThenRead = ({ pay, read }: Shop) => Effect.andThen(pay, read)
  expects("the job reads again, and keeps its write", "pay read read Failure Success", payThenRead)
  if (faultName !== "a missed deadline")
    expects("the job keeps its failure without the option", "pay read Failure Failure", payThenRead, false)
  expects("a later write makes the failure final", "read pay Failure Failure", ({ pay, read }) =>
    Effect.tapError(read, () => pay)
  )
  expects("a handled failure is stored", "read Success Success", ({ read }) => Effect.ignore(read))
  expects("a composite tool reads again, and keeps its write", "pay read read Failure Success", (shop) =>
    shop.inTime(
      Tool.composite("order", {
        tools: [shop.Pay, shop.Read],
        failure: Schema.Unknown,
        handler: () => Effect.andThen(shop.pay, Fanout.call(shop.Read))
      })
    )
  )
})

it.effect.each(["directly", "in a composite tool"])("a write that misses a deadline %s is not repeated", (how) =>
  Effect.gen(function* () {
    let writes = 0
    const Send = Tool.make("send", { contract: Contract.request(), handler: () => (writes++, Effect.never) })
    const Outer = Tool.composite("outer", { tools: [Send], handler: () => Fanout.call(Send) })
    const { inTime } = makeShop(Effect.void)
    const job = Session.resumable(inTime(how === "directly" ? Send : Outer), "order", { retryReads: true })
    yield* toEnd(job)
    assert.strictEqual(yield* Session.status(yield* Log.Current, "order"), "failed")
    assert.deepStrictEqual([yield* toEnd(job), writes], ["Failure", 1])
  }).pipe(Effect.provide(Log.layerMemory))
)

// `runSession` and the cluster pass the option to `Session.run`
it.effect.each([
  ["stop", "interrupted"],
  ["handOver", "open"]
] as const)("an interruption after a failed read does what onInterrupt says: %s", ([onInterrupt, status]) =>
  Effect.gen(function* () {
    const { read } = makeShop(Effect.fail("rebuilding"))
    const options = { id: "order", log: Log.memory(), onInterrupt, retryReads: true }
    const job = Session.run(Effect.andThen(Effect.ignore(read), Effect.never), options)
    yield* toEnd(Effect.timeout(job, 300))
    assert.strictEqual(yield* Session.status(options.log, "order"), status)
  })
)

it.effect("a retryReads that is no boolean is refused", () =>
  Effect.gen(function* () {
    const exit = yield* Effect.exit(Session.resumable(Effect.void, "order", { retryReads: "yes" as never }))
    assert.include(String(exit), "retryReads must be true or false")
  }).pipe(Effect.provide(Log.layerMemory))
)
