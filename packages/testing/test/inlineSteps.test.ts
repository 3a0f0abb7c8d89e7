import { assert, it } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import { Effect } from "effect"

const sweep = (isFixed: boolean, options: Sweep.Options, onInterrupted: () => void = () => {}) =>
  Sweep.everyStep(
    {
      setup: Effect.sync(() => ({ open: 0 })),
      program: (pool) =>
        Effect.uninterruptibleMask((restore) => {
          const connect = Effect.map(
            Effect.sync(() => "connection"),
            () => pool.open++
          )
          return Effect.flatMap(isFixed ? connect : restore(connect), () => Effect.sync(() => pool.open--))
        }),
      invariant: (pool, _, { where }) => {
        if (where !== "nowhere") onInterrupted()
        return pool.open === 0
      }
    },
    options
  )

it.effect("everyStep finds a leak after a map only with inline, and replays its hundredth", () =>
  Effect.gen(function* () {
    yield* sweep(false, {})
    const { message } = yield* Effect.flip(sweep(false, { inline: true }))
    const only = Number(/{ only: (\d+\.0\d) }$/.exec(message)?.[1])
    assert.strictEqual((yield* Effect.flip(sweep(false, { only }))).message, message)
  })
)

it.effect("everyStep counts its inline runs, and samples them too", () =>
  Effect.gen(function* () {
    let interrupted = 0
    const { steps, swept } = yield* sweep(true, { inline: true }, () => interrupted++)
    assert.strictEqual(swept, interrupted)
    assert.isAbove(swept, steps)
    assert.strictEqual((yield* sweep(true, { inline: true, sample: 1 })).swept, 2)
  })
)
