/**
 * Decides whether a `Program` waits for an orphan, and what it tells an operator about that **wait**.
 *
 * Say a process dies during a payment. The next one asks the payment's probe whether it has happened. If nobody can
 * tell, and a repetition might pay twice, the job waits until a person settles it in the inbox. `Verdicts` reads what
 * the inbox has recorded, and `CallWaits` words the wait.
 */
import * as Contract from "../../Contract.ts"
import type { OrphanFindings } from "../engine/job/state/heldWritesHost.ts"
import type { LiveRun } from "../engine/state/liveRun.ts"
import type { WriteWait } from "../log/inbox/records.ts"
import type { CallFacts } from "../run/facts.ts"
import { isSettledByUndo } from "./heldRules.ts"
import type { CallWaits } from "./inbox/callWaits.ts"
import type { OpenWrite, Verdicts } from "./inbox/verdicts.ts"
import { mayRepeat } from "./failedAttempt.ts"

/**
 * `keys` has the idempotency key of each write in doubt. At the same index, `answers` says whether that write has happened,
 * as recovery has just found out. `verdicts.findAnswer` gives only what the log has recorded, which needs no new probe.
 */
interface Orphan extends OrphanFindings {
  readonly live: LiveRun
  readonly call: CallFacts
}

/** Returns `undefined` if recovery can continue the call now: it repeats the write, or lets the call end. */
export const findWaitsOfOrphan = (
  verdicts: Verdicts,
  callWaits: CallWaits,
  { answers, call, contract, keys, live }: Orphan
): ReadonlyArray<WriteWait> | undefined => {
  const writes = keys.map((key) => ({ live, call, key }))
  const [write] = writes
  if (write !== undefined && Contract.actsAtStart(contract) && answers[0] === "yes") {
    // The write has happened, and only its result is missing. A repetition gets that, unless a person has settled it.
    if (mayRepeat(contract) && !verdicts.isConfirmedByPerson(write)) return undefined
    return [callWaits.ofMissingResult(write, call.spec.tool.success)]
  }
  const isUnsettled = (write: OpenWrite): boolean => verdicts.findAnswer(write) === undefined
  // a service may answer a repetition with a conflict while it works on the first request
  const isInFlight = (write: OpenWrite, i: number): boolean =>
    answers[i] !== "yes" && isUnsettled(write) && verdicts.mayStillLand(write)
  const mustWait = mayRepeat(contract)
    ? writes.some(isInFlight)
    : answers.includes("unknown") && !isSettledByUndo(live, call, contract)
  if (!mustWait) return undefined
  return writes.filter(isUnsettled).map((write) => callWaits.ofOrphan(write, contract, "it may have happened"))
}

/** A request that still runs after this long is probed, although its late response might bring the result. */
const awaitLateResponseMillis = 60_000

/** The attempt was left behind, and still runs. A probe's "no" proves nothing then, so only a "yes" ends a wait. */
export const listWaitsOfRunningOrphan = (
  verdicts: Verdicts,
  callWaits: CallWaits,
  { answers, call, contract, keys, live }: Orphan
): ReadonlyArray<WriteWait> => {
  const now = live.engine.instant().time
  return keys.flatMap((key, i) => {
    const write = { live, call, key }
    if (verdicts.findAnswer(write) === "yes") return []
    const wait = callWaits.ofOrphan(write, contract, "its request has not ended")
    const awaitsResponse = wait.needsResult === true && now < (wait.inFlight?.since ?? 0) + awaitLateResponseMillis
    return answers[i] === "yes" && !awaitsResponse ? [] : [wait]
  })
}
