/**
 * `toolscope sessions retry`, and the lines of `sessions show` about the failures that a retry has taken out of the reports.
 */
import { type Log, Session } from "@toolscope/core"
import { hasFailedForNow, listRetries, readServiceName, type StoredRetry } from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"
import { fault, Refusal } from "../refusal.ts"
import { oneLine } from "../terminal/text.ts"
import { dateOf } from "./inboxText.ts"
import { orRefuse } from "./logs.ts"
import type { Printed } from "./printed.ts"
import type { Summary } from "./summary.ts"

export interface Retries {
  readonly retries?: ReadonlyArray<StoredRetry>
  /** Present if the job's next run tries its failed call again. */
  readonly failedForNow?: true
}

export const readRetries = (log: Log.Log, id: string): Effect.Effect<Retries, Log.LogError> =>
  Effect.map(log.read(id), (ticks) => {
    const retries = listRetries(ticks)
    return { ...(retries.length > 0 && { retries }), ...(hasFailedForNow(ticks) && { failedForNow: true }) }
  })

/** A runner tries for a day, so the retries of one tool share a line. */
export const retryLines = ({ failedForNow, retries = [] }: Retries): ReadonlyArray<string> => [
  ...Array.from(
    Map.groupBy(retries, ({ tool = "a nested job" }) => tool),
    ([tool, ofTool]) => {
      const times = ofTool.length === 1 ? "once, at" : `${ofTool.length} times, last at`
      const lastAt = Math.max(...ofTool.map(({ at }) => at))
      return `${oneLine(tool)} had failed, and was retried ${times} ${dateOf(lastAt)} UTC. The reports omit those failures`
    }
  ),
  ...(failedForNow === true ? ["it has failed only for now: its next run tries the failed call again"] : [])
]

export const retrySession = Effect.fnUntraced(function* (
  log: Log.Log,
  target: string,
  { id }: Summary
): Effect.fn.Return<Printed, Refusal> {
  const retry = Effect.catchTag(Effect.as(Session.retry(log, id), undefined), "NotRetried", Effect.succeed)
  const refusal = yield* orRefuse(target, retry)
  if (refusal !== undefined) return yield* new Refusal({ faults: [fault(refusal.message, "BadUsage")] })
  const isServed = (yield* orRefuse(target, readServiceName(log, id))) !== ""
  const next = isServed ? "its runner does the rest" : "run it once more"
  return { json: { session: id }, text: `${oneLine(id)} continues at its failed call: ${next}\n` }
})
