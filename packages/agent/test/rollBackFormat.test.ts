/** Release 0.12 reads sessions up to format 4. `npm run outside deploy` lets that release itself meet these agents. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { Agent, ScriptedModel } from "../src/index.ts"

const Pay = Tool.make("pay", { contract: Contract.request(), approval: "always", handler: () => Effect.void })

const ask = Agent.run({ prompt: "Go", tools: [Pay] })

const formatAfter = Effect.fnUntraced(function* (log: Log.Log, job: Effect.Effect<unknown, unknown>) {
  yield* Effect.ignore(Session.run(job, { id: "job", log }))
  return Math.max(...(yield* log.read("job")).map((tick: any) => tick.format ?? 1))
})

it.live("an agent that has only answered keeps the older format", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* formatAfter(Log.memory(), Effect.provide(ask, ScriptedModel.layer(["Hello"]))), 2)
  })
)

it.live("an agent that waits for an approval has format 5, so 0.12 leaves its work due", () =>
  Effect.gen(function* () {
    const model = ScriptedModel.layer([[{ call: "pay" }]])
    assert.strictEqual(yield* formatAfter(Log.memory(), Effect.provide(ask, model)), 5)
  })
)

it.live("so has a job that asks only after a restart", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const answer = Effect.provide(ask, ScriptedModel.layer(["Hello"]))
    const answered = Latch.makeUnsafe()
    const untilShutdown = Effect.all([answer, answered.open, Effect.never])
    yield* Effect.race(Session.run(untilShutdown, { id: "job", log, onInterrupt: "handOver" }), answered.await)
    assert.strictEqual(yield* formatAfter(log, Effect.andThen(answer, Fanout.call(Pay))), 5)
  })
)
