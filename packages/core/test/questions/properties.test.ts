/**
 * Asking people loses nothing. Answers random plans in every order and every subset, in one process or in several.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Questions, type Report } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { scaled } from "../../../../scripts/vitest/effort.ts"
import { inSession, reply, suspendedBy } from "./stored.ts"

/** Seeded random numbers between 0 and 1 (mulberry32). */
const numbers = (seed: number) => {
  let a = seed >>> 0
  return () => {
    a = (a + 0x6d2b79f5) >>> 0
    let t = a
    t = Math.imul(t ^ (t >>> 15), t | 1)
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61)
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296
  }
}

const marked = Contract.make({ effect: "additive", commit: "marked", repeat: "never" })

/** Counts the effects of the calls. */
class World {
  readonly plain = new Map<string, number>()
  readonly committed = new Map<string, number>()
  readonly approved = new Map<string, number>()
  count(map: Map<string, number>, name: string): void {
    map.set(name, (map.get(name) ?? 0) + 1)
  }
}

type Random = () => number

/** A call that asks questions and commits between them, or one that is quick, slow or fails. */
const callOf = (random: Random, world: World, name: string): Plan.Plan<unknown, unknown> => {
  const kind = random()
  if (kind < 0.5) {
    const asks = 1 + Math.floor(random() * 2)
    const commits = Math.floor(random() * (asks + 1))
    const handler = Effect.gen(function* () {
      let sum = 0
      for (let i = 0; i < asks; i++) {
        if (i < commits) {
          yield* Commit.run((key) =>
            Effect.sync(() => {
              world.count(world.committed, key)
              return i
            })
          )
        }
        sum += yield* Question.ask({ prompt: `${name} ${i}`, schema: Schema.Number })
      }
      return sum
    })
    return Plan.effect(handler, marked)
  }
  const millis = Math.floor(random() * 3) * 10
  const fails = random() < 0.15
  const acts = Effect.suspend(() => {
    world.count(world.plain, name)
    const end = fails ? Effect.fail(name) : Effect.succeed(name)
    return millis === 0 ? end : Effect.delay(end, millis)
  })
  return Plan.effect(acts, Contract.readOnly)
}

/** With quorums, the order of the answers decides who is counted, so we compare only the effects. */
const planOf = (random: Random, world: World, quorums: boolean, depth = 2, name = "c"): Plan.Plan<unknown, unknown> => {
  if (depth === 0 || random() < 0.2) return callOf(random, world, name)
  const size = 1 + Math.floor(random() * 3)
  const children = Array.from({ length: size }, (_, i) => planOf(random, world, quorums, depth - 1, `${name}${i}`))
  const kind = random()
  if (kind < 0.4) return Plan.all(children)
  if (kind < 0.6) return Plan.settled(Plan.all(children.map((child) => Plan.settled(child))))
  if (kind < 0.8 && quorums) return Plan.quorum(1 + Math.floor(random() * size), children)
  return Plan.deadline(Plan.all(children), "1 minute")
}

/** The right answer to a question, derived from its id. */
const answerTo = (id: string): number => Array.from(id).reduce((sum, c) => (sum * 31 + c.charCodeAt(0)) % 1000, 7)

/** Runs a plan. Returns the report, or the remaining questions. */
const settle = <A, E>(plan: Plan.Plan<A, E>, log: Log.Log) =>
  Effect.gen(function* () {
    const run = Effect.scoped(Effect.flatMap(Fanout.start(plan, { runId: "r" }), ({ report }) => report))
    const fiber = yield* Effect.forkChild(Effect.result(inSession(log, Effect.provide(run, Questions.suspend))))
    for (let i = 0; i < 12; i++) yield* TestClock.adjust(10)
    return yield* Fiber.join(fiber)
  })

/** The report without times and attempts, because each resume adds an attempt to a handler that asks. */
const essence = (report: Report.Report) =>
  report.calls.map(({ effects, id, outcome, used, verdict }) => ({ id, tag: outcome._tag, used, verdict, effects }))

/** Answers everything at once, in one process. */
const reference = (seed: number) =>
  Effect.gen(function* () {
    const world = new World()
    const plan = planOf(numbers(seed), world, seed % 2 === 0)
    const layer = Questions.answering(({ id }, { answer }) => Effect.delay(answer(id, answerTo(id)), 100))
    const handle = yield* Fanout.start(plan, { runId: "r" }).pipe(Effect.provide(layer))
    for (let i = 0; i < 60; i++) yield* TestClock.adjust(10)
    return { report: yield* handle.report, world }
  }).pipe(Effect.scoped)

/** Suspends and resumes the run from the log, with some of the answers and some invalid ones. */
const elsewhere = (seed: number) =>
  Effect.gen(function* () {
    const random = numbers(seed * 7919 + 1)
    const world = new World()
    const plan = planOf(numbers(seed), world, seed % 2 === 0)
    const log = Log.memory()
    const answered = new Set<string>()
    for (let rounds = 0; ; rounds++) {
      assert.isBelow(rounds, 60)
      const result = yield* settle(plan, log)
      if (result._tag === "Success") return { world, rounds, report: result.success }
      const { questions } = suspendedBy(result.failure)
      for (const { id } of questions) assert.isFalse(answered.has(id), `${id} is asked again`)
      const answers: Record<string, unknown> = {}
      for (const { id } of questions) {
        const luck = random()
        if (luck < 0.5 || rounds > 20) {
          answers[id] = answerTo(id)
          answered.add(id)
        } else if (luck < 0.6) answers[id] = "no number"
      }
      yield* reply(log, { answers })
    }
  })

describe("a plan whose calls ask questions", () => {
  it.effect(
    "returns the same whether it is answered at once or over several resumes; nothing runs twice, no answer is lost",
    () =>
      Effect.gen(function* () {
        let suspended = 0
        for (let seed = 1; seed <= scaled(150); seed++) {
          const right = yield* reference(seed)
          const other = yield* elsewhere(seed)
          if (other.rounds > 0) suspended++
          assert.strictEqual(other.report.status, right.report.status, `seed ${seed}`)
          if (seed % 2 === 1) {
            assert.deepStrictEqual(essence(other.report), essence(right.report), `seed ${seed}`)
            assert.deepStrictEqual([...other.world.committed].sort(), [...right.world.committed].sort(), `seed ${seed}`)
          }
          for (const [what, times] of other.world.committed) assert.strictEqual(times, 1, `seed ${seed}: ${what}`)
          for (const [what, times] of other.world.plain) assert.strictEqual(times, 1, `seed ${seed}: ${what}`)
        }
        assert.isAbove(suspended, scaled(60))
      })
  )
})
