/**
 * The laws check each of several runs that use one `runId`, unless the runs overlap.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Journal, Log, Plan, Question, Questions, Session } from "@toolscope/core"
import { Laws, Ledger, Zoo } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { check, fromFile, renumber } from "./material.ts"

const materialOf = (program: Effect.Effect<unknown, unknown>) =>
  Effect.gen(function* () {
    const [journal, ledger] = [Journal.memory(), Ledger.memory()]
    const fiber = yield* program.pipe(
      Effect.provideService(Journal.Current, journal),
      Effect.provideService(Ledger.Current, ledger),
      Effect.forkChild
    )
    yield* TestClock.adjust("1 minute")
    yield* Fiber.join(fiber)
    return fromFile({ journal: journal.events, ledger: ledger.records })
  })

const run = (plan: Plan.Plan<unknown, unknown>) => Effect.exit(Fanout.run(plan, { runId: "order", drain: 10 }))
const twice = (effect: Effect.Effect<unknown, unknown>) => Effect.andThen(effect, effect)
const inHandler = (effect: Effect.Effect<unknown, unknown>) => Plan.effect(effect, Contract.readOnly)
const stored = (program: Effect.Effect<unknown, unknown>) => Session.run(program, { id: "s", log: Log.memory() })
const reads = Plan.all({ look: Plan.call(Zoo.tools.reads, { after: "30 millis", then: "answer" }) })

const inPart = Effect.scoped(
  Effect.flatMap(Session.make(), (session) => session.once(Effect.asVoid(run(reads)), { success: Schema.Void }))
)
const programs = {
  "one after the other": () => twice(twice(run(reads))),
  "with child runs": () => twice(run(inHandler(twice(Fanout.run(reads))))),
  "inside a handler": () => Fanout.run(inHandler(twice(run(reads)))),
  "in a stored program": () => stored(twice(run(inHandler(Fanout.run(reads))))),
  "inside and outside a part": () => stored(Effect.andThen(Fanout.run(reads), twice(inPart)))
}

describe("runs that use one runId", () => {
  for (const [title, program] of Object.entries(programs)) {
    it.effect(`obey the laws ${title}`, () =>
      Effect.map(materialOf(program()), (material) => assert.deepStrictEqual(check(material).map(Laws.show), []))
    )

    it.effect(`are each checked ${title}`, () =>
      Effect.map(materialOf(program()), ({ journal, ledger }) => {
        const blamed = journal.flatMap((event) => {
          if (event.type !== "attempt.ended") return []
          const broken = fromFile({ journal: journal.filter((other) => other !== event), ledger })
          renumber(broken.journal)
          return [check(broken).find(({ law }) => law === "G1")?.run]
        })
        assert.notInclude(blamed, undefined)
        assert.include(blamed, "order[2]")
      })
    )
  }

  it.effect("obey the laws if their child runs were suspended and resumed", () =>
    Effect.gen(function* () {
      const asks = Fanout.run(inHandler(Question.ask({ prompt: "Continue?", schema: Schema.Boolean })))
      const log = Log.memory()
      const next = Session.run(Effect.provide(twice(run(inHandler(twice(asks)))), Questions.suspend), { id: "s", log })
      const untilDone: Effect.Effect<unknown, unknown> = Effect.catch(next, (error) =>
        Effect.gen(function* () {
          const open = (yield* Session.questions(log, "s")).find(({ state }) => state === "open")
          if (open === undefined) return yield* Effect.fail(error)
          yield* Session.answer(log, "s", open.id, true)
          yield* untilDone
        })
      )
      assert.deepStrictEqual(check(yield* materialOf(untilDone)).map(Laws.show), [])
      assert.deepStrictEqual(Laws.check(yield* Session.journal(log, "s")).map(Laws.show), [])
    })
  )

  const deaf = Plan.call(Zoo.tools.reads, { after: "1 second", then: "answer", deaf: true }, { timeout: 10 })
  const overlaps = {
    "both are open": Effect.all([run(reads), run(reads)], { concurrency: 2 }),
    "the first has left a call behind": twice(run(deaf))
  }
  for (const [title, program] of Object.entries(overlaps))
    it.effect(`cannot be checked if ${title}`, () =>
      Effect.map(materialOf(stored(program)), (material) =>
        assert.deepStrictEqual(
          check(material).map(({ law, message }) => `${law}: ${message}`),
          ["G11: two overlapping runs share an id, so the laws cannot check them: give each its own runId"]
        )
      )
    )
})
