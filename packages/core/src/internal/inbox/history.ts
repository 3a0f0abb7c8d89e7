/**
 * Finds the unsettled writes of a session in its ticks, without its code or tools.
 *
 * - **Once, under the innermost call.** Every caller adopts the effects of its child runs, but only the call that made
 *   a write lists it.
 * - **Callers know more.** A child run never learns that its caller undid an effect, or that it will never continue.
 */
import * as Effect from "effect/Effect"
import * as Contract from "../../Contract.ts"
import * as Decision from "../decision/decision.ts"
import type { Log, LogError } from "../../Log.ts"
import { outermostPlaceIn } from "../log/encode.ts"
import { eventsOf, mayLeaveUnsettledWrite } from "../log/inbox/signs.ts"
import { idempotencyKeyOf } from "../plan/node.ts"
import {
  History,
  listCallChain,
  type StoredCall,
  type StoredRun,
  type TimedRunEvents
} from "../job/read/storedCalls.ts"
import { AdoptedEffects, mayBeInEffect, type KnownEffect } from "../run/effects.ts"
import type { Event, Note } from "../run/event.ts"
import { runningAsUnknown, type CallFacts } from "../run/facts.ts"
import { entryKindOf, type InboxEntryKind } from "../run/unsettledWrites.ts"
import type { Run } from "../run/runState.ts"
import * as ContractRules from "../data/contractRules.ts"
import { storeOf } from "../log/store.ts"

export * from "../job/read/storedCalls.ts"

/** A stored write that needs an inbox entry: its outcome is unknown, or its undo has failed. */
export interface UnsettledWrite extends StoredCall {
  readonly kind: InboxEntryKind
  readonly effect: KnownEffect
  /** The tick from which the write was in doubt, or should have been undone. */
  readonly since: Pick<TimedRunEvents, "seq" | "time">
  /** When the write got its entry. For an undo without an end, this is its time limit, which may not have come yet. */
  readonly at: number
  /** Present if the write was kept for a final call that does not count after all, and says why: see `finals.ts`. */
  readonly whyMayBeUnneeded?: string
  /** The run of that final call. */
  readonly keptForFinalRun?: StoredRun
}

export const listCallsOfRun = (storedRun: StoredRun): ReadonlyArray<StoredCall> =>
  storedRun.run.calls.values().map((call): StoredCall => ({ storedRun, call }))

export const readHistory = (log: Log, session: string): Effect.Effect<History, LogError> =>
  Effect.map(storeOf(log).read(session), (ticks) => new History(ticks))

const hasEnded = ({ end, isRunning, settledAt, stop }: CallFacts): boolean =>
  settledAt !== undefined || (!isRunning && (end ?? stop) !== undefined)

/** Whether no further attempt of this call will begin or continue ("Callers know more"). */
export const isCallOver = ({ call, storedRun: { caller } }: StoredCall): boolean =>
  hasEnded(call) || (caller !== undefined && (caller.call.countedAttempts > caller.tries || isCallOver(caller)))

/** Whether the atomic scope around a run has ended by discarding its writes. */
const isDiscardVerdict = (verdict: Run["scopeVerdict"]): verdict is Extract<Run["scopeVerdict"], object> =>
  typeof verdict === "object"

const isUndoBegun = ({ isUndoing, state }: KnownEffect): boolean =>
  isUndoing === true || state === "compensated" || state === "compensationFailed"

/** The effect as the callers of its run have adopted it, innermost first. */
const listAdoptedCopies = (
  storedCall: StoredCall,
  { key, order }: Pick<KnownEffect, "key" | "order">
): Array<KnownEffect> =>
  listCallChain(storedCall)
    .slice(1)
    .flatMap(({ call }) => {
      const adopted = call.history.childEffects?.getByKey(key)
      return adopted?.order === order || adopted?.origin === storedCall.storedRun.run.opening.place ? [adopted] : []
    })

/** The call's own effects in their latest state ("Callers know more"). */
export const listOwnEffects = (storedCall: StoredCall): ReadonlyArray<KnownEffect> => {
  const { call, storedRun } = storedCall
  const { history, isRunning, spec } = call
  // the call's own effects come first, before those that it has adopted from child runs
  const ownEffects = call.effectsForCaller.slice(0, history.ownEffects.length).map(runningAsUnknown)
  const mayHaveActed = isRunning && Contract.actsAtStart(spec.contract) && history.recoveryState !== "notBegun"
  // An attempt that a crash has cut off has not stored its effect. Use the copy that a caller has adopted, if any.
  if (mayHaveActed && !ownEffects.some(mayBeInEffect)) {
    const key = idempotencyKeyOf(storedRun.run.opening, spec, 0)
    const adopted =
      storedRun.caller &&
      listCallChain(storedRun.caller).flatMap(({ call }) => call.history.childEffects?.getByKey(key) ?? [])[0]
    if (adopted !== undefined) ownEffects.push(adopted)
  }
  return ownEffects.map((effect) => {
    if (effect.state === "absent" || effect.state === "compensated") return effect
    // a caller may have undone the effect, so prefer a copy whose undo has succeeded, and then one whose undo has
    // failed
    const undoStates = [...listAdoptedCopies(storedCall, effect), effect].filter(isUndoBegun)
    const latest =
      undoStates.find(({ state }) => state === "compensated") ?? undoStates.find(({ error }) => error) ?? undoStates[0]
    // only the run that made an effect has stored its value in encoded form
    return latest === undefined ? effect : { ...effect, ...latest, value: effect.value, hasValue: effect.hasValue }
  })
}

const isInDiscardedScope = ({ call, storedRun: { run } }: StoredCall): boolean =>
  isDiscardVerdict(run.scopeVerdict) ||
  Decision.scopesOf(run.decisionState, call.spec.index).some((scope) => Decision.isDiscarded(run.decisionState, scope))

/**
 * Whether the call was left behind in a scope that was discarded. Such a scope skips the undo of the call, so only the
 * process that sees the call end would undo it.
 */
const isLeftBehindInDiscardedScope = (storedCall: StoredCall): boolean =>
  storedCall.call.history.leftBehind && isInDiscardedScope(storedCall)

/** A scope stores its verdict only once all of its stopped calls have ended. */
const isStoppedInOpenScope = ({ call: { stop }, storedRun: { run } }: StoredCall): boolean =>
  stop !== undefined && stop.timeout === undefined && run.opening.isAtomic === true && run.scopeVerdict === undefined

/** A wait for a request to land at most doubles the limit (`engine/undo/awaitLanding.ts`). */
const longestUndoMillis = ({ storedRun: { run } }: StoredCall): number =>
  2 * Math.max(run.opening.undo, isDiscardVerdict(run.scopeVerdict) ? run.scopeVerdict.undo : 0)

/**
 * If a scope is about to undo this write in doubt, returns the time by which that undo must have begun. The undo first
 * waits for the request to land, and then settles the doubt or gets its own entry. So an earlier alert is needless.
 */
export const findUndoDeadline = (unsettledWrite: UnsettledWrite): number | undefined => {
  if (unsettledWrite.kind !== "doubt" || !ContractRules.canUndo(unsettledWrite.call.spec.contract)) return undefined
  const chain = listCallChain(unsettledWrite)
  if (chain.some(({ storedRun }) => storedRun.run.opening.final !== undefined)) return undefined
  const undoneCall = chain.findLast((call) => isInDiscardedScope(call) || isStoppedInOpenScope(call))
  return undoneCall && Math.ceil(unsettledWrite.at + longestUndoMillis(undoneCall)) + 1_000
}

/** Whether the write of a call should have been undone with its scope, and only a late undo can still reach it. */
export const needsLateUndo = (storedCall: StoredCall): boolean =>
  ContractRules.canUndo(storedCall.call.spec.contract) && listCallChain(storedCall).some(isLeftBehindInDiscardedScope)

type NodeEvent = Extract<Event | Note, { readonly node: number }>

/** The events of each call of a run, in order. Indexed once, because a run may have thousands of entries. */
const eventIndexes = new WeakMap<StoredRun, ReadonlyMap<number, ReadonlyArray<readonly [NodeEvent, TimedRunEvents]>>>()

export const eventsOfCall = ({ call, storedRun }: StoredCall): ReadonlyArray<readonly [NodeEvent, TimedRunEvents]> => {
  if (!eventIndexes.has(storedRun)) {
    const nodeEvents = storedRun.eventsByTick.flatMap((runEvents) =>
      eventsOf(runEvents).flatMap((event) => ("node" in event ? [[event, runEvents] as const] : []))
    )
    eventIndexes.set(
      storedRun,
      Map.groupBy(nodeEvents, ([{ node }]) => node)
    )
  }
  return eventIndexes.get(storedRun)!.get(call.spec.index) ?? []
}

/** The tick that ended the call, or else the nearest call around it. */
const findEndTick = (storedCall: StoredCall): TimedRunEvents =>
  listCallChain(storedCall)
    .flatMap((chainCall) =>
      chainCall === storedCall && !hasEnded(chainCall.call) ? [] : eventsOfCall(chainCall).toReversed()
    )
    .find(([{ type }]) => type === "ended" || type === "leftBehind")?.[1] ?? storedCall.storedRun.eventsByTick.at(-1)!

/** Dates an unsettled write: by the steps of its undo if it has any, and otherwise by the end of its call. */
const dateUnsettledWrite = (
  storedCall: StoredCall,
  effect: KnownEffect,
  kind: InboxEntryKind
): Pick<UnsettledWrite, "at" | "since"> => {
  const undoSteps = listCallChain(storedCall).flatMap((chainCall) =>
    eventsOfCall(chainCall).flatMap(([event, runEvents]) => {
      const isUndoStep =
        event.type === "compensating" || (event.type === "effect" && event.state === "compensationFailed")
      return isUndoStep && event.order === effect.order ? [{ runEvents, run: chainCall.storedRun.run }] : []
    })
  )
  if (kind !== "undo" || undoSteps.length === 0)
    return { since: findEndTick(storedCall), at: findEndTick(storedCall).time }
  undoSteps.sort((a, b) => a.runEvents.seq - b.runEvents.seq)
  const { runEvents, run } = undoSteps.at(-1)!
  const undoLimitMillis = Math.max(run.opening.undo, isDiscardVerdict(run.scopeVerdict) ? run.scopeVerdict.undo : 0)
  return {
    since: undoSteps[0]!.runEvents,
    at: runEvents.time + (effect.state === "compensationFailed" ? 0 : Math.ceil(undoLimitMillis) + 1_000)
  }
}

/**
 * The unsettled writes in one outermost run and its child runs. `runs` must be in the order in which they began. Requests
 * with the same tool and idempotency key are one write, and give at most one unsettled write.
 */
const findUnsettledWritesInTree = (runs: ReadonlyArray<StoredRun>): ReadonlyArray<UnsettledWrite> => {
  const writes = runs.flatMap((storedRun) =>
    listCallsOfRun(storedRun).flatMap((storedCall) =>
      listOwnEffects(storedCall).map((effect) => ({ ...storedCall, effect }))
    )
  )
  const requestsByWrite = Map.groupBy(writes, ({ call, effect }) => JSON.stringify([call.spec.tool.name, effect.key]))
  return [...requestsByWrite.values()].flatMap((requests) => {
    // A retried caller repeats a write under the same key. Merge those requests as the engine does, to find the one
    // that counts.
    const merged = new AdoptedEffects()
    for (const { effect } of requests) merged.add([effect], undefined)
    const latest = requests.at(-1)!
    const wasMissedByProbe = latest.call.history.fates?.[latest.effect.ordinal] === "unseen"
    // The probe may have run before the write landed. A quiet `error` entry makes the runtime probe once more.
    if (merged.list.length === 0 && wasMissedByProbe && isCallOver(latest))
      return [{ ...latest, kind: "error" as const, ...dateUnsettledWrite(latest, latest.effect, "error") }]
    const countedRequest = requests.findLast(({ effect }) => effect.order === merged.list[0]?.order)
    if (countedRequest === undefined || (!isCallOver(countedRequest) && !isUndoBegun(countedRequest.effect))) return []
    const kind = entryKindOf(countedRequest.call, countedRequest.effect, needsLateUndo(countedRequest))
    const times = kind && dateUnsettledWrite(countedRequest, countedRequest.effect, kind)
    return kind === undefined || times === undefined || times.at === Infinity
      ? []
      : [{ ...countedRequest, kind, ...times }]
  })
}

export const findUnsettledWrites = (history: History): ReadonlyArray<UnsettledWrite> => {
  const runsByOutermost = Map.groupBy(history.eventsByPlace, ([, eventsByTick]) =>
    outermostPlaceIn(eventsByTick[0]!.opened!)
  )
  return [...runsByOutermost.values()].flatMap((runs) =>
    runs.some(([, eventsByTick]) => eventsByTick.some((runEvents) => eventsOf(runEvents).some(mayLeaveUnsettledWrite)))
      ? findUnsettledWritesInTree(runs.map(([place]) => history.at(place)))
      : []
  )
}
