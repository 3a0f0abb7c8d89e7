/**
 * Finds the **stakes** of a session in its ticks: the writes that an open scope has neither kept nor undone.
 *
 * - **One entry for a write.** A write with an `undo` entry is no stake. Nor is a write that stays for a final call which
 *   may have happened, because the entry of that call lists it.
 */
import * as Decision from "../decision/decision.ts"
import type { InboxEntry } from "../../Format.ts"
import type { KnownEffect } from "../run/effects.ts"
import { chainOf, effectsOf, type History, isOver, type LooseEnd, type StoredCall } from "./changes.ts"
import { inFlight } from "./cutOff.ts"
import { findFinal } from "./finals.ts"

export interface Stake extends StoredCall {
  readonly effect: KnownEffect
}

export interface Listed {
  readonly entry: InboxEntry
  readonly looseEnd?: LooseEnd
}

const mayRemain = ({ isRefused, state }: KnownEffect): boolean =>
  (state === "committed" || state === "unknown") && isRefused !== true

const writesOf = (stored: StoredCall): ReadonlyArray<Stake> => {
  const own = effectsOf(stored).filter(({ state }) => state !== "absent")
  const isCutOff = own.length === 0 && stored.call.isRunning && !isOver(stored)
  return (isCutOff ? inFlight(stored) : own).filter(mayRemain).map((effect) => ({ ...stored, effect }))
}

const isSuccessfulFinal = ({ call, of }: StoredCall): boolean =>
  of.run.opening.final !== undefined && call.end?._tag === "success"

const isInOpenPlan = ({ call, of }: StoredCall): boolean =>
  call.settledAt === undefined && Decision.scopesOf(of.run.core, call.spec.index).length > 0

/** `listed` are the other entries of the session, and `adopted` is from its last tick. */
export const findStakes = (
  history: History,
  listed: ReadonlyArray<Listed>,
  adopted: ReadonlySet<string>
): ReadonlyArray<Stake> => {
  const accounted = Map.groupBy(
    listed.filter(({ entry }) => entry.kind === "undo" || entry.closed?.as === "notHappened"),
    ({ looseEnd }) => looseEnd?.call
  )
  const isAccountedFor = ({ call, effect }: Stake): boolean =>
    accounted.get(call)?.some(({ entry }) => entry.key === effect.key) === true
  const calls = [...history.parts.keys()]
    .map((place) => history.at(place))
    .flatMap((of) => of.run.calls.values().map((call) => ({ of, call })))
  const writes = calls.flatMap(writesOf).filter((write) => !isAccountedFor(write))
  const deciding = [...writes, ...calls.filter(isSuccessfulFinal)]
  const keptByFinal = new Set(deciding.flatMap((call) => findFinal(call)?.run.opening.final!.places ?? []))
  const isInOpenScope = ({ of: { run } }: StoredCall): boolean => {
    const { final, isAtomic, place } = run.opening
    const isKept = run.verdict === "kept" || keptByFinal.has(place)
    return (isAtomic ?? adopted.has(place)) && final === undefined && !isKept
  }
  return writes.filter((write) => chainOf(write).some((call) => isInOpenScope(call) || isInOpenPlan(call)))
}
