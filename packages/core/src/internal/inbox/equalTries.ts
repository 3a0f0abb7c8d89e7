/**
 * Treats the equal tries of one identity under `once` (`log/inbox/tries.ts`) as one matter: in lists, alerts and closings.
 */
import * as Effect from "effect/Effect"
import type { InboxClosing } from "../../Format.ts"
import type { Log, LogError } from "../../Log.ts"
import { close, readRecords, write } from "../log/inbox/records.ts"
import { isMerged, isRaised, listEarlier, listLater, raise, type Try } from "../log/inbox/tries.ts"
import type { LooseEnd } from "./changes.ts"

/** An entry of the kind `error` is quiet. Its id keeps the kind of its `LooseEnd`. */
export const listedAs = (own: Try, { kind }: LooseEnd): { readonly kind: LooseEnd["kind"]; readonly why?: string } => {
  if (isRaised(own)) return { kind: kind === "error" ? "doubt" : kind }
  if (!isMerged(own)) return { kind }
  return { kind: "error", why: `entry ${own.records.get("followed", own.id)!.id} stands for this try too` }
}

/** Whether the application has had an alert for a try that is merged into this entry. */
export const wasToldOfEarlier = (
  log: Log,
  id: string,
  looseEnd: LooseEnd | undefined
): Effect.Effect<boolean, LogError> =>
  Effect.map(listEarlier(log, id, looseEnd?.call.spec.repeat), (tries) =>
    tries.some((one) => isMerged(one) && one.records.all("told", one.id).includes(null))
  )

/** Passes a person's finding on to the tries that it covers, in the sessions below `prefix`. */
export const closeEqualTries = Effect.fnUntraced(function* (
  log: Log,
  { id, session }: Omit<Try, "records">,
  { call }: LooseEnd,
  closing: InboxClosing,
  prefix: string = ""
): Effect.fn.Return<void, LogError> {
  const { repeat } = call.spec
  if (repeat?.once === undefined) return
  const own = { id, session, records: yield* readRecords(log, session) }
  const later = yield* listLater(log, own)
  const coversLater = closing.as === "happened"
  // the person has heard only of this try, and would take the matter for settled
  const needsOwnAlert = !coversLater && isMerged(own) && later.length > 0
  if (needsOwnAlert) yield* raise(log, later.at(-1)!)
  for (const one of [...(yield* listEarlier(log, id, repeat)), ...(coversLater ? later : [])]) {
    if (!one.session.startsWith(prefix) || one.records.closingOf(one.id) !== undefined) continue
    yield* write(log, one.session, ["covered", one.id], null)
    yield* close(log, one.session, one.id, closing)
  }
})
