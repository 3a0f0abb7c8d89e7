/**
 * Two jobs may each hold, in an open scope, an identity under `once` that the other waits for. Neither would ever
 * continue. So in such a circle, the job with the greatest id gets its refusal, and its scope undoes its writes.
 */
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../../Log.ts"
import { readRecords } from "../../log/inbox/records.ts"
import { storeOf } from "../../log/store.ts"
import { findWait } from "../inbox/waits.ts"

/** Whether the stored waits lead from `holder` back to `session`, through smaller ids alone. */
export const mustGiveWay = Effect.fnUntraced(function* (
  log: Log,
  session: string,
  holder: string
): Effect.fn.Return<boolean, LogError> {
  const reached = new Set([holder])
  for (const job of reached) {
    if (job === session) return true
    if (job > session) continue
    const wait = findWait(yield* readRecords(log, job), yield* storeOf(log).read(job))
    for (const { behind } of wait?.writes ?? []) if (behind !== undefined) reached.add(behind)
  }
  return false
})
