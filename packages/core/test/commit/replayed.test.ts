/**
 * A handler that asks a question and continues in another process runs again from the top. Its earlier commits are not repeated unless the
 * contract allows that.
 */
import { assert, describe, it } from "@effect/vitest"
import { CallError, Commit, Contract, Fanout, FanoutError, Journal, Plan, Question } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { type Paused, resume as continued, suspend } from "../questions/stored.ts"
import { withoutLateRequests } from "../lateRequests.ts"

const acting = (fields: Partial<Contract.Acting> = {}) =>
  Contract.make({ effect: "additive", commit: "marked", ...fields })
const room = Question.ask({ prompt: "Which room?", schema: Schema.Number })

/** Answers the only question. Returns how the run ends, and the events about its effects after that. */
const resume = <A, E>(plan: Plan.Plan<A, E>, paused: Paused, answer = 7) => {
  const journal = Journal.memory()
  const id = paused.questions[0]!.id
  return Effect.map(Effect.exit(continued(plan, paused, { answers: { [id]: answer } })), (exit) => {
    const { events } = journal
    return { exit, told: events.map(({ type }) => type).filter((type) => type.startsWith("effect.")) }
  }).pipe(Effect.provideService(Journal.Current, journal))
}

const errorOf = (exit: Exit.Exit<unknown, unknown>) => {
  assert(Exit.isFailure(exit))
  const error = Cause.squash(exit.cause)
  assert(error instanceof FanoutError.FanoutError)
  return error
}

describe("after a resume, a commit that is known to have happened", () => {
  it.effect("does not run again: the handler gets the earlier answer, and the journal records no second commit", () =>
    Effect.gen(function* () {
      const keys: Array<string> = []
      const commit = Commit.run((key) => Effect.sync(() => keys.push(key)))
      const handler = Effect.gen(function* () {
        const first = yield* commit
        yield* room
        return [first, yield* commit]
      })
      const plan = Plan.effect(handler, acting({ repeat: "keyed" }))
      const { exit, told } = yield* resume(plan, yield* suspend(plan))
      assert.deepStrictEqual(exit, Exit.succeed([1, 2]))
      assert.deepStrictEqual(keys, ["r/#0", "r/#1"])
      assert.deepStrictEqual(told, ["effect.intended", "effect.committed"])
    })
  )

  it.effect("does not run again even if its answer is unknown", () =>
    Effect.gen(function* () {
      let runs = 0
      const commit = Commit.run(
        Effect.andThen(
          Effect.sync(() => ++runs),
          Effect.fail("no answer")
        ),
        { probe: () => Effect.succeed(true) }
      )
      const plan = Plan.effect(
        Effect.andThen(Effect.exit(commit), room).pipe(Effect.andThen(Effect.succeed("done"))),
        acting({ repeat: "keyed" })
      )
      const { exit } = yield* resume(plan, yield* suspend(plan))
      assert.deepStrictEqual(exit, Exit.succeed("done"))
      assert.strictEqual(runs, 1)
    })
  )

  it.effect("is undone once, with its key and its answer, if its atomic fails later", () =>
    Effect.gen(function* () {
      const told: Array<unknown> = []
      const compensate = ({ key, value }: Contract.Done) => Effect.sync(() => told.push({ key, value }))
      const handler = Effect.gen(function* () {
        yield* Commit.run(Effect.succeed("first"))
        if ((yield* room) === 0) return yield* Effect.fail("full")
      })
      const plan = Plan.atomic(Plan.effect(handler, acting({ compensate })))
      const { exit, told: events } = yield* resume(plan, yield* suspend(plan), 0)
      assert.deepStrictEqual(told, [{ key: "r/#0", value: Option.some("first") }])
      assert.deepStrictEqual(events, ["effect.compensating", "effect.compensated"])
      assert.deepStrictEqual(errorOf(exit).report.calls[0]!.effects, [{ key: "r/#0", state: "compensated" }])
    })
  )

  it.effect("stays in the report if the handler does not reach it again", () =>
    Effect.gen(function* () {
      let isAgain = false
      const handler = Effect.gen(function* () {
        if (!isAgain) yield* Commit.run(Effect.void)
        isAgain = true
        yield* room
        return yield* Effect.fail("other way")
      })
      const plan = Plan.effect(handler, acting())
      const fiber = yield* Effect.forkChild(resume(plan, yield* suspend(plan)))
      // the answer waits a while for the missing commit
      yield* TestClock.adjust("1 minute")
      const { exit } = yield* Fiber.join(fiber)
      assert.deepStrictEqual(errorOf(exit).report.calls[0]!.effects, [{ key: "r/#0", state: "committed" }])
    })
  )

  it.effect(
    "runs again in a further attempt if the contract permits it, and stays committed even if that attempt fails",
    () =>
      Effect.gen(function* () {
        const ends: Array<Effect.Effect<string, string>> = [Effect.succeed("first"), Effect.fail("no")]
        let runs = 0
        const handler = Effect.gen(function* () {
          const answer = yield* Commit.run(Effect.suspend(() => ends[runs++]!))
          yield* room
          return yield* Effect.fail(answer)
        })
        const contract = acting({ repeat: "keyed", failure: "nothing" })
        const plan = Plan.effect(handler, contract, { retry: 1 })
        const paused = yield* suspend(plan)
        const fiber = yield* Effect.forkChild(resume(plan, paused))
        yield* TestClock.adjust("1 minute")
        const { exit } = yield* Fiber.join(fiber)
        const [call] = errorOf(exit).report.calls
        assert.strictEqual(runs, 2)
        assert.deepStrictEqual(call!.effects, [{ key: "r/#0", state: "committed" }])
      })
  )
})

describe("the undo of a commit made before a suspension", () => {
  /** One call has committed. Another one asks, and fails if the answer is 0. */
  const plan = (commit: Effect.Effect<unknown>, contract: Contract.Contract) => {
    const asks = Effect.flatMap(room, (n) => (n === 0 ? Effect.fail("full") : Effect.succeed(n)))
    const calls = { acts: Plan.effect(commit, contract), asks: Plan.effect(asks, Contract.readOnly) }
    return Plan.atomic(Plan.all(calls))
  }

  it.effect("runs after the resume if the contract declares it", () =>
    Effect.gen(function* () {
      const told: Array<unknown> = []
      const compensate = ({ key, value }: Contract.Done) => Effect.sync(() => told.push({ key, value }))
      const atomic = plan(Commit.run(Effect.succeed("done")), acting({ compensate }))
      yield* resume(atomic, yield* suspend(atomic), 0)
      assert.deepStrictEqual(told, [{ key: "r/acts#0", value: Option.some("done") }])
    })
  )

  it.effect(
    "runs after the resume if the handler declares it again, and is reported as failed if the call had already ended",
    () =>
      Effect.gen(function* () {
        let undone = 0
        const compensate = () => Effect.sync(() => ++undone)
        const commit = Commit.run(Effect.void, { compensate })
        const contract = acting({ compensate: "atCommit" })
        const over = plan(commit, contract)
        const first = yield* resume(over, yield* suspend(over), 0)
        assert.deepStrictEqual(
          errorOf(first.exit).report.calls[0]!.effects.map(({ state }) => state),
          ["compensationFailed"]
        )
        assert.strictEqual(undone, 0)
        const asks = Plan.atomic(
          Plan.effect(
            Effect.andThen(
              commit,
              Effect.flatMap(room, () => Effect.fail("full"))
            ),
            contract
          )
        )
        yield* resume(asks, yield* suspend(asks), 0)
        assert.strictEqual(undone, 1)
      })
  )
})

describe("after a resume, a commit that may or may not have happened", () => {
  /** Ends with neither a value nor an error the first time, so the log has nothing to replay. */
  const plan = (contract: Contract.Contract, second: Effect.Effect<string, unknown> = Effect.succeed("second")) => {
    const runs: Array<string> = []
    const commit = Commit.run((key) => Effect.suspend(() => (runs.push(key) === 1 ? Effect.interrupt : second)))
    const handler = Effect.gen(function* () {
      const answer = yield* Effect.catchCause(commit, (cause) =>
        Cause.hasInterruptsOnly(cause) ? Effect.succeed("no answer") : Effect.failCause(cause)
      )
      yield* room
      return answer
    })
    return { runs, plan: Plan.effect(handler, contract) }
  }

  for (const repeat of ["keyed", "natural"] as const) {
    it.effect(`runs again under the same key if the contract permits it (${repeat})`, () =>
      Effect.gen(function* () {
        const { plan: asks, runs } = plan(acting({ repeat }))
        const { exit, told } = yield* resume(asks, yield* suspend(asks))
        assert.deepStrictEqual(exit, Exit.succeed("second"))
        assert.deepStrictEqual(runs, ["r/#0", "r/#0"])
        assert.deepStrictEqual(told, ["effect.intended", "effect.committed"])
      })
    )
  }

  it.effect("is journaled again when it runs again, even if a later commit is known to have happened", () =>
    Effect.gen(function* () {
      const runs: Array<string> = []
      const commit = (end: Effect.Effect<string, string>) =>
        Effect.exit(Commit.run((key) => Effect.suspend(() => (runs.push(key), end))))
      const handler = Effect.gen(function* () {
        yield* commit(runs.length === 0 ? Effect.interrupt : Effect.succeed("second"))
        yield* commit(Effect.succeed("later"))
        return yield* room
      })
      const asks = Plan.effect(handler, acting({ repeat: "keyed" }))
      const { exit, told } = yield* resume(asks, yield* suspend(asks))
      assert.deepStrictEqual(exit, Exit.succeed(7))
      assert.deepStrictEqual(runs, ["r/#0", "r/#1", "r/#0"])
      assert.deepStrictEqual(told, ["effect.intended", "effect.committed"])
    })
  )

  it.effect("stays unknown if it reports no effect when it runs again: that says nothing about the first time", () =>
    Effect.gen(function* () {
      let asked = 0
      // the first time, the probe fails
      const probe = () => (++asked === 1 ? Effect.fail("down") : Effect.succeed(false))
      for (const contract of [
        acting({ repeat: "keyed", failure: { Refused: "nothing" } }),
        acting({ repeat: "keyed", probe })
      ]) {
        const { plan: asks, runs } = plan(contract, Effect.fail({ _tag: "Refused" }))
        const { exit } = yield* resume(asks, yield* suspend(asks))
        assert.strictEqual(runs.length, 2)
        assert.deepStrictEqual(errorOf(exit).report.calls[0]!.effects, [{ key: "r/#0", state: "unknown" }])
      }
    }).pipe(withoutLateRequests)
  )

  it.effect("does not run again if the contract forbids it: the call ends as Unknown, and says why", () =>
    Effect.gen(function* () {
      const { plan: asks, runs } = plan(acting())
      const { exit, told } = yield* resume(asks, yield* suspend(asks))
      assert.deepStrictEqual(told, [])
      assert.deepStrictEqual(runs, ["r/#0"])
      const [call] = errorOf(exit).report.calls
      const { effects, outcome } = call!
      assert.deepStrictEqual(effects, [{ key: "r/#0", state: "unknown" }])
      assert(outcome._tag === "Unknown" && CallError.isCallError(outcome.error))
      assert.deepInclude(outcome.error.reason, { _tag: "NotRepeated", key: "r/#0" })
    })
  )

  it.effect("can still be undone if it may not run again", () =>
    Effect.gen(function* () {
      const told: Array<unknown> = []
      const compensate = ({ key, value }: Contract.Done) => Effect.sync(() => told.push({ key, value }))
      const { plan: asks } = plan(acting({ compensate }))
      const atomic = Plan.atomic(asks)
      const { exit } = yield* resume(atomic, yield* suspend(atomic))
      assert.deepStrictEqual(told, [{ key: "r/#0", value: Option.none() }])
      assert.strictEqual(errorOf(exit).report.calls[0]!.outcome._tag, "Failed")
    })
  )
})

it.effect("a commit with an invalid timeout does not start", () =>
  Effect.gen(function* () {
    const commit = Commit.run(Effect.die("started"), { timeout: "20ms" as never })
    const error = yield* Effect.flip(Fanout.run(Plan.effect(commit, acting())))
    assert(error._tag === "FanoutError")
    const { message, report } = error
    assert.include(message, 'Commit.run: timeout: invalid duration "20ms"')
    assert.deepStrictEqual(report.calls[0]!.effects, [])
  })
)
