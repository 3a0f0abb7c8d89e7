/**
 * Tells whoever reads the log that jobs wait for a service, and why:
 *
 * ```text
 * a job waits, and tries again: rates: TypeError: fetch failed (cause: Error: getaddrinfo ENOTFOUND raets.example)
 * ```
 *
 * A thousand jobs may wait for one service, each with many tries. They all share one line for each outage.
 */
import { warnOnce } from "../data/mistakes.ts"
import type { LiveRun } from "../engine/state/liveRun.ts"
import type { WriteWait } from "../log/inbox/records.ts"

/** A job tries again at least every ten minutes. So a failure after a longer silence begins a new outage. */
const outageIsOverAfterMillis = 15 * 60_000

/** The outage of a step is named after its error, so there is no end to these names. */
const maxRememberedOutages = 1_000

const outagesByName = new Map<string, { readonly beganAt: number; readonly lastFailedAt: number }>()

const readAdvice = ". To go on without it, put Effect.timeout around the call or step"

const describeWait = ({ needsPerson, onlyReads, why }: WriteWait): string =>
  needsPerson
    ? `a job waits for an operator: ${why}. Fix the cause, and run the job again`
    : `a job waits, and tries again: ${why}${onlyReads === true ? readAdvice : ""}`

export const warnOfOutage = ({ context, engine }: LiveRun, wait: WriteWait): void => {
  const { entry, needsPerson, outage = "" } = wait
  // a write that only a person can settle has an entry in the inbox, and so an alert of its own
  if (needsPerson && entry !== undefined) return
  const now = engine.clock.currentTimeMillisUnsafe()
  const earlier = outagesByName.get(outage)
  const isSameOutage = earlier !== undefined && now - earlier.lastFailedAt < outageIsOverAfterMillis
  const beganAt = isSameOutage ? earlier.beganAt : now
  if (outagesByName.size >= maxRememberedOutages) outagesByName.clear()
  outagesByName.set(outage, { beganAt, lastFailedAt: now })
  warnOnce(describeWait(wait), {
    key: `the outage of ${outage} since ${beganAt}, needsPerson: ${needsPerson}`,
    services: context.services
  })
}
