/**
 * The limits that follow from the heap never refuse what a log has stored.
 */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { Contract, Fanout, Log, Plan, Session } from "../src/index.ts"
import { ResultHeapLimit } from "../src/internal/data/heapLimits.ts"

const withSmallLimit = Effect.provideService(ResultHeapLimit, 1_000)

it.effect("a stored result replays although it exceeds the limit, and a new one is refused without a second run", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    let runs = 0
    const report = Effect.sync(() => (runs++, "x".repeat(2_000)))
    const job = (id: string) => Session.run(Fanout.run(Plan.effect(report, Contract.irreversible)), { id, log })
    yield* job("stored")
    assert.lengthOf(yield* withSmallLimit(job("stored")), 2_000)
    assert.include((yield* Effect.flip(withSmallLimit(job("new")))).message, "the tool has run, but its result")
    yield* Effect.flip(job("new"))
    assert.strictEqual(runs, 2)
  })
)
