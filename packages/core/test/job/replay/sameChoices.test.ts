/**
 * A replay draws the numbers of the first run, and gives no item the stored result of another. Jobs of 0.12 keep their rules.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import { wrapLog } from "../process.ts"
import { ask, finish, inSession, read } from "../replays.ts"
import { io, makeShop } from "../shop.ts"

/** A log whose sessions have begun under the rules of 0.12. */
const logOfRules2 = (): Log.Log =>
  wrapLog(Log.memory(), ({ ticks }) => ({
    ticks: ticks.map((tick, i) => (i === 0 ? { ...(tick as object), rules: 2 } : tick))
  }))
const begin = Session.step("begin", Effect.void, { success: Schema.Void })

describe("Random", () => {
  const success = Schema.Number

  it.effect("gives the same numbers again, although a replay skips steps, parts, handlers and nested jobs", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const draws = Effect.all([
        Random.next,
        Session.step("roll", Random.next, { success }),
        Random.next,
        inSession((session) => session.once(Random.next, { success })),
        Fanout.run(read(Random.next)),
        Session.run(Effect.andThen(begin, Random.next), { id: "inner", log }),
        Random.next
      ])
      const job = Session.run(draws, { id: "s", log })
      const first = yield* job
      assert.deepStrictEqual(yield* job, first)
      assert.strictEqual(new Set(first).size, first.length)
    })
  )

  it.effect("gives the same numbers to a job that has no call of its own", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const job = Session.run(Effect.tap(Random.next, Session.run(begin, { id: "inner", log })), { id: "s", log })
      assert.strictEqual(yield* job, yield* job)
    })
  )

  it.effect("gives a handler the same numbers after its commit", () =>
    Effect.gen(function* () {
      const seen: Array<ReadonlyArray<number>> = []
      const draws = Effect.all([Random.next, Commit.run(Random.next), Random.next])
      const handler = Effect.andThen(
        Effect.map(draws, (numbers) => seen.push(numbers)),
        Question.ask({ prompt: "Go?", schema: Schema.String })
      )
      yield* finish(Fanout.run(Plan.effect(handler, Contract.make({ effect: "additive", commit: "marked" }))))
      assert.deepStrictEqual(seen[1], seen[0])
      assert.strictEqual(new Set(seen[0]).size, 3)
    })
  )

  it.effect("differs between retries, and between jobs with one id", () =>
    Effect.gen(function* () {
      const seen = new Set<number>()
      const draw = Effect.map(Random.next, (number) => seen.add(number))
      const retried = Plan.effect(Effect.andThen(draw, Effect.fail("no")), Contract.readOnly, { retry: 1 })
      const job = Effect.andThen(draw, Fanout.run(retried))
      for (const log of [Log.memory(), Log.memory()]) yield* finish(job, log)
      assert.strictEqual(seen.size, 6)
    })
  )

  it.effect("cannot be computed from the salt, which every idempotency key shows", () =>
    Effect.gen(function* () {
      const job = (log: Log.Log) => Session.run(Effect.andThen(begin, Random.next), { id: "s", log })
      const drawWithSalt = Effect.gen(function* () {
        const log = wrapLog(Log.memory(), ({ ticks }) => ({
          ticks: ticks.map((tick, i) => (i === 0 ? { ...(tick as object), salt: "_known" } : tick))
        }))
        return yield* Effect.andThen(job(log), job(log))
      })
      assert.notStrictEqual(yield* drawWithSalt, yield* drawWithSalt)
    })
  )

  it.effect("stays the application's own under withSeed", () =>
    Effect.gen(function* () {
      const job = () => Random.withSeed(Session.run(Random.next, { id: "s", log: Log.memory() }), 7)
      assert.strictEqual(yield* job(), yield* job())
    })
  )

  it.effect("is not seeded in a job of 0.12", () =>
    Effect.gen(function* () {
      const job = Session.run(Effect.andThen(begin, Random.next), { id: "s", log: logOfRules2() })
      yield* job
      assert.notStrictEqual(yield* job, yield* job)
    })
  )
})

describe("steps", () => {
  const drafts = (nameOf: (item: string) => string, concurrency: number) =>
    Effect.forEach(["Ada", "Bob"], (item) => Session.step(nameOf(item), io(10), { success: Schema.Void }), {
      concurrency
    })

  it.each([
    ["a job", (work: Effect.Effect<unknown>): Effect.Effect<unknown, unknown> => work],
    ["a handler", (work: Effect.Effect<unknown>) => Fanout.run(read(work))],
    ["a part", (work: Effect.Effect<any>) => inSession((session) => session.once(work, { success: Schema.Any }))]
  ])("with one name may not overlap in %s", async (_, around) => {
    const { done, inProcess, write } = makeShop()
    const job = Effect.andThen(around(drafts(() => "draft", 2)), write("mail"))
    for (const time of ["first", "second"])
      assert.include((await inProcess(Session.resumable(job, "job"))).error.message, 'steps named "draft"', time)
    assert.isEmpty(done)
  })

  it.each([
    ["one name in sequence", () => "draft", 1],
    ["their own names", (item: string) => `draft ${item}`, 2]
  ])("with %s run", async (_, nameOf, concurrency) => {
    const { value, warnings } = await makeShop().inProcess(Session.resumable(drafts(nameOf, concurrency), "job"))
    assert.deepStrictEqual([value, warnings], [[undefined, undefined], []])
  })

  it("with one name may overlap in a job of 0.12", async () => {
    const { inProcess, kill } = makeShop(logOfRules2())
    await inProcess(Session.resumable(Effect.andThen(begin, kill), "job"))
    const overlapping = drafts(() => "draft", 2)
    const { value } = await inProcess(Session.resumable(Effect.andThen(begin, overlapping), "job"))
    assert.deepStrictEqual(value, [undefined, undefined])
  })
})

describe("parts", () => {
  /** Refunds the first row, is killed, and continues with `rows`. */
  const continueWith = async (rows: ReadonlyArray<string>, isNamed: boolean, log?: Log.Log) => {
    const { done, inProcess, kill, write } = makeShop(log)
    const refund = (rows: ReadonlyArray<string>, end: Effect.Effect<void>, isNamed: boolean) =>
      inSession((session) =>
        Effect.forEach(rows, (name) =>
          Effect.tap(session.once(write(name), { success: Schema.String, ...(isNamed && { name }) }), end)
        )
      ).pipe(Session.resumable("refunds"))
    await inProcess(refund(["Ada", "Bob"], kill, isNamed))
    const { error } = await inProcess(refund(rows, Effect.void, isNamed))
    return { done, error, runAgain: (rows: ReadonlyArray<string>) => inProcess(refund(rows, Effect.void, true)) }
  }

  it.each([true, false])("in another order diverge before any write, with names: %s", async (isNamed) => {
    const { done, error, runAgain } = await continueWith(["Bob", "Ada"], isNamed)
    assert.deepStrictEqual([error._tag, done], ["Diverged", ["Ada"]])
    assert.include(error.message, isNamed ? 'was "Ada", and is now "Bob"' : "pass each session.once a name")
    await runAgain(["Ada", "Bob"])
    assert.deepStrictEqual(done, ["Ada", "Bob"])
  })

  it.each([true, false])("in the same order continue, with names: %s", async (isNamed) => {
    assert.deepStrictEqual((await continueWith(["Ada", "Bob"], isNamed)).done, ["Ada", "Bob"])
  })

  it("may repeat a write if they have names, or in a job of 0.12", async () => {
    assert.deepStrictEqual((await continueWith(["Ada", "Ada"], true)).done, ["Ada", "Ada"])
    assert.deepStrictEqual((await continueWith(["Ada", "Ada"], false, logOfRules2())).done, ["Ada", "Ada"])
  })

  it.effect("without a name may repeat a read", () =>
    Effect.gen(function* () {
      const part = (session: Session.Session) => session.once(Fanout.run(ask("Go?")), { success: Schema.String })
      assert.deepStrictEqual(yield* finish(inSession((session) => Effect.replicateEffect(part(session), 2))), [
        "Go?",
        "Go?"
      ])
    })
  )
})
