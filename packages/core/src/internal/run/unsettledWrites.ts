/**
 * A write gets an entry in the inbox if its state is `unknown`, or if it should have been undone and was not. This
 * module reads that from the stored facts of a side effect, and names its entry. Pure.
 *
 * An undo that waits for the end of an attempt that was left behind is **late**.
 */
import type { Doubt } from "../plan/duplicateDecision.ts"
import type { KnownEffect } from "./effects.ts"
import { runningAsUnknown, type CallFacts } from "./facts.ts"
import { withoutRound } from "../data/rounds.ts"

/**
 * - `doubt`: nobody knows whether the write happened
 * - `undo`: the write should have been undone, and may remain
 * - `error`: the write is `unknown`, but its tool has answered with an error. The entry alerts nobody.
 */
export type InboxEntryKind = "doubt" | "undo" | "error"

/**
 * The kind of entry that an effect needs, if any. `needsLateUndo`: a scope around the call was discarded, and only a
 * late undo can still reach this effect.
 */
export const entryKindOf = (
  { history }: Pick<CallFacts, "history">,
  { isUndoing, ordinal, state }: KnownEffect,
  needsLateUndo = false
): InboxEntryKind | undefined => {
  if (state === "absent" || state === "compensated") return undefined
  if (state === "compensationFailed" || isUndoing === true || needsLateUndo) return "undo"
  if (state === "committed") return undefined
  const fatesWithoutAlert = ["refused", "unexplained", "unclear", "lostRead", "stopped"]
  return fatesWithoutAlert.includes(history.fates?.[ordinal] ?? "") ? "error" : "doubt"
}

/** Names a write within its session. `place` is that of the run whose call made it. */
export interface WriteAddress {
  readonly place: string
  readonly tool: string
  readonly key: string
  /**
   * How often the call has begun again after a crash. The entry of one attempt says nothing about the one that repeats
   * it.
   */
  readonly restarts?: number | undefined
}

/** A short hash of a list of texts, which a person can copy. Two hashes of 32 bits make collisions negligible. */
export const shortHash = (...texts: ReadonlyArray<string | number>): string => {
  const text = JSON.stringify(texts)
  const hash32 = (seed: number, prime: number): string => {
    let hash = seed
    for (let i = 0; i < text.length; i++) {
      hash = Math.imul(hash ^ text.charCodeAt(i), prime)
      hash ^= hash >>> 15
    }
    return (Math.imul(hash, prime) >>> 0).toString(16).padStart(8, "0")
  }
  return hash32(0x811c9dc5, 0x9e3779b1) + hash32(0x01000193, 0x85ebca77)
}

/** A write in doubt gets a second entry if its undo fails later, so that closing the first hides nothing. */
export const entryId = (session: string, { key, place, restarts, tool }: WriteAddress, kind: InboxEntryKind): string =>
  shortHash(withoutRound(session), place, tool, key, kind === "undo" ? "undo" : `doubt${restarts ?? ""}`)

export const entryIdOfDoubt = (doubt: Doubt): string =>
  entryId(doubt.session!, doubt, doubt.kind === "undo" ? "undo" : "doubt")

/**
 * A short id of a call, unique across sessions. It also names the holds of its attempts and undos that were left
 * behind.
 */
export const callId = (session: string, place: string, node: number): string =>
  shortHash(withoutRound(session), place, node)

/** The entries for a call's own effects, as far as the call knows. A caller may undo those effects later. */
export const unsettledWritesOf = (
  call: Pick<CallFacts, "history">
): ReadonlyArray<{ readonly key: string; readonly kind: InboxEntryKind }> =>
  call.history.ownEffects.flatMap((effect) => {
    const kind = entryKindOf(call, runningAsUnknown(effect))
    return kind === undefined ? [] : [{ key: effect.key, kind }]
  })
