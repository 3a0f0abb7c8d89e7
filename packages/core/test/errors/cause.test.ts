import { assert, describe, it } from "@effect/vitest"
import { type CallError, Contract, Fanout, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"

const bug = new TypeError("price is undefined")
const fails = (plan: Plan.Plan<unknown, unknown>) => Effect.flip(Fanout.run(plan))
const failureOf = (plan: Plan.Plan<unknown, unknown>) =>
  Effect.gen(function* () {
    const running = yield* Effect.forkChild(fails(plan), { startImmediately: true })
    yield* TestClock.adjust("1 minute")
    const error = yield* Fiber.join(running)
    assert(error._tag === "FanoutError")
    return error
  })
const promised = (execute: () => Promise<unknown>) =>
  Plan.call(Tool.fromPromise("promised", { contract: Contract.readOnly, execute }))
const throws = () => {
  throw bug
}

describe("the cause of a failed fan-out is the error that the handler made, with its stack, if the handler", () => {
  const handlers: Record<string, Plan.Plan<unknown, unknown>> = {
    "fails with it": Plan.effect(Effect.fail(bug), Contract.readOnly),
    "dies with it": Plan.effect(Effect.sync(throws), Contract.readOnly),
    "throws it before it returns an Effect": Plan.call(
      Tool.make("throws", { contract: Contract.readOnly, handler: throws })
    ),
    "rejects with it": promised(() => Promise.reject(bug))
  }
  for (const [title, plan] of Object.entries(handlers)) {
    it.effect(title, () =>
      Effect.gen(function* () {
        assert.strictEqual((yield* fails(Plan.all({ plan }))).cause, bug)
      })
    )
  }
})

it.effect("an error without an original has no cause", () =>
  Effect.gen(function* () {
    const interrupted = yield* fails(Plan.effect(Effect.interrupt, Contract.readOnly))
    const error = interrupted.cause as CallError.CallError
    assert.strictEqual(error.reason._tag, "Interrupted")
    assert.isFalse("cause" in error)
  })
)

it.effect("a promise tool that throws at once fails like one that rejects", () =>
  Effect.gen(function* () {
    const outcomeOf = (execute: () => Promise<unknown>) => Fanout.run(Plan.settled(promised(execute)))
    const thrown = yield* outcomeOf(throws)
    const rejected = yield* outcomeOf(() => Promise.reject(bug))
    assert.strictEqual(thrown._tag === "Failed" && thrown.error.reason._tag, "Rejected")
    assert.deepStrictEqual(thrown, rejected)
  })
)

it.effect("a call that answers after its timeout is named in the reason with its timeout", () =>
  Effect.gen(function* () {
    const late = Plan.effect(
      Effect.uninterruptible(Effect.sleep(20)),
      Contract.make({ effect: "additive", interruption: "never" }),
      {
        timeout: 10
      }
    )
    const { reason, report } = yield* failureOf(Plan.all({ late }))
    assert.strictEqual(report.calls[0]!.outcome._tag, "Succeeded")
    assert.strictEqual((reason.calls[0]!.error as CallError.CallError).reason._tag, "TimedOut")
  })
)

describe("a retry schedule that throws is reported with what it threw, if that happens", () => {
  const schedules: Record<string, Schedule.Schedule<unknown>> = {
    "before its first step": Schedule.fromStep(Effect.sync(throws)),
    "in a step": Schedule.fromStep(Effect.succeed(throws)),
    "in a predicate": Schedule.while(Schedule.forever, throws)
  }
  for (const [title, retry] of Object.entries(schedules)) {
    it.effect(title, () =>
      Effect.gen(function* () {
        const plan = Plan.all({ a: Plan.effect(Effect.fail("no"), Contract.readOnly, { retry }) })
        const { reason } = yield* failureOf(plan)
        const error = reason.calls[0]!.error as CallError.CallError
        assert.strictEqual(error.reason._tag, "RetryDied")
        assert.strictEqual(error.cause, bug)
      })
    )
  }
})

it.effect("a retry schedule may wait before its first step", () =>
  Effect.gen(function* () {
    const retry = Schedule.fromStep(Effect.delay(Schedule.toStep(Schedule.recurs(2)), 5))
    const { report } = yield* failureOf(Plan.effect(Effect.fail("no"), Contract.readOnly, { retry }))
    assert.strictEqual(report.calls[0]!.attempts, 3)
  })
)

it.effect("a promise tool fails with what its catch returns, and dies if that throws", () =>
  Effect.gen(function* () {
    const errorOf = (onRejected: (rejection: unknown) => string) => {
      const options = { contract: Contract.readOnly, failure: Schema.String, execute: throws, catch: onRejected }
      return Effect.map(
        failureOf(Plan.call(Tool.fromPromise("promised", options))),
        ({ reason }) => reason.calls[0]!.error
      )
    }
    assert.strictEqual(yield* errorOf(String), "TypeError: price is undefined")
    assert.nestedPropertyVal(yield* errorOf(throws), "reason._tag", "Defect")
  })
)

it.effect("a promise tool's commit fails the same way whether it throws or rejects", () =>
  Effect.gen(function* () {
    const callOf = (effect: () => Promise<unknown>) => {
      const contract = Contract.make({ effect: "additive", commit: "marked", failure: "nothing" })
      const tool = Tool.fromPromise("promised", { contract, execute: (_, { commit }) => commit(effect) })
      return Effect.map(Effect.flip(Fanout.run(Plan.call(tool), { runId: "r" })), (error) => {
        assert(error._tag === "FanoutError")
        return [error.cause, error.report.calls[0]!.effects]
      })
    }
    assert.deepStrictEqual(yield* callOf(throws), [bug, []])
    assert.deepStrictEqual(yield* callOf(() => Promise.reject(bug)), [bug, []])
  })
)
