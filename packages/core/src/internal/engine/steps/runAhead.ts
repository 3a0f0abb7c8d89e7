/** Which runs of a chat need not wait for the log. docs/contributing/replay.md states the rule, as "Stored first". */
import type { CallSpec } from "../../plan/node.ts"
import { mayBatchResult } from "../job/storedResults.ts"
import { enclosuresOf } from "../limits/enclosure.ts"
import type { LiveRun } from "../state/liveRun.ts"

/** A budget or a quota must know of each attempt after a crash, because the attempt may have cost money. */
const isCounted = (live: LiveRun): boolean => live.context.account !== undefined || enclosuresOf(live).length > 0

/** Whether a crash may lose the starts and the ends of this run's calls. The next process then makes them again. */
export const mayRunAhead = (live: LiveRun): boolean =>
  live.engine.job?.store.mayRunAhead === true &&
  mayBatchResult(live) &&
  !isCounted(live) &&
  !live.recovery.isAfterRestart &&
  live.recorder.refusal === undefined

/** An approved call waits for the log, because the tick of its start uses the approval up. */
export const mayStartUnstored = (live: LiveRun, spec: CallSpec): boolean =>
  mayRunAhead(live) && live.run.approvalPromptOf(spec.index) === undefined
