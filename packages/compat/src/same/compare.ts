/**
 * Compares the recordings of one test file in two commits. Pure.
 */
import type { Entry, Recording, Trace } from "./recorder/recordings.ts"

export interface Difference {
  /** The position in the traces, from 0. */
  readonly index: number
  /** Absent if the trace has ended. */
  readonly before: Entry | undefined
  readonly after: Entry | undefined
}

export type Verdict =
  | { readonly _tag: "same"; readonly trace: Trace }
  | { readonly _tag: "differs"; readonly trace: Trace; readonly difference: Difference }
  | { readonly _tag: "varies" }
  | { readonly _tag: "unmatched" }

const isSameEntry = (a: Entry | undefined, b: Entry | undefined): boolean => a?.[0] === b?.[0] && a?.[1] === b?.[1]

/** Returns `Infinity` for equal traces. */
const findFirstDifference = (a: Trace, b: Trace): number => {
  for (let index = 0; index < Math.max(a.length, b.length); index++) if (!isSameEntry(a[index], b[index])) return index
  return Infinity
}

const findFirstVariation = (runs: ReadonlyArray<Trace>): number =>
  Math.min(...runs.map((run) => findFirstDifference(runs[0]!, run)))

/** Takes the runs of one test in each commit. A difference counts only before the first entry that varies within a commit. */
export const compareTest = (before: ReadonlyArray<Trace>, after: ReadonlyArray<Trace>): Verdict => {
  const [old] = before
  const [trace] = after
  if (old === undefined || trace === undefined) return { _tag: "unmatched" }
  const shared = after.find((run) => before.some((other) => findFirstDifference(run, other) === Infinity))
  if (shared !== undefined) return { _tag: "same", trace: shared }
  const index = findFirstDifference(old, trace)
  if (index >= Math.min(findFirstVariation(before), findFirstVariation(after))) return { _tag: "varies" }
  return { _tag: "differs", trace, difference: { index, before: old[index], after: trace[index] } }
}

export interface Compared {
  readonly file: string
  readonly test: string
  readonly verdict: Verdict
}

const listRuns = (recordings: ReadonlyArray<Recording>, test: string): ReadonlyArray<Trace> =>
  recordings.filter((recording) => Object.hasOwn(recording, test)).map((recording) => recording[test]!)

export const compareFile = (
  file: string,
  before: ReadonlyArray<Recording>,
  after: ReadonlyArray<Recording>
): ReadonlyArray<Compared> =>
  [...new Set([...after, ...before].flatMap((recording) => Object.keys(recording)))].map((test) => ({
    file,
    test,
    verdict: compareTest(listRuns(before, test), listRuns(after, test))
  }))
