/**
 * Finds the **pending writes** of a session in its stored events: the writes that an open scope has neither kept nor
 * undone.
 *
 * - **One entry for a write.** A write with an `undo` entry is not pending. Nor is a write that stays for a final call
 *   which may have happened, because the entry of that call lists it.
 */
import * as Decision from "../decision/decision.ts"
import type { InboxEntry } from "../../Format.ts"
import type { KnownEffect } from "../run/effects.ts"
import {
  listCallChain,
  listOwnEffects,
  type History,
  isCallOver,
  type UnsettledWrite,
  type StoredCall
} from "./history.ts"
import { listEffectsInFlight } from "./cutOff.ts"
import { findFinalRun, listCalls } from "./finals.ts"

export interface PendingWrite extends StoredCall {
  readonly effect: KnownEffect
}

export interface ListedEntry {
  readonly entry: InboxEntry
  readonly unsettledWrite?: UnsettledWrite
}

const mayRemain = ({ isRefused, state }: KnownEffect): boolean =>
  (state === "committed" || state === "unknown") && isRefused !== true

const listRemainingWrites = (storedCall: StoredCall): ReadonlyArray<PendingWrite> => {
  const ownEffects = listOwnEffects(storedCall).filter(({ state }) => state !== "absent")
  const isCutOff = ownEffects.length === 0 && storedCall.call.isRunning && !isCallOver(storedCall)
  return (isCutOff ? listEffectsInFlight(storedCall) : ownEffects)
    .filter(mayRemain)
    .map((effect) => ({ ...storedCall, effect }))
}

const isSuccessfulFinal = ({ call, storedRun }: StoredCall): boolean =>
  storedRun.run.opening.final !== undefined && call.end?._tag === "success"

const isInOpenPlan = ({ call, storedRun }: StoredCall): boolean =>
  call.settledAt === undefined && Decision.scopesOf(storedRun.run.decisionState, call.spec.index).length > 0

/** The writes that are or may be in effect, without those that have an `undo` entry or were ruled out. */
const listUnaccountedWrites = (
  calls: ReadonlyArray<StoredCall>,
  otherEntries: ReadonlyArray<ListedEntry>
): ReadonlyArray<PendingWrite> => {
  const accountedEntriesByCall = Map.groupBy(
    otherEntries.filter(({ entry }) => entry.kind === "undo" || entry.closed?.as === "notHappened"),
    ({ unsettledWrite }) => unsettledWrite?.call
  )
  const isAccountedFor = ({ call, effect }: PendingWrite): boolean =>
    accountedEntriesByCall.get(call)?.some(({ entry }) => entry.key === effect.key) === true
  return calls.flatMap(listRemainingWrites).filter((write) => !isAccountedFor(write))
}

/** The last write of a tool that is known to have happened, by its answer, a probe or a person, and that still stands. */
export const findLastStandingWrite = (
  history: History,
  otherEntries: ReadonlyArray<ListedEntry>
): PendingWrite | undefined => {
  const foundKeys = new Set(otherEntries.flatMap(({ entry }) => (entry.closed?.as === "happened" ? [entry.key] : [])))
  return listUnaccountedWrites(listCalls(history), otherEntries).findLast(
    ({ call, effect }) =>
      call.spec.node.options.isStep !== true && (effect.state === "committed" || foundKeys.has(effect.key))
  )
}

/**
 * `otherEntries` are the other entries of the session. `legacyAtomicPlaces` are the keys of the runs in open scopes
 * whose openings lack `isAtomic`.
 */
export const findPendingWrites = (
  history: History,
  otherEntries: ReadonlyArray<ListedEntry>,
  legacyAtomicPlaces: ReadonlySet<string>
): ReadonlyArray<PendingWrite> => {
  const calls = listCalls(history)
  const writes = listUnaccountedWrites(calls, otherEntries)
  const possibleFinalCalls = [...writes, ...calls.filter(isSuccessfulFinal)]
  const placesKeptByFinal = new Set(
    possibleFinalCalls.flatMap((call) => findFinalRun(call)?.run.opening.final!.places ?? [])
  )
  const isInOpenScope = ({ storedRun: { run } }: StoredCall): boolean => {
    const { final, isAtomic, place } = run.opening
    const isKept = run.scopeVerdict === "kept" || placesKeptByFinal.has(place)
    return (isAtomic ?? legacyAtomicPlaces.has(place)) && final === undefined && !isKept
  }
  return writes.filter((write) => listCallChain(write).some((call) => isInOpenScope(call) || isInOpenPlan(call)))
}
