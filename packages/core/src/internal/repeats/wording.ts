/**
 * Phrases repeats: for the person who approves a call, and for a model that repeats itself.
 */
import type { Doubt } from "../plan/repeat.ts"

/** A prompt lists at most so many warnings of one kind. */
const most = 5

const when = (at: number): string => `${new Date(at).toISOString().slice(0, 19).replace("T", " ")} UTC`

const fates: Readonly<Record<Doubt["kind"], string>> = {
  doubt: "may have happened",
  happened: "has happened",
  undo: "could not be undone, and may still be in effect"
}

const some = (lines: ReadonlyArray<string>): ReadonlyArray<string> =>
  lines.length <= most ? lines : [...lines.slice(-most), `${lines.length - most} earlier ones are not listed.`]

export interface Findings {
  readonly equal: ReadonlyArray<Doubt>
  /** The other loose ends of the tool, with their masked parameters. */
  readonly others: ReadonlyArray<readonly [Doubt, params: string]>
  /** The times of the equal calls that have succeeded. */
  readonly succeeded: ReadonlyArray<number>
}

/** The lines that follow the prompt of an approval. */
export const warningsOf = ({ equal, others, succeeded }: Findings): ReadonlyArray<string> => [
  ...some(equal.map(({ at, key, kind }) => `An equal call of ${when(at)} ${fates[kind]} (key ${key}).`)),
  ...some(succeeded.map((at) => `An equal call of ${when(at)} has succeeded.`)),
  ...some(
    others.map(
      ([{ at, key, kind }, params]) => `Another call of ${when(at)}, with ${params}, ${fates[kind]} (key ${key}).`
    )
  )
]

export const repeatedWrite = (times: number): string =>
  `This call has now succeeded ${times} times with the same parameters, and each time made its change. Do not repeat it unless that is wanted.`

export const repeatedRead = (times: number): string =>
  `This call has now given the same answer ${times} times. Unless you are waiting for a change, do something else.`
