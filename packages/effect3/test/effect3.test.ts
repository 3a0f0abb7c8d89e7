/**
 * Toolscope in a program on Effect 3. Both versions of Effect run in one process.
 */
import { all, answer, call, contract, openLog, run, session, settled, tool } from "@toolscope/effect3"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as JSONSchema from "effect/JSONSchema"
import * as Layer from "effect/Layer"
import { getCurrentVersion } from "effect/ModuleVersion"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import { createRequire } from "node:module"
import { pathToFileURL } from "node:url"
import { assert, describe, it } from "vitest"
import { NoOffer, Offers, Vendors } from "./service.ts"

class SoldOut extends Data.TaggedError("SoldOut")<{ readonly article: string }> {}

const pause = () => new Promise((resolve) => setTimeout(resolve, 5))

describe("a service on Effect 3", () => {
  const log: Array<string> = []
  const vendors = Layer.succeed(Vendors, {
    price: (vendor, article) =>
      Effect.acquireUseRelease(
        Effect.sync(() => log.push(`${vendor} opened`)),
        () => (article === "moon" ? Effect.never : Effect.delay(Effect.succeed(vendor.length * 10), "5 millis")),
        () =>
          Effect.delay(
            Effect.sync(() => log.push(`${vendor} closed`)),
            "50 millis"
          )
      ).pipe(Effect.withSpan("vendor", { attributes: { vendor } }))
  })
  const of = (article: string) =>
    Effect.flatMap(Offers, (offers) => offers.of(article)).pipe(
      Effect.provide(Offers.layer.pipe(Layer.provide(vendors)))
    )

  it("uses Effect 3 while Toolscope uses Effect 4 in the same process", async () => {
    const here = createRequire(import.meta.url)
    const promised = createRequire(here.resolve("@toolscope/promise/package.json"))
    const core = createRequire(promised.resolve("@toolscope/core/package.json"))
    const versionOf = (require: NodeJS.Require) => (require("effect/package.json") as { version: string }).version
    assert.match(versionOf(here), /^3\./)
    assert.match(versionOf(promised), /^4\./)
    assert.strictEqual(versionOf(core), versionOf(promised))
    // Both run in this process, and neither recognises the Effects of the other.
    assert.strictEqual(getCurrentVersion(), versionOf(here))
    const four = (await import(pathToFileURL(core.resolve("effect/Effect")).href)) as {
      readonly runSync: (effect: unknown) => unknown
      readonly succeed: (value: number) => unknown
      readonly isEffect: (u: unknown) => boolean
    }
    assert.strictEqual(four.runSync(four.succeed(4)), 4)
    assert.isFalse(four.isEffect(Effect.succeed(3)))
    assert.deepStrictEqual(await Effect.runPromise(of("teapot")), { ada: 30, bert: 40 })
  })

  it("waits for its calls when it is interrupted", async () => {
    log.length = 0
    const fiber = Effect.runFork(of("moon"))
    while (log.length < 3) await pause()
    assert.isTrue(Exit.isInterrupted(await Effect.runPromise(Fiber.interrupt(fiber))))
    assert.deepStrictEqual(log.slice(3).sort(), ["ada closed", "bert closed", "eve closed"])
  })

  it("has the spans of its handlers in its own trace", async () => {
    const spans: Array<Tracer.Span> = []
    const collect = Effect.map(Effect.tracer, (tracer) =>
      Tracer.make({
        span: (...args) => {
          const span = tracer.span(...args)
          spans.push(span)
          return span
        },
        context: (f, fiber) => tracer.context(f, fiber)
      })
    )
    await Effect.runPromise(
      Effect.flatMap(collect, (tracer) => Effect.withTracer(Effect.withSpan(of("teapot"), "request"), tracer))
    )
    const request = spans.find(({ name }) => name === "request")!
    const vendors = spans.filter(({ name }) => name === "vendor")
    assert.isAtLeast(vendors.length, 2)
    for (const { parent } of vendors) {
      assert.strictEqual(parent._tag === "Some" ? parent.value.spanId : undefined, request.spanId)
    }
  })

  it("can turn a failed plan into a typed error of its own", async () => {
    const nobody = Layer.succeed(Vendors, { price: () => Effect.die("gone") })
    const failed = Effect.flatMap(Offers, (offers) => offers.of("teapot")).pipe(
      Effect.provide(Offers.layer.pipe(Layer.provide(nobody))),
      Effect.flip
    )
    assert.deepStrictEqual(await Effect.runPromise(failed), new NoOffer({ status: "failed" }))
  })
})

describe("a tool whose handler is an Effect of version 3", () => {
  const report = (handler: Effect.Effect<unknown, unknown>, failure?: { readonly [tag: string]: "nothing" }) =>
    Effect.runPromise(
      Effect.gen(function* () {
        const acts = yield* tool({
          name: "acts",
          contract: { effect: "additive", ...(failure === undefined ? {} : { failure }) },
          handler: () => handler
        })
        return yield* run(call(acts), { tools: [acts] })
      })
    ).then(({ calls }) => calls[0]!)

  it("fails with its typed error, whose tag the contract can name", async () => {
    const soldOut = Effect.fail(new SoldOut({ article: "teapot" }))
    const nothing = await report(soldOut, { SoldOut: "nothing" })
    assert.deepStrictEqual([nothing.outcome, nothing.effects.length], ["Failed", 0])
    assert.instanceOf(nothing.error!.cause, SoldOut)
    const maybe = await report(soldOut)
    assert.deepStrictEqual(
      maybe.effects.map(({ state }) => state),
      ["unknown"]
    )
  })

  it("fails if its handler dies or interrupts itself", async () => {
    const died = await report(Effect.die(new Error("oh")))
    assert.deepStrictEqual([died.outcome, (died.error!.cause as Error).message], ["Failed", "oh"])
    assert.strictEqual((await report(Effect.interrupt)).outcome, "Failed")
  })

  it("cannot pass the gate after a stop, and is awaited if it has passed before", async () => {
    const log: Array<string> = []
    const program = Effect.gen(function* () {
      const write = yield* tool({
        name: "write",
        parameters: { type: "object", properties: { before: { type: "number" } }, required: ["before"] },
        contract: { effect: "additive", commit: "marked" },
        handler: ({ before }, { commit }) =>
          Effect.zipRight(
            Effect.sleep(before),
            commit((key) =>
              Effect.delay(
                Effect.sync(() => log.push(key)),
                "60 millis"
              )
            )
          )
      })
      const fails = yield* tool({
        name: "fails",
        contract: contract.readOnly,
        handler: () => Effect.delay(Effect.fail("no"), "40 millis")
      })
      const plan = all({
        quick: call(write, { before: 1 }),
        slow: call(write, { before: 5_000 }),
        fails: call(fails)
      })
      return yield* run(plan, { tools: [write, fails], runId: "r" })
    })
    const { calls } = await Effect.runPromise(program)
    assert.deepStrictEqual(
      calls.map(({ effects, outcome }) => [outcome, ...effects.map(({ state }) => state)]),
      [["Succeeded", "committed"], ["Cancelled"], ["Failed"]]
    )
    assert.deepStrictEqual(log, ["r/quick#0"])
  })

  it("is awaited instead of interrupted if its contract says so", async () => {
    const program = Effect.gen(function* () {
      const contracts = { never: { effect: "additive", interruption: "never" }, reads: contract.readOnly } as const
      const tools = yield* Effect.forEach(["never", "reads"] as const, (name) =>
        tool({ name, contract: contracts[name], handler: () => Effect.delay(Effect.succeed("done"), "80 millis") })
      )
      const fails = yield* tool({
        name: "fails",
        contract: contract.readOnly,
        handler: () => Effect.delay(Effect.fail("no"), "20 millis")
      })
      return yield* run(all([...tools, fails].map((tool) => call(tool))), { tools: [...tools, fails] })
    })
    const { calls } = await Effect.runPromise(program)
    assert.deepStrictEqual(
      calls.map(({ outcome }) => outcome),
      ["Succeeded", "Cancelled", "Failed"]
    )
  })

  it("accepts schemas of Effect 3, directly or as JSON Schemas", async () => {
    const Params = Schema.Struct({ city: Schema.NonEmptyString, nights: Schema.optional(Schema.Int) })
    for (const parameters of [Schema.standardSchemaV1(Params), { ...JSONSchema.make(Params) }]) {
      const program = Effect.gen(function* () {
        const book = yield* tool({
          name: "book",
          parameters,
          contract: contract.readOnly,
          handler: ({ city, nights = 1 }) => Effect.succeed(`${nights} in ${city}`)
        })
        const status = (params: unknown) =>
          Effect.map(
            run({ call: "book", params }, { tools: [book] }),
            ({ faults, value }) => value ?? [...new Set(faults!.map(({ pointer }) => pointer))].sort()
          )
        return [yield* status({ city: "Oslo", nights: 2 }), yield* status({ city: "", nights: 0.5 })]
      })
      assert.deepStrictEqual(await Effect.runPromise(program), [
        "2 in Oslo",
        ["/plan/params/city", "/plan/params/nights"]
      ])
    }
  })

  it("gives the outcome of each call under settled", async () => {
    const program = Effect.gen(function* () {
      const one = yield* tool({ name: "one", contract: contract.readOnly, handler: () => Effect.succeed(1) })
      const two = yield* tool({ name: "two", contract: contract.readOnly, handler: () => Effect.fail("no") })
      return yield* run(all({ one: settled(call(one)), two: settled(call(two)) }), { tools: [one, two] })
    })
    const { value } = await Effect.runPromise(program)
    assert.deepStrictEqual([value!.one, value!.two._tag], [{ _tag: "Succeeded", value: 1 }, "Failed"])
  })
})

describe("a session in a scope of Effect 3", () => {
  it("is closed with the scope, which waits for what was running", async () => {
    const log: Array<string> = []
    const program = Effect.gen(function* () {
      const scope = yield* Scope.make()
      const waits = yield* tool({
        name: "waits",
        contract: contract.readOnly,
        handler: () =>
          Effect.zipRight(
            Effect.sync(() => log.push("began")),
            Effect.onInterrupt(Effect.never, () =>
              Effect.delay(
                Effect.sync(() => log.push("ended")),
                "30 millis"
              )
            )
          )
      })
      const opened = yield* Scope.extend(session({ tools: [waits] }), scope)
      const report = opened.fanout(call(waits))
      while (log.length === 0) yield* Effect.promise(pause)
      yield* Scope.close(scope, Exit.void)
      const after = [...log]
      return { after, status: (yield* Effect.promise(() => report)).status }
    })
    assert.deepStrictEqual(await Effect.runPromise(program), { after: ["began", "ended"], status: "interrupted" })
  })
})

describe("a stored run of Effect 3 handlers", () => {
  it("continues when its question has an answer, and does not repeat what has ended", async () => {
    let prices = 0
    const log = await openLog()
    const buying = Effect.gen(function* () {
      const price = yield* tool({
        name: "price",
        contract: contract.readOnly,
        handler: () => Effect.sync(() => ++prices)
      })
      const buy = yield* tool({
        name: "buy",
        contract: contract.irreversible,
        approval: "always",
        handler: () => Effect.succeed("bought")
      })
      const plan = all({ price: call(price), buy: call(buy) })
      return yield* run(plan, { tools: [price, buy], session: { id: "s", log } })
    })
    const { questions, status } = await Effect.runPromise(buying)
    assert.strictEqual(status, "suspended")
    await answer(log, "s", questions[0]!.id, true, { by: "Ada" })
    assert.deepStrictEqual((await Effect.runPromise(buying)).value, { price: 1, buy: "bought" })
    assert.strictEqual(prices, 1)
  })

  it("gets new idempotency keys if an earlier session had the same id", async () => {
    const pay = Effect.runSync(
      tool({
        name: "pay",
        contract: contract.irreversible,
        handler: (_, { idempotencyKey }) => Effect.succeed(idempotencyKey)
      })
    )
    const inNewLog = async () =>
      Effect.runPromise(run(call(pay), { tools: [pay], session: { id: "s", log: await openLog() } }))
    const [first, second] = [await inNewLog(), await inNewLog()]
    assert.deepStrictEqual([first.runId, second.runId], ["s.1", "s.1"])
    assert.notStrictEqual(first.value, second.value)
  })
})
