import { assert, describe, expect, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Questions, Session, Snapshot, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { readFileSync } from "node:fs"
import { casesFor } from "./cases.ts"

const golden = readFileSync(new URL("golden/7669f81.json", import.meta.url), "utf8")
const approve = { answers: { "r/pay?approval": true } }
const done = { book: "book done", pay: "pay done" }

/** A snapshot of 7669f81 that nobody has claimed, with its plans. */
const stored = (name: string) => {
  const ledger: Array<string> = []
  const snapshot: Snapshot.Snapshot = JSON.parse(golden)[name]
  const id = name === "signed" ? snapshot.snapshot : crypto.randomUUID()
  return { ...casesFor(ledger), ledger, snapshot: { ...snapshot, snapshot: id } }
}

const reasonOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.flip(effect), (error: any) => error.reason)

/** Takes the snapshot of a suspended run through its schema and JSON, as an application would. */
const snapshotOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.flatMap(reasonOf(effect), ({ snapshot }) => Snapshot.decode(JSON.parse(JSON.stringify(snapshot))))

describe("a snapshot of 7669f81", () => {
  it.effect("is resumed once", () =>
    Effect.gen(function* () {
      const { ledger, snapshot, trip } = stored("trip")
      expect(yield* Fanout.resume(trip, snapshot, approve)).toEqual(done)
      expect((yield* reasonOf(Fanout.resume(trip, snapshot, approve)))._tag).toBe("AlreadyClaimed")
      expect(ledger).toEqual(["pay"])
    })
  )

  it.effect("stays unclaimed when it is refused", () =>
    Effect.gen(function* () {
      const { ledger, room, snapshot, trip } = stored("trip")
      const refusals = yield* Effect.all([
        reasonOf(Fanout.resume(room, snapshot, approve)),
        reasonOf(Fanout.resume(trip, snapshot, { answers: { other: true } })),
        reasonOf(Fanout.resume(trip, { ...snapshot, fanout: { ...snapshot.fanout, steps: [] } }, approve))
      ])
      expect(refusals.map(({ _tag }) => _tag)).toEqual(["OtherPlan", "UnknownQuestion", "BadSnapshot"])
      expect(ledger).toEqual([])
      expect(yield* Fanout.resume(trip, snapshot, approve)).toEqual(done)
    })
  )

  it.effect("does not run a call again whose end is missing from the steps", () =>
    Effect.gen(function* () {
      const { ledger, snapshot, trip } = stored("trip")
      const steps = [[{ type: "asks", node: 1 }, { type: "asks", node: 2 }]] // prettier-ignore
      const reason = yield* reasonOf(Fanout.resume(trip, { ...snapshot, fanout: { ...snapshot.fanout, steps } }))
      expect([reason.cause, ledger]).toEqual(["call /book is not settled by its steps", []])
    })
  )

  it.effect("keeps its signature", () =>
    Effect.gen(function* () {
      const { snapshot, trip } = stored("signed")
      const changed = { ...snapshot, runId: "other" }
      expect((yield* reasonOf(Fanout.resume(trip, changed, approve)))._tag).toBe("BadSignature")
      const next = yield* snapshotOf(Fanout.resume(trip, yield* Snapshot.decode(snapshot)))
      expect(next.signature).not.toBe(snapshot.signature)
      expect(yield* Fanout.resume(trip, next, approve)).toEqual(done)
    }).pipe(Effect.provideService(Snapshot.Key, Redacted.make("secret")))
  )

  it.effect("keeps what it has spent", () =>
    Effect.gen(function* () {
      const { snapshot, trip } = stored("budget")
      const again = yield* snapshotOf(Fanout.resume(trip, snapshot))
      const { budget } = yield* (yield* Fanout.startFrom(trip, again, approve)).report
      expect(budget).toEqual({ calls: { limit: 2, used: 2, reserved: 0 }, usd: { limit: 5, used: 4, reserved: 0 } })
    })
  )

  it.effect("says why an answer was not accepted, and asks again", () =>
    Effect.gen(function* () {
      const { room, snapshot } = stored("room")
      const reason = yield* reasonOf(Fanout.resume(room, snapshot, { answers: { "r/room?0": "attic" } }))
      expect(reason.refused.map(({ _tag }: any) => _tag)).toEqual(["MalformedAnswer"])
      const value = yield* Fanout.resume(room, reason.snapshot, { answers: { "r/room?0": 7 } })
      expect(value).toEqual({ book: "book done", room: 7 })
    })
  )

  it.effect.each([
    [7, [], 7],
    ["attic", ["r/room?0"], 8]
  ] as const)("asks a person only if the answer %j was not accepted", ([answer, expected, value]) =>
    Effect.gen(function* () {
      const { room, snapshot } = stored("room")
      const asked: Array<string> = []
      const person = Questions.answering(({ id }, answers) => (asked.push(id), answers.answer(id, 8)))
      const result = yield* Effect.provide(Fanout.resume(room, snapshot, { answers: { "r/room?0": answer } }), person)
      expect([asked, result.room]).toEqual([expected, value])
    })
  )

  it.effect("accepts no answer to a question that has expired", () =>
    Effect.gen(function* () {
      const { room, snapshot } = stored("room")
      yield* TestClock.adjust("2 hours")
      expect((yield* reasonOf(Fanout.resume(room, snapshot, { answers: { "r/room?0": 7 } })))._tag).toBe("Withdrawn")
    })
  )

  it.effect("continues in a session, which may refuse it without claiming it", () =>
    Effect.gen(function* () {
      const { ledger, snapshot, trip } = stored("trip")
      const spent = yield* Session.make({ budget: { cohorts: 0 } })
      expect((yield* reasonOf(spent.resume(trip, snapshot, approve)))._tag).toBe("BudgetExceeded")
      const session = yield* Session.make({ budget: { calls: 1 } })
      const again = yield* snapshotOf(session.resume(trip, snapshot))
      expect(yield* session.resume(trip, again, approve)).toEqual(done)
      expect([ledger, session.reports().map(({ runId }) => runId)]).toEqual([["pay"], ["r", "r"]])
    })
  )

  it.effect("is refused under Session.run", () =>
    Effect.gen(function* () {
      const { snapshot, trip } = stored("trip")
      const reason = yield* reasonOf(Session.run(Fanout.resume(trip, snapshot), { id: "s", log: Log.memory() }))
      expect(reason.message).toContain("resume it outside Session.run")
    })
  )
})

describe.each(["7669f81", "this release"])("child runs in a snapshot of %s", (release) => {
  const suspended = (name: "insideChild" | "afterChildWrite" | "afterChildRead") =>
    Effect.gen(function* () {
      const { ledger, snapshot, [name]: plan } = stored(name)
      const taken = release === "7669f81" ? snapshot : yield* snapshotOf(Fanout.run(plan, { runId: "r" }))
      ledger.length = 0
      return { ledger, plan, snapshot: taken }
    })

  it.effect.each([
    ["insideChild", "call /outer is suspended inside a child run"],
    ["afterChildWrite", "call /outer would repeat the effects of its child runs (r/outer/book#0)"]
  ] as const)("%s is refused before anything runs", ([name, why]) =>
    Effect.gen(function* () {
      const { ledger, plan, snapshot } = yield* suspended(name)
      expect(Snapshot.obstaclesOf(snapshot)[0]).toBe(why)
      const reason = yield* reasonOf(Fanout.resume(plan, snapshot))
      expect([reason._tag, reason.message, ledger]).toEqual(["BadSnapshot", expect.stringContaining(why), []])
    })
  )

  it.effect("run again if they have only read", () =>
    Effect.gen(function* () {
      const { plan, snapshot } = yield* suspended("afterChildRead")
      expect(yield* Fanout.resume(plan, snapshot, { answers: { "r/outer?0": 7 } })).toEqual({ outer: 7 })
    })
  )
})

describe("a snapshot of this release", () => {
  const writes = (ledger: Array<string>, name: string, approval: "always" | "never") =>
    Tool.make(name, {
      approval,
      parameters: Schema.Struct({ n: Schema.Number }),
      contract: Contract.make({ effect: "mutating", resource: "account" }),
      handler: ({ n }) => Effect.sync(() => ledger.push(`${name} ${n}`))
    })

  it.effect("appears in no JSON of its error, because it holds secrets", () =>
    Effect.gen(function* () {
      const reason = yield* reasonOf(Fanout.run(casesFor([]).trip))
      expect(JSON.stringify(reason)).not.toContain("snapshot")
      assert.strictEqual(reason.snapshot, reason.snapshot)
    })
  )

  it.effect.each([false, true])(
    "keeps an approver's edit, and the order on a resource (approveFirst: %j)",
    (approveFirst) =>
      Effect.gen(function* () {
        const ledger: Array<string> = []
        const [asks, free] = [writes(ledger, "asks", "always"), writes(ledger, "free", "never")]
        const plan = Plan.all({
          a: Plan.call(asks, { n: 1 }),
          b: Plan.call(asks, { n: 2 }),
          c: Plan.call(free, { n: 3 })
        })
        const first = yield* snapshotOf(Fanout.run(plan, { runId: "r", approveFirst }))
        const answers = { "r/b?approval": { approved: true, params: { n: 20 } } }
        const second = yield* snapshotOf(Fanout.resume(plan, first, { answers }))
        expect(ledger).toEqual([])
        yield* Fanout.resume(plan, second, { answers: { "r/a?approval": true } })
        expect(ledger).toEqual(["asks 1", "asks 20", "free 3"])
      })
  )

  it.effect("does not send a commit again that a probe has confirmed", () =>
    Effect.gen(function* () {
      let sent = 0
      const send = Effect.suspend(() => (sent++, Effect.fail("no answer")))
      const handler = Effect.andThen(
        Effect.ignore(Commit.run(send, { probe: () => Effect.succeed(true) })),
        Question.ask({ prompt: "Which room?", schema: Schema.Number })
      )
      const plan = Plan.effect(handler, Contract.make({ effect: "mutating", commit: "marked", repeat: "keyed" }))
      const snapshot = yield* snapshotOf(Fanout.run(plan, { runId: "r" }))
      expect([yield* Fanout.resume(plan, snapshot, { answers: { "r/?0": 7 } }), sent]).toEqual([7, 1])
    })
  )

  it.effect("is refused if a result is not JSON", () =>
    Effect.gen(function* () {
      const plan = Plan.all({ map: Plan.effect(Effect.succeed(new Map()), Contract.readOnly), trip: casesFor([]).trip })
      const reason = yield* reasonOf(Fanout.resume(plan, yield* snapshotOf(Fanout.run(plan))))
      expect(reason.message).toContain("call /map has a result that is not JSON")
    })
  )
})
