/**
 * The error of the last attempt never hides an earlier attempt that may have acted.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, CallError, Contract, Fanout, Plan, Report } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"
import * as Effect from "effect/Effect"

const contract = Contract.make({ effect: "destructive", repeat: "natural", failure: { Missing: "nothing" } })
const closed = Effect.die(new CallError.CallError({ reason: new CallError.NotReached({ why: "the circuit is open" }) }))

const failureOf = (plan: Plan.Plan<unknown, unknown>) =>
  Effect.map(Effect.flip(Fanout.run(plan)), (error) => {
    assert(error._tag === "FanoutError")
    return { message: error.message, call: Report.toJson(error.report).calls[0]! }
  })

const afterDoubt = (last: Effect.Effect<never, unknown>) => {
  const attempts = Effect.flatMap(Attempt.current, ({ attempt }) => (attempt === 1 ? Effect.fail("reset") : last))
  return failureOf(Plan.effect(attempts, contract, { retry: 1 }))
}

describe("after an attempt in doubt", () => {
  it.live("an error that means that nothing happened gets a warning", () =>
    Effect.gen(function* () {
      const { message } = yield* afterDoubt(Effect.fail({ _tag: "Missing" }))
      assert.strictEqual(message, "EssentialFailed (/: Missing, but an earlier attempt may have acted)")
    })
  )

  it.live("a guard does not say that nothing happened", () =>
    Effect.gen(function* () {
      const { call, message } = yield* afterDoubt(closed)
      assert.strictEqual(Judgement.of(call).error, "not reached: the circuit is open")
      assert.match(message, /not reached: the circuit is open, but an earlier attempt may have acted\)$/)
    })
  )
})

describe("the error of a judgement", () => {
  it.live("does not say that a change may have happened once a probe has found it", () =>
    Effect.gen(function* () {
      const lost = { _tag: "HttpMaybeDone", message: "POST /refunds: the answer was lost (it may have happened)" }
      const probed = Contract.make({ effect: "additive", probe: () => Effect.succeed(true) })
      const { call, message } = yield* failureOf(Plan.effect(Effect.fail(lost), probed))
      assert.strictEqual(Judgement.of(call).error, "HttpMaybeDone: POST /refunds: the answer was lost")
      assert.strictEqual(message, "EssentialFailed (/: POST /refunds: the answer was lost; its change remains)")
    })
  )

  for (const [error, text] of [
    [{ _tag: "SoldOut", message: "no seats" }, "SoldOut: no seats"],
    [{ _tag: "SoldOut", message: "sold out until May" }, "sold out until May"],
    [{ _tag: "Sold", message: "soldiers" }, "Sold: soldiers"],
    [{ _tag: "SoldOut" }, "SoldOut"],
    [{ _tag: "Rejected", message: "by the bank" }, "Rejected: by the bank"]
  ] as const)
    it.live(`says no word twice: ${text}`, () =>
      Effect.gen(function* () {
        const { call } = yield* failureOf(Plan.effect(Effect.fail(error), Contract.readOnly))
        assert.strictEqual(Judgement.of(call).error, text)
      })
    )
})

it.live("Judgement.forModel removes the files and lines of a defect and of a failed cleanup", () =>
  Effect.gen(function* () {
    const { message, stack } = new TypeError("oops")
    const cleanup = Effect.addFinalizer(() => Effect.die(new Error("stuck")))
    const { call } = yield* failureOf(
      Plan.effect(Effect.andThen(cleanup, Effect.die({ message, stack })), contract) as never
    )
    assert.include(JSON.stringify(call), "earlierAttempt.test.ts")
    const shown = JSON.stringify(Judgement.forModel(call))
    assert.notInclude(shown, "earlierAttempt.test.ts")
    assert.match(shown, /oops.*stuck/)
  })
)
