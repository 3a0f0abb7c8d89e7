/**
 * A child run must end within the `drain` of its stopped caller, so its undos get less time than `undo` says.
 */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"

it.effect("an undo that its caller cuts short names the time that it really had", () =>
  Effect.gen(function* () {
    const book = Plan.effect(
      Commit.run(() => Effect.void, { compensate: () => Effect.never }),
      Contract.make({ effect: "additive", commit: "marked", compensate: "atCommit" })
    )
    const inner = Plan.atomic(Plan.all({ book, wait: Plan.effect(Effect.never, Contract.readOnly) }))
    const handle = yield* Fanout.start(Plan.deadline(Plan.effect(Fanout.run(inner), Contract.readOnly), 10))
    yield* TestClock.adjust("1 minute")
    const { calls } = yield* handle.report
    assert.strictEqual(calls[0]!.effects[0]!.error, "not undone within 1250 ms, because its caller had to stop")
  })
)
