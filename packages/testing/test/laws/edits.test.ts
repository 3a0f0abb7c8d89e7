/**
 * The laws know that a person may edit a call, and that `approveFirst` holds calls back.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Journal, Plan, Questions, Session, Tool } from "@toolscope/core"
import { Laws } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const Pay = Tool.make("pay", {
  parameters: Schema.Struct({ euros: Schema.FiniteFromString }),
  failure: Schema.String,
  contract: Contract.make({ effect: "additive", failure: "nothing", resource: ({ euros }) => `account ${euros}` }),
  cost: ({ euros }) => ({ euros }),
  approval: "always",
  handler: ({ euros }) => (euros === 1 ? Effect.fail("too little") : Effect.void)
})

/** The same plan once for each edit. */
const journalOf = (edits: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    const journal = Journal.memory()
    const left = [...edits]
    const person = Questions.answering(({ id }, { answer }) =>
      Effect.delay(answer(id, { approved: true, params: { euros: left.shift() } }), 10)
    )
    const plan = Plan.all([Plan.effect(Effect.void, Contract.idempotent), Plan.call(Pay, { euros: 800 })])
    yield* Effect.gen(function* () {
      const session = yield* Session.make({ loop: 1, budget: { costs: { euros: 2_000 } } })
      for (const _ of edits) yield* Effect.ignore(session.fanout(plan, { approveFirst: true }))
    }).pipe(Effect.scoped, Effect.provide(person), Effect.provideService(Journal.Current, journal))
    assert.isEmpty(left)
    return journal.events
  })

it.live("edits that fail, cost less, cost more and exceed the budget break no law", () =>
  Effect.map(journalOf(["1", "1", "80", "900", "8000"]), Laws.expectLaws)
)

it.live("a report that hides an edit breaks one", () =>
  Effect.map(journalOf(["80"]), (events) => {
    const hidden = events.map((event) =>
      event.type === "fanout.closed" ? JSON.parse(JSON.stringify(event).replace('"editedParams"', '"other"')) : event
    )
    assert.include(Laws.check(hidden).map(Laws.show).join(), "disagree about an edit")
  })
)
