/**
 * Treats **equal tries** as one case in lists, alerts and closings. These are calls with one identity under
 * `Contract.once` that have failed in the same way. `log/inbox/tries.ts` links them: an older try may be merged into a
 * newer one, and is then listed only if it is raised.
 */
import * as Effect from "effect/Effect"
import type { InboxClosing } from "../../Format.ts"
import type { Log, LogError } from "../../Log.ts"
import { closeEntry, readRecords, writeRecord } from "../log/inbox/records.ts"
import { isMerged, isRaised, listEarlierTries, listLaterTries, raiseEntry, type TryEntry } from "../log/inbox/tries.ts"
import type { Repeat } from "../plan/duplicateDecision.ts"
import type { UnsettledWrite } from "./history.ts"

/**
 * The kind under which a try is listed. A merged try becomes an `error`, which lists omit by default. Its id still
 * depends on the kind of its `UnsettledWrite`.
 */
export const classifyListedEntry = (
  thisTry: TryEntry,
  { kind }: UnsettledWrite
): { readonly kind: UnsettledWrite["kind"]; readonly why?: string } => {
  if (isRaised(thisTry)) return { kind: kind === "error" ? "doubt" : kind }
  if (!isMerged(thisTry)) return { kind }
  return { kind: "error", why: `entry ${thisTry.records.get("followed", thisTry.id)!.id} stands for this try too` }
}

/** Whether the application has had an alert for a try that is merged into this entry. */
export const wasEarlierTryAlerted = (
  log: Log,
  id: string,
  unsettledWrite: UnsettledWrite | undefined
): Effect.Effect<boolean, LogError> =>
  Effect.map(listEarlierTries(log, id, unsettledWrite?.call.spec.repeat), (tries) =>
    tries.some((otherTry) => isMerged(otherTry) && otherTry.records.all("told", otherTry.id).includes(null))
  )

/** Passes a person's finding on to the tries that it covers, in the sessions below `prefix`. */
export const closeEqualTries = Effect.fnUntraced(function* (
  log: Log,
  { id, session }: Omit<TryEntry, "records">,
  repeat: Repeat | undefined,
  closing: InboxClosing,
  prefix: string = ""
): Effect.fn.Return<void, LogError> {
  if (repeat?.once === undefined) return
  const thisTry = { id, session, records: yield* readRecords(log, session) }
  const laterTries = yield* listLaterTries(log, thisTry)
  const coversLater = closing.as === "happened"
  // If a merged try did not happen, the later ones still may have. The person was alerted only of this try, and would
  // take the case for settled.
  const needsOwnAlert = !coversLater && isMerged(thisTry) && laterTries.length > 0
  if (needsOwnAlert) yield* raiseEntry(log, laterTries.at(-1)!)
  for (const otherTry of [...(yield* listEarlierTries(log, id, repeat)), ...(coversLater ? laterTries : [])]) {
    if (!otherTry.session.startsWith(prefix) || otherTry.records.closingOf(otherTry.id) !== undefined) continue
    yield* writeRecord(log, otherTry.session, ["covered", otherTry.id], null)
    yield* closeEntry(log, otherTry.session, otherTry.id, closing)
  }
})
