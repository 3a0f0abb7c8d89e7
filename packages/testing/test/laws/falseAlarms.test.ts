/**
 * Correct runs that a law once rejected. Each test also checks that its run still has the event that caused the alarm.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Journal } from "@toolscope/core"
import { Laws, Simulation } from "@toolscope/testing"
import * as Effect from "effect/Effect"

const inside = (does: "fanout" | "session" | "letsGo", plan: object, more = {}) => ({
  call: "agent",
  params: { does, plan: { toolscope: 1, plan }, ...more }
})
const strict = { strict: true }

type Events = ReadonlyArray<Journal.Event>

const breaksNoLaw = ({ violations }: { readonly violations: ReadonlyArray<Laws.Violation> }) =>
  Effect.sync(() => assert.deepStrictEqual(violations.map(Laws.show), []))
const accepted = (scenario: object) => Effect.tap(Simulation.run(scenario as never), breaksNoLaw)
const acceptedSession = (scenario: object) => Effect.tap(Simulation.runSession(scenario as never), breaksNoLaw)

/** Tries schedules until one reaches the situation. A fixed seed loses it whenever the engine takes one step more. */
const acceptedWith = (scenario: { readonly schedule: object }, isReached: (events: Events) => boolean) =>
  Effect.gen(function* () {
    for (let seed = 0; seed < 300; seed++) {
      const run = yield* accepted({ ...scenario, schedule: { ...scenario.schedule, seed } })
      if (isReached(run.events)) return run
    }
    return assert.fail("no schedule reaches the situation")
  })

describe("a probe that finds the change of an earlier child run", () => {
  const gate = { after: 4000, then: "gate" }
  const sets = { call: "sets", params: { then: "beside", does: { ...gate, does: { then: "die" } }, next: gate } }
  const contract = {
    effect: "mutating",
    repeat: "natural",
    failure: "nothing",
    interruption: "never",
    probe: "custom",
    commit: "marked"
  }
  const scenario = {
    tools: { sets: { contract } },
    plan: { toolscope: 1, plan: { ...inside("fanout", inside("fanout", sets, strict), strict), retry: 2 } },
    questions: { when: "suspend", seed: 10 },
    schedule: { order: "any" }
  }
  const probed = acceptedWith(scenario, (events) =>
    events.some((event) => event.type === "effect.probed" && event.happened === "yes" && event.run === "session.1@2@1")
  )

  it.effect("tells the truth", () => probed)

  it.effect("lies if only a later child run has made that change", () =>
    Effect.gen(function* () {
      const { events, ledger } = yield* probed
      const records = ledger.records.filter(({ run, what }) => what !== "committed" || run !== "session.1@1@1")
      const violations = Laws.check(events, { ledger: records, laws: ["G6", "C1"] })
      assert.includeMembers(
        violations.filter(({ run }) => run === "session.1@2@1").map(({ law }) => law),
        ["G6", "C1"]
      )
    })
  )

  it.effect("lies if it denies that change", () =>
    Effect.gen(function* () {
      const { events, ledger } = yield* probed
      const denied = events.map((event) =>
        event.type === "effect.probed" && event.run === "session.1@2@1" ? { ...event, happened: "no" as const } : event
      )
      const violations = Laws.check(denied, { ledger: ledger.records, laws: ["C1"] })
      assert.include(violations.map(Laws.show).join(), "answered no")
    })
  )
})

it.effect("G6 does not credit a call with a change that its sibling made under the same key", () =>
  Effect.gen(function* () {
    const sets = (id: string, after: number) => ({ id, call: "sets", params: { after, then: "gate" } })
    const { events, ledger } = yield* accepted({
      tools: { sets: { contract: { effect: "mutating", commit: "marked" } } },
      plan: { toolscope: 1, plan: { all: [sets("a", 10), sets("b", 20)] } },
      schedule: { order: "any", seed: 1 }
    })
    const records = ledger.records.map((record) =>
      record.call === "/b" && record.what === "committed" ? { ...record, call: "/a" } : record
    )
    const violations = Laws.check(events, { ledger: records, laws: ["G6"] })
    assert.include(violations.map(Laws.show).join(), "b is reported as committed")
  })
)

it.effect("a call keeps the timeout of its last attempt if the permit queue has no room for the retry", () =>
  Effect.gen(function* () {
    const dies = { id: "a", call: "reads", params: { after: 10, then: "die" }, timeout: 10, retry: 2 }
    const slow = { call: "reads", params: { after: 60, then: "refuse" } }
    const plan = {
      toolscope: 1,
      plan: { quorum: 1, of: [dies, { id: "c", ...inside("fanout", slow, strict), retry: 1 }] }
    }
    const { events } = yield* acceptedSession({
      tools: { reads: { drives: "promise", contract: { effect: "none", resource: "disk" } } },
      session: { limits: { tools: { reads: 1 }, waiting: 0 } },
      planner: [{ when: { outcomes: 2 }, does: "replan", plan }],
      schedule: { order: "ranked", seed: 999988, yields: 5 }
    })
    assert.isTrue(events.some((event) => event.type === "attempt.refused" && event.attempt === 2))
  })
)

it.effect("a run may close while a child run of a call that it left behind holds the reservation for its plan", () =>
  Effect.gen(function* () {
    const child = inside("session", { call: "reads", params: { then: "answer" } }, { after: 20 })
    const all = [
      { ...child, id: "a", call: "acting" },
      { id: "b", call: "reads", params: { after: 20, then: "malformed" } }
    ]
    const plan = { toolscope: 1, plan: { all }, drain: 0, budget: { attempts: 4, costs: { usd: 2 } } }
    const { events } = yield* acceptedSession({
      tools: { reads: { contract: "readOnly" } },
      session: {},
      planner: [
        { when: { outcomes: 1 }, does: "fanout", plan },
        { when: { millis: 80 }, does: "cancel" }
      ],
      schedule: { order: "ranked", seed: 11, yields: 30, changes: 1 }
    })
    assert.strictEqual(events.find((event) => event.type === "fanout.closed")?.report.budget.attempts?.reserved, 1)
  })
)

it.effect("a run's report may count a left-behind attempt before the journal records its charge", () =>
  Effect.gen(function* () {
    const child = { ...inside("fanout", { call: "reads", params: { then: "answer" } }), call: "acting" }
    const plan = { toolscope: 1, plan: inside("letsGo", child), drain: 0, budget: { attempts: 9, wallClock: 148 } }
    const { events } = yield* acceptedSession({
      tools: { reads: { contract: "readOnly" } },
      session: {},
      planner: [
        { when: { millis: 40 }, does: "fanout", plan },
        { when: { outcomes: 3 }, does: "close" }
      ],
      schedule: { order: "any", seed: 50, yields: 5, changes: 4 }
    })
    const close = events.findIndex(
      (event) => event.type === "fanout.closed" && event.report.budget.attempts?.used === 2
    )
    assert.strictEqual(events[close + 1]?.type, "budget.settled")
  })
)

describe("a handler that was left behind at a suspension still has its session open", () => {
  const agent = { id: "a", ...inside("session", inside("fanout", { call: "approved", params: { then: "answer" } })) }
  const asks = { id: "b", call: "reads", params: { must: true, then: "ask" } }
  const scenario = {
    tools: { reads: { contract: "readOnly" }, approved: { contract: { effect: "none" }, approval: "always" } },
    plan: { toolscope: 1, plan: { quorum: 2, of: [agent, asks] }, drain: 0 },
    questions: { when: "suspend", seed: 16 },
    schedule: { order: "ranked", yields: 30 }
  }
  const openedTwice = acceptedWith(scenario, (events) => {
    const inner = events.filter(({ run, type }) => /^session\.(opened|closed)$/.test(type) && run !== "session")
    return inner.map(({ type }) => type).join() === "session.opened,session.opened,session.closed,session.closed"
  })

  it.effect("so the next attempt may open that session a second time", () => openedTwice)

  it.effect("but G11 rejects the second opening if the handler was not left behind, or if another call opens it", () =>
    Effect.gen(function* () {
      const { events } = yield* openedTwice
      const notLeft = events.filter(({ run, type }) => type !== "attempt.leftBehind" || run !== "session.1")
      const byAnother = events.map((event) =>
        event.type === "session.opened" && event.inside?.attempt === 2
          ? { ...event, inside: { ...event.inside, call: "/b" } }
          : event
      )
      for (const wrong of [notLeft, byAnother]) {
        const violations = Laws.check(wrong, { laws: ["G11"] })
        assert.include(violations.map(Laws.show).join(), "two sessions have the same id")
      }
    })
  )
})
