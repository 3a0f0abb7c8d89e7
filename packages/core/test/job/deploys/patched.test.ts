/**
 * `Session.patched` gives a job the old path only if it has run past that point, and the same path in every replay.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { act, finish, inSession, read, runOnce } from "../replays.ts"

type Work = Effect.Effect<any, any>
const approve = (prompt: string) => Question.ask({ prompt, schema: Schema.String })

/** The places where code can ask for a patch. `act` and `ask` are the ways to write and to wait there. */
const makeOwners = (done: Array<string>) => {
  const byRuns = {
    act: (name: string): Work => Fanout.run(act(done, name)),
    ask: (prompt: string): Work => Fanout.run(read(approve(prompt)))
  }
  const marked = Contract.make({ effect: "additive", commit: "marked" })
  return {
    "a job": { ...byRuns, around: (work: Work): Work => work },
    "a part": { ...byRuns, around: (work: Work): Work => inSession(({ once }) => once(work, { success: Schema.Any })) },
    "a handler": {
      act: (name: string): Work => Commit.run(Effect.sync(() => done.push(name))),
      ask: approve,
      around: (work: Work): Work => Fanout.run(Plan.effect(work, marked))
    }
  }
}

describe.each(["a job", "a part", "a handler"] as const)("in %s", (owner) => {
  const start = () => {
    const done: Array<string> = []
    const { act, around, ask } = makeOwners(done)[owner]
    const version = (insure: Work) => around(Effect.all([ask("pay?"), act("pay"), insure, ask("ship?"), act("ship")]))
    const log = Log.memory()
    const runToShip = Effect.fn(function* (job: Work) {
      yield* runOnce(job, log)
      yield* Session.answer(log, "s", (yield* Session.questions(log, "s"))[0]!.id, "yes")
      assert.strictEqual(yield* runOnce(job, log), "Suspended")
    })
    const patched = version(Effect.when(act("insure"), Session.patched("insure")))
    return { done, log, runToShip, old: version(Effect.void), patched, cleaned: version(act("insure")) }
  }

  it.effect("code that has passed the patch keeps the old path", () =>
    Effect.gen(function* () {
      const { done, log, old, patched, runToShip } = start()
      yield* runToShip(old)
      yield* Effect.replicateEffect(finish(patched, log), 2)
      assert.deepStrictEqual(done, ["pay", "ship"])
    })
  )

  it.effect("code that waits before the patch takes the new path", () =>
    Effect.gen(function* () {
      const { done, log, old, patched } = start()
      yield* runOnce(old, log)
      yield* Effect.replicateEffect(finish(patched, log), 2)
      assert.deepStrictEqual(done, ["pay", "insure", "ship"])
    })
  )

  it.effect("a later deploy may drop the question", () =>
    Effect.gen(function* () {
      const { cleaned, done, log, patched, runToShip } = start()
      yield* runToShip(patched)
      yield* finish(cleaned, log)
      assert.deepStrictEqual(done, ["pay", "insure", "ship"])
    })
  )
})

const step = Session.step("step", Effect.void, { success: Schema.Void })

it.effect("a job that has ended keeps the old path at its end, and stores nothing", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    yield* finish(step, log)
    const before = yield* log.read("s")
    assert.isFalse(yield* finish(Effect.andThen(step, Session.patched("mail")), log))
    assert.deepStrictEqual(yield* log.read("s"), before)
  })
)

it.effect("a loop keeps its answer after the replay has caught up, and a nested job has its own", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    yield* Effect.exit(runOnce(Effect.andThen(step, Effect.die("a bug")), log))
    const round = Effect.tap(Session.patched("fee"), step)
    const job = Effect.all([round, round, Session.run(round, { id: "inner", log })])
    for (const time of ["first", "second"]) assert.deepStrictEqual(yield* finish(job, log), [false, false, true], time)
  })
)

it.effect("a bookmark does not change the answer of the code that it skips", () =>
  Effect.gen(function* () {
    const [log, key] = [Log.memory(), Symbol("answers")]
    const job = (question: Effect.Effect<boolean>) =>
      inSession(
        Effect.fnUntraced(function* (session: Session.Session) {
          const bookmark = yield* session.bookmark<ReadonlyArray<boolean>>(key)
          let answers = bookmark.value ?? []
          while ((yield* session.receive).length > 0) {
            const sofar = (answers = [...answers, yield* question])
            yield* session.once(Effect.void, { success: Schema.Void })
            bookmark.move(() => sofar)
          }
          return answers
        })
      )
    const send = (question: Effect.Effect<boolean>, to = log) =>
      Effect.andThen(Session.send(log, "s", "hello"), finish(job(question), to))
    yield* send(Effect.succeed(false))
    yield* send(Session.patched("greet"))
    assert.deepStrictEqual(yield* send(Session.patched("greet")), [false, false, false])
    // another log object has no bookmark
    assert.deepStrictEqual(yield* send(Session.patched("greet"), { ...log }), [false, false, false, false])
  })
)

it.effect("code outside a job takes the new path, and an empty name dies", () =>
  Effect.gen(function* () {
    assert.isTrue(yield* Session.patched("insure"))
    assert.include(String(yield* Effect.catchDefect(Session.patched(""), Effect.succeed)), "non-empty")
  })
)
