/** Stores who has stopped a job. The mark of a stop goes once the job has ended, and this record stays. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../../Log.ts"
import { writeRecord } from "../../log/inbox/records.ts"
import { stopJob } from "../stopJob.ts"

export const stopAsOperator = Effect.fnUntraced(function* (
  log: Log,
  id: string,
  by: string | undefined
): Effect.fn.Return<boolean, LogError> {
  const at = yield* Clock.currentTimeMillis
  const isStopped = yield* stopJob(log, id)
  if (isStopped && by !== undefined) yield* writeRecord(log, id, ["stopped", "job", 0], { at, by })
  return isStopped
})
