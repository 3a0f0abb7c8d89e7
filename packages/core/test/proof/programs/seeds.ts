/**
 * Turns a range of seeds into tests. `TOOLSCOPE_SEEDS` sets the number of seeds, and `TOOLSCOPE_FIRST_SEED` the first one.
 */
import { assert } from "@effect/vitest"
import * as Arr from "effect/Array"

export interface Batch {
  readonly title: string
  readonly seeds: ReadonlyArray<number>
}

/** Each test plays one batch, so more seeds do not reach the time limit of a test. */
export const batchesOf = (defaultCount: number, size: number): ReadonlyArray<Batch> => {
  const first = Number(process.env.TOOLSCOPE_FIRST_SEED ?? 0)
  const seeds = Array.from({ length: Number(process.env.TOOLSCOPE_SEEDS ?? defaultCount) }, (_, i) => first + i)
  return Arr.chunksOf(seeds, size).map((seeds) => ({ title: `for seeds ${seeds[0]} to ${seeds.at(-1)}`, seeds }))
}

/** Plays every seed, and fails with the three shortest failures. */
export const expectNoFailure = async (
  seeds: ReadonlyArray<number>,
  failureOf: (seed: number) => Promise<string | undefined>
): Promise<void> => {
  const failures: Array<string> = []
  for (const seed of seeds) {
    const failure = await failureOf(seed)
    if (failure !== undefined)
      failures.push(`seed ${seed}: repeat it with TOOLSCOPE_FIRST_SEED=${seed} TOOLSCOPE_SEEDS=1\n${failure}`)
  }
  const shortest = failures.toSorted((a, b) => a.length - b.length).slice(0, 3)
  if (failures.length > 0) assert.fail([`${failures.length} of ${seeds.length} seeds failed`, ...shortest].join("\n\n"))
}
