/**
 * Programs under `Session.run` that interrupt their own fan-outs, run several at once, or end while some of them wait for people.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const read = <A, E>(effect: Effect.Effect<A, E>) => Plan.effect(effect, Contract.readOnly)
const ask = Question.ask({ prompt: "Which room?", schema: Schema.Number })
const asks = Fanout.run(read(ask))
const works = (millis: number) => Fanout.run(read(Effect.as(Effect.sleep(millis), "done")))

/** Runs a program until only questions remain, answers the first one, and runs it again. */
const answered = <A, E>(program: Effect.Effect<A, E>) =>
  Effect.gen(function* () {
    const log = Log.memory()
    const run = Session.run(program, { id: "p", log })
    const suspended = yield* Effect.flip(run)
    assert(suspended instanceof Error && "questions" in suspended, String(suspended))
    assert.strictEqual(suspended.questions.length, 1)
    yield* Session.answer(log, "p", suspended.questions[0]!.id, 204)
    return yield* run
  })

describe("a stored program that interrupts its own fan-out", () => {
  it.live("gets the same result when it runs again", () =>
    Effect.gen(function* () {
      const endless = Fanout.run(read(Effect.never))
      const timesOut = Effect.map(Effect.timeoutOption(endless, 50), ({ _tag }) => _tag)
      const races = Effect.raceFirst(endless, works(10))
      const log = Log.memory()
      const run = Session.run(Effect.all([timesOut, races]), { id: "p", log })
      assert.deepStrictEqual(yield* run, ["None", "done"])
      assert.deepStrictEqual(yield* run, ["None", "done"])
    })
  )

  it.live("gets the same result in a handler that runs again for an answer", () =>
    Effect.gen(function* () {
      const timesOut = Effect.map(Effect.timeoutOption(Fanout.run(read(Effect.never)), 50), ({ _tag }) => _tag)
      const handler = Effect.orDie(Effect.all([timesOut, ask]))
      assert.deepStrictEqual(yield* answered(Fanout.run(read(handler))), ["None", 204])
    })
  )

  it.live("hears that it was stopped if somebody had interrupted the whole program", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const both = Effect.all([Fanout.run(read(Effect.never)), works(100)], { concurrency: 2 })
      const run = Session.run(Effect.ensuring(both, Effect.ignore(works(1))), { id: "p", log })
      yield* Effect.timeoutOption(run, 50)
      const error = yield* Effect.flip(run)
      assert(error._tag === "FanoutError")
      assert.strictEqual(error.reason._tag, "Stopped")
    })
  )
})

describe("a stored program inside another program", () => {
  const counted = () => {
    let runs = 0
    const work = Effect.delay(
      Effect.sync(() => ++runs),
      100
    )
    return Session.run(Fanout.run(Plan.effect(work, Contract.irreversible)), { id: "inner", log: Log.memory() })
  }

  it.live("has its own log in a handler: it does not run twice", () =>
    Effect.gen(function* () {
      const outer = Fanout.run(read(counted()))
      assert.deepStrictEqual([yield* outer, yield* outer], [1, 1])
    })
  )

  it.live("runs to its end before the program around it is suspended", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* answered(Effect.all([asks, counted()], { concurrency: 2 })), [204, 1])
      assert.deepStrictEqual(yield* answered(Effect.all([counted(), asks], { concurrency: 2 })), [1, 204])
    })
  )

  it.live("continues after its handler was suspended", () =>
    Effect.gen(function* () {
      const two = Session.run(Effect.all([works(10), works(100)]), { id: "inner", log: Log.memory() })
      const handler = Effect.orDie(Effect.all([ask, two], { concurrency: 2 }))
      assert.deepStrictEqual(yield* answered(Fanout.run(read(handler))), [204, ["done", "done"]])
    })
  )
})

describe("a scope that closes before somebody has the value of its fan-out", () => {
  it.live("undoes an atomic, and gives the value to nobody, however long the log takes", () =>
    Effect.gen(function* () {
      const did: Array<string> = []
      const got: Array<unknown> = []
      const memory = Log.memory()
      const slowly = (opened: Log.Opened) => ({ ...opened, flush: Effect.andThen(Effect.sleep(100), opened.flush) })
      const log: Log.Log = { ...memory, open: (id) => Effect.map(memory.open(id), slowly) }
      const act = (name: string) => Effect.sync(() => void did.push(name))
      const book = Plan.effect(act("book"), Contract.compensable({ compensate: () => act("undo") }))
      const plan = Plan.firstSuccess({ book: Plan.atomic(book), slow: read(Effect.uninterruptible(Effect.sleep(500))) })
      const program = Effect.gen(function* () {
        const { value } = yield* Fanout.start(plan)
        yield* Effect.forkDetach(Effect.map(value, (one) => got.push(one)))
        // the booking has been made, but is still being stored
        yield* Effect.promise(() => new Promise((resolve) => setTimeout(resolve, 150)))
      })
      yield* Session.run(Effect.andThen(Effect.scoped(program), Effect.sleep("1 second")), { id: "p", log })
      assert.deepStrictEqual([did, got], [["book", "undo"], []])
    })
  )
})

describe("a stored program is suspended when only questions remain", () => {
  const slow = Fanout.run(read(Effect.onExit(ask, () => Effect.sleep(100))))

  for (const [when, program] of [
    ["after a fan-out beside them has ended", Effect.all([works(100), asks], { concurrency: 2 })],
    ["and a fan-out beside them runs to its end first", Effect.all([asks, works(100)], { concurrency: 2 })],
    [
      "even if another fan-out begins while the first one is being suspended",
      Effect.all([slow, Effect.andThen(Effect.sleep(50), works(200))], { concurrency: 2 })
    ],
    ["in a region that cannot be interrupted", Effect.scoped(Effect.acquireRelease(asks, () => Effect.void))]
  ] as const)
    it.live(when, () =>
      Effect.gen(function* () {
        const result = yield* answered<unknown, unknown>(program)
        assert.include([result].flat(), 204)
      })
    )

  it.live("and its finalizers start nothing before it has ended", () =>
    Effect.gen(function* () {
      const did: Array<string> = []
      const release = Fanout.run(
        Plan.effect(
          Effect.sync(() => did.push("released")),
          Contract.irreversible
        )
      )
      const program = Effect.ensuring(
        Effect.tap(asks, () => Effect.sync(() => did.push("answered"))),
        Effect.ignore(release)
      )
      assert.strictEqual(yield* answered(program), 204)
      assert.deepStrictEqual(did, ["answered", "released"])
    })
  )
})
