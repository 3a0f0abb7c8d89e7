/**
 * `authorize` in fan-outs and stored programs. The table of paths has the other ways to a call.
 */
import { assert, it } from "@effect/vitest"
import {
  Authorize,
  Contract,
  Fanout,
  Inbox,
  Journal,
  Log,
  Plan,
  type Question,
  Questions,
  Session,
  Tool
} from "@toolscope/core"
import { Laws, Sweep } from "@toolscope/testing"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"

const bank = (more: { approval?: "always"; contract?: Contract.Contract } = {}, paid: Array<number> = []) => {
  const Pay = Tool.make("pay", {
    parameters: Schema.Struct({ euros: Schema.Number }),
    contract: Contract.irreversible,
    handler: ({ euros }) => Effect.sync(() => void paid.push(euros)),
    ...more
  })
  return { paid, Pay, pay: (euros: number) => Plan.call(Pay, { euros }) }
}
const eurosOf = ({ params }: { params: unknown }) => (params as { euros: number }).euros
const limit: Authorize.Rule = (call) => {
  if (eurosOf(call) > 1000) return { decision: "ask", approver: "reviewer", reason: "That is a lot." }
  return eurosOf(call) > 10 ? "ask" : "allow"
}
const raising = ({ approver }: Question.Question) =>
  approver !== undefined || { approved: true, params: { euros: 5000 } }

/** Runs an effect to its end in virtual time, and checks the laws. */
const lawful = Effect.fnUntraced(function* <A, E>(effect: Effect.Effect<A, E>) {
  const events: Array<Journal.Event> = []
  const journal = Journal.make({ write: (event) => void events.push(event), flush: Effect.void })
  const fiber = yield* Effect.forkChild(Effect.provideService(effect, Journal.Current, journal))
  yield* TestClock.adjust("2 minutes")
  const value = yield* Fiber.join(fiber)
  assert.isNotEmpty(events)
  Laws.expectLaws(events)
  return value
})

it.effect.each<[string, () => unknown]>([
  ["throws", () => assert.fail("down")],
  ["rejects", () => Promise.reject(new Error("down"))],
  ["fails", () => Effect.fail("down")],
  ["is interrupted", () => Effect.interrupt],
  ["hangs", () => Effect.uninterruptible(Effect.never)],
  ["returns nothing", () => undefined],
  ["returns true", () => true],
  ["misspells a key", () => ({ decision: "ask", aprover: "reviewer" })]
])("a rule that %s denies, and is logged", ([, rule]) =>
  Effect.gen(function* () {
    const [{ paid, pay }, lines] = [bank(), [] as Array<unknown>]
    const outcome = yield* lawful(Fanout.run(Plan.settled(pay(5)), { authorize: rule as never })).pipe(
      Effect.provide(Logger.layer([Logger.make(({ message }) => void lines.push(message))]))
    )
    assert.deepStrictEqual([outcome._tag, paid], ["Denied", []])
    assert.include(lines.join(), 'authorize has failed for "pay"')
  })
)

it.effect("the strictest of merged layers, an option and a tool's own approval wins", () =>
  Effect.gen(function* () {
    class Most extends Context.Service<Most, number>()("Most") {}
    const { paid, pay } = bank({ approval: "always" })
    const asked: Array<unknown> = []
    const layers = Layer.mergeAll(
      Authorize.layer((call) => Most.useSync((most) => (eurosOf(call) > most ? "deny" : "allow"))),
      Authorize.layer(() => "allow"),
      Questions.answering(({ id, params }, { answer }) => (asked.push(params), answer(id, true)))
    ).pipe(Layer.provide(Layer.succeed(Most, 2)))
    const run = Fanout.run(Plan.all([1, 2, 3].map((euros) => Plan.settled(pay(euros)))), {
      authorize: (call) => (eurosOf(call) === 1 ? "deny" : "allow")
    })
    yield* lawful(Effect.provide(run, layers))
    assert.deepStrictEqual([paid, asked], [[2], [{ euros: 2 }]])
  })
)

it.effect("a rule sees the calls around and beside its own, and none of an undo or of itself", () =>
  Effect.gen(function* () {
    const refunds = bank()
    const { Pay, pay } = bank({
      contract: Contract.make({ effect: "additive", compensate: () => Fanout.run(refunds.pay(-1)) })
    })
    const Both = Tool.composite("both", {
      tools: [Pay],
      handler: () => Fanout.run(Plan.atomic(Plan.all([pay(1), pay(2)])), { concurrency: 1 })
    })
    const seen: Array<unknown> = []
    const rule = Authorize.layer(({ around, beside, params, tool }) => {
      seen.push([tool, around.map(({ tool }) => tool), beside.map(eurosOf)])
      return Effect.as(Fanout.run(bank().pay(0)), eurosOf({ params }) === 2 ? "deny" : "allow")
    })
    yield* lawful(Effect.provide(Fanout.run(Plan.settled(Plan.call(Both))), rule))
    assert.deepStrictEqual(seen, [
      ["both", [], []],
      ["pay", ["both"], [2]],
      ["pay", ["both"], [1]]
    ])
    assert.deepStrictEqual(refunds.paid, [-1])
  })
)

it.effect.each([true, false])("approveFirst waits for a slow rule that then asks: %s", (isApproved) =>
  Effect.gen(function* () {
    const { paid, pay } = bank()
    const authorize: Authorize.Rule = (call) => Effect.as(Effect.sleep(eurosOf(call)), limit(call) as never)
    yield* Fanout.run(Plan.all([pay(1), pay(50)]), { approveFirst: true, authorize }).pipe(
      Effect.provide(Questions.answering(({ id }, { answer }) => answer(id, isApproved))),
      Effect.ignore,
      lawful
    )
    assert.sameMembers(paid, isApproved ? [1, 50] : [])
  })
)

it.effect("a stop interrupts a rule", () =>
  Effect.gen(function* () {
    const { paid, pay } = bank()
    let isInterrupted = false
    const slow = Effect.onInterrupt(Effect.as(Effect.sleep(100), "allow" as const), () =>
      Effect.sync(() => (isInterrupted = true))
    )
    yield* lawful(
      Effect.flip(
        Fanout.run(Plan.all([pay(1), pay(2)]), { authorize: (call) => (eurosOf(call) === 1 ? slow : "deny") })
      )
    )
    assert.deepStrictEqual([paid, isInterrupted], [[], true])
  })
)

it.effect("an edit may need a reviewer, who sees it, and a replay asks no rule", () =>
  Effect.gen(function* () {
    const [{ paid, pay }, log, seen] = [bank(), Log.memory(), [] as Array<unknown>]
    const authorize: Authorize.Rule = (call) => (seen.push([eurosOf(call), call.approval?.by]), limit(call))
    const run = Effect.exit(Session.run(Fanout.run(Plan.all([pay(1), pay(50)]), { authorize }), { id: "s", log }))
    for (const [by, euros] of [
      ["ada", 50],
      ["bob", 5000]
    ] as const) {
      yield* run
      yield* run
      const question = (yield* Inbox.list(log)).items[0]!.question!
      assert.deepStrictEqual(
        [question.params, question.prompt.endsWith("That is a lot."), paid],
        [{ euros }, by === "bob", [1]]
      )
      yield* Session.answer(log, "s", question.id, raising(question), { by })
    }
    yield* run
    yield* run
    assert.deepStrictEqual(paid, [1, 5000])
    assert.deepStrictEqual(seen, [
      [1, undefined],
      [50, undefined],
      [5000, "ada"],
      [5000, "bob"]
    ])
    Laws.expectLaws(yield* Session.journal(log, "s"))
  })
)

it.effect.each([
  [{}, {}],
  [{ approveFirst: true }, {}],
  [{}, { resource: "account" }]
])("no crash lets a call past a rule or a reviewer: %j %j", ([options, more]) =>
  Sweep.everyFault(
    {
      setup: Effect.sync((): Array<number> => []),
      start: (paid) => {
        const { pay } = bank({ contract: Contract.make({ effect: "destructive", ...more }) }, paid)
        const authorize: Authorize.Rule = (call) =>
          Effect.as(Effect.sleep(5), eurosOf(call) === 2 ? "deny" : (limit(call) as never))
        return Fanout.run(Plan.all([50, 2000, 1, 2].map((euros) => Plan.settled(pay(euros)))), {
          ...options,
          authorize
        })
      },
      answer: (question) => question.approver === undefined && raising(question),
      invariant: (paid) => ["", "1"].includes(paid.join())
    },
    { traces: false }
  ).pipe(Effect.asVoid)
)
