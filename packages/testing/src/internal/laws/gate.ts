/**
 * Laws about the gate: what may pass it, and that every effect that passed has one result.
 */
import { stopsWholeCall } from "./outsideStops.ts"
import { mayHaveActed } from "./effects.ts"
import { wasRefusedAtGate, type EffectTrace, type GatePassage, traceEffects } from "./effectTraces.ts"
import { type Complain, law } from "./law.ts"
import {
  hasSideEffects,
  lastAttemptBefore,
  type AttemptTrace,
  hasHandlerBegun,
  type CallTrace,
  type Event,
  marksCommits,
  type EventOf,
  type Run,
  wasResumedBetween
} from "./runIndex.ts"

const isBefore = (run: Run, a: Event, b: Event): boolean => run.index.place(a) < run.index.place(b)

/** The stop of the call or of this attempt, if it was requested before the event. */
const stopBefore = (run: Run, call: CallTrace, attempt: number, event: Event): EventOf<"stop.requested"> | undefined =>
  call.stops.find((stop) => (stopsWholeCall(run, stop) || stop.attempt === attempt) && isBefore(run, stop, event))

export const nothingAfterAStop = law(
  "Z11",
  "Nothing passes after a stop",
  "`Commit.run` refuses every effect whose attempt was asked to stop or was left behind. By the ledger: no effect starts after its attempt was told to stop or has ended.",
  (run, complain) => {
    for (const call of run.index.calls) {
      for (const { key, passages } of call.effects) {
        for (const { attempt, fates, intended } of passages) {
          const [gateResult] = fates
          if (gateResult === undefined || (gateResult.type === "effect.refused" && wasRefusedAtGate(gateResult)))
            continue
          // the process may have ended before it stored the refusal
          if (wasResumedBetween(run, intended, gateResult)) continue
          const { leftBehind = [] } = call.attempts.find(({ number }) => number === attempt) ?? {}
          const stop =
            stopBefore(run, call, attempt, intended) ?? leftBehind.find((event) => isBefore(run, event, intended))
          if (stop !== undefined)
            complain(`attempt ${attempt} of ${call.id} began a commit (${key}) after its stop`, [
              stop,
              intended,
              gateResult
            ])
        }
      }
      for (const attempt of call.attempts) checkCommitStarts(run, call, attempt, complain)
    }
  }
)

const checkCommitStarts = (run: Run, call: CallTrace, attempt: AttemptTrace, complain: Complain): void => {
  const endEvent = attempt.ended[0] ?? attempt.leftBehind[0]
  for (const record of attempt.records) {
    if (record.what !== "committing") continue
    const messagePrefix = `attempt ${attempt.number} of ${call.id} started an effect in Commit.run (${record.key})`
    if (record.stopped === true)
      complain(`${messagePrefix} after it had been told to stop`, [...attempt.stops, ...attempt.delivered], [record])
    if (endEvent !== undefined && record.at > endEvent.time + run.tolerance)
      complain(`${messagePrefix} after it was over`, [endEvent], [record])
    const passages = passagesOf(call, attempt.number, record.key)
    const wasLetThrough = passages.some(
      ({ fates }) => !fates.some((gateResult) => gateResult.type === "effect.refused" && wasRefusedAtGate(gateResult))
    )
    if (!wasLetThrough)
      complain(
        passages.length === 0
          ? `${messagePrefix}, but the journal has no intent`
          : `${messagePrefix}, although it was refused`,
        [...attempt.started, ...passages.flatMap(({ fates, intended }) => [intended, ...fates])],
        [record]
      )
  }
}

const passagesOf = (call: CallTrace, attempt: number, key: string | undefined): ReadonlyArray<GatePassage> =>
  call.effects
    .filter((effect) => effect.key === key)
    .flatMap(({ passages }) => passages)
    .filter((passage) => passage.attempt === attempt)

export const runsToItsEnd = law(
  "L4",
  "Commits run to their end",
  "Every effect that reaches `Commit.run` becomes refused, committed or unknown, once, before its attempt ends. By the ledger: no effect is interrupted there, and its attempt waits for it.",
  (run, complain) => {
    for (const call of run.index.calls) {
      for (const effect of call.effects) {
        const isGated =
          marksCommits(call) || call.attempts.some((attempt) => hasHandlerBegun(attempt) && marksCommits(attempt))
        const gated = isGated ? withoutUngatedResult(call, effect) : effect
        checkOneResultPerPassage(run, call, gated, complain)
        if (isGated) checkResultsHaveIntents(gated, complain)
        else checkSingleResult(effect, complain)
        checkOnlyMarkedToolsReachGate(call, effect, complain)
        checkProbes(call, effect, complain)
      }
      for (const attempt of call.attempts) checkCommitsConclude(call, attempt, complain)
    }
  }
)

const checkOneResultPerPassage = (
  run: Run,
  call: CallTrace,
  { events, key, passages }: EffectTrace,
  complain: Complain
): void => {
  for (const passage of passages) {
    const { attempt, fates, intended } = passage
    const [gateResult, ...furtherResults] = fates
    const { ended = [], leftBehind = [] } = call.attempts.find(({ number }) => number === attempt) ?? {}
    const [end] = ended
    if (gateResult === undefined) {
      const hasEnded = end !== undefined || run.index.closed !== undefined
      if (hasEnded && leftBehind.length === 0)
        complain(`${key} reached Commit.run, but the journal does not say what happened to it`, [intended, end])
      continue
    }
    // an effect that nobody waited for may be refused later
    const mayBeLate = leftBehind.length > 0 || (gateResult.type === "effect.refused" && wasRefusedAtGate(gateResult))
    if (end !== undefined && isBefore(run, end, gateResult) && !mayBeLate)
      complain(`the journal says what happened to ${key} only after its attempt had ended`, [intended, end, gateResult])
    const surplusResults = furtherResults.filter(
      (event, i) => !restatesEarlierResult(events, [gateResult, ...furtherResults][i]!, event)
    )
    if (surplusResults.length > 0)
      complain(`${key} has more than one result`, [intended, gateResult, ...surplusResults])
  }
  for (const { number } of call.attempts) {
    const attemptEvents = events.filter((event) => "attempt" in event && event.attempt === number)
    const duplicates = [
      attemptEvents.filter(({ type }) => type === "effect.intended"),
      attemptEvents.filter(({ type }) => type === "effect.refused")
    ].find(({ length }) => length > 1)
    if (duplicates !== undefined)
      complain(`attempt ${number} of ${call.id} reached Commit.run twice under ${key}`, duplicates)
  }
}

/**
 * A deployment may have changed `commit` between two attempts. An attempt without a gate may then add a final result
 * that has no `effect.intended`, unless a later attempt passed the gate. Returns the effect without that result.
 */
const withoutUngatedResult = (call: CallTrace, effect: EffectTrace): EffectTrace => {
  const { events, passages } = effect
  const result = events.findLast(isCommittedOrUnknown)
  if (result === undefined || passages.some(({ fates }) => fates[0] === result)) return effect
  const lastGatedAttemptNumber =
    passages.findLast(({ fates }) => fates[0] !== undefined && isCommittedOrUnknown(fates[0]))?.attempt ?? 0
  const lastAttempt = lastAttemptBefore(call, result)
  const isUngated = call.attempts.some((attempt) => {
    // recovery judges a read-only orphan by a later contract
    const isInDoubt = hasSideEffects(attempt) ? mayHaveActed(call, attempt) !== "no" : attempt.isSuspended
    return !marksCommits(attempt) && attempt.number > lastGatedAttemptNumber && (attempt === lastAttempt || isInDoubt)
  })
  return isUngated ? (traceEffects(events.filter((event) => event !== result))[0] ?? { ...effect, events: [] }) : effect
}

const isCommittedOrUnknown = (event: Event): event is EventOf<"effect.committed" | "effect.unknown"> =>
  event.type === "effect.committed" || event.type === "effect.unknown"

const checkResultsHaveIntents = ({ events, key, passages }: EffectTrace, complain: Complain): void => {
  for (const event of events) {
    const isGateResult = isCommittedOrUnknown(event) || event.type === "effect.refused"
    if (!isGateResult || passages.some(({ fates }) => fates.includes(event))) continue
    // a violation of the contract is found before there is an intent
    if (event.type === "effect.refused" && event.reason === "contract") continue
    complain(`${key} has a result, but never reached Commit.run`, [event])
  }
}

/** Whether `event` only states the earlier result again, as the journal does after a repetition that did not happen. */
const restatesEarlierResult = (events: EffectTrace["events"], previous: Event, event: Event): boolean => {
  if (previous.type !== "effect.refused" || event.type === "effect.refused") return false
  const earlier = events.slice(0, events.indexOf(previous))
  const statedResult = earlier.findLast(isCommittedOrUnknown)
  // there is no earlier result if the attempt was left behind during its effect
  return statedResult === undefined ? event.type === "effect.unknown" : statedResult.type === event.type
}

const checkSingleResult = ({ events, key }: EffectTrace, complain: Complain): void => {
  const results = events.filter(isCommittedOrUnknown)
  if (results.length > 1) complain(`${key} has more than one result`, results)
}

const checkOnlyMarkedToolsReachGate = (call: CallTrace, { passages }: EffectTrace, complain: Complain): void => {
  const unexpectedIntents = passages
    .filter(({ attempt }) => !marksCommits(call.attempts.find(({ number }) => number === attempt)!))
    .map(({ intended }) => intended)
  if (unexpectedIntents.length > 0)
    complain(`${call.id} does not mark its commits, but reached Commit.run`, unexpectedIntents)
}

/** Each arrival at the gate and each attempt is probed at most once, and the state of the effect follows from the answer. */
const checkProbes = (call: CallTrace, { events, key }: EffectTrace, complain: Complain): void => {
  events.forEach((event, i) => {
    const previous = events[i - 1]
    if (event.type === "effect.refused" && event.reason === "probe") {
      const [attempt] = call.attempts.filter(({ number }) => number === event.attempt)
      const didProbeSayNo = previous?.type === "effect.probed" && previous.happened === "no"
      if (!didProbeSayNo)
        complain(`${key} is absent because of a probe, but no probe said so`, [...(attempt?.started ?? []), event])
    }
    if (event.type !== "effect.probed") return
    if (previous?.type === "effect.probed" && !hasAttemptBoundaryBetween(call, previous, event))
      complain(`${key} was probed twice`, [previous, event])
    if (!marksCommits(lastAttemptBefore(call, event) ?? call)) return
    const next = events[i + 1]
    const doesStateFollow =
      event.happened === "no"
        ? next?.type === "effect.refused" && next.reason === "probe"
        : followsFromProbe(next, event)
    if (!doesStateFollow)
      complain(
        `the probe answered ${event.happened} for ${key}, but the state of the effect does not follow from that`,
        [event, next]
      )
  })
}

const followsFromProbe = (next: Event | undefined, { happened }: EventOf<"effect.probed">): boolean =>
  next?.type === "effect.committed" || (next?.type === "effect.unknown" && happened === "unknown")

const hasAttemptBoundaryBetween = (call: CallTrace, a: Event, b: Event): boolean =>
  call.events
    .slice(call.events.indexOf(a), call.events.indexOf(b))
    .some(({ type }) => type === "attempt.ended" || type === "attempt.leftBehind" || type === "attempt.started")

/** Checks the ledger: no commit is interrupted (`cut`), and each has `concluded` when its attempt ends. */
const checkCommitsConclude = (call: CallTrace, attempt: AttemptTrace, complain: Complain): void => {
  const { ended, leftBehind, number, records } = attempt
  const interruptedCommits = records.filter(({ what }) => what === "cut")
  if (interruptedCommits.length > 0)
    complain(
      `an effect of attempt ${number} of ${call.id} was interrupted inside Commit.run`,
      attempt.delivered,
      interruptedCommits
    )
  if (ended[0] === undefined || leftBehind.length > 0) return
  const unfinishedCommits = records.filter(
    ({ key, what }, i) =>
      what === "committing" &&
      !records.slice(i).some((later) => later.key === key && (later.what === "concluded" || later.what === "cut"))
  )
  if (unfinishedCommits.length > 0)
    complain(`attempt ${number} of ${call.id} had ended, but its commit had not`, ended, unfinishedCommits)
}
