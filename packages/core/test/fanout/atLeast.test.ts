/**
 * A quorum with `atLeast` wants `n` results, and takes what has come once all its children have ended.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, PlanDocument, Refusal, Session, Tool } from "@toolscope/core"
import { Clock, Effect, Fiber, Schema } from "effect"
import { TestClock } from "effect/testing"

/** A carrier answers after as many milliseconds as its quote has euros. A negative quote is a refusal. */
const Quote = Tool.make("quote", {
  parameters: Schema.Struct({ euros: Schema.Int, atLeast: Schema.optionalKey(Schema.Int) }),
  success: Schema.Int,
  contract: Contract.readOnly,
  handler: ({ euros }) =>
    Effect.delay(euros < 0 ? Effect.fail(new Refusal("no route")) : Effect.succeed(euros), Math.abs(euros))
})

const quotes = (...euros: ReadonlyArray<number>) => euros.map((euros) => Plan.call(Quote, { euros }))
const threeOrWhatHasCome = (...euros: ReadonlyArray<number>) =>
  Plan.deadline(Plan.quorum(3, quotes(...euros), { atLeast: 1 }), 1_000)

const finish = Effect.fnUntraced(function* <A, E>(work: Effect.Effect<A, E>) {
  const fiber = yield* Effect.forkChild(work)
  yield* TestClock.adjust("1 minute")
  return yield* Fiber.join(fiber)
})

const valueAndTime = (plan: Plan.Plan<unknown, unknown>) =>
  finish(Effect.all([Fanout.run(plan), Clock.currentTimeMillis]))

describe("three quotes, or whatever has come", () => {
  it.effect.each([
    ["stops at the third quote", [30, 5_000, 10, 20], [[30, 10, 20], 30]],
    ["waits for the quotes that follow three refusals", [-1, -2, -3, 90, 80], [[90, 80], 90]],
    ["takes the one quote that has come by the deadline", [-1, 5_000, 5_000, 80], [[80], 1_000]],
    ["may have fewer than three carriers", [40], [[40], 40]]
  ] as const)("%s", ([, euros, expected]) =>
    Effect.map(valueAndTime(threeOrWhatHasCome(...euros)), (seen) => assert.deepStrictEqual<unknown>(seen, expected))
  )

  it.effect.each([
    [[-1, -2], "QuorumFailed"],
    [[-1, 5_000], "DeadlineExceeded"]
  ] as const)("fails without any quote: %j", ([euros, tag]) =>
    Effect.map(Effect.flip(valueAndTime(threeOrWhatHasCome(...euros))), (error) =>
      assert.nestedPropertyVal(error, "reason._tag", tag)
    )
  )

  it.effect("succeeds with nothing under atLeast 0, also without carriers", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* finish(Fanout.run(Plan.quorum(3, quotes(-1), { atLeast: 0 }))), [])
      assert.deepStrictEqual(yield* finish(Fanout.run(Plan.quorum(3, quotes(), { atLeast: 0 }))), [])
    })
  )

  it.effect("takes what its budget has paid for", () =>
    Effect.gen(function* () {
      const run = Fanout.run(Plan.quorum(2, quotes(10, 20), { atLeast: 1 }), { budget: { calls: 1 } })
      assert.deepStrictEqual(yield* finish(run), [10])
    })
  )
})

describe("a plan document", () => {
  const documentOf = (settings: object) => ({
    toolscope: 1,
    plan: {
      quorum: 3,
      of: [-1, 80].map((euros, i) => ({ id: `c${i}`, call: "quote", params: { euros } })),
      ...settings
    }
  })
  const faultsOf = (settings: object, options?: PlanDocument.Options) =>
    Effect.map(Effect.flip(PlanDocument.decode(documentOf(settings), [Quote], options)), ({ faults }) =>
      faults.map(({ _tag, message, pointer }) => `${pointer} ${_tag}: ${message}`)
    )

  it.effect("has atLeast, and keeps it when it is written again", () =>
    Effect.gen(function* () {
      const { plan } = yield* PlanDocument.decode(documentOf({ atLeast: 1 }), [Quote])
      assert.deepStrictEqual(yield* finish(Fanout.run(plan)), { c1: 80 })
      assert.deepStrictEqual<unknown>(yield* PlanDocument.encode(plan), documentOf({ atLeast: 1 }))
    })
  )

  it.effect.each([
    [
      { atLeast: 3 },
      "/plan/atLeast BadQuorum: atLeast must be a whole number between 0 and the number of children (2), got 3"
    ],
    [
      { quorum: 1, atLeast: 2 },
      "/plan/atLeast BadQuorum: atLeast must be a whole number between 0 and the quorum (1), got 2"
    ],
    [
      { quorum: 2, atLeast: -1 },
      "/plan/atLeast BadQuorum: atLeast must be a whole number between 0 and the quorum (2), got -1"
    ],
    [{ quorum: 0, atLeast: 0 }, "/plan/quorum BadQuorum: quorum must be a whole number of 1 or more, got 0"],
    [{ atLeast: 1, agree: true }, "/plan/atLeast BadSetting: atLeast cannot be combined with agree: remove one of them"]
  ] as const)("is refused with %j", ([settings, fault]) =>
    Effect.map(faultsOf(settings), (faults) => assert.deepStrictEqual(faults, [fault]))
  )

  it.effect("refuses atLeast under the rules of 0.14, in the words for any unknown key", () =>
    Effect.gen(function* () {
      const unknownKey = yield* faultsOf({ atMost: 1 }, { rules: 3 })
      const expected = unknownKey.map((fault) => fault.replaceAll("atMost", "atLeast"))
      assert.deepStrictEqual(yield* faultsOf({ atLeast: 1 }, { rules: 3 }), expected)
    })
  )
})

describe("a job", () => {
  const formatAfter = Effect.fnUntraced(function* (plan: Plan.Plan<unknown, unknown>) {
    const log = Log.memory()
    yield* finish(Session.run(Fanout.run(plan), { id: "job", log }))
    return Math.max(...(yield* log.read("job")).map((tick) => (tick as { format?: number }).format ?? 1))
  })

  it.effect("replays what had come by the deadline, and asks no carrier again", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const job = Session.run(Fanout.run(threeOrWhatHasCome(-1, 5_000, 80)), { id: "job", log })
      assert.deepStrictEqual(yield* finish(job), [80])
      // the clock stands, so a carrier that was asked again would never answer
      assert.deepStrictEqual(yield* job, [80])
    })
  )

  it.effect("gets format 7 from a quorum with atLeast, at any depth", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* formatAfter(threeOrWhatHasCome(80)), 7)
      const nested = Plan.all([Plan.settled(Plan.firstSuccess([Plan.atomic(threeOrWhatHasCome(80))]))])
      assert.strictEqual(yield* formatAfter(nested), 7)
    })
  )

  it.effect("keeps its format with a plain quorum, even if a parameter is named atLeast", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* formatAfter(Plan.quorum(1, [Plan.call(Quote, { euros: 80, atLeast: 1 })])), 2)
    })
  )
})
