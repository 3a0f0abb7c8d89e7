/**
 * Honest runs with questions. Other files change their journals so that they break laws.
 */
import { Contract, Fanout, Journal, Log, Plan, Quarantine, Questions, Session, SessionError } from "@toolscope/core"
import * as Ledger from "@toolscope/testing/Ledger"
import * as Zoo from "@toolscope/testing/Zoo"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { plain } from "../plain.ts"

const reads = (behaviour: Zoo.Script) => Plan.call(Zoo.tools.reads, behaviour)
const gated = Zoo.tool("gated", Contract.readOnly, { approval: "always" })
const marks = Zoo.tool("marks", Contract.make({ effect: "additive", commit: "marked", repeat: "never" }))
const agent = Zoo.agent("agent", Contract.readOnly, { tools: [Zoo.tools.reads, gated] })

const observe = (program: Effect.Effect<unknown, unknown>) =>
  Effect.gen(function* () {
    const journal = Journal.memory()
    const ledger = Ledger.memory()
    const fiber = yield* Effect.forkChild(
      Effect.exit(program).pipe(
        Effect.provideService(Journal.Current, journal),
        Effect.provideService(Ledger.Current, ledger),
        Effect.provideService(Quarantine.Current, Quarantine.make())
      )
    )
    yield* TestClock.adjust("1 minute")
    yield* Fiber.join(fiber)
    return plain({ journal: journal.events, ledger: ledger.records })
  })

/**
 * Questions that are answered, denied, expired, and withdrawn by a stop or by their asker. Approvals that are given or denied. Questions in a
 * child run.
 */
const asks = () => {
  const answering = Questions.answering(({ call, id }, { answer, deny }) => {
    if (call.includes("patient") || call.includes("stopped")) return Effect.void
    if (call.includes("no")) return Effect.delay(deny(id, { by: "Ada", reason: "rather not" }), 20)
    return Effect.delay(answer(id, id.endsWith("?approval") ? true : 7, { by: "Ada" }), 20)
  })
  const inner = { toolscope: 1, plan: { all: [{ id: "x", call: "reads", params: { then: "ask" } }] } }
  const plan = Plan.settled(
    Plan.all({
      room: Plan.settled(reads({ then: "ask", times: 2 })),
      no: Plan.settled(reads({ then: "ask", must: true })),
      patient: Plan.settled(reads({ then: "ask", expires: 30 })),
      gated: Plan.settled(Plan.call(gated, { after: 10, then: "answer" })),
      noGated: Plan.settled(Plan.call(gated, { then: "answer" })),
      inside: Plan.settled(Plan.call(agent, { does: "fanout", plan: inner }, { timeout: 5_000 })),
      stopped: Plan.settled(Plan.deadline(Plan.all({ a: reads({ then: "ask" }), b: reads({ then: "never" }) }), 50))
    })
  )
  return observe(Effect.provide(Fanout.run(plan, { runId: "r", concurrency: 20 }), answering))
}

/** A stored session that is suspended three times, commits before and after questions, and is resumed with some of the answers. */
const resumes = () => {
  const inner = {
    toolscope: 1,
    plan: {
      all: [
        { id: "x", call: "gated", params: { then: "ask" } },
        { id: "y", call: "reads", params: { then: "answer" } }
      ]
    }
  }
  const plan = Plan.all({
    order: Plan.call(marks, { then: "gate", next: { then: "ask", next: { then: "gate", next: { then: "ask" } } } }),
    price: reads({ then: "answer" }),
    inside: Plan.call(agent, { does: "fanout", plan: inner }),
    gated: Plan.call(gated, { then: "answer" })
  })
  const log = Log.memory()
  const once = Session.run(Fanout.run(plan, { runId: "r", concurrency: 2 }), { id: "s", log })
  const after = (rounds: ReadonlyArray<{ readonly [id: string]: Schema.Json }>): Effect.Effect<unknown, unknown> =>
    Effect.catch(once, (error) => {
      const [answers, ...rest] = rounds
      if (!(error instanceof SessionError.Suspended) || answers === undefined) return Effect.fail(error)
      const answered = Effect.forEach(Object.entries(answers), ([id, answer]) =>
        Session.answer(log, "s", id, answer, { by: "Ada" })
      )
      return Effect.andThen(Effect.delay(answered, 1_000), after(rest))
    })
  return observe(
    after([
      { "r/order?0": 1, "r/inside/x?approval": true },
      { "r/inside/x?0": 2 },
      { "r/order?1": 3, "r/gated?approval": true }
    ])
  )
}

/** A session that is suspended and never resumed. */
const waits = () =>
  observe(
    Fanout.run(
      Plan.all({
        a: reads({ then: "ask" }),
        b: reads({ after: 10, then: "answer" }),
        c: Plan.call(gated, { then: "answer" })
      }),
      {
        runId: "r"
      }
    )
  )

/** A stored session in which a handler ignores its cancel signal, is left behind at the suspension, and ends after the resume. */
const forgets = () => {
  const log = Log.memory()
  const asks = reads({ then: "ask", onStop: { after: 5_000, then: "end" }, next: { after: 9_000, then: "answer" } })
  const once = Session.run(Fanout.run(Plan.all({ a: asks }), { runId: "r" }), { id: "s", log })
  return observe(
    Effect.gen(function* () {
      yield* Effect.flip(once)
      yield* Session.answer(log, "s", "r/a?0", 1)
      yield* once
    })
  )
}

/** The same in a planner's session, which closes nevertheless. */
const planned = () =>
  observe(Effect.scoped(Effect.flatMap(Session.make({ id: "s" }), (session) => session.fanout(reads({ then: "ask" })))))

/** A stored program with a refused plan, followed by two fan-outs at the same time. */
const together = () => {
  const slow = (id: string) => Fanout.run(Plan.all({ [id]: reads({ after: 10, then: "answer" }) }))
  const refused = Effect.flip(Fanout.run(Plan.quorum(2, { a: reads({ then: "answer" }) })))
  const both = Effect.all([slow("a"), slow("b")], { concurrency: 2 })
  return observe(Session.run(Effect.andThen(refused, both), { id: "s", log: Log.memory() }))
}

/** A run is suspended after two calls have ended whose effects may still be undone. */
const provisional = () => {
  const plan = Plan.atomic(
    Plan.all({
      booked: Plan.call(Zoo.tools.undoable, { then: "commit" }),
      died: Plan.settled(Plan.call(Zoo.tools.undoable, { then: "die" })),
      asks: reads({ then: "ask" })
    })
  )
  return observe(Fanout.run(plan, { runId: "r" }))
}

export const questionBases = { provisional, asks, resumes, waits, forgets, planned, together }
