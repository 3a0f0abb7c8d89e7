/**
 * Laws about undo: which effects are undone, in which order, and how that is reported.
 *
 * An undo scope is a part of the plan whose effects are undone together.
 */
import * as Arr from "effect/Array"
import { isAfterDiscard } from "./atomic.ts"
import { type EffectTrace, effectStateAfter, traceEffects } from "./effectTraces.ts"
import { type Complain, law } from "./law.ts"
import {
  hasSideEffects,
  holdsForAllContracts,
  type AttemptTrace,
  hasHandlerBegun,
  openingOrResumeBefore,
  canUndo,
  type CallTrace,
  type Event,
  isPartOfRecovery,
  limitsStartTime,
  marksCommits,
  mayHaveReachedTool,
  endEventOf,
  type Run,
  wasLeftBehind,
  wasResumedBetween,
  hasUndoInChildRun
} from "./runIndex.ts"
import { type UndoScope, undoScopesAround } from "./scopes.ts"
import { callsBelow } from "./tree.ts"
import { undoMillisUntil } from "./delays.ts"

type CallEffect = { readonly call: CallTrace; readonly effect: EffectTrace }

const isBefore = (run: Run, a: Event, b: Event): boolean => run.whole.place(a) < run.whole.place(b)

const effectsOf = (run: Run): ReadonlyArray<CallEffect> =>
  run.index.calls.flatMap((call) => call.effects.map((effect) => ({ call, effect })))

/** All effects of the run, and those of its child runs that this run undid. */
const undoneEffectsOf = (run: Run): ReadonlyArray<CallEffect> => [
  ...effectsOf(run),
  ...run.index.calls.flatMap((call) =>
    call.inner
      .filter(({ compensated, compensating }) =>
        [...compensating, ...compensated].some((event) => run.whole.idOf(event.run) === run.id)
      )
      .map((effect) => ({ call, effect: withoutChildRunUndos(run, effect) }))
  )
]

/**
 * Omits the child runs that undid their own write, if another attempt's write under the same key remains. This run
 * must still undo that one. For a keyed tool, an undo also covers all earlier writes.
 */
export const withoutChildRunUndos = ({ id, whole }: Run, effect: EffectTrace): EffectTrace => {
  const byRun = Object.values(Arr.groupBy(effect.events, (event) => whole.idOf(event.run)))
  const remainingWriteIndex = byRun.findLastIndex((events) =>
    ["committed", "unknown"].includes(effectStateAfter(events))
  )
  const undoneByChildRuns = byRun.filter((events, i) => {
    const [{ call, run, type }] = events
    const contract = whole.runs.get(whole.idOf(run))?.index.call(call)?.contract
    const isOwnWrite = contract !== undefined && contract.effect !== "none" && type !== "effect.compensating"
    const isSeparateWrite = isOwnWrite && (i < remainingWriteIndex || contract.repeat !== "keyed")
    return whole.idOf(run) !== id && isSeparateWrite && effectStateAfter(events) === "compensated"
  })
  const omitted = new Set(remainingWriteIndex === -1 ? [] : undoneByChildRuns.flat())
  return traceEffects(effect.events.filter((event) => !omitted.has(event)))[0]!
}

export const undoneOnceLastFirst = law(
  "Z16",
  "Undone last first, once",
  "An effect is undone only in a discarded atomic scope, or in a discarded part of the plan in which nothing runs any more: once, the last effect first, and within `undo`, which grows by the waits for writes in flight. If the children of a `firstSuccess` run one after the other, the next one waits for that.",
  (run, complain) => {
    const effects = effectsOf(run)
    for (const { call, effect } of undoneEffectsOf(run)) {
      if (effect.compensating.length + effect.compensated.length === 0) continue
      // if a child run closed after its caller had been left behind, the caller's journal is not sufficient
      if (!call.doubtful.has(effect.key)) checkUndoneOnce(run, effect, complain)
      checkUndoneInDiscardedScope(run, call, effect, complain)
    }
    checkUndoOrder(run, effects, complain)
    checkSerialRace(run, effects, complain)
    for (const call of run.index.calls) checkUndoRecords(run, call, complain)
  }
)

const checkUndoneOnce = (
  run: Run,
  { compensated, compensating, events, key }: EffectTrace,
  complain: Complain
): void => {
  const [undoStart] = compensating
  const [endEvent, secondEnd] = compensated
  // the next process repeats an undo whose end was not stored
  const isRepeated = compensating.some((event, i) => i > 0 && !wasResumedBetween(run, compensating[i - 1]!, event))
  if (isRepeated) complain(`the undo of ${key} started twice`, compensating)
  // the caller of a child run may not have learned of a late undo before its process ended
  const wasFirstEndUnseen =
    secondEnd !== undefined && secondEnd.run !== endEvent!.run && wasResumedBetween(run, endEvent!, secondEnd)
  if (secondEnd !== undefined && !wasFirstEndUnseen) complain(`the undo of ${key} ended twice`, compensated)
  if (endEvent !== undefined && undoStart === undefined && endEvent.type === "effect.compensated")
    complain(`${key} is reported as undone, but its undo never started`, [endEvent])
  if (endEvent !== undefined && undoStart !== undefined && isBefore(run, endEvent, undoStart))
    complain(`the undo of ${key} ended before it started`, compensating.concat(compensated as never))
  const firstUndoEvent = undoStart ?? endEvent!
  const state = effectStateAfter(events.filter((event) => isBefore(run, event, firstUndoEvent)))
  if (state !== "committed" && state !== "unknown")
    complain(
      `${key} was ${state} when it was undone`,
      events.filter((event) => !isBefore(run, firstUndoEvent, event))
    )
}

/**
 * An effect is undone only in a discarded scope in which nothing runs. Effects of a call that was left behind are undone separately, once it has
 * ended.
 */
const checkUndoneInDiscardedScope = (
  run: Run,
  call: CallTrace,
  { compensated, compensating, events, key }: EffectTrace,
  complain: Complain
) => {
  const undoStart = compensating[0] ?? compensated[0]!
  if (mayBeUndoneByRecovery(run, call, key, compensating.at(-1) ?? undoStart)) return
  const discardedScopes = undoScopesAround(run, call.node).filter(
    ({ discardedBy }) => discardedBy !== undefined && isBefore(run, discardedBy, undoStart)
  )
  const isUndoOfAtomicScope = isAfterDiscard(run, undoStart)
  if (discardedScopes.length === 0 && !isUndoOfAtomicScope)
    return complain(`${key} was undone, but no part of the plan around it was discarded`, [...call.settled, undoStart])
  if (wasLeftBehind(call)) {
    const stillRunning = call.attempts.filter(
      ({ late, leftBehind: [leftBehindEvent] }) =>
        leftBehindEvent !== undefined &&
        !(late[0] !== undefined && isBefore(run, late[0], undoStart)) &&
        // the process that resumes a run cannot know what still runs in another process
        !wasResumedBetween(run, leftBehindEvent, undoStart)
    )
    for (const { leftBehind } of stillRunning)
      complain(`${key} was undone while its attempt still ran`, [...leftBehind, undoStart])
    return
  }
  // the law `allOrNothing` checks the undo of an atomic scope
  if (isUndoOfAtomicScope) return
  const readyScopes = discardedScopes.filter(
    ({ undoableAfter }) => undoableAfter !== undefined && isBefore(run, undoableAfter, undoStart)
  )
  if (readyScopes.length === 0) {
    const running = callsBelow(discardedScopes[0]!.node)
      .flatMap(({ path }) => run.index.call(path)!.attempts)
      .filter((attempt) => endEventOf(attempt) === undefined || isBefore(run, undoStart, endEventOf(attempt)!))
    return complain(`${key} was undone before everything around it had ended`, [
      ...running.flatMap(({ started }) => started),
      undoStart
    ])
  }
  const limitMillis = run.index.opened!.limits.undo
  for (const event of compensated) {
    const elapsedMillis = readyScopes.map(
      ({ undoableAfter }) => event.time - Math.max(undoableAfter!.time, limitsStartTime(run, event))
    )
    if (elapsedMillis.every((millis) => millis > undoMillisUntil(run, event) + run.tolerance))
      complain(`the undo of ${key} was over only after ${Math.min(...elapsedMillis)} ms`, [
        readyScopes.at(-1)!.undoableAfter,
        event
      ])
    // an undo that was ready before the restart does not wait for recovery
    const millisIncludingRecovery = readyScopes.map(
      ({ undoableAfter }) => event.time - Math.max(undoableAfter!.time, openingOrResumeBefore(run, event).time)
    )
    const isGivenUp = millisIncludingRecovery.some(
      (millis) => millis >= (shortenedUndoLimit(run, event) ?? limitMillis) - run.tolerance
    )
    const isUndoOnlyInMemory = call.inner.some((effect) => effect.key === key) || mayLoseUndo(call)
    // only a handler in an earlier process knew how to undo it
    const wasUndoLostInRestart =
      isUndoOnlyInMemory && events[0] !== undefined && wasResumedBetween(run, events[0], event)
    if (compensating.length === 0 && event.type === "effect.compensationFailed" && !isGivenUp && !wasUndoLostInRestart)
      complain(`the undo of ${key} was given up before its time limit`, [readyScopes[0]!.undoableAfter, event])
  }
}

/** Only an undo that the contract declares survives a restart, and only if no deployment removes it. */
const mayLoseUndo = (call: CallTrace): boolean =>
  (marksCommits(call) || call.contracts.length > 1) && !holdsForAllContracts(call, declaresUndo)

const declaresUndo = ({ contract }: Pick<CallTrace, "contract">): boolean => contract?.compensate === "custom"

/**
 * If a call cannot continue after a suspension or a crash, recovery may undo its effects although no scope was discarded. This happens if
 * the call has an `unknown` effect, or if this effect belongs to a child run that can no longer undo it. A deployment that
 * changes `commit` or `repeat` can also end an orphan whose effect an earlier attempt has confirmed.
 */
const mayBeUndoneByRecovery = (run: Run, call: CallTrace, key: string, undoStart: Event): boolean => {
  const { attempts, effects, inner } = call
  const isCutOff = attempts.some(({ isSuspended, started: [start] }) => isSuspended && isBefore(run, start!, undoStart))
  const isInDoubt = ({ events }: EffectTrace) =>
    events.some((event) => event.type === "effect.unknown" && isBefore(run, event, undoStart))
  const hasContractChanged = !holdsForAllContracts(
    call,
    (version) => marksCommits(version) === marksCommits(call) && version.contract?.repeat === call.contract?.repeat
  )
  return isCutOff && (effects.some(isInDoubt) || inner.some((effect) => effect.key === key) || hasContractChanged)
}

/** The least time that a run gets to drain and to undo. In 0.2, a child run shared the `drain` of its caller between the two, less a margin. */
const minimumLimits = (whole: Run["whole"], id: string): { readonly drain: number; readonly undo: number } => {
  const opened = whole.events.find((event) => event.type === "fanout.opened" && event.run === id)
  if (opened?.type !== "fanout.opened") return { drain: 0, undo: 0 }
  const { drain, undo } = opened.limits
  const { inside } = whole.insideRun(id)
  const callerDrainMillis = inside === undefined ? Infinity : minimumLimits(whole, inside.run).drain
  const share = Math.min(1, (callerDrainMillis - Math.min(250, callerDrainMillis / 4)) / Math.max(1, drain + undo))
  return { drain: share * drain, undo: share * undo }
}

/** An error message rounds the limit to whole milliseconds. */
const maxRoundingMillis = 0.5

/** A child run ends before the time limit of a caller that was stopped. Its undo then gets less time, and the error says how much, rounded. */
const shortenedUndoLimit = ({ id, index, whole }: Run, event: Event): number | undefined => {
  const error = event.type === "effect.compensationFailed" ? event.error : ""
  const millisAfterChildUndos = /within (\d+) ms, because undos inside its calls/.exec(error)?.[1]
  if (millisAfterChildUndos !== undefined)
    return index.calls.some(hasUndoInChildRun) ? Number(millisAfterChildUndos) - maxRoundingMillis : undefined
  const millisAfterCallerStop = /within (\d+) ms, because its caller had to stop/.exec(error)?.[1]
  if (millisAfterCallerStop === undefined) return undefined
  const wasCallerStopped = whole.events
    .slice(0, whole.place(event))
    .some(
      (stop) => stop.type === "stop.requested" && whole.isInside(id, whole.idOf(stop.run), stop.call, stop.attempt ?? 0)
    )
  return wasCallerStopped
    ? Math.max(Number(millisAfterCallerStop), minimumLimits(whole, id).undo) - maxRoundingMillis
    : undefined
}

/** Whether `repeat` changed between two attempts. The later one may then have died with `NotRepeated` before its handler ran. */
const hasRepeatChanged = ({ attempts, contract }: CallTrace): boolean =>
  attempts.some((attempt) => mayHaveReachedTool(attempt) && attempt.contract?.repeat !== contract?.repeat)

/** The positions between which an effect passed the gate, or at which the attempt that may have acted ended. */
const commitSpanOf = (
  run: Run,
  { call, effect }: CallEffect
): { readonly from: number; readonly to: number } | undefined => {
  // if a deployment has changed `commit` or `repeat`, the journal does not say which attempt made the effect
  if (
    hasRepeatChanged(call) ||
    !holdsForAllContracts(call, (version) => hasSideEffects(version) && marksCommits(version) === marksCommits(call))
  )
    return undefined
  const passages = effect.passages.filter(({ fates }) => fates[0] !== undefined)
  if (marksCommits(call)) {
    const passage = passages.findLast(
      ({ fates }) => fates[0]!.type !== "effect.refused" || fates[0]!.reason === "failure"
    )
    return passage === undefined
      ? undefined
      : { from: run.index.place(passage.intended), to: run.index.place(passage.fates[0]!) }
  }
  const endEvent = lastEndOf(call)
  return endEvent === undefined ? undefined : { from: run.index.place(endEvent), to: run.index.place(endEvent) }
}

const checkUndoOrder = (run: Run, effects: ReadonlyArray<CallEffect>, complain: Complain): void => {
  const undone = effects
    .filter(({ call, effect }) => effect.compensating.length > 0 && !wasLeftBehind(call))
    .sort((a, b) => run.index.place(a.effect.compensating[0]!) - run.index.place(b.effect.compensating[0]!))
  undone.forEach((first, i) => {
    const firstSpan = commitSpanOf(run, first)
    for (const second of undone.slice(i + 1)) {
      const secondSpan = commitSpanOf(run, second)
      if (firstSpan === undefined || secondSpan === undefined || firstSpan.to >= secondSpan.from) continue
      if (haveAmbiguousOrder(run, first, second)) continue
      // recovery undoes a whole orphan before any other call
      if (first.call !== second.call && isPartOfRecovery(run, first.effect.compensating[0]!)) continue
      if (!wereUndoneTogether(run, first, second)) continue
      complain(`${first.effect.key} was undone before ${second.effect.key}, which came later`, [
        ...first.effect.events,
        ...second.effect.events
      ])
    }
  })
}

/**
 * A tool that does not mark its commits may have acted at any time until its end. Ends are recorded in plan order, after all other events of
 * their instant. So their order does not say who acted first, unless one attempt had ended before the other started.
 */
const haveAmbiguousOrder = (run: Run, a: CallEffect, b: CallEffect): boolean => {
  if (marksCommits(a.call) && marksCommits(b.call)) return false
  const endOfA = latestCommitEvent(a)
  const endOfB = latestCommitEvent(b)
  const startedAfterFirstEnded = b.call.attempts.some(
    ({ started: [started] }) => started !== undefined && isBefore(run, endOfA, started)
  )
  return endOfA.time === endOfB.time && !startedAfterFirstEnded
}

/** The event by which the effect had happened at the latest. */
const latestCommitEvent = ({ call, effect }: CallEffect): Event =>
  marksCommits(call) ? effect.passages.flatMap(({ fates }) => fates.slice(0, 1)).at(-1)! : lastEndOf(call)!

/** The end of the last attempt, not counting an orphan whose probe found that it had not acted. */
const lastEndOf = ({ attempts, events }: CallTrace): Event | undefined => {
  const ended = attempts.filter((attempt) => hasHandlerBegun(attempt) && endEventOf(attempt) !== undefined)
  const isRuledOut = ({ orphaned }: AttemptTrace) => {
    const next = events.find(
      ({ seq, type }) => seq > (orphaned?.seq ?? Infinity) && (type === "effect.probed" || type === "attempt.started")
    )
    return next?.type === "effect.probed" && next.happened === "no"
  }
  const lastAttempt = ended.findLast((attempt) => !isRuledOut(attempt)) ?? ended.at(-1)
  return lastAttempt && endEventOf(lastAttempt)
}

/** Did one undo certainly include both effects? True if every scope between them became ready by the same event. */
const wereUndoneTogether = (run: Run, a: CallEffect, b: CallEffect): boolean => {
  const readyScopesOf = ({ call }: CallEffect) =>
    undoScopesAround(run, call.node).filter(({ undoableAfter }) => undoableAfter !== undefined)
  const scopesOfA = readyScopesOf(a)
  const scopesOfB = readyScopesOf(b)
  const common = scopesOfA.find((scope) => scopesOfB.includes(scope))
  // recovery may undo a call before its scope is discarded
  if (common === undefined || isBefore(run, a.effect.compensating[0]!, common.undoableAfter!)) return false
  const isInner = (scope: UndoScope, scopes: ReadonlyArray<UndoScope>) => scopes.indexOf(scope) < scopes.indexOf(common)
  return [scopesOfA, scopesOfB].every((scopes) =>
    scopes
      .filter((scope) => isInner(scope, scopes))
      .every(({ undoableAfter }) => undoableAfter === common.undoableAfter)
  )
}

/** With an infinite stagger, the next child starts only after the previous one has been undone. */
const checkSerialRace = (run: Run, effects: ReadonlyArray<CallEffect>, complain: Complain): void => {
  for (const { children, isSerial } of run.index.nodes) {
    if (!isSerial) continue
    for (let i = 1; i < children.length; i++) {
      const earlierCalls = new Set(children.slice(0, i).flatMap(callsBelow))
      const queued = callsBelow(children[i]!).flatMap(({ path }) =>
        run.index.call(path)!.events.filter(({ type }) => type === "call.queued")
      )
      const [firstQueued] = queued
      if (firstQueued === undefined) continue
      const lateUndoEvents = effects
        .filter(({ call }) => earlierCalls.has(call.node) && !wasLeftBehind(call))
        .flatMap(({ effect }) => [...effect.compensating, ...effect.compensated])
        .filter((event) => isBefore(run, firstQueued, event))
      if (lateUndoEvents.length > 0)
        complain(`${children[i]!.path} started before the previous child had been undone`, [
          firstQueued,
          ...lateUndoEvents
        ])
    }
  }
}

/** Checks the ledger: an effect is undone once, after everything else under its key, and the journal records the undo. */
const checkUndoRecords = (run: Run, { effects, id, inner }: CallTrace, complain: Complain): void => {
  const records = run.ledger?.filter(({ call }) => call === id) ?? []
  const undoing = records.filter(({ what }) => what === "undoing")
  for (const record of undoing) {
    const { compensated = [], compensating = [] } = [...effects, ...inner].find(({ key }) => key === record.key) ?? {}
    // the caller of a child run may undo its effects
    const otherUndoingRuns = run.whole.events
      .filter((event) => event.type === "effect.compensating" && event.key === record.key)
      .map((event) => run.whole.idOf(event.run))
      .filter((other) => other !== run.id)
    const isUndoneByOtherRun = otherUndoingRuns.length > 0
    if (compensating.length === 0 && !isUndoneByOtherRun)
      complain(`${record.key} of ${id} was undone, but the journal does not say so`, [], [record])
    const endRecord = records.find(
      ({ key, what }) => key === record.key && (what === "undone" || what === "undoFailed")
    )
    if (endRecord !== undefined && compensated.length === 0 && !isUndoneByOtherRun && !run.incomplete)
      complain(`the undo of ${record.key} of ${id} has ended, but the journal does not say so`, compensating, [
        endRecord
      ])
    const undosOfSameKey = undoing.filter(({ key }) => key === record.key)
    // the ledger attributes an undo to the last run with its key, so it may include a caller's undo of an earlier write
    const lastStart = run.whole.events.findLast((event) => event.type === "attempt.started" && event.key === record.key)
    const isLastRunWithKey = lastStart === undefined || run.whole.idOf(lastStart.run) === run.id
    const allowedUndoCount =
      isLastRunWithKey && compensating.length > 0 && otherUndoingRuns.some((other) => run.whole.isWithin(run.id, other))
        ? 2
        : 1
    if (undosOfSameKey.length > allowedUndoCount && undosOfSameKey[0] === record)
      complain(`${record.key} of ${id} was undone twice`, [], undosOfSameKey)
    const recordsAfterUndo = records
      .slice(records.indexOf(record))
      .filter(({ detached, key, what }) => key === record.key && detached === undefined && forwardRecordKinds.has(what))
    if (recordsAfterUndo.length > 0)
      complain(`${id} continued under ${record.key} after its undo had started`, [], [record, ...recordsAfterUndo])
  }
}

const forwardRecordKinds = new Set<string>(["began", "committing", "committed", "concluded"])

/**
 * Did another run report the undo of this effect after the call had ended? Each effect has one undo. An enclosing run may claim it first, and so
 * may a run that repeats the effect under the same key.
 */
const isUndoneByAnotherRun = (run: Run, { attempts }: CallTrace, key: string): boolean => {
  const lastLateResponse = attempts.flatMap(({ late }) => late).at(-1)
  return (
    lastLateResponse !== undefined &&
    run.whole.events.some(
      (event) =>
        (event.type === "effect.compensated" || event.type === "effect.compensationFailed") &&
        event.key === key &&
        event.seq > lastLateResponse.seq &&
        run.whole.idOf(event.run) !== run.id
    )
  )
}

/** If a crash or a handover interrupts an undo, a later process must finish it before the call settles. */
const checkUndoFinished = (run: Run, call: CallTrace, complain: Complain): void => {
  const [settled] = call.settled
  if (settled === undefined || wasLeftBehind(call)) return
  for (const { events, key } of [...call.effects, ...call.inner]) {
    const lastEvent = events.at(-1)!
    if (lastEvent.type !== "effect.compensating" || !isBefore(run, lastEvent, settled)) continue
    // an undo that was passed to `Commit.run` is lost with its process, so nobody can finish it
    const originatingCall = run.whole.runOf(events[0]!)!.index.call(events[0]!.call)!
    if (!mayLoseUndo(originatingCall) || !wasResumedBetween(run, lastEvent, settled))
      complain(`${call.id} settled before the undo of ${key} had ended`, [lastEvent, settled])
  }
}

/** Recovery undoes an orphan if it cannot find out whether the orphan has acted, and must not repeat it. */
const checkOrphanUndone = (run: Run, call: CallTrace, complain: Complain): void => {
  const { attempts, contract, effects, settled } = call
  const orphaned = attempts.at(-1)?.orphaned
  if (orphaned === undefined || settled.length === 0 || contract === undefined || contract.effect === "none") return
  if (contract.repeat !== "never" || !holdsForAllContracts(call, declaresUndo) || hasRepeatChanged(call)) return
  for (const { events, key } of effects) {
    const lastEvent = events.at(-1)!
    if (lastEvent.type === "effect.unknown" && isBefore(run, orphaned, lastEvent))
      complain(`${key} is in doubt after a restart, but was not undone`, [orphaned, lastEvent, ...settled])
  }
}

export const everyUndoReported = law(
  "Z17",
  "Every undo is reported",
  "When a call in a discarded part of the plan settles, each of its effects that can be undone is `compensated` or `compensationFailed`. An undo that was interrupted is finished first. The effects of a call that was left behind are undone when it has ended.",
  (run, complain) => {
    for (const call of run.index.calls) {
      checkUndoFinished(run, call, complain)
      checkOrphanUndone(run, call, complain)
    }
    for (const { call, effect } of effectsOf(run)) {
      if (!holdsForAllContracts(call, canUndo) || run.index.closed === undefined) continue
      const discardedScope = undoScopesAround(run, call.node).find(({ discardedBy }) => discardedBy !== undefined)
      const state = effectStateAfter(effect.events)
      if (discardedScope === undefined || (state !== "committed" && state !== "unknown")) continue
      const stillRuns = call.attempts.some(({ late, leftBehind }) => leftBehind.length > 0 && late.length === 0)
      if (stillRuns || (effect.compensating.length > 0 && wasLeftBehind(call))) continue
      // the process may have ended before it ran this undo, and later processes never resume a closed child run
      const mayHaveDiedBeforeUndo = run.whole.isFromLog && run.whole.insideRun(run.id).inside !== undefined
      if (wasLeftBehind(call) && (mayHaveDiedBeforeUndo || run.incomplete)) continue
      if (isUndoneByAnotherRun(run, call, effect.key)) continue
      complain(`${effect.key} is ${state}, but the part of the plan around it was discarded`, [
        discardedScope.discardedBy,
        ...effect.events,
        ...call.settled
      ])
    }
  }
)
