/**
 * Decides whether a call of a chat may start before the log has stored that start.
 *
 * A call in a job normally waits for the log. For a chat, that would delay each request to the model by a round trip to
 * the database. So a run that only reads may run ahead of the log: after a crash, the next process simply repeats it.
 * docs/contributing/replay.md lists the conditions under "What does not wait for the log".
 */
import type { CallSpec } from "../../plan/node.ts"
import { mayBatchResult } from "../job/storedResults.ts"
import type { LiveRun } from "../state/liveRun.ts"

export const mayRunAhead = (live: LiveRun): boolean => {
  const { context, engine, recorder } = live
  const isReadOnlyRunOfChat = engine.job?.store.mayRunAhead === true && mayBatchResult(live)
  if (!isReadOnlyRunOfChat) return false
  // after a crash, a budget or a quota must know of each attempt, because it may have cost money
  const isCounted = context.account !== undefined || context.isUnderAgentLimits
  const hasJournalFailed = recorder.refusal !== undefined
  return !isCounted && !live.recovery.isAfterRestart && !hasJournalFailed
}

/** An approved call waits for the log, because the tick of its start uses the approval up. */
export const mayStartUnstored = (live: LiveRun, spec: CallSpec): boolean =>
  mayRunAhead(live) && live.run.approvalPromptOf(spec.index) === undefined
