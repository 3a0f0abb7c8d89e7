/**
 * Laws about sessions: fan-outs run one after the other, and each has ended before the next starts.
 *
 * The `epoch` of a session's fan-outs counts from 1. The option `despite` lets a fan-out start beside the left-behind
 * attempts that it names.
 */
import { isAfterDiscard } from "./atomic.ts"
import { wasRefusedAtGate } from "./effectTraces.ts"
import { type Complain, law } from "./law.ts"
import {
  hasSideEffects,
  type AttemptTrace,
  type CallTrace,
  type Event,
  marksCommits,
  type EventOf,
  type Run
} from "./runIndex.ts"
import type { Session } from "./whole.ts"

export const oneFanoutAtATime = law(
  "G8",
  "One cohort at a time",
  "A session opens a fan-out only after the previous one has closed, and only while nothing that was left behind may still act, unless `despite` names it. From then on, nothing of an earlier fan-out starts. After the session has closed, nothing starts at all. Only a program that `Session.run` runs may have several fan-outs at the same time.",
  () => {},
  (session, complain) => {
    checkOpenedFirst(session, complain)
    if (session.opened?.program === true) checkJobFanouts(session, complain)
    else {
      session.cohorts.forEach((fanout, i) => {
        checkFanoutSequence(session, fanout, i, complain)
        // a log does not store `despite`
        if (session.opened?.fromLog !== true) checkLeftBehind(session, fanout, complain)
        checkReplans(session, fanout, complain)
      })
      checkNothingStartsLate(session, complain)
    }
    checkClose(session, complain)
  }
)

const isBefore = ({ whole }: Session, a: Event, b: Event): boolean => whole.place(a) < whole.place(b)

/** The session's own events begin with its opening. */
const checkOpenedFirst = ({ events, opened }: Session, complain: Complain): void => {
  if (events[0] !== opened) complain(`${events[0]!.type} came before the session was opened`, [events[0], opened])
}

const checkOpening = (session: Session, { id, index: { opened } }: Run, complain: Complain): void => {
  if (session.opened !== undefined && isBefore(session, opened!, session.opened))
    complain(`${id} started before its session was opened`, [opened, session.opened])
}

/** A job may run several fan-outs at the same time, and may name them. A refused plan also uses up an epoch. */
const checkJobFanouts = (session: Session, complain: Complain): void => {
  const byEpoch = new Map<number, Event>()
  for (const fanout of session.cohorts) {
    const { id, index } = fanout
    const { epoch } = index.opened!
    checkOpening(session, fanout, complain)
    if (mayBeInOnceBlock(session, fanout)) continue
    const other = byEpoch.get(epoch)
    if (other !== undefined) complain(`${id} is in epoch ${epoch}, like ${other.run}`, [other, index.opened])
    byEpoch.set(epoch, index.opened!)
    if (id !== `${session.id}.${epoch}`) complain(`${id} is in epoch ${epoch}`, [index.opened])
  }
}

/**
 * `session.once` numbers the fan-outs of its block itself, and a replay may skip them. A custom `runId` does not show
 * whether its run belongs to such a block.
 */
const mayBeInOnceBlock = (session: Session, { id }: Run): boolean =>
  /\.part\d+\.\d+$/.test(id) || !id.startsWith(`${session.id}.`)

const checkFanoutSequence = (session: Session, fanout: Run, i: number, complain: Complain): void => {
  const { opened } = fanout.index
  const epoch = i + 1
  if (opened!.epoch !== epoch || fanout.id !== `${session.id}.${epoch}`)
    complain(`fan-out ${epoch} of ${session.id} is ${fanout.id}, in epoch ${opened!.epoch}`, [opened])
  checkOpening(session, fanout, complain)
  const previous = session.cohorts[i - 1]
  if (previous === undefined) return
  const { closed } = previous.index
  if (closed === undefined || isBefore(session, opened!, closed))
    complain(`${fanout.id} started before ${previous.id} had drained and closed`, [
      previous.index.opened,
      opened,
      closed
    ])
}

/** Nothing that was left behind may still act when a fan-out starts, except for what `despite` names. */
const checkLeftBehind = (session: Session, fanout: Run, complain: Complain): void => {
  const { opened } = fanout.index
  const overriddenIds = idsNamedInDespite(session, opened!.epoch)
  for (const run of session.runs) {
    if (!isBefore(session, run.index.opened!, opened!)) continue
    for (const call of run.index.calls) {
      const isOverridden = (attempt: number) => overriddenIds.includes(`${run.id}${call.id}#${attempt}`)
      for (const attempt of call.attempts) {
        const hasEndedBefore = attempt.late.some((late) => isBefore(session, late, opened!))
        const [leftBehindEvent] = attempt.leftBehind
        if (
          leftBehindEvent === undefined ||
          hasEndedBefore ||
          isOverridden(attempt.number) ||
          !mayStillAct(session, call, attempt, leftBehindEvent)
        )
          continue
        complain(`${fanout.id} started while attempt ${attempt.number} of ${call.id} of ${run.id} might still act`, [
          leftBehindEvent,
          opened,
          ...attempt.late
        ])
      }
      const undo = findUndoStillRunning(session, call, opened!)
      if (undo !== undefined && !call.attempts.some(({ number }) => isOverridden(number)))
        complain(`${fanout.id} started while an undo of ${call.id} of ${run.id} was left behind`, [opened, undo])
    }
  }
}

/** Can an attempt that was left behind still act? Only if it has started and, for a tool that marks its commits, if it is at the gate. */
const mayStillAct = (
  session: Session,
  call: CallTrace,
  { number, refused }: AttemptTrace,
  leftBehindEvent: Event
): boolean => {
  if (!hasSideEffects(call) || refused.length > 0) return false
  if (!marksCommits(call)) return true
  const passages = call.effects.flatMap(({ passages }) => passages).filter(({ attempt }) => attempt === number)
  return passages.some(
    ({ fates: [gateResult], intended }) =>
      isBefore(session, intended, leftBehindEvent) &&
      // an effect at the gate is in doubt from then on
      (gateResult === undefined || !isBefore(session, gateResult, leftBehindEvent)) &&
      !(gateResult?.type === "effect.refused" && wasRefusedAtGate(gateResult))
  )
}

/** Finds an undo that was still running when the fan-out started. */
const findUndoStillRunning = (
  session: Session,
  { effects, events, lateUndos }: CallTrace,
  opened: Event
): Event | undefined => {
  const late = lateUndos.find((event) => isBefore(session, opened, event))
  if (late !== undefined) return late
  return effects
    .filter(({ compensated: [endEvent], compensating: [undoStart] }) => {
      const hasUndoStarted = undoStart !== undefined && isBefore(session, undoStart, opened)
      return hasUndoStarted && (endEvent === undefined ? events.length > 0 : isBefore(session, opened, endEvent))
    })
    .map(({ compensating }) => compensating[0])[0]
}

const idsNamedInDespite = ({ events }: Session, epoch: number): ReadonlyArray<string> =>
  events.flatMap((event) => (event.type === "session.overridden" && event.epoch <= epoch ? event.leftBehind : []))

/** A fan-out that a replan replaces must not start anything more. */
const checkReplans = (session: Session, { id, index }: Run, complain: Complain): void => {
  const replanned = session.events.find(
    (event) => event.type === "session.replanned" && event.epoch === index.opened!.epoch
  )
  if (replanned === undefined) return
  const replacedRuns = session.runs.filter((run) => session.whole.isWithin(run.id, id))
  const laterEvents = replacedRuns.flatMap(startsOf).filter((event) => isBefore(session, replanned, event))
  if (laterEvents.length > 0)
    complain(`${id} started attempts after it had been replaced by a replan`, [replanned, ...laterEvents])
}

const startsOf = ({ index: { calls } }: Run): ReadonlyArray<EventOf<"attempt.started">> =>
  calls.flatMap(({ attempts }) => attempts.flatMap(({ started }) => started))

/** Everything that can change the world: starts of attempts, effects at the gate, and undos. */
const worldChangingEvents = (run: Run): ReadonlyArray<readonly [CallTrace, Event]> =>
  run.index.calls.flatMap((call) => {
    const passedIntents = call.effects.flatMap(({ passages }) =>
      passages
        .filter(({ fates: [gateResult] }) => !(gateResult?.type === "effect.refused" && wasRefusedAtGate(gateResult)))
        .map(({ intended }) => intended)
    )
    // an atomic scope spans several cohorts, and undoes them after the last
    const undos = call.events.filter((event) => event.type === "effect.compensating" && !isAfterDiscard(run, event))
    const started = call.attempts.flatMap(({ started }) => started)
    return [...started, ...passedIntents, ...undos].map((event) => [call, event] as const)
  })

const checkNothingStartsLate = (session: Session, complain: Complain): void => {
  for (const [i, fanout] of session.cohorts.entries()) {
    const laterRuns = session.cohorts
      .slice(i + 1)
      .flatMap((later) => session.runs.filter(isWithinFanout(session, later)))
    const starts = [...laterRuns.flatMap(startsOf)].sort((a, b) => session.whole.place(a) - session.whole.place(b))
    const [firstLaterStart] = starts
    if (firstLaterStart === undefined) continue
    const overriddenIds = idsNamedInDespite(session, firstLaterStart.epoch)
    for (const run of session.runs.filter(isWithinFanout(session, fanout))) {
      for (const [call, event] of worldChangingEvents(run)) {
        if (!isBefore(session, firstLaterStart, event) || isCoveredByDespite(session, run, call.id, overriddenIds))
          continue
        complain(`${event.type} of ${call.id} of ${run.id} came after ${firstLaterStart.run} had started`, [
          firstLaterStart,
          event
        ])
      }
    }
  }
}

const isWithinFanout =
  ({ whole }: Session, fanout: Run) =>
  ({ id }: Run): boolean =>
    whole.isWithin(id, fanout.id)

/** True if `despite` named the call, its caller, or a call in its child runs. */
const isCoveredByDespite = (
  session: Session,
  run: Run,
  call: string,
  overriddenIds: ReadonlyArray<string>
): boolean => {
  const namesAttemptOf = (id: string, run: Run, call: string) => id.startsWith(`${run.id}${call}#`)
  if (overriddenIds.some((id) => namesAttemptOf(id, run, call))) return true
  // undoing a call includes what its child runs left behind
  const childRuns = session.runs.filter(({ id }) => id !== run.id && session.whole.isWithin(id, run.id))
  if (
    childRuns.some((childRun) =>
      childRun.index.calls.some(({ id: childCallId }) =>
        overriddenIds.some((id) => namesAttemptOf(id, childRun, childCallId))
      )
    )
  )
    return true
  const { inside } = session.whole.insideRun(run.id)
  const caller = inside === undefined ? undefined : session.whole.runs.get(inside.run)
  return caller !== undefined && isCoveredByDespite(session, caller, inside!.call, overriddenIds)
}

/** After the close of a session, only calls that were left behind may continue. */
const checkClose = (session: Session, complain: Complain): void => {
  const { closed, cohorts, events, runs } = session
  if (closed === undefined) return
  const openings = events.filter(({ type }) => type === "session.opened")
  const closings = events.filter((event) => event.type === "session.closed")
  if (closings.length > openings.length) complain("the session was closed more than once", closings)
  // a handler that runs again may be stopped before it has repeated all its fan-outs
  const reportedCount = closings.reduce((most, event) => Math.max(most, event.cohorts), 0)
  // count overlapping runs separately, even though they share an id
  const openedCount = cohorts.flatMap(({ events }) => events.filter(({ type }) => type === "fanout.opened")).length
  if (reportedCount > openedCount || reportedCount < cohorts.filter((run) => !mayBeInOnceBlock(session, run)).length)
    complain(`session.closed says ${reportedCount} fan-outs, but ${openedCount} ran`, [closed])
  const laterEvents = [
    ...events.filter(({ type }) => type !== "session.closed" && type !== "session.opened"),
    ...cohorts.flatMap(({ index: { closed, opened } }) => [opened!, ...(closed === undefined ? [] : [closed])]),
    ...runs.flatMap(startsOf)
  ].filter((event) =>
    closings.some((closing, i) => {
      const reopening = openings[i + 1]
      return isBefore(session, closing, event) && (reopening === undefined || isBefore(session, event, reopening))
    })
  )
  if (laterEvents.length > 0)
    complain(`${laterEvents[0]!.type} came after the session's close`, [closed, ...laterEvents])
}
