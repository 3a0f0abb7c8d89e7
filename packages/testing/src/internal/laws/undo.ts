/**
 * Laws about undo: which effects are undone, in which order, and how that is reported.
 */
import * as Arr from "effect/Array"
import { isAfterDiscard } from "./atomic.ts"
import { type EffectTrace, stateAfter, tracesOf } from "./fates.ts"
import { type Complain, law } from "./law.ts"
import {
  acts,
  always,
  type AttemptTrace,
  began,
  beganBefore,
  canUndo,
  type CallTrace,
  type Event,
  isOfRecovery,
  limitsSince,
  marks,
  mayHaveReachedTool,
  overOf,
  type Run,
  wasLeftBehind,
  wasResumed,
  undoesInside
} from "./runIndex.ts"
import { type Scope, scopesOf } from "./scopes.ts"
import { callsBelow } from "./tree.ts"

type Effect = { readonly call: CallTrace; readonly effect: EffectTrace }

const isBefore = (run: Run, a: Event, b: Event): boolean => run.whole.place(a) < run.whole.place(b)

const effectsOf = (run: Run): ReadonlyArray<Effect> =>
  run.index.calls.flatMap((call) => call.effects.map((effect) => ({ call, effect })))

/** All effects of the run, and those of its child runs that this run undid. */
const undoneEffectsOf = (run: Run): ReadonlyArray<Effect> => [
  ...effectsOf(run),
  ...run.index.calls.flatMap((call) =>
    call.inner
      .filter(({ compensated, compensating }) =>
        [...compensating, ...compensated].some((event) => run.whole.idOf(event.run) === run.id)
      )
      .map((effect) => ({ call, effect: remainingOf(run, effect) }))
  )
]

/**
 * Omits the child runs that undid their own write, if another attempt's write under the same key remains. This run
 * must still undo that one. For a keyed tool, an undo also covers all earlier writes.
 */
export const remainingOf = ({ id, whole }: Run, effect: EffectTrace): EffectTrace => {
  const byRun = Object.values(Arr.groupBy(effect.events, (event) => whole.idOf(event.run)))
  const remaining = byRun.findLastIndex((events) => ["committed", "unknown"].includes(stateAfter(events)))
  const undone = byRun.filter((events, i) => {
    const [{ call, run, type }] = events
    const contract = whole.runs.get(whole.idOf(run))?.index.call(call)?.contract
    const isOwnChange = contract !== undefined && contract.effect !== "none" && type !== "effect.compensating"
    const isSeparate = isOwnChange && (i < remaining || contract.repeat !== "keyed")
    return whole.idOf(run) !== id && isSeparate && stateAfter(events) === "compensated"
  })
  const omitted = new Set(remaining === -1 ? [] : undone.flat())
  return tracesOf(effect.events.filter((event) => !omitted.has(event)))[0]!
}

export const undone = law(
  "Z16",
  "Undone last first, once",
  "An effect is undone only in a discarded atomic scope, or in a discarded part of the plan in which nothing runs any more: once, the last effect first, and within `undo`. If the children of a `firstSuccess` run one after the other, the next one waits for that.",
  (run, complain) => {
    const effects = effectsOf(run)
    for (const { call, effect } of undoneEffectsOf(run)) {
      if (effect.compensating.length + effect.compensated.length === 0) continue
      // if a child run closed after its caller had been left behind, the caller's journal is not sufficient
      if (!call.doubtful.has(effect.key)) checkOnce(run, effect, complain)
      checkLost(run, call, effect, complain)
    }
    checkOrder(run, effects, complain)
    checkSerial(run, effects, complain)
    for (const call of run.index.calls) checkRecords(run, call, complain)
  }
)

const checkOnce = (run: Run, { compensated, compensating, events, key }: EffectTrace, complain: Complain): void => {
  const [begun] = compensating
  const [over, andOver] = compensated
  // the next process repeats an undo whose end was not stored
  const isRepeated = compensating.some((event, i) => i > 0 && !wasResumed(run, compensating[i - 1]!, event))
  if (isRepeated) complain(`the undo of ${key} started twice`, compensating)
  // the caller of a child run may not have learned of a late undo before its process ended
  const isUnseen = andOver !== undefined && andOver.run !== over!.run && wasResumed(run, over!, andOver)
  if (andOver !== undefined && !isUnseen) complain(`the undo of ${key} ended twice`, compensated)
  if (over !== undefined && begun === undefined && over.type === "effect.compensated")
    complain(`${key} is reported as undone, but its undo never started`, [over])
  if (over !== undefined && begun !== undefined && isBefore(run, over, begun))
    complain(`the undo of ${key} ended before it started`, compensating.concat(compensated as never))
  const first = begun ?? over!
  const state = stateAfter(events.filter((event) => isBefore(run, event, first)))
  if (state !== "committed" && state !== "unknown")
    complain(
      `${key} was ${state} when it was undone`,
      events.filter((event) => !isBefore(run, first, event))
    )
}

/**
 * An effect is undone only in a discarded scope in which nothing runs. Effects of a call that was left behind are undone separately, once it has
 * ended.
 */
const checkLost = (
  run: Run,
  call: CallTrace,
  { compensated, compensating, events, key }: EffectTrace,
  complain: Complain
) => {
  const begun = compensating[0] ?? compensated[0]!
  if (isRecovered(run, call, key, compensating.at(-1) ?? begun)) return
  const lost = scopesOf(run, call.node).filter(({ lostBy }) => lostBy !== undefined && isBefore(run, lostBy, begun))
  const isOfScope = isAfterDiscard(run, begun)
  if (lost.length === 0 && !isOfScope)
    return complain(`${key} was undone, but no part of the plan around it was discarded`, [...call.settled, begun])
  if (wasLeftBehind(call)) {
    const still = call.attempts.filter(
      ({ late, leftBehind: [left] }) =>
        left !== undefined &&
        !(late[0] !== undefined && isBefore(run, late[0], begun)) &&
        // the process that resumes a run cannot know what still runs in another process
        !wasResumed(run, left, begun)
    )
    for (const { leftBehind } of still)
      complain(`${key} was undone while its attempt still ran`, [...leftBehind, begun])
    return
  }
  // Z18 checks the undo of an atomic scope
  if (isOfScope) return
  const ready = lost.filter(({ readyBy }) => readyBy !== undefined && isBefore(run, readyBy, begun))
  if (ready.length === 0) {
    const running = callsBelow(lost[0]!.node)
      .flatMap(({ path }) => run.index.call(path)!.attempts)
      .filter((attempt) => overOf(attempt) === undefined || isBefore(run, begun, overOf(attempt)!))
    return complain(`${key} was undone before everything around it had ended`, [
      ...running.flatMap(({ started }) => started),
      begun
    ])
  }
  const limit = run.index.opened!.limits.undo
  for (const event of compensated) {
    const since = ready.map(({ readyBy }) => event.time - Math.max(readyBy!.time, limitsSince(run, event)))
    if (since.every((millis) => millis > limit + run.tolerance))
      complain(`the undo of ${key} was over only after ${Math.min(...since)} ms`, [ready.at(-1)!.readyBy, event])
    // an undo that was ready before the restart does not wait for recovery
    const longest = ready.map(({ readyBy }) => event.time - Math.max(readyBy!.time, beganBefore(run, event).time))
    const isGivenUp = longest.some((millis) => millis >= (shortenedLimit(run, event) ?? limit) - run.tolerance)
    const isAtCommit = call.inner.some((effect) => effect.key === key) || mayLoseUndo(call)
    // only a handler in an earlier process knew how to undo it
    const isForgotten = isAtCommit && events[0] !== undefined && wasResumed(run, events[0], event)
    if (compensating.length === 0 && event.type === "effect.compensationFailed" && !isGivenUp && !isForgotten)
      complain(`the undo of ${key} was given up before its time limit`, [ready[0]!.readyBy, event])
  }
}

/** Only an undo that the contract declares survives a restart, and only if no deployment removes it. */
const mayLoseUndo = (call: CallTrace): boolean =>
  (marks(call) || call.contracts.length > 1) && !always(call, declaresUndo)

const declaresUndo = ({ contract }: Pick<CallTrace, "contract">): boolean => contract?.compensate === "custom"

/**
 * If a call cannot continue after a suspension or a crash, recovery may undo its effects although no scope was discarded. This happens if
 * the call has an `unknown` effect, or if this effect belongs to a child run that can no longer undo it. A deployment that
 * changes `commit` or `repeat` can also end an orphan whose effect an earlier attempt has confirmed.
 */
const isRecovered = (run: Run, call: CallTrace, key: string, begun: Event): boolean => {
  const { attempts, effects, inner } = call
  const isCutOff = attempts.some(({ isSuspended, started: [start] }) => isSuspended && isBefore(run, start!, begun))
  const isInDoubt = ({ events }: EffectTrace) =>
    events.some((event) => event.type === "effect.unknown" && isBefore(run, event, begun))
  const hasChanged = !always(
    call,
    (one) => marks(one) === marks(call) && one.contract?.repeat === call.contract?.repeat
  )
  return isCutOff && (effects.some(isInDoubt) || inner.some((effect) => effect.key === key) || hasChanged)
}

/** The least time that a run gets to drain and to undo. In 0.2, a child run shared the `drain` of its caller between the two, less a margin. */
const leastLimits = (whole: Run["whole"], id: string): { readonly drain: number; readonly undo: number } => {
  const opened = whole.events.find((event) => event.type === "fanout.opened" && event.run === id)
  if (opened?.type !== "fanout.opened") return { drain: 0, undo: 0 }
  const { drain, undo } = opened.limits
  const { inside } = whole.insideRun(id)
  const rest = inside === undefined ? Infinity : leastLimits(whole, inside.run).drain
  const share = Math.min(1, (rest - Math.min(250, rest / 4)) / Math.max(1, drain + undo))
  return { drain: share * drain, undo: share * undo }
}

/** A child run ends before the time limit of a caller that was stopped. Its undo then gets less time, and the error says how much, rounded. */
const shortenedLimit = ({ id, index, whole }: Run, event: Event): number | undefined => {
  const error = event.type === "effect.compensationFailed" ? event.error : ""
  const rest = /within (\d+) ms, because undos inside its calls/.exec(error)?.[1]
  if (rest !== undefined) return index.calls.some(undoesInside) ? Number(rest) - 0.5 : undefined
  const millis = /within (\d+) ms, because its caller had to stop/.exec(error)?.[1]
  if (millis === undefined) return undefined
  const isStopped = whole.events
    .slice(0, whole.place(event))
    .some(
      (stop) => stop.type === "stop.requested" && whole.isInside(id, whole.idOf(stop.run), stop.call, stop.attempt ?? 0)
    )
  return isStopped ? Math.max(Number(millis), leastLimits(whole, id).undo) - 0.5 : undefined
}

/** Whether `repeat` changed between two attempts. The later one may then have died with `NotRepeated` before its handler ran. */
const mayBeWithheld = ({ attempts, contract }: CallTrace): boolean =>
  attempts.some((attempt) => mayHaveReachedTool(attempt) && attempt.contract?.repeat !== contract?.repeat)

/** The positions between which an effect passed the gate, or at which the attempt that may have acted ended. */
const spanOf = (run: Run, { call, effect }: Effect): readonly [number, number] | undefined => {
  // if a deployment has changed `commit` or `repeat`, the journal does not say which attempt made the effect
  if (mayBeWithheld(call) || !always(call, (one) => acts(one) && marks(one) === marks(call))) return undefined
  const passages = effect.passages.filter(({ fates }) => fates[0] !== undefined)
  if (marks(call)) {
    const passage = passages.findLast(
      ({ fates }) => fates[0]!.type !== "effect.refused" || fates[0]!.reason === "failure"
    )
    return passage === undefined ? undefined : [run.index.place(passage.intended), run.index.place(passage.fates[0]!)]
  }
  const over = lastEndOf(call)
  return over === undefined ? undefined : [run.index.place(over), run.index.place(over)]
}

const checkOrder = (run: Run, effects: ReadonlyArray<Effect>, complain: Complain): void => {
  const undone = effects
    .filter(({ call, effect }) => effect.compensating.length > 0 && !wasLeftBehind(call))
    .sort((a, b) => run.index.place(a.effect.compensating[0]!) - run.index.place(b.effect.compensating[0]!))
  undone.forEach((first, i) => {
    const firstSpan = spanOf(run, first)
    for (const second of undone.slice(i + 1)) {
      const secondSpan = spanOf(run, second)
      if (firstSpan === undefined || secondSpan === undefined || firstSpan[1] >= secondSpan[0]) continue
      if (areOfOneInstant(run, first, second)) continue
      // recovery undoes a whole orphan before any other call
      if (first.call !== second.call && isOfRecovery(run, first.effect.compensating[0]!)) continue
      if (!isTogether(run, first, second)) continue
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
const areOfOneInstant = (run: Run, a: Effect, b: Effect): boolean => {
  if (marks(a.call) && marks(b.call)) return false
  const [ended, other] = [endOf(a), endOf(b)]
  const isLater = b.call.attempts.some(
    ({ started: [started] }) => started !== undefined && isBefore(run, ended, started)
  )
  return ended.time === other.time && !isLater
}

/** The event by which the effect had happened at the latest. */
const endOf = ({ call, effect }: Effect): Event =>
  marks(call) ? effect.passages.flatMap(({ fates }) => fates.slice(0, 1)).at(-1)! : lastEndOf(call)!

/** The end of the last attempt, not counting an orphan whose probe found that it had not acted. */
const lastEndOf = ({ attempts, events }: CallTrace): Event | undefined => {
  const ended = attempts.filter((attempt) => began(attempt) && overOf(attempt) !== undefined)
  const isRuledOut = ({ orphaned }: AttemptTrace) => {
    const next = events.find(
      ({ seq, type }) => seq > (orphaned?.seq ?? Infinity) && (type === "effect.probed" || type === "attempt.started")
    )
    return next?.type === "effect.probed" && next.happened === "no"
  }
  const last = ended.findLast((attempt) => !isRuledOut(attempt)) ?? ended.at(-1)
  return last && overOf(last)
}

/** Did one undo certainly include both effects? True if every scope between them became ready by the same event. */
const isTogether = (run: Run, a: Effect, b: Effect): boolean => {
  const lostOf = ({ call }: Effect) => scopesOf(run, call.node).filter(({ readyBy }) => readyBy !== undefined)
  const [ofA, ofB] = [lostOf(a), lostOf(b)]
  const common = ofA.find((scope) => ofB.includes(scope))
  // recovery may undo a call before its scope is discarded
  if (common === undefined || isBefore(run, a.effect.compensating[0]!, common.readyBy!)) return false
  const isInner = (scope: Scope, all: ReadonlyArray<Scope>) => all.indexOf(scope) < all.indexOf(common)
  return [ofA, ofB].every((all) =>
    all.filter((scope) => isInner(scope, all)).every(({ readyBy }) => readyBy === common.readyBy)
  )
}

/** With an infinite stagger, the next child starts only after the previous one has been undone. */
const checkSerial = (run: Run, effects: ReadonlyArray<Effect>, complain: Complain): void => {
  for (const { children, isSerial } of run.index.nodes) {
    if (!isSerial) continue
    for (let i = 1; i < children.length; i++) {
      const earlier = new Set(children.slice(0, i).flatMap(callsBelow))
      const queued = callsBelow(children[i]!).flatMap(({ path }) =>
        run.index.call(path)!.events.filter(({ type }) => type === "call.queued")
      )
      const [first] = queued
      if (first === undefined) continue
      const late = effects
        .filter(({ call }) => earlier.has(call.node) && !wasLeftBehind(call))
        .flatMap(({ effect }) => [...effect.compensating, ...effect.compensated])
        .filter((event) => isBefore(run, first, event))
      if (late.length > 0)
        complain(`${children[i]!.path} started before the previous child had been undone`, [first, ...late])
    }
  }
}

/** Checks the ledger: an effect is undone once, after everything else under its key, and the journal records the undo. */
const checkRecords = (run: Run, { effects, id, inner }: CallTrace, complain: Complain): void => {
  const records = run.ledger?.filter(({ call }) => call === id) ?? []
  const undoing = records.filter(({ what }) => what === "undoing")
  for (const record of undoing) {
    const { compensated = [], compensating = [] } = [...effects, ...inner].find(({ key }) => key === record.key) ?? {}
    // the caller of a child run may undo its effects
    const others = run.whole.events
      .filter((event) => event.type === "effect.compensating" && event.key === record.key)
      .map((event) => run.whole.idOf(event.run))
      .filter((other) => other !== run.id)
    const isAbove = others.length > 0
    if (compensating.length === 0 && !isAbove)
      complain(`${record.key} of ${id} was undone, but the journal does not say so`, [], [record])
    const over = records.find(({ key, what }) => key === record.key && (what === "undone" || what === "undoFailed"))
    if (over !== undefined && compensated.length === 0 && !isAbove && !run.incomplete)
      complain(`the undo of ${record.key} of ${id} has ended, but the journal does not say so`, compensating, [over])
    const same = undoing.filter(({ key }) => key === record.key)
    // the ledger attributes an undo to the last run with its key, so it may include a caller's undo of an earlier write
    const last = run.whole.events.findLast((event) => event.type === "attempt.started" && event.key === record.key)
    const isLast = last === undefined || run.whole.idOf(last.run) === run.id
    const allowed =
      isLast && compensating.length > 0 && others.some((other) => run.whole.isWithin(run.id, other)) ? 2 : 1
    if (same.length > allowed && same[0] === record) complain(`${record.key} of ${id} was undone twice`, [], same)
    const after = records
      .slice(records.indexOf(record))
      .filter(({ detached, key, what }) => key === record.key && detached === undefined && isForward.has(what))
    if (after.length > 0)
      complain(`${id} continued under ${record.key} after its undo had started`, [], [record, ...after])
  }
}

const isForward = new Set<string>(["began", "committing", "committed", "concluded"])

/**
 * Did another run report the undo of this effect after the call had ended? Each effect has one undo. An enclosing run may claim it first, and so
 * may a run that repeats the effect under the same key.
 */
const isUndoneLater = (run: Run, { attempts }: CallTrace, key: string): boolean => {
  const last = attempts.flatMap(({ late }) => late).at(-1)
  return (
    last !== undefined &&
    run.whole.events.some(
      (event) =>
        (event.type === "effect.compensated" || event.type === "effect.compensationFailed") &&
        event.key === key &&
        event.seq > last.seq &&
        run.whole.idOf(event.run) !== run.id
    )
  )
}

/** If a crash or a handover interrupts an undo, a later process must finish it before the call settles. */
const checkFinished = (run: Run, call: CallTrace, complain: Complain): void => {
  const [settled] = call.settled
  if (settled === undefined || wasLeftBehind(call)) return
  for (const { events, key } of [...call.effects, ...call.inner]) {
    const last = events.at(-1)!
    if (last.type !== "effect.compensating" || !isBefore(run, last, settled)) continue
    // an undo that was passed to `Commit.run` is lost with its process, so nobody can finish it
    const author = run.whole.runOf(events[0]!)!.index.call(events[0]!.call)!
    if (!mayLoseUndo(author) || !wasResumed(run, last, settled))
      complain(`${call.id} settled before the undo of ${key} had ended`, [last, settled])
  }
}

/** Recovery undoes an orphan if it cannot find out whether the orphan has acted, and must not repeat it. */
const checkOrphan = (run: Run, call: CallTrace, complain: Complain): void => {
  const { attempts, contract, effects, settled } = call
  const orphaned = attempts.at(-1)?.orphaned
  if (orphaned === undefined || settled.length === 0 || contract === undefined || contract.effect === "none") return
  if (contract.repeat !== "never" || !always(call, declaresUndo) || mayBeWithheld(call)) return
  for (const { events, key } of effects) {
    const last = events.at(-1)!
    if (last.type === "effect.unknown" && isBefore(run, orphaned, last))
      complain(`${key} is in doubt after a restart, but was not undone`, [orphaned, last, ...settled])
  }
}

export const neverSilent = law(
  "Z17",
  "Every undo is reported",
  "When a call in a discarded part of the plan settles, each of its effects that can be undone is `compensated` or `compensationFailed`. An undo that was interrupted is finished first. The effects of a call that was left behind are undone when it has ended.",
  (run, complain) => {
    for (const call of run.index.calls) {
      checkFinished(run, call, complain)
      checkOrphan(run, call, complain)
    }
    for (const { call, effect } of effectsOf(run)) {
      if (!always(call, canUndo) || run.index.closed === undefined) continue
      const lost = scopesOf(run, call.node).find(({ lostBy }) => lostBy !== undefined)
      const state = stateAfter(effect.events)
      if (lost === undefined || (state !== "committed" && state !== "unknown")) continue
      const stillRuns = call.attempts.some(({ late, leftBehind }) => leftBehind.length > 0 && late.length === 0)
      if (stillRuns || (effect.compensating.length > 0 && wasLeftBehind(call))) continue
      // the process may have ended before it ran this undo, and later processes never resume a closed child run
      const isLost = run.whole.isFromLog && run.whole.insideRun(run.id).inside !== undefined
      if (wasLeftBehind(call) && (isLost || run.incomplete)) continue
      if (isUndoneLater(run, call, effect.key)) continue
      complain(`${effect.key} is ${state}, but the part of the plan around it was discarded`, [
        lost.lostBy,
        ...effect.events,
        ...call.settled
      ])
    }
  }
)
