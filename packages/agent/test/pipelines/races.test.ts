import { assert, it } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import { Log } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Cause, Effect, Exit } from "effect"
import { sample } from "../../../../scripts/vitest/effort.ts"
import { calling, dollars, jobs, makeDesk } from "./desk.ts"

for (const usd of sample([3, 6], 2))
  it.live(`a batch that costs 6 keeps a budget of ${usd} in every race, and its next run finishes it`, () =>
    Sweep.everyRace(
      {
        setup: Effect.sync(() => {
          const desk = makeDesk()
          const log = Log.memory()
          const Clerk = calling("clerk", desk.mailing(20, { cost: { usd: 1 } }))
          const run = (limit: number) =>
            jobs(Clerk.run, 2, ["a", "b"]).pipe(
              dollars(limit, { modelConcurrency: 1, onEvent: () => {} }),
              Effect.provide(desk.modelAt(1)),
              Effect.provideService(Log.Current, log)
            ) as Effect.Effect<unknown, unknown>
          return { ...desk, run }
        }),
        actors: ({ run }) => ({ batch: run(usd) }),
        invariant: ({ asked, mails, run }, { batch }, { interrupted }) =>
          Effect.gen(function* () {
            assert.isAtMost(asked.length + mails.length, usd)
            if (interrupted.length === 0) {
              assert.strictEqual(Exit.isSuccess(batch), usd === 6)
              if (Exit.isFailure(batch)) assert.instanceOf(Cause.squash(batch.cause), Agent.LimitExceeded)
            }
            assert.deepStrictEqual(yield* run(6), ["a", "b"])
            assert.deepStrictEqual(mails.toSorted(), ["a", "b"])
          })
      },
      { allowUnreached: true }
    )
  )
