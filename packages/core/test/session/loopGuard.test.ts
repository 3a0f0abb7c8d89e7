/**
 * The loop guard lifts when something has changed.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Journal, Log, Plan, Session, Tool } from "@toolscope/core"
import { Laws } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { no } from "../support.ts"

const Check = Tool.make("check", {
  failure: Schema.String,
  contract: Contract.readOnly,
  handler: () => Effect.fail("red")
})
const marked = Contract.make({ effect: "mutating", commit: "marked" })
const write = Plan.effect(Effect.void, Contract.compensable({ compensate: () => Effect.void }))

/** Whether the session starts the failing call. */
const starts = (session: Session.Session) =>
  Effect.map(Effect.flip(session.fanout(Plan.call(Check))), ({ _tag }) => _tag === "FanoutError")

/** Fails twice, does something, and returns whether the next three calls start. */
const after = (something: (session: Session.Session) => Effect.Effect<unknown, unknown>) =>
  Effect.gen(function* () {
    const session = yield* Session.make({ loop: 2 })
    yield* Effect.replicateEffect(starts(session), 2)
    yield* Effect.ignore(something(session))
    return yield* Effect.replicateEffect(starts(session), 3)
  }).pipe(Effect.scoped)

const running = (plan: Plan.Plan<unknown, unknown>) => (session: Session.Session) => session.fanout(plan)

describe("a call that keeps failing", () => {
  const table = [
    ["a successful change", running(write), true],
    ["a successful commit", running(Plan.effect(Commit.run(Effect.void), marked)), true],
    ["forgetFailures", (session: Session.Session) => session.forgetFailures, true],
    ["a successful read", running(Plan.effect(Effect.void, Contract.readOnly)), false],
    ["a success that committed nothing", running(Plan.effect(Effect.void, marked)), false],
    ["a change that failed", running(no("reset", 0, Contract.irreversible)), false],
    ["a change that was undone", running(Plan.atomic(Plan.all([write, no("sold out")]))), false]
  ] as const
  for (const [name, something, lifts] of table)
    it.effect(`${lifts ? "gets a new count" : "stays refused"} after ${name}, within the laws`, () =>
      Effect.gen(function* () {
        const journal = Journal.memory()
        const started = yield* Effect.provideService(after(something), Journal.Current, journal)
        assert.deepStrictEqual(started, [lifts, lifts, false])
        assert.deepStrictEqual(Laws.check(journal.events), [])
      })
    )

  it.effect("gets a new count when the program receives a message, and the same one on replay", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const program = after((session) => session.receive)
      assert.deepStrictEqual(yield* Session.run(program, { id: "quiet", log }), [false, false, false])
      yield* Session.send(log, "chat", "I have signed in")
      const twice = yield* Effect.replicateEffect(Session.run(program, { id: "chat", log }), 2)
      assert.deepStrictEqual(twice, Array(2).fill([true, true, false]))
    })
  )
})
