import { it } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import { stat } from "node:fs/promises"
import { setTimeout as sleep } from "node:timers/promises"

const waits: Record<string, () => Promise<unknown>> = {
  "a timer": () => sleep(5),
  "two timers": () => sleep(5).then(() => sleep(5)),
  "a file": () => stat(import.meta.filename),
  "other promises": async () => {
    for (let i = 0; i < 100; i++) await Promise.resolve()
  }
}

it.live.each(Object.keys(waits))("everyRace judges after the promise of an interrupted actor has awaited %s", (name) =>
  Sweep.everyRace({
    setup: Effect.sync(() => ({ open: 0 })),
    actors: (pool) => ({
      user: Effect.promise(async () => {
        pool.open++
        await waits[name]!()
        pool.open--
      })
    }),
    invariant: (pool) => pool.open === 0
  })
)
