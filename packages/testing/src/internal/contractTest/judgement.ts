/**
 * The result of a check.
 */

/** The statement of the contract, the observation that contradicts it, and how to correct it. */
export interface Contradiction {
  readonly declared: string
  readonly seen: string
  readonly todo: string
}

export type Judgement =
  | { readonly status: "passed"; readonly tried: number }
  | ({ readonly status: "failed"; readonly tried: number } & Contradiction)
  | { readonly status: "notTried"; readonly why: string }

export const passed = (runCount: number): Judgement => ({ status: "passed", tried: runCount })

export const failed = (runCount: number, contradiction: Contradiction): Judgement => ({
  status: "failed",
  tried: runCount,
  ...contradiction
})

export const notTried = (why: string): Judgement => ({ status: "notTried", why })

/** Returns the first contradiction to the contract, or `passed`. */
export const judgeEach = <A>(
  runs: ReadonlyArray<A>,
  findContradiction: (run: A) => Contradiction | undefined
): Judgement => {
  for (const run of runs) {
    const contradiction = findContradiction(run)
    if (contradiction !== undefined) return failed(runs.length, contradiction)
  }
  return passed(runs.length)
}
