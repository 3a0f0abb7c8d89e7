/**
 * Laws about sessions: fan-outs run one after the other, and each has ended before the next starts.
 */
import { isAfterDiscard } from "./atomic.ts"
import { atGate } from "./fates.ts"
import { type Complain, law } from "./law.ts"
import { acts, type AttemptTrace, type CallTrace, type Event, marks, type Of, type Run } from "./runIndex.ts"
import type { Session } from "./whole.ts"

export const oneCohort = law(
  "G8",
  "One cohort at a time",
  "A session opens a fan-out only after the previous one has closed, and only while nothing that was left behind may still act, unless `despite` names it. From then on, nothing of an earlier fan-out starts. After the session has closed, nothing starts at all. Only a program that `Session.run` runs may have several fan-outs at the same time.",
  () => {},
  (session, complain) => {
    checkPlaces(session, complain)
    if (session.opened?.program === true) checkProgram(session, complain)
    else {
      session.cohorts.forEach((cohort, i) => {
        checkCohort(session, cohort, i, complain)
        // a log does not store `despite`
        if (session.opened?.fromLog !== true) checkLeftBehind(session, cohort, complain)
        checkReplans(session, cohort, complain)
      })
      checkBeginnings(session, complain)
    }
    checkClose(session, complain)
  }
)

const isBefore = ({ whole }: Session, a: Event, b: Event): boolean => whole.place(a) < whole.place(b)

/** The session's own events begin with its opening. */
const checkPlaces = ({ events, opened }: Session, complain: Complain): void => {
  if (events[0] !== opened) complain(`${events[0]!.type} came before the session was opened`, [events[0], opened])
}

const checkOpening = (session: Session, { id, index: { opened } }: Run, complain: Complain): void => {
  if (session.opened !== undefined && isBefore(session, opened!, session.opened))
    complain(`${id} started before its session was opened`, [opened, session.opened])
}

/** A job may run several fan-outs at the same time, and may name them. A refused plan also uses up an epoch. */
const checkProgram = (session: Session, complain: Complain): void => {
  const byEpoch = new Map<number, Event>()
  for (const cohort of session.cohorts) {
    const { id, index } = cohort
    const { epoch } = index.opened!
    checkOpening(session, cohort, complain)
    if (mayBeInPart(session, cohort)) continue
    const other = byEpoch.get(epoch)
    if (other !== undefined) complain(`${id} is in epoch ${epoch}, like ${other.run}`, [other, index.opened])
    byEpoch.set(epoch, index.opened!)
    if (id !== `${session.id}.${epoch}`) complain(`${id} is in epoch ${epoch}`, [index.opened])
  }
}

/**
 * `session.once` numbers the fan-outs of a part itself, and a replay may skip them. A custom `runId` does not show
 * whether its run belongs to a part.
 */
const mayBeInPart = (session: Session, { id }: Run): boolean =>
  /\.part\d+\.\d+$/.test(id) || !id.startsWith(`${session.id}.`)

const checkCohort = (session: Session, cohort: Run, i: number, complain: Complain): void => {
  const { opened } = cohort.index
  const epoch = i + 1
  if (opened!.epoch !== epoch || cohort.id !== `${session.id}.${epoch}`)
    complain(`fan-out ${epoch} of ${session.id} is ${cohort.id}, in epoch ${opened!.epoch}`, [opened])
  checkOpening(session, cohort, complain)
  const before = session.cohorts[i - 1]
  if (before === undefined) return
  const { closed } = before.index
  if (closed === undefined || isBefore(session, opened!, closed))
    complain(`${cohort.id} started before ${before.id} had drained and closed`, [before.index.opened, opened, closed])
}

/** Nothing that was left behind may still act when a fan-out starts, except for what `despite` names. */
const checkLeftBehind = (session: Session, cohort: Run, complain: Complain): void => {
  const { opened } = cohort.index
  const named = overridden(session, opened!.epoch)
  for (const run of session.runs) {
    if (!isBefore(session, run.index.opened!, opened!)) continue
    for (const call of run.index.calls) {
      const isNamed = (attempt: number) => named.includes(`${run.id}${call.id}#${attempt}`)
      for (const attempt of call.attempts) {
        const isOver = attempt.late.some((late) => isBefore(session, late, opened!))
        const [left] = attempt.leftBehind
        if (left === undefined || isOver || isNamed(attempt.number) || !mayAct(session, call, attempt, left)) continue
        complain(`${cohort.id} started while attempt ${attempt.number} of ${call.id} of ${run.id} might still act`, [
          left,
          opened,
          ...attempt.late
        ])
      }
      const undo = undoAcross(session, call, opened!)
      if (undo !== undefined && !call.attempts.some(({ number }) => isNamed(number)))
        complain(`${cohort.id} started while an undo of ${call.id} of ${run.id} was left behind`, [opened, undo])
    }
  }
}

/** Can an attempt that was left behind still act? Only if it has started and, for a tool that marks its commits, if it is at the gate. */
const mayAct = (session: Session, call: CallTrace, { number, refused }: AttemptTrace, left: Event): boolean => {
  if (!acts(call) || refused.length > 0) return false
  if (!marks(call)) return true
  const passages = call.effects.flatMap(({ passages }) => passages).filter(({ attempt }) => attempt === number)
  return passages.some(
    ({ fates: [fate], intended }) =>
      isBefore(session, intended, left) &&
      // an effect at the gate is in doubt from then on
      (fate === undefined || !isBefore(session, fate, left)) &&
      !(fate?.type === "effect.refused" && atGate(fate))
  )
}

/** Finds an undo that was still running when the fan-out started. */
const undoAcross = (session: Session, { effects, events, lateUndos }: CallTrace, opened: Event): Event | undefined => {
  const late = lateUndos.find((event) => isBefore(session, opened, event))
  if (late !== undefined) return late
  return effects
    .filter(({ compensated: [over], compensating: [begun] }) => {
      const isBegun = begun !== undefined && isBefore(session, begun, opened)
      return isBegun && (over === undefined ? events.length > 0 : isBefore(session, opened, over))
    })
    .map(({ compensating }) => compensating[0])[0]
}

const overridden = ({ events }: Session, epoch: number): ReadonlyArray<string> =>
  events.flatMap((event) => (event.type === "session.overridden" && event.epoch <= epoch ? event.leftBehind : []))

/** A fan-out that a replan replaces must not start anything more. */
const checkReplans = (session: Session, { id, index }: Run, complain: Complain): void => {
  const replanned = session.events.find(
    (event) => event.type === "session.replanned" && event.epoch === index.opened!.epoch
  )
  if (replanned === undefined) return
  const mine = session.runs.filter((run) => session.whole.isWithin(run.id, id))
  const after = mine.flatMap(startsOf).filter((event) => isBefore(session, replanned, event))
  if (after.length > 0) complain(`${id} started attempts after it had been replaced by a replan`, [replanned, ...after])
}

const startsOf = ({ index: { calls } }: Run): ReadonlyArray<Of<"attempt.started">> =>
  calls.flatMap(({ attempts }) => attempts.flatMap(({ started }) => started))

/** Everything that can change the world: starts of attempts, effects at the gate, and undos. */
const beginningsOf = (run: Run): ReadonlyArray<readonly [CallTrace, Event]> =>
  run.index.calls.flatMap((call) => {
    const passed = call.effects.flatMap(({ passages }) =>
      passages
        .filter(({ fates: [fate] }) => !(fate?.type === "effect.refused" && atGate(fate)))
        .map(({ intended }) => intended)
    )
    // an atomic scope spans several cohorts, and undoes them after the last
    const undos = call.events.filter((event) => event.type === "effect.compensating" && !isAfterDiscard(run, event))
    const started = call.attempts.flatMap(({ started }) => started)
    return [...started, ...passed, ...undos].map((event) => [call, event] as const)
  })

const checkBeginnings = (session: Session, complain: Complain): void => {
  for (const [i, cohort] of session.cohorts.entries()) {
    const next = session.cohorts.slice(i + 1).flatMap((later) => session.runs.filter(isIn(session, later)))
    const starts = [...next.flatMap(startsOf)].sort((a, b) => session.whole.place(a) - session.whole.place(b))
    const [first] = starts
    if (first === undefined) continue
    const named = overridden(session, first.epoch)
    for (const run of session.runs.filter(isIn(session, cohort))) {
      for (const [call, event] of beginningsOf(run)) {
        if (!isBefore(session, first, event) || isExcused(session, run, call.id, named)) continue
        complain(`${event.type} of ${call.id} of ${run.id} came after ${first.run} had started`, [first, event])
      }
    }
  }
}

const isIn =
  ({ whole }: Session, cohort: Run) =>
  ({ id }: Run): boolean =>
    whole.isWithin(id, cohort.id)

/** True if `despite` named the call, its caller, or a call in its child runs. */
const isExcused = (session: Session, run: Run, call: string, named: ReadonlyArray<string>): boolean => {
  const isOf = (id: string, run: Run, call: string) => id.startsWith(`${run.id}${call}#`)
  if (named.some((id) => isOf(id, run, call))) return true
  // undoing a call includes what its child runs left behind
  const below = session.runs.filter(({ id }) => id !== run.id && session.whole.isWithin(id, run.id))
  if (below.some((inner) => inner.index.calls.some(({ id: own }) => named.some((id) => isOf(id, inner, own)))))
    return true
  const { inside } = session.whole.insideRun(run.id)
  const around = inside === undefined ? undefined : session.whole.runs.get(inside.run)
  return around !== undefined && isExcused(session, around, inside!.call, named)
}

/** After the close of a session, only calls that were left behind may continue. */
const checkClose = (session: Session, complain: Complain): void => {
  const { closed, cohorts, events, runs } = session
  if (closed === undefined) return
  const openings = events.filter(({ type }) => type === "session.opened")
  const closings = events.filter((event) => event.type === "session.closed")
  if (closings.length > openings.length) complain("the session was closed more than once", closings)
  // a handler that runs again may be stopped before it has repeated all its fan-outs
  const counted = closings.reduce((most, event) => Math.max(most, event.cohorts), 0)
  // count overlapping runs separately, even though they share an id
  const ran = cohorts.flatMap(({ events }) => events.filter(({ type }) => type === "fanout.opened")).length
  if (counted > ran || counted < cohorts.filter((run) => !mayBeInPart(session, run)).length)
    complain(`session.closed says ${counted} fan-outs, but ${ran} ran`, [closed])
  const after = [
    ...events.filter(({ type }) => type !== "session.closed" && type !== "session.opened"),
    ...cohorts.flatMap(({ index: { closed, opened } }) => [opened!, ...(closed === undefined ? [] : [closed])]),
    ...runs.flatMap(startsOf)
  ].filter((event) =>
    closings.some((closing, i) => {
      const again = openings[i + 1]
      return isBefore(session, closing, event) && (again === undefined || isBefore(session, event, again))
    })
  )
  if (after.length > 0) complain(`${after[0]!.type} came after the session's close`, [closed, ...after])
}
