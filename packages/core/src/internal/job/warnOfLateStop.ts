/**
 * Tells whoever reads the log that a stop has undone nothing, because the final call of a scope had happened.
 *
 * Say a customer cancels while the payment is on its way, and the payment succeeds. The room and the payment stay, but
 * the job's `Effect.onInterrupt` runs as after any stop, and may record the order as cancelled. No write is in doubt, so
 * the inbox has no entry for it.
 */
import { warnOnce } from "../data/mistakes.ts"
import type { LiveRun } from "../engine/state/liveRun.ts"
import { listChanges } from "../report/changes.ts"

/** `runs` are those of an atomic scope that the stop of its job has interrupted. */
export const warnOfLateStop = (jobId: string, runs: ReadonlyArray<LiveRun>): void => {
  const finalRuns = runs.map(({ run }) => run).filter(({ opening }) => opening.final !== undefined)
  const finalWrite = listChanges(finalRuns).find(({ state }) => state === "committed")
  if (finalWrite === undefined) return
  warnOnce(
    `job ${jobId} was stopped too late to undo its atomic scope: its final call "${finalWrite.tool}" has happened, and the writes before it stay. Check that your own records say so`
  )
}
