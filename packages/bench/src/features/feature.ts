import type * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"

export type Work = Effect.Effect<unknown, unknown>

/** One feature through one interface. */
export interface Feature {
  readonly name: string
  /** A number of calls, steps, entries or jobs that users bring. */
  readonly usualSize: number
  /** Sets a size up, and returns the work to measure. That work fails unless the feature has done its job. */
  readonly prepare: (n: number) => Effect.Effect<Work, unknown, Scope>
}

export const numbersBelow = (n: number): ReadonlyArray<number> => Array.from({ length: n }, (_, i) => i)

export const inSeries = async <A>(items: Iterable<A>, step: (item: A) => PromiseLike<unknown>): Promise<void> => {
  for (const item of items) await step(item)
}

/** The failure of a write that may have happened. */
export const badGateway: Error = Object.assign(new Error("bad gateway"), { status: 502 })

/** A refusal that passes, so the next run of its job tries again. */
export const tooManyRequests: Error = Object.assign(new Error("too many requests"), { status: 429 })

/** A refusal that a job keeps until somebody retries it. */
export const forbidden: Error = Object.assign(new Error("forbidden"), { status: 403 })

/** A result that JSON alone would change. */
export const typedValueOf = (i: number): object => ({
  at: new Date(i),
  tags: new Set([i]),
  totals: new Map([["eur", BigInt(i)]])
})
