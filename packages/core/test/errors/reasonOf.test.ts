/** One `reasonOf` tells the failures of a call apart, wherever the call is made. */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Refusal, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}
class Down extends Schema.TaggedError<Down>()("Down", { status: Schema.Number }) {}

const parameters = Schema.Struct({ order: Schema.String, card: Schema.String })
const contract = Contract.once(["order"], { failure: { Declined: "nothing" }, landsWithin: 0 })
const common = { parameters, contract, timeout: 50, failure: Schema.Union([Declined, Down]) }
const makePay = (handler: Effect.Effect<void, Declined | Down | Refusal>, more = {}) =>
  Tool.make("pay", { ...common, handler: () => handler, ...more })
type Pay = ReturnType<typeof makePay>

const order = { order: "7", card: "visa" }
const book = (undo: Effect.Effect<void, string> = Effect.void) =>
  Fanout.call(
    Tool.make("book", { contract: Contract.irreversible, handler: () => Effect.void, compensate: () => undo })
  )

const inComposite = (name: string, tool: Tool.Any, params: object) =>
  Tool.composite(name, {
    tools: [tool],
    failure: common.failure,
    handler: () => Fanout.call(tool as Pay, params as typeof order)
  })

const places: Record<string, (Pay: Pay) => Effect.Effect<unknown, unknown>> = {
  alone: (Pay) => Fanout.call(Pay, order),
  "in a plan": (Pay) => Fanout.run(Plan.all({ pay: Plan.call(Pay, order) })),
  "as a final call": (Pay) => Fanout.atomic(Effect.andThen(book(), Fanout.call(Pay, order, { final: true }))),
  "in two composite tools": (Pay) => Fanout.call(inComposite("outer", inComposite("inner", Pay, order), {}))
}

/** Runs the job twice, so that the second reason comes from its log. */
const reasonsOf = Effect.fnUntraced(function* (job: Effect.Effect<unknown, unknown>, log: Log.Log = Log.memory()) {
  const run = Effect.flip(Session.run(Fanout.unwrap(job), { id: "s", log }))
  let first = yield* run
  if (Object(first)._tag === "Suspended") {
    yield* Session.answer(log, "s", Object(first).questions[0].id, false, { by: "Ada" })
    first = yield* run
  }
  return [Fanout.reasonOf(first), Fanout.reasonOf(yield* run)]
})

describe.each(Object.keys(places))("the reason of a call %s", (place) => {
  const stories = [
    ["Denied", makePay(Effect.void, { approval: "always", approver: "reviewer" }), "was denied"],
    ["RepeatRefused", makePay(Effect.void), "repeats a write that has happened"],
    ["InDoubt", makePay(Effect.never), "may have happened"],
    ["InDoubt", makePay(Effect.fail(new Down({ status: 503 }))), "may have happened"],
    ["TimedOut", makePay(Effect.never, { contract: Contract.readOnly }), "timed out"]
  ] as const
  it.live.each(stories)("is %s, also in a replay (%#)", ([tag, Pay, advice]) =>
    Effect.gen(function* () {
      const log = Log.memory()
      if (tag === "RepeatRefused")
        yield* Session.run(Fanout.call(Pay, { ...order, card: "amex" }), { id: "earlier", log })
      for (const reason of yield* reasonsOf(places[place]!(Pay), log)) {
        assert.deepInclude(reason, { _tag: tag, tool: "pay" })
        assert.match(reason!.advice, new RegExp(`^"pay" (inside "outer" )?at /\\w* ${advice}`))
      }
    })
  )
})

describe("reasonOf", () => {
  it.live("has no reason for an error that means that nothing happened", () =>
    Effect.map(reasonsOf(Fanout.call(makePay(Effect.fail(new Declined())), order)), (reasons) =>
      assert.deepStrictEqual(reasons, [undefined, undefined])
    )
  )

  it.live("keeps the words for a model as the message", () =>
    Effect.map(reasonsOf(Fanout.call(makePay(Effect.fail(new Refusal("no funds"))), order)), ([reason]) =>
      assert.deepStrictEqual([reason?._tag, reason?.message], ["Rejected", "no funds"])
    )
  )

  it.live("tells a question that has expired from a no", () =>
    Effect.gen(function* () {
      const Pay = makePay(Effect.void, { approval: "always", approver: "reviewer", approvalExpires: "1 minute" })
      const run = Effect.flip(Session.run(Fanout.call(Pay, order), { id: "s", log: Log.memory() }))
      const reason = Fanout.reasonOf(yield* Effect.andThen(run, Effect.delay(run, "2 minutes")))
      assert.deepInclude(reason, { _tag: "Denied", expired: true })
    })
  )

  it.live("finds a write that a deadline has cut off", () =>
    Effect.map(reasonsOf(Fanout.run(Plan.deadline(Plan.call(makePay(Effect.never), order), 10))), ([reason]) =>
      assert.deepInclude(reason, { _tag: "InDoubt", hasHappened: false })
    )
  )

  it.live("never hides an undo that has failed", () =>
    Effect.gen(function* () {
      const look = Fanout.call(makePay(Effect.never, { contract: Contract.readOnly }), order)
      const reasons = yield* reasonsOf(Fanout.atomic(Effect.andThen(book(Effect.fail("closed")), look)))
      assert.deepStrictEqual(reasons, [undefined, undefined])
    })
  )
})

describe("a tool with tags in the failure of its contract", () => {
  const Struct = Schema.Struct({ _tag: Schema.Literals(["Declined", "Down"]) })
  const make = (tags: ReadonlyArray<string>, failure: Schema.Codec<unknown> = common.failure) =>
    Tool.make("pay", {
      failure,
      contract: Contract.make({
        effect: "destructive",
        failure: Object.fromEntries(tags.map((tag) => [tag, "nothing"] as const))
      }),
      handler: () => Effect.void
    })

  it.each(["Declnied", "Decline", "declined", "CardDeclined"])("refuses %s for Declined", (tag) => {
    const message = `tool "pay": the failure of its contract names "${tag}", which is no error of the tool: write "Declined"`
    assert.throws(() => make([tag]), message)
    assert.throws(() => make([tag], Struct), message)
  })

  it("accepts the tags of other tools that share the contract", () => {
    assert.strictEqual(make(["Declined", "CardDeclined", "SoldOut"]).name, "pay")
  })
})
