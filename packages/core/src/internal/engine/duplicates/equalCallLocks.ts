/**
 * Keeps equal calls of one conversation from running at once. Calls are equal if their tool and their identity or
 * parameters are. This module owns one lock for each such group, in all conversations of the process.
 *
 * - **No wait without an end.** A call waits neither for its own caller, nor for a call that was left behind, nor for
 *   one that waits for a person: a run that waits here is not idle, so it could not be suspended.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Latch from "effect/Latch"
import * as Decision from "../../decision/decision.ts"
import type { Log } from "../../../Log.ts"
import { withSortedKeys, sanitizeWhole } from "../../data/json/json.ts"
import type { CallSpec, CompiledPlan } from "../../plan/node.ts"
import type { PendingCall } from "../../duplicates/sameness.ts"
import { shouldRememberCall, type Write, writeOf } from "../../duplicates/writes.ts"
import type { CallFacts } from "../../run/facts.ts"
import { effectiveParamsJsonOf } from "../../tool/identity.ts"
import { isOnce } from "../../tool/once.ts"
import type { Caller, Engine, LiveRun } from "../state/liveRun.ts"
import type { Run } from "../../run/runState.ts"
import { type LockOnEqualCalls, RunDuplicates } from "./state/runDuplicates.ts"

export type EqualCallLock = LockOnEqualCalls<LiveRun>

/** Absent until a rule against duplicates concerns a call of the run. */
type Duplicates = RunDuplicates<LiveRun> | undefined

/**
 * The held locks by name. A chat and its background calls share the table of their log. Other conversations have one per
 * memory.
 */
const lockTables = new WeakMap<object, Map<string, EqualCallLock>>()

const lockOf = (duplicates: Duplicates, call: CallFacts): EqualCallLock | undefined => duplicates?.locks.get(call)

/** Whether the holder of a lock is this caller, or a caller above it. */
const isHeldByCaller = (lock: EqualCallLock, caller: Caller | undefined): boolean =>
  caller !== undefined && (caller.callingAttempt.call === lock.call || isHeldByCaller(lock, caller.live.caller))

/** Whether the lock is stale: an earlier owner of the same session has left it in this process. */
const isStaleLock = ({ live: { engine: holderEngine } }: EqualCallLock, engine: Engine): boolean =>
  holderEngine !== engine && holderEngine.job !== undefined && holderEngine.job.home.id === engine.job?.home.id

const comparableParamsOf = ({ params, paramsJson, tool }: CallSpec): unknown =>
  withSortedKeys(sanitizeWhole(effectiveParamsJsonOf(tool, params, paramsJson)))

const countEqualWrites = memoize((compiled: CompiledPlan): number => {
  const writes = compiled.calls().filter(({ contract }) => contract.effect !== "none")
  return writes.length - new Set(writes.map((spec) => JSON.stringify([spec.tool.name, comparableParamsOf(spec)]))).size
})

/** Whether equal calls that wait for a lock could take every permit of the run, if this call gave its own back. */
export const mayLosePermitToEqualCalls = (run: Run, duplicates: Duplicates, call: CallFacts): boolean =>
  (lockOf(duplicates, call) !== undefined || isOnce(call.spec.contract)) &&
  countEqualWrites(run.compiled) >= run.opening.concurrency

/** Acquires the lock for a call. Returns the lock of an equal call if this one must wait, and otherwise `undefined`. */
export const tryLockEqualCalls = (
  live: LiveRun,
  call: CallFacts,
  { identity, spec }: PendingCall
): EqualCallLock | undefined => {
  if (lockOf(live.duplicates, call) !== undefined) return undefined
  const { job } = live.engine
  const conversation = job?.lateWork.writeIndex.conversation
  const tableKey = conversation === undefined ? live.context.watch!.rootWatcher.memory : job!.home.log
  const table = lockTables.get(tableKey) ?? new Map<string, EqualCallLock>()
  const identityOrParams = identity ?? comparableParamsOf(spec)
  const lockName = JSON.stringify([conversation, spec.tool.name, identityOrParams])
  const holder = table.get(lockName)
  if (holder !== undefined && !isStaleLock(holder, live.engine))
    return isHeldByCaller(holder, live.caller) ? undefined : holder
  const remove = (): void => {
    if (table.get(lockName) === lock) table.delete(lockName)
  }
  const lock: EqualCallLock = { live, call, remove }
  lockTables.set(tableKey, table.set(lockName, lock))
  live.duplicates ??= new RunDuplicates()
  live.duplicates.locks.set(call, lock)
  return undefined
}

/** Whether this process runs a write of a chat that has background calls. */
export const isWriteRunningHere = (log: Log, { index, place, session }: Write): boolean =>
  [...(lockTables.get(log)?.values() ?? [])].some(
    ({ call, live }) =>
      live.engine.job!.home.id === session && live.run.opening.place === place && call.spec.index === index
  )

/** Wakes the calls that wait for this call's lock, so that they check it again. */
export const wakeEqualCalls = (live: LiveRun, call: CallFacts): void => {
  const lock = lockOf(live.duplicates, call)
  if (lock?.changed === undefined) return
  const { changed } = lock
  lock.changed = undefined
  // Resume them only after the current tick has been applied.
  live.engine.runAfterReadyFibers(() => changed.openUnsafe())
}

export const unlockEqualCalls = (live: LiveRun, call: CallFacts): void => {
  wakeEqualCalls(live, call)
  lockOf(live.duplicates, call)?.remove()
  live.duplicates?.locks.delete(call)
}

/**
 * Whether the holder of a lock waits for a person, or needs back a permit that only waiting calls, such as `waiter`, may
 * hold.
 */
const isHolderStalled = ({ call, live }: EqualCallLock, waiter: LiveRun): boolean => {
  const { callsBeingChecked, decisionState, opening } = live.run
  if (Decision.phase(decisionState, call.spec.index) === "waiting") return true
  const isParked = live.attempts[call.spec.index]?.parked !== undefined
  if (isParked && isDescendantOf(waiter, live) && Decision.live(decisionState) >= opening.concurrency) return true
  const isBetweenAttempts = call.attempts > 0 && !call.isRunning
  const doChecksHoldAllPermits = (callsBeingChecked?.size ?? 0) >= opening.concurrency
  return (isParked || isBetweenAttempts) && doChecksHoldAllPermits
}

const isDescendantOf = ({ caller }: LiveRun, outer: LiveRun): boolean =>
  caller !== undefined && (caller.live === outer || isDescendantOf(caller.live, outer))

/** Whether a call waits for the end of an equal call. */
export const isWaitingForEqualCall = (duplicates: Duplicates, call: CallFacts): boolean =>
  duplicates?.waitingForLock.has(call) === true

/**
 * Waits until the call has its lock. Returns the holder's lock instead if that call may never end ("No wait without an
 * end").
 */
export const awaitEqualCallLock = Effect.fnUntraced(function* (
  live: LiveRun,
  call: CallFacts,
  pendingCall: PendingCall
): Effect.fn.Return<EqualCallLock | undefined> {
  for (;;) {
    const holder = tryLockEqualCalls(live, call, pendingCall)
    if (holder === undefined || isHolderStalled(holder, live)) return holder
    const { waitingForLock } = (live.duplicates ??= new RunDuplicates())
    waitingForLock.add(call)
    yield* (holder.changed ??= Latch.makeUnsafe()).await
    waitingForLock.delete(call)
    // A background call has a memory of its own, and the log may not have its end yet. So copy its finished write into
    // ours.
    const { memory } = live.context.watch!.rootWatcher
    if (
      holder.live.context.watch!.rootWatcher.memory !== memory &&
      lockOf(holder.live.duplicates, holder.call) === undefined &&
      holder.call.history.deniedAfterMessage === undefined &&
      shouldRememberCall(holder.call)
    )
      memory.recordWrite(writeOf(holder.live.engine.job?.home.id, holder.live.run, holder.call))
  }
})
