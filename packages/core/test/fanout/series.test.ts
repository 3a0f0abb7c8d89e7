/**
 * Adjacent calls that differ only in their parameters share one compiled node. The sharing must not be observable.
 */
import { assert, it } from "@effect/vitest"
import { Fanout, Journal, Plan, Report, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { prng, reading } from "../support.ts"

const Params = Schema.Struct({ n: Schema.FiniteFromString })
const handler = ({ n }: { readonly n: number }) =>
  Effect.delay(n % 7 === 0 ? Effect.fail(`no ${n}`) : Effect.succeed(n), n % 5)
const options = { success: Schema.Number, failure: Schema.String, contract: reading, handler }
const encoding = Tool.make("encoding", { parameters: Params, ...options })
const oneWay = { "~standard": Schema.toStandardSchemaV1(Params)["~standard"] }
const standard = Tool.make("standard", { parameters: oneWay, ...options })

/** A call with its own options object never joins a series. */
const planOf = (seed: number, own: {} | undefined): Plan.Plan<unknown, string> => {
  const { int: below } = prng(seed)
  const make = (depth: number): Plan.Plan<unknown, string> => {
    if (depth === 3 || (depth > 0 && below(4) > 0)) {
      const n = below(100)
      return below(5) > 0 ? Plan.call(encoding, { n }, own) : Plan.call(standard, { n: `${n}` }, own)
    }
    const list = Array.from({ length: 1 + below(6) }, () => make(depth + 1))
    const children = below(2) === 0 ? list : Object.fromEntries(list.map((child, i) => [`c${i}`, child]))
    return [
      Plan.all(children),
      Plan.settled(Plan.all(children)),
      Plan.deadline(Plan.all(children), 3),
      Plan.quorum(1 + below(list.length), children),
      Plan.firstSuccess(children, { stagger: 1 })
    ][below(5)]!
  }
  return make(0)
}

const traceOf = (plan: Plan.Plan<unknown, string>) =>
  Effect.gen(function* () {
    const journal = Journal.memory()
    const started = Fanout.start(plan, { runId: "r", concurrency: 4 })
    const handle = yield* Effect.provideService(started, Journal.Current, journal)
    yield* TestClock.adjust("1 minute")
    return { report: Report.toJson(yield* handle.report), events: JSON.stringify(journal.events) }
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()))

it.effect("similar calls have the same report and journal as calls that are compiled one by one", () =>
  Effect.gen(function* () {
    for (let seed = 1; seed <= 100; seed++)
      assert.deepStrictEqual(yield* traceOf(planOf(seed, undefined)), yield* traceOf(planOf(seed, {})), `seed ${seed}`)
  })
)

it.effect("wrong parameters among similar calls are reported at their own call", () =>
  Effect.gen(function* () {
    const calls = [1, 2, NaN, 4, NaN].map((n) => Plan.call(encoding, { n }))
    const error = yield* Effect.flip(Fanout.run(Plan.all([Plan.all([]), ...calls])))
    const pointers = error._tag === "PlanError" ? error.faults.map(({ pointer }) => pointer) : []
    assert.deepStrictEqual(pointers, ["/plan/all/3/params/n", "/plan/all/5/params/n"])
  })
)
