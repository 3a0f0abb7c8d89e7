/** Which runs of a chat need not wait for the log. docs/contributing/replay.md states the rule, as "Stored first". */
import * as Effect from "effect/Effect"
import type { CallSpec } from "../../plan/node.ts"
import { enclosuresOf } from "../limits/enclosure.ts"
import type { LiveRun } from "../state/liveRun.ts"

/** Steps and composite tools do not count as reads, because their code may have any effect. */
const onlyReads = ({ contract, node }: CallSpec): boolean =>
  contract.effect === "none" && contract.composite !== true && node.options.isStep !== true

/** Whether the result of this run may be stored with the job's next step. */
export const mayBatchResult = ({ caller, context, engine, run }: LiveRun): boolean =>
  engine.job?.store.batchesReadResults === true &&
  caller === undefined &&
  context.journal.flush === Effect.void &&
  run.compiled.representativeCalls.every(onlyReads)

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
