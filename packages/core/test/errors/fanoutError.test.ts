/**
 * The message of a failed fan-out names the calls that caused the failure.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Questions, Question, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { knownIds, hangs, no } from "../support.ts"

const [r] = knownIds("r")

describe("the message of a FanoutError", () => {
  it.effect("names every call that failed, with its error", () =>
    Effect.gen(function* () {
      const error = yield* Effect.flip(
        Fanout.run(Plan.all({ a: no("no seats"), b: no({ _tag: "SoldOut" }), c: hangs() }))
      )
      assert.strictEqual(error.message, "EssentialFailed (/a: no seats; /b: SoldOut)")
    })
  )

  it.effect("names who stopped the fan-out, and why", () =>
    Effect.gen(function* () {
      const run = yield* Fanout.start(hangs())
      yield* run.stop("the user left")
      assert.strictEqual((yield* Effect.flip(run.result)).message, "Stopped (user: the user left)")
    })
  )

  it.effect("names the questions that wait for an answer", () =>
    Effect.gen(function* () {
      const room = Question.ask({ prompt: "Which room?", schema: Schema.Number })
      const error = yield* Effect.flip(Fanout.run(Plan.effect(room, Contract.readOnly), { runId: "r" }))
      assert.strictEqual(
        error.message,
        `Suspended (waiting for answers to ${r}/?0: Which room?): to answer later, run the plan under Session.run`
      )
    })
  )

  it.effect("says which limit of the budget was reached", () =>
    Effect.gen(function* () {
      const plan = Plan.quorum(1, { a: no("no seats"), b: hangs() })
      const error = yield* Effect.flip(Fanout.run(plan, { budget: { calls: 1 } }))
      assert.strictEqual(error.message, "BudgetExceeded (1 of 1 calls used, 1 more needed)")
    })
  )
})

it.effect("the message says that a call was denied, and by whom", () =>
  Effect.gen(function* () {
    const pay = Plan.all({ pay: Plan.effect(Effect.void, Contract.irreversible) })
    const denying = Questions.answering(({ id }, { deny }) => deny(id, { by: "Ada", reason: "too expensive" }))
    const error = yield* Effect.flip(Effect.provide(Fanout.run(pay, { approval: "always" }), denying))
    assert.strictEqual(error.message, "EssentialFailed (/pay: denied by Ada: too expensive)")
  })
)

describe("the advice of a FanoutError", () => {
  const Search = Tool.make("search", { contract: Contract.readOnly, timeout: 3000, handler: () => Effect.never })
  const adviceOf = async (plan: Plan.Plan<unknown, unknown>) => {
    const error = await Effect.runPromise(Effect.flip(Fanout.run(plan)))
    return error._tag === "FanoutError" ? [error.message, error.advice] : assert.fail(error.message)
  }

  it("names the tool that timed out and the remedy, and leaves the message alone", async () => {
    assert.deepStrictEqual(await adviceOf(Plan.call(Search, {})), [
      "EssentialFailed (/: no answer within 3000 ms)",
      '"search" at / timed out: raise its timeout, let it call Attempt.progress, or find out why it hangs'
    ])
  })

  it("leads to the error of any other call", async () => {
    const Book = Tool.make("book", {
      contract: Contract.readOnly,
      failure: Schema.String,
      handler: () => Effect.fail("sold out")
    })
    const [, advice] = await adviceOf(Plan.all({ room: Plan.call(Book, {}) }))
    assert.strictEqual(advice, '"book" at /room failed: to catch its own error, add Fanout.unwrap')
  })
})
