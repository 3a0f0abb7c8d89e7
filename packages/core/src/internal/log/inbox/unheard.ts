/**
 * Warns of the entries that no `onPerson` hears of. This module owns the list of the workers in this process.
 */
import type * as Context from "effect/Context"
import { memoize } from "effect/Function"
import type { Log } from "../../../Log.ts"
import { warnOnce } from "../../data/mistakes.ts"
import type { Doubt } from "../../plan/duplicateDecision.ts"
import { entryOf } from "../../run/looseEnds.ts"

/** The sessions that a worker tends. */
interface Beat {
  readonly keeper: string
  readonly prefix?: string | undefined
}

export const workersOf: (log: Log) => Set<Beat> = memoize((_: Log) => new Set<Beat>())

/** One text for every occasion, so that each entry warns once. */
export const warnOfEntry = (tool: string, id: string, services: Context.Context<never>): void =>
  warnOnce(
    `a write of "${tool}" waits in the inbox, and this process has no onPerson for it: see toolscope inbox show ${id}`,
    { services }
  )

/** Warns of the doubts that block an identity, unless a worker in this process tends the sessions of `keeper`. */
export const warnIfUnheard = (
  log: Log,
  keeper: string,
  doubts: ReadonlyArray<Doubt>,
  services: Context.Context<never>
): void => {
  const workers = [...workersOf(log)].filter((worker) => worker.keeper === keeper)
  for (const doubt of doubts) {
    const isTended = workers.some(({ prefix = "" }) => doubt.session!.startsWith(prefix))
    if (!isTended) warnOfEntry(doubt.tool, entryOf(doubt), services)
  }
}
