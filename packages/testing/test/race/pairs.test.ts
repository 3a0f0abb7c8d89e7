/**
 * `depth: 2`: two changes in one run.
 */
import { assert, it } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import { Effect, Exit } from "effect"
import { finds, type Sweeper } from "./support.ts"

/** A replica covers for one slow read. Only the fixed client survives two. */
const readTwice: Sweeper = (isFixed, options) => {
  const read = Effect.timeout(Effect.sleep(10), 15)
  const client = Effect.retry(read, { times: isFixed ? 2 : 1 })
  return Sweep.everyRace(
    {
      setup: Effect.void,
      actors: () => ({ client }),
      invariant: (_, exits, { interrupted }) => interrupted.length > 0 || Exit.isSuccess(exits.client)
    },
    { steps: "own", ...options }
  )
}

it.effect("finds and repeats a bug that needs two delays, only on request", () =>
  Effect.gen(function* () {
    assert.include((yield* readTwice(false)).summary, "two changes in one run (depth: 2)")
    const report = yield* finds(/^slow sleep/, (isFixed, options) => readTwice(isFixed, options ?? { depth: 2 }))
    assert.lengthOf(report.match(/^change: /gm)!, 2, report)
    assert.lengthOf(report.match(/^ {2}> /gm)!, 2, report)
  })
)

it.effect("lets an actor arrive after another was interrupted at its work", () =>
  finds(/^start bob/, (isFixed, options) =>
    Sweep.everyRace(
      {
        setup: Effect.sync(() => ({ isDirty: false })),
        actors: (file) => ({
          bob: Effect.suspend(() => Effect.succeed(file.isDirty)),
          ada: Effect.onInterrupt(Effect.sleep(10), () => Effect.sync(() => (file.isDirty = !isFixed)))
        }),
        invariant: (_, { bob }) => Exit.isFailure(bob) || !bob.value
      },
      options ?? { depth: 2, steps: "own" }
    )
  )
)

it.effect("bounds the pairs by sample, and chooses them by seed", () =>
  Effect.gen(function* () {
    const { runs, summary } = yield* readTwice(true, { depth: 2, sample: 2 })
    assert.strictEqual(runs, (yield* readTwice(true)).runs + 2)
    assert.match(summary, /2 pairs\n.*\nnot tried: \d+ more pairs \(sample\)/)
    const found = Effect.forEach([0, 1, 2, 3, 4, 5], (seed) =>
      Effect.map(Effect.flip(readTwice(false, { depth: 2, seed })), ({ only }) => only.join())
    )
    const first = yield* found
    assert.deepStrictEqual(yield* found, first)
    assert.isAbove(new Set(first).size, 1)
  })
)

it.effect("refuses a sample without depth, and a pair that it never reaches", () =>
  Effect.gen(function* () {
    assert.include((yield* Effect.flip(readTwice(true, { sample: 5 }))).message, "needs depth: 2")
    const only = ["interrupt client at wait #1", "slow sleep #9 of client"]
    assert.strictEqual((yield* Effect.flip(readTwice(true, { only }))).reason._tag, "NotReached")
  })
)
