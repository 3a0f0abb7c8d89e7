/**
 * Laws about the gate: what may pass it, and that every effect that passed has one result.
 */
import { endsCall } from "./above.ts"
import { mayHaveActed } from "./effects.ts"
import { atGate, type EffectTrace, type Passage, tracesOf } from "./fates.ts"
import { type Complain, law } from "./law.ts"
import {
  acts,
  attemptAt,
  type AttemptTrace,
  began,
  type CallTrace,
  type Event,
  marks,
  type Of,
  type Run,
  wasResumed
} from "./runIndex.ts"

const isBefore = (run: Run, a: Event, b: Event): boolean => run.index.place(a) < run.index.place(b)

/** The stop of the call or of this attempt, if it was requested before the event. */
const stopBefore = (run: Run, call: CallTrace, attempt: number, event: Event): Of<"stop.requested"> | undefined =>
  call.stops.find((stop) => (endsCall(run, stop) || stop.attempt === attempt) && isBefore(run, stop, event))

export const nothingAfterAStop = law(
  "Z11",
  "Nothing passes after a stop",
  "The gate refuses every effect whose attempt was asked to stop or was left behind. By the ledger: no effect starts after its attempt was told to stop or has ended.",
  (run, complain) => {
    for (const call of run.index.calls) {
      for (const { key, passages } of call.effects) {
        for (const { attempt, fates, intended } of passages) {
          const [fate] = fates
          if (fate === undefined || (fate.type === "effect.refused" && atGate(fate))) continue
          // the process may have ended before it stored the refusal
          if (wasResumed(run, intended, fate)) continue
          const { leftBehind = [] } = call.attempts.find(({ number }) => number === attempt) ?? {}
          const stop = stopBefore(run, call, attempt, intended) ?? leftBehind.find((e) => isBefore(run, e, intended))
          if (stop !== undefined)
            complain(`attempt ${attempt} of ${call.id} passed the gate (${key}) after its stop`, [stop, intended, fate])
        }
      }
      for (const attempt of call.attempts) checkBeginnings(run, call, attempt, complain)
    }
  }
)

const checkBeginnings = (run: Run, call: CallTrace, attempt: AttemptTrace, complain: Complain): void => {
  const over = attempt.ended[0] ?? attempt.leftBehind[0]
  for (const record of attempt.records) {
    if (record.what !== "committing") continue
    const what = `attempt ${attempt.number} of ${call.id} started an effect at the gate (${record.key})`
    if (record.stopped === true)
      complain(`${what} after it had been told to stop`, [...attempt.stops, ...attempt.delivered], [record])
    if (over !== undefined && record.at > over.time + run.tolerance)
      complain(`${what} after it was over`, [over], [record])
    const passages = passagesOf(call, attempt.number, record.key)
    const isOpen = passages.some(({ fates }) => !fates.some((fate) => fate.type === "effect.refused" && atGate(fate)))
    if (!isOpen)
      complain(
        passages.length === 0 ? `${what}, but the journal has no intent` : `${what}, although it was refused`,
        [...attempt.started, ...passages.flatMap(({ fates, intended }) => [intended, ...fates])],
        [record]
      )
  }
}

const passagesOf = (call: CallTrace, attempt: number, key: string | undefined): ReadonlyArray<Passage> =>
  call.effects
    .filter((effect) => effect.key === key)
    .flatMap(({ passages }) => passages)
    .filter((passage) => passage.attempt === attempt)

export const runsToItsEnd = law(
  "L4",
  "Effects at the gate run to their end",
  "Every effect that reaches the gate becomes refused, committed or unknown, once, before its attempt ends. By the ledger: no effect is interrupted there, and its attempt waits for it.",
  (run, complain) => {
    for (const call of run.index.calls) {
      for (const effect of call.effects) {
        const isGated = marks(call) || call.attempts.some((attempt) => began(attempt) && marks(attempt))
        const gated = isGated ? withoutUngated(call, effect) : effect
        checkFates(run, call, gated, complain)
        if (isGated) checkResults(gated, complain)
        else checkAtStart(effect, complain)
        checkIntents(call, effect, complain)
        checkProbes(call, effect, complain)
      }
      for (const attempt of call.attempts) checkEnds(call, attempt, complain)
    }
  }
)

const checkFates = (run: Run, call: CallTrace, { events, key, passages }: EffectTrace, complain: Complain): void => {
  for (const passage of passages) {
    const { attempt, fates, intended } = passage
    const [fate, ...more] = fates
    const { ended = [], leftBehind = [] } = call.attempts.find(({ number }) => number === attempt) ?? {}
    const [end] = ended
    if (fate === undefined) {
      const isOver = end !== undefined || run.index.closed !== undefined
      if (isOver && leftBehind.length === 0)
        complain(`${key} reached the gate, but the journal does not say what happened to it`, [intended, end])
      continue
    }
    // an effect that nobody waited for may be refused later
    const mayBeLate = leftBehind.length > 0 || (fate.type === "effect.refused" && atGate(fate))
    if (end !== undefined && isBefore(run, end, fate) && !mayBeLate)
      complain(`the journal says what happened to ${key} only after its attempt had ended`, [intended, end, fate])
    const extra = more.filter((event, i) => !isRestated(events, [fate, ...more][i]!, event))
    if (extra.length > 0) complain(`${key} has more than one result`, [intended, fate, ...extra])
  }
  for (const { number } of call.attempts) {
    const mine = events.filter((event) => "attempt" in event && event.attempt === number)
    const twice = [
      mine.filter(({ type }) => type === "effect.intended"),
      mine.filter(({ type }) => type === "effect.refused")
    ].find(({ length }) => length > 1)
    if (twice !== undefined) complain(`attempt ${number} of ${call.id} reached the gate twice under ${key}`, twice)
  }
}

/**
 * A deployment may have changed `commit` between two attempts. An attempt without a gate may then add a final result
 * that has no `effect.intended`, unless a later attempt passed the gate. Returns the effect without that result.
 */
const withoutUngated = (call: CallTrace, effect: EffectTrace): EffectTrace => {
  const { events, passages } = effect
  const result = events.findLast(isStated)
  if (result === undefined || passages.some(({ fates }) => fates[0] === result)) return effect
  const passed = passages.findLast(({ fates }) => fates[0] !== undefined && isStated(fates[0]))?.attempt ?? 0
  const last = attemptAt(call, result)
  const isUngated = call.attempts.some((attempt) => {
    // recovery judges a read-only orphan by a later contract
    const isInDoubt = acts(attempt) ? mayHaveActed(call, attempt) !== "no" : attempt.isSuspended
    return !marks(attempt) && attempt.number > passed && (attempt === last || isInDoubt)
  })
  return isUngated ? (tracesOf(events.filter((event) => event !== result))[0] ?? { ...effect, events: [] }) : effect
}

const isStated = (event: Event): event is Of<"effect.committed" | "effect.unknown"> =>
  event.type === "effect.committed" || event.type === "effect.unknown"

const checkResults = ({ events, key, passages }: EffectTrace, complain: Complain): void => {
  for (const event of events) {
    const isFate = isStated(event) || event.type === "effect.refused"
    if (!isFate || passages.some(({ fates }) => fates.includes(event))) continue
    // a violation of the contract is found before there is an intent
    if (event.type === "effect.refused" && event.reason === "contract") continue
    complain(`${key} has a result, but never reached the gate`, [event])
  }
}

/** A repeated effect did not happen again. Then the journal confirms the earlier result. */
const isRestated = (events: EffectTrace["events"], before: Event, event: Event): boolean => {
  if (before.type !== "effect.refused" || event.type === "effect.refused") return false
  const earlier = events.slice(0, events.indexOf(before))
  const stated = earlier.findLast(isStated)
  // there is no earlier result if the attempt was left behind during its effect
  return stated === undefined ? event.type === "effect.unknown" : stated.type === event.type
}

const checkAtStart = ({ events, key }: EffectTrace, complain: Complain): void => {
  const stated = events.filter(isStated)
  if (stated.length > 1) complain(`${key} has more than one result`, stated)
}

const checkIntents = (call: CallTrace, { passages }: EffectTrace, complain: Complain): void => {
  const passed = passages
    .filter(({ attempt }) => !marks(call.attempts.find(({ number }) => number === attempt)!))
    .map(({ intended }) => intended)
  if (passed.length > 0) complain(`${call.id} does not mark its commits, but reached the gate`, passed)
}

/** Each arrival at the gate and each attempt is probed at most once, and the state of the effect follows from the answer. */
const checkProbes = (call: CallTrace, { events, key }: EffectTrace, complain: Complain): void => {
  events.forEach((event, i) => {
    const before = events[i - 1]
    if (event.type === "effect.refused" && event.reason === "probe") {
      const [attempt] = call.attempts.filter(({ number }) => number === event.attempt)
      const isSaid = before?.type === "effect.probed" && before.happened === "no"
      if (!isSaid)
        complain(`${key} is absent because of a probe, but no probe said so`, [...(attempt?.started ?? []), event])
    }
    if (event.type !== "effect.probed") return
    if (before?.type === "effect.probed" && !isOtherAttempt(call, before, event))
      complain(`${key} was probed twice`, [before, event])
    if (!marks(attemptAt(call, event) ?? call)) return
    const next = events[i + 1]
    const isFollowed =
      event.happened === "no" ? next?.type === "effect.refused" && next.reason === "probe" : isStatement(next, event)
    if (!isFollowed)
      complain(
        `the probe answered ${event.happened} for ${key}, but the state of the effect does not follow from that`,
        [event, next]
      )
  })
}

const isStatement = (next: Event | undefined, { happened }: Of<"effect.probed">): boolean =>
  next?.type === "effect.committed" || (next?.type === "effect.unknown" && happened === "unknown")

const isOtherAttempt = (call: CallTrace, a: Event, b: Event): boolean =>
  call.events
    .slice(call.events.indexOf(a), call.events.indexOf(b))
    .some(({ type }) => type === "attempt.ended" || type === "attempt.leftBehind" || type === "attempt.started")

/** Uses the ledger. */
const checkEnds = (call: CallTrace, attempt: AttemptTrace, complain: Complain): void => {
  const { ended, leftBehind, number, records } = attempt
  const cut = records.filter(({ what }) => what === "cut")
  if (cut.length > 0)
    complain(`an effect of attempt ${number} of ${call.id} was interrupted at the gate`, attempt.delivered, cut)
  if (ended[0] === undefined || leftBehind.length > 0) return
  const open = records.filter(
    ({ key, what }, i) =>
      what === "committing" &&
      !records.slice(i).some((r) => r.key === key && (r.what === "concluded" || r.what === "cut"))
  )
  if (open.length > 0)
    complain(`attempt ${number} of ${call.id} had ended, but its effect at the gate had not`, ended, open)
}
