/**
 * Warns of inbox entries that nobody is alerted to, because no worker with `onPerson` covers them. This module owns the
 * list of the workers in this process.
 */
import type * as Context from "effect/Context"
import { memoize } from "effect/Function"
import type { Log } from "../../../Log.ts"
import { warnOnce } from "../../data/mistakes.ts"
import type { Doubt } from "../../plan/duplicateDecision.ts"
import { entryIdOfDoubt } from "../../run/unsettledWrites.ts"

/** The sessions that a worker covers: those of this service whose ids have this prefix. */
interface WorkerCoverage {
  readonly serviceName: string
  readonly prefix?: string | undefined
  /** Continues a job that somebody in this process has just answered. The worker's next round covers any failure. */
  readonly onReply?: ((session: string) => void) | undefined
}

export const inboxWorkersOf: (log: Log) => Set<WorkerCoverage> = memoize((_: Log) => new Set<WorkerCoverage>())

/** All callers use this one text, so that `warnOnce` warns once for each entry. */
export const warnOfUnattendedEntry = (tool: string, id: string, services: Context.Context<never>): void =>
  warnOnce(
    `a write of "${tool}" waits in the inbox, and this process has no onPerson for it: see toolscope inbox show ${id}`,
    { services }
  )

/**
 * Warns of each doubt (a write whose outcome is unknown) that blocks an identity, unless a worker in this process
 * covers its session.
 */
export const warnIfUnattended = (
  log: Log,
  serviceName: string,
  doubts: ReadonlyArray<Doubt>,
  services: Context.Context<never>
): void => {
  const workers = [...inboxWorkersOf(log)].filter((worker) => worker.serviceName === serviceName)
  for (const doubt of doubts) {
    const isCovered = workers.some(({ prefix = "" }) => doubt.session!.startsWith(prefix))
    if (!isCovered) warnOfUnattendedEntry(doubt.tool, entryIdOfDoubt(doubt), services)
  }
}
