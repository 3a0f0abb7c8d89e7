/**
 * Stored plans that are nested more deeply than recursive code can follow.
 */
import { assert, it } from "@effect/vitest"
import { Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { act, ask, finish, runOnce } from "../replays.ts"

const nested = (depth: number, plan: Plan.Plan<unknown, unknown>) => {
  for (let i = 0; i < depth; i++) plan = Plan.deadline(plan, "1 hour")
  return Fanout.run(plan)
}

it.effect("a session continues a plan that is nested 3,000 deep, and notices a change at its bottom", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    assert.strictEqual(yield* finish(nested(3_000, ask("ok?")), log), "ok?")
    assert.strictEqual(yield* runOnce(nested(3_001, ask("ok?")), log), "Diverged")
  })
)

it.effect("a plan that is too deep for the log starts nothing, and leaves the session readable", () =>
  Effect.gen(function* () {
    const [log, done] = [Log.memory(), [] as Array<string>]
    assert.strictEqual(yield* runOnce(nested(10_000, act(done, "deep")), log), "LogError")
    assert.isEmpty(yield* Session.runs(log, "s"))
    assert.deepStrictEqual([yield* runOnce(nested(1, act(done, "flat")), log), done], ["flat", ["flat"]])
  })
)
