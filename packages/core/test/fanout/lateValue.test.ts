/**
 * An attempt ignores its stop, and answers after its timeout.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Contract, Journal, Plan } from "@toolscope/core"
import { Laws } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { no, reportOf } from "../support.ts"

/** Like a promise that ignores its signal, the first attempt waits for its answer and returns it. */
const slowAtFirst = (later: Effect.Effect<string, string>) =>
  Effect.flatMap(Attempt.current, ({ attempt }) => (attempt === 1 ? Effect.as(Effect.sleep(300), "late") : later))
const deaf = { effect: "mutating", interruption: "never" } as const

const played = (plan: Plan.Plan<unknown, unknown>) =>
  Effect.gen(function* () {
    const journal = Journal.memory()
    const report = yield* Effect.provideService(reportOf(plan), Journal.Current, journal)
    Laws.expectLaws(journal.events)
    return report
  })

describe("a value that comes after its timeout", () => {
  const options = { timeout: 200, retry: 1 }

  it.effect.each(["natural", "keyed"] as const)("is followed by a retry if the tool repeats as %s", (repeat) =>
    Effect.gen(function* () {
      const contract = Contract.make({ ...deaf, repeat })
      const report = yield* played(Plan.effect(slowAtFirst(Effect.succeed("again")), contract, options))
      assert.deepStrictEqual([report.value, report.calls[0]!.attempts], ["again", 2])
    })
  )

  it.effect("is kept, and not asked for again, if the tool must not be repeated", () =>
    Effect.gen(function* () {
      const contract = Contract.make({ ...deaf, failure: "nothing" })
      const { calls } = yield* played(Plan.effect(slowAtFirst(Effect.succeed("again")), contract, options))
      assert.deepStrictEqual([calls[0]!.outcome, calls[0]!.attempts], [{ _tag: "Succeeded", value: "late" }, 1])
    })
  )

  it.effect("still reaches the undo if the retry fails", () =>
    Effect.gen(function* () {
      const undone: Array<unknown> = []
      const compensate: Contract.Compensate = ({ value }) => Effect.sync(() => undone.push(Option.getOrNull(value)))
      const contract = Contract.make({ ...deaf, repeat: "keyed", compensate })
      const book = Plan.effect(slowAtFirst(Effect.fail("down")), contract, options)
      const { calls } = yield* played(Plan.atomic(Plan.all([book, no("full", 5_000)])))
      assert.deepStrictEqual([undone, calls[0]!.attempts], [["late"], 2])
    })
  )
})
