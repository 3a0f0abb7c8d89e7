/** The story of a session calls only those calls running whose handlers have begun. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { readFacts } from "@toolscope/core/internal/shared/story"
import { RateLimit } from "@toolscope/node"
import { callsIn, make } from "@toolscope/trace/internal/shared/story"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"

it.effect("a call that waits for a rate limit or a permit is queued", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    let begun = 0
    const Search = Tool.make("search", { contract: Contract.readOnly, handler: () => (begun++, Effect.never) }).pipe(
      RateLimit.tool({ limit: 1, window: 1_000 })
    )
    const plan = Plan.all(Array.from({ length: 8 }, () => Plan.call(Search)))
    yield* Effect.forkChild(Session.run(Fanout.run(plan, { concurrency: 3 }), { id: "s", log }))
    for (const running of [1, 2]) {
      yield* Effect.replicateEffect(Effect.yieldNow, 200)
      assert.strictEqual(begun, running)
      assert.deepStrictEqual(
        callsIn(make("s", yield* readFacts(log, "s"), [], true).steps).map(({ status }) => status.words),
        Array.from({ length: 8 }, (_, i) => (i < running ? "Running" : "Queued"))
      )
      yield* TestClock.adjust(1_000)
    }
  })
)
