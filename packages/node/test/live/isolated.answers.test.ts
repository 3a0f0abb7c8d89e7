/**
 * Parameters and answers of isolated functions, in processes and in workers.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Plan, Report } from "@toolscope/core"
import { Isolated, IsolatedError } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { z } from "zod"
import { Declared } from "../fixtures/effects.ts"
import { acts, callOf, errorOf, fixture, isolated, newFile, notesOf, places, reportOf, valueOf } from "../support.ts"

describe.each(places)("an isolated function in a %s", (place) => {
  const call = (name: string, params: unknown = {}, options = {}) => Plan.call(isolated(name, place, options), params)
  const effects = { module: fixture("effects.ts") }

  it.live("does not report the request of a client's error", () =>
    Effect.gen(function* () {
      const { calls } = Report.toJson(yield* reportOf(call("missing", {}, { module: fixture("clients.ts") })))
      assert.deepStrictEqual(calls[0]!.error!.details, { error: { name: "Error", message: "gone", statusCode: 404 } })
    })
  )

  it.live("is in doubt if it returns a response with the status 503", () =>
    Effect.gen(function* () {
      const { effects } = yield* callOf(call("unavailable", {}, { module: fixture("clients.ts"), contract: acts }))
      assert.strictEqual(effects[0]!.state, "unknown")
    })
  )

  it.live("fails with an ordinary error, unless its cause shows a loss", () =>
    Effect.gen(function* () {
      const save = (params: object) =>
        callOf(call("saves", params, { module: fixture("clients.ts"), contract: Contract.irreversible }))
      assert.isTrue((yield* save({})).effects[0]!.unexplained)
      assert.isUndefined((yield* save({ code: "ECONNRESET" })).effects[0]!.unexplained)
    })
  )

  it.live("may throw a Refusal", () =>
    Effect.gen(function* () {
      const env = { NODE_OPTIONS: "--conditions=@toolscope/source" }
      const refused = yield* callOf(
        call("default", {}, { module: fixture("refuses.ts"), contract: Contract.irreversible, env })
      )
      assert.deepStrictEqual([Object(refused.outcome).error.message, refused.effects], ["Insufficient funds", []])
    })
  )

  it.live("receives its parameters as JSON of their schema, and its answer is decoded by its own schema", () =>
    Effect.gen(function* () {
      const tool = Isolated.tool("echo", {
        module: fixture("functions.ts"),
        export: "echo",
        in: place,
        parameters: Schema.Struct({ when: Schema.Date, n: Schema.optionalKey(Schema.Number) }),
        success: Schema.Struct({ when: Schema.String }),
        contract: Contract.readOnly
      })
      const there = yield* callOf(Plan.call(tool, { when: new Date(0) }))
      assert.deepStrictEqual(valueOf(there), { when: "1970-01-01T00:00:00.000Z" })
    })
  )

  it.live(
    "may return a value, a promise, nothing, an Effect or a generator; by default, the default export is called",
    () =>
      Effect.gen(function* () {
        const { calls } = yield* reportOf(
          Plan.all({
            value: call("double", { n: 21 }),
            byDefault: call("default", {}),
            nothing: call("nothing", {}, { success: Schema.Void }),
            zod: call("nothing", {}, { success: z.undefined() as never }),
            effect: call("addEffect", { n: 1 }, effects),
            generator: call("steps")
          })
        )
        assert.deepStrictEqual(calls.map(valueOf), [42, "by default", undefined, undefined, 2, "sent"])
      })
  )

  it.live("knows its call, its attempt and its idempotency key", () =>
    Effect.gen(function* () {
      const { calls } = yield* reportOf(
        Plan.all({ who: Plan.call(isolated("context", place), {}, { idempotencyKey: "order-17" }) }),
        { runId: "run-1" }
      )
      assert.deepStrictEqual(valueOf(calls[0]!), {
        runId: "run-1",
        epoch: 1,
        call: "/who",
        attempt: 1,
        idempotencyKey: "order-17",
        requestId: "72a90ea3-da8b-4dd0-9bde-2f27314e02e2",
        aborted: false
      })
    })
  )

  it.live("receives a few safe environment variables and those that the tool names, but no others", () =>
    Effect.gen(function* () {
      process.env.TOOLSCOPE_TEST_SECRET = "do not pass on"
      const env = valueOf(yield* callOf(call("environment", {}, { env: { TOKEN: "given" } })))
      delete process.env.TOOLSCOPE_TEST_SECRET
      assert.strictEqual(env.PATH, process.env.PATH)
      assert.strictEqual(env.TOKEN, "given")
      assert.notProperty(env, "TOOLSCOPE_TEST_SECRET")
      assert.notProperty(env, "VITEST")
    })
  )

  it.live("shows no value of its environment in the message, stack or fields of an error", () =>
    Effect.gen(function* () {
      // the first value is a substring of the second, which must still be redacted in full
      const env = { DRIVER: "postgres", DATABASE_URL: "postgres://app:hunter2@db" }
      const { error } = errorOf(yield* callOf(call("blabs", {}, { env }))).reason
      assert.deepStrictEqual(
        [error.message, error.tried],
        ["cannot connect to [redacted]", [{ name: "[redacted]", "[redacted]": 1 }]]
      )
      assert.notInclude(error.stack, "hunter2")
    })
  )

  it.live("returns a declared error unchanged, even if it contains a value of its environment", () =>
    Effect.gen(function* () {
      const failure = Schema.TaggedStruct("SoldOut", { item: Schema.Literal("teapot") })
      const there = yield* callOf(call("soldOut", { item: "teapot" }, { env: { ITEM: "teapot" }, failure }))
      assert.deepStrictEqual(errorOf(there), { _tag: "SoldOut", item: "teapot" })
    })
  )

  it.live("reports a failure schema that throws, without the values of its environment", () =>
    Effect.gen(function* () {
      const item = Schema.String.check(
        Schema.makeFilter((item) => {
          throw new Error(`a bug with ${item}`)
        })
      )
      const options = { env: { ITEM: "golden-teapot" }, failure: Schema.TaggedStruct("SoldOut", { item }) }
      const error = errorOf(yield* callOf(call("soldOut", { item: "golden-teapot" }, options)))
      assert.match(error.message, /^malformed result: the schema cannot be applied: a bug with .*SoldOut/)
      assert.notInclude(error.message, "golden-teapot")
    })
  )

  it.live("returns an error with its name, message, tag, and all fields that are JSON", () =>
    Effect.gen(function* () {
      const error = errorOf(yield* callOf(call("soldOut", { item: "teapot" })))
      assert.strictEqual(error.reason._tag, "Rejected")
      const own = error.reason.error
      assert.instanceOf(own, Error)
      assert.strictEqual(own.name, "SoldOut")
      assert.strictEqual(own.message, "no teapot is left")
      assert.deepStrictEqual(Object.fromEntries(Object.entries(own)), { _tag: "SoldOut", item: "teapot" })
      assert.include(own.stack, "functions.ts")
    })
  )

  it.live("returns the typed failure that the tool declares if its error decodes as one", () =>
    Effect.gen(function* () {
      const SoldOut = Schema.TaggedStruct("SoldOut", { item: Schema.String })
      const { calls } = yield* reportOf(
        Plan.settled(
          Plan.all({
            declared: Plan.settled(call("declared", {}, { ...effects, failure: Declared as never })),
            struct: Plan.settled(call("soldOut", { item: "cup" }, { failure: SoldOut as never })),
            ofEffect: Plan.settled(call("failEffect", {}, { ...effects, failure: SoldOut as never })),
            text: Plan.settled(call("throwsText", {}, { failure: Schema.String as never })),
            other: Plan.settled(call("throwsText", {}, { failure: SoldOut as never }))
          })
        )
      )
      const [declared, struct, ofEffect, text, other] = calls.map(errorOf)
      assert.instanceOf(declared, Declared)
      assert.strictEqual(declared.code, 7)
      assert.deepStrictEqual(struct, { _tag: "SoldOut", item: "cup" })
      assert.deepStrictEqual(ofEffect, { _tag: "SoldOut", item: "teapot" })
      assert.strictEqual(text, "just text")
      assert.strictEqual(other.reason._tag, "Rejected")
      assert.strictEqual(other.reason.error.message, "just text")
    })
  )

  it.live("follows its contract about whether an error rules out an effect", () =>
    Effect.gen(function* () {
      const contract = Contract.make({ effect: "additive", failure: { SoldOut: "nothing" } })
      const { calls } = yield* reportOf(
        Plan.all({
          nothing: Plan.settled(call("soldOut", { item: "cup" }, { contract })),
          maybe: Plan.settled(call("throwsText", {}, { contract }))
        })
      )
      assert.deepStrictEqual(
        calls.map(({ effects, outcome }) => [outcome._tag, effects.map(({ state }) => state)]),
        [
          ["Failed", []],
          ["Failed", ["unknown"]]
        ]
      )
    })
  )

  it.live("fails normally even if it throws something that cannot be inspected", () =>
    Effect.gen(function* () {
      const error = errorOf(yield* callOf(call("throwsTrap")))
      assert.strictEqual(error.reason._tag, "Rejected")
    })
  )

  it.live("gives no answer if its Effect dies", () =>
    Effect.gen(function* () {
      const there = yield* callOf(call("dieEffect", {}, { ...effects, contract: acts }))
      assert.strictEqual(there.outcome._tag, "Unknown")
      assert.include(errorOf(there).message, "the Effect died: TypeError: a bug")
    })
  )

  it.live(
    "may have acted if its Effect fails with different errors, even if the first says that nothing happened",
    () =>
      Effect.gen(function* () {
        const failure = Schema.TaggedStruct("SoldOut", { item: Schema.String })
        const contract = Contract.make({ effect: "additive", failure: { SoldOut: "nothing" } })
        const there = yield* callOf(call("failTwiceEffect", {}, { ...effects, contract, failure }))
        assert.deepStrictEqual([there.outcome._tag, there.effects.length], ["Unknown", 1])
        const reads = yield* callOf(call("failTwiceEffect", {}, { ...effects, failure }))
        assert.strictEqual(errorOf(reads)._tag, "SoldOut")
      })
  )

  it.live("keeps its first typed error if that error hides nothing", () =>
    Effect.gen(function* () {
      const failure = Schema.TaggedStruct("SoldOut", { item: Schema.String })
      for (const meaning of [{ SoldOut: "nothing", Lost: "nothing" }, "nothing", "maybe"] as const) {
        const contract = Contract.make({ effect: "additive", failure: meaning })
        const there = yield* callOf(call("failTwiceEffect", {}, { ...effects, contract, failure }))
        assert.deepStrictEqual([errorOf(there)._tag, there.effects.length], ["SoldOut", meaning === "maybe" ? 1 : 0])
      }
    })
  )

  it.live("whose answer is not JSON has a malformed result, and the error says where", () =>
    Effect.gen(function* () {
      const { calls } = yield* reportOf(
        Plan.all({
          map: Plan.settled(call("map")),
          circle: Plan.settled(call("circle")),
          acts: Plan.settled(call("map", {}, { contract: acts })),
          careless: Plan.settled(
            call("map", {}, { contract: Contract.make({ effect: "additive", failure: "nothing" }) })
          ),
          schema: Plan.settled(call("double", { n: 1 }, { success: Schema.String as never }))
        })
      )
      assert.deepStrictEqual(
        calls.map((there) => errorOf(there).reason._tag),
        ["MalformedResult", "MalformedResult", "MalformedResult", "MalformedResult", "MalformedResult"]
      )
      assert.include(errorOf(calls[0]!).message, `at "rows" there is Map`)
      assert.include(errorOf(calls[1]!).message, "circular")
      assert.deepStrictEqual(
        calls.map(({ effects, outcome }) => [outcome._tag, effects.map(({ state }) => state)]),
        [
          ["Failed", []],
          ["Failed", []],
          ["Failed", ["unknown"]],
          // a malformed answer is not a failure that the contract covers with "nothing"
          ["Unknown", ["unknown"]],
          ["Failed", []]
        ]
      )
    })
  )

  it.live("can return a large answer", () =>
    Effect.gen(function* () {
      assert.strictEqual(valueOf(yield* callOf(call("large", { bytes: 5_000_000 }))).length, 5_000_000)
    })
  )

  it.live("may print anything, which is never mistaken for its answer", () =>
    Effect.gen(function* () {
      const { calls } = yield* reportOf(Plan.all({ prints: call("prints"), forges: call("forges") }))
      assert.deepStrictEqual(calls.map(valueOf), ["printed", "honest"])
    })
  )

  it.live("has done nothing if its module cannot be loaded or does not export it", () =>
    Effect.gen(function* () {
      const { calls } = yield* reportOf(
        Plan.all({
          broken: Plan.settled(call("it", {}, { module: fixture("broken.ts"), contract: acts })),
          missing: Plan.settled(call("dubble", {}, { contract: acts })),
          noFunction: Plan.settled(call("notAFunction", {}, { contract: acts }))
        })
      )
      assert.deepStrictEqual(
        calls.map(({ effects, outcome }) => [outcome._tag, effects.length]),
        [
          ["Failed", 0],
          ["Failed", 0],
          ["Failed", 0]
        ]
      )
      const errors = calls.map(errorOf)
      for (const error of errors) assert.instanceOf(error, IsolatedError.NotStarted)
      assert.deepStrictEqual(
        errors.map(({ reason }) => reason._tag),
        ["CannotLoad", "NoSuchExport", "NoSuchExport"]
      )
      assert.include(errors[0].message, "broken at the top")
      assert.include(errors[1].message, `"double"`)
    })
  )

  it.live("does not start if its parameters are not JSON", () =>
    Effect.gen(function* () {
      const tool = Isolated.tool("echo", {
        module: fixture("functions.ts"),
        export: "echo",
        in: place,
        parameters: z.object({ when: z.any() }),
        contract: acts
      })
      const there = yield* callOf(Plan.call(tool, { when: new Map() }))
      assert.strictEqual(errorOf(there).reason._tag, "BadParameters")
      assert.deepStrictEqual(there.effects, [])
    })
  )

  it.live("is retried in a new process or worker under the same key, if the contract permits it", () =>
    Effect.gen(function* () {
      const file = newFile()
      const contract = Contract.make({ effect: "additive", repeat: "keyed" })
      const tool = isolated("flaky", place, { contract })
      const there = yield* callOf(Plan.call(tool, { file }, { retry: 1, idempotencyKey: "k" }))
      assert.strictEqual(valueOf(there), "attempt 2")
      assert.strictEqual(notesOf(file), "attempt 1 k\nattempt 2 k\n")
    })
  )

  it.live("is not retried if it may have acted and must not act twice", () =>
    Effect.gen(function* () {
      const file = newFile()
      const there = yield* callOf(Plan.call(isolated("flaky", place, { contract: acts }), { file }, { retry: 3 }))
      assert.strictEqual(there.outcome._tag, "Unknown")
      assert.strictEqual(there.attempts, 1)
    })
  )
})
