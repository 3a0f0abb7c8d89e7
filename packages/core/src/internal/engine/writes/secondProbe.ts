/** A probe's "no" proves nothing while its write is in flight, so it counts only if the probe repeats it afterwards. */
import * as Effect from "effect/Effect"
import * as Decision from "../../decision/decision.ts"
import { landsWithinMillisOf } from "../../duplicates/writes.ts"
import { classifyFailedWrite } from "../../run/fate.ts"
import { nowOf, sleepOn, whileDelayed } from "../calls/delays.ts"
import { markLanded } from "../calls/inFlight.ts"
import type { ProbeFinding } from "../calls/probes.ts"
import type { Attempt } from "../state/attempt.ts"
import type { LiveRun } from "../state/liveRun.ts"

/** With a longer `landsWithin`, the write stays unknown, and the inbox asks again. */
const maxWaitMillis = 60_000

/** Short enough that a stopped attempt still ends within its `drain`. */
const pollMillisOf = (drainMillis: number): number => Math.max(1, Math.min(100, drainMillis / 2))

/** A timeout ends an attempt, but the plan still wants to know. After any other stop, nobody waits for the answer. */
const isAnswerWanted = (live: LiveRun, { isOver, signal, spec: { index } }: Attempt): boolean =>
  !isOver &&
  (signal.reason === undefined || signal.isTimeout) &&
  live.stopReason === undefined &&
  live.phase === "open" &&
  live.engine.job?.lifecycle.leavesWorkToNextOwner !== true &&
  Decision.decision(live.run.decisionState, index) === undefined

/**
 * Whether the call's `retry` will send the same key again, which settles the write sooner than a second probe. A schedule
 * tells only afterwards whether it has a try left.
 */
const isRetriedUnderKey = (
  { call: { countedAttempts }, signal, spec: { contract, retry } }: Attempt,
  { errors }: FailedWrite
): boolean =>
  // no retry follows a defect
  (errors.length > 0 || signal.isTimeout) &&
  contract.effect !== "none" &&
  contract.repeat === "keyed" &&
  retry !== undefined &&
  (typeof retry !== "number" || countedAttempts <= retry)

/** The write of an attempt that has failed with `errors`. There are none if it was aborted. */
interface FailedWrite {
  readonly key: string
  readonly errors: ReadonlyArray<unknown>
}

/** Asks a probe. After an early "no", waits for `landsWithin`, and asks again. If nobody waits that long, the answer is unknown. */
export const askUntilLanded = Effect.fnUntraced(function* (
  live: LiveRun,
  attempt: Attempt,
  write: FailedWrite,
  ask: Effect.Effect<ProbeFinding>
): Effect.fn.Return<ProbeFinding> {
  const { spec } = attempt
  const { errors, key } = write
  const millis = landsWithinMillisOf(spec.contract, live.context.services)
  const landsAt = live.engine.activeMillis() + millis
  const first = yield* ask
  // after a refusal, the service has seen the request
  const fate = classifyFailedWrite(spec.tool, /* isWrite */ true, errors)
  const mayBeEarly = first.answer === "no" && millis > 0 && (fate === "inDoubt" || fate === "unclear")
  if (!mayBeEarly) {
    if (first.answer !== "unknown") markLanded(live.context, live.engine, key)
    return first
  }
  if (millis > maxWaitMillis || isRetriedUnderKey(attempt, write) || !isAnswerWanted(live, attempt))
    return { answer: "unknown" }
  const remainingMillis = () => Math.ceil(landsAt - live.engine.activeMillis())
  const wait = Effect.gen(function* () {
    while (remainingMillis() > 0 && isAnswerWanted(live, attempt))
      yield* Effect.raceFirst(
        sleepOn(live.engine, Math.min(remainingMillis(), pollMillisOf(live.drainMillis))),
        live.landingWaits!.awaitTick()
      )
  })
  const until = nowOf(live.engine) + Math.max(0, remainingMillis())
  yield* whileDelayed(live, spec, { before: "probe", key, tool: spec.tool.name, until }, wait)
  if (remainingMillis() > 0) return { answer: "unknown" }
  const secondProbes = (attempt.ensureRepeatProtection().secondProbes ??= { askedAt: 0, ruledOutKeys: [] })
  secondProbes.askedAt = live.engine.activeMillis()
  markLanded(live.context, live.engine, key)
  const second = yield* ask
  if (second.answer === "no") secondProbes.ruledOutKeys.push(key)
  return second
})

/**
 * When the drain of an attempt ends, as far as its probe moves it. The wait does not count, and the second question gets
 * a drain of its own.
 */
export const drainEndForSecondProbe = (live: LiveRun, attempt: Attempt): number => {
  const isWaiting = attempt.phase !== "starting" && live.landingWaits?.isWaiting(attempt.spec.index) === true
  if (isWaiting && isAnswerWanted(live, attempt))
    return live.engine.activeMillis() + Math.max(live.drainMillis, pollMillisOf(live.drainMillis))
  return (attempt.repeatProtection?.secondProbes?.askedAt ?? -Infinity) + live.drainMillis
}
