/**
 * Brings an `undo` entry up to date with other sessions. Lists, the worker and closings all ask here whether its write may be removed.
 * An entry is **held back** while a final call, such as a payment, may still need its write.
 *
 * - **Asked on sight.** The index cannot do this, because a change to a session refreshes only the rows of that session.
 * - **Storing is optional.** A log that is full or read-only gives the same answer.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../Log.ts"
import { neverMillis, type Row } from "../log/inbox/inboxIndex.ts"
import { closeAsNeeded } from "../log/inbox/records.ts"
import { describeDoubled } from "./doubled.ts"
import { isStrandedWrite, type Need } from "./finals.ts"
import { judgeNeedByHeirs } from "./heirs.ts"
import { judgeNeedByLateFinals, type BlockedByFinal } from "./lateFinals.ts"
import { judgeNeedByRetriedFinals } from "./retriedFinals.ts"
import { type Item, type SessionSnapshot, readInboxSnapshot } from "./rows.ts"

export const heldBackReason = "a final call that needs this write is running, or may have happened"

const dependsOnOtherSessions = ({ entry }: Row): boolean =>
  entry.closed === undefined && (isStrandedWrite(entry) || entry.isBeforeFinal === true || entry.review === "doubled")

const judgeNeed = Effect.fnUntraced(function* (
  log: Log,
  snapshot: SessionSnapshot,
  { entry, unsettledWrite, personAt }: Item,
  now: number
): Effect.fn.Return<Need | BlockedByFinal, LogError> {
  if (isStrandedWrite(entry)) {
    const needByHeirs = yield* judgeNeedByHeirs(log, entry.session, snapshot, unsettledWrite!)
    return needByHeirs === "unneeded"
      ? yield* judgeNeedByRetriedFinals(log, entry.session, snapshot.history, unsettledWrite!)
      : needByHeirs
  }
  // An undo that is in flight cannot be cancelled, so it is too late to keep the write.
  if (snapshot.records.isUndoing(entry.tool, undefined, now)) return "unneeded"
  return yield* judgeNeedByLateFinals(log, snapshot.history, unsettledWrite!, { isOwnedByPerson: personAt <= now, now })
})

/** Closes an entry as kept ("Storing is optional"). */
const closeAsKept = (log: Log, row: Row, at: number): Effect.Effect<Row> => {
  const { canRetry: _, nextTry: _next, why: _why, ...entry } = row.entry
  const closed = { as: "kept", at, through: entry.isBeforeFinal === true ? "lateAnswer" : "repeat" } as const
  const state = entry.review === undefined ? "closed" : "reviewed"
  const closedRow: Row = { ...row, state, entry: { ...entry, owner: "nobody", closed } }
  return Effect.as(Effect.ignore(closeAsNeeded(log, entry, closed)), closedRow)
}

const holdBack = (row: Row, why: string = heldBackReason): Row => {
  const { canRetry: _, nextTry: _next, ...entry } = row.entry
  return { ...row, personAt: neverMillis, entry: { ...entry, owner: "runtime", why } }
}

export const isEntryHeldBack = ({ why }: Row["entry"]): boolean => why?.startsWith(heldBackReason) === true

/** Whether an entry is held back until a person has closed another one. */
export const isHeldBackForPerson = (entry: Row["entry"]): boolean =>
  isEntryHeldBack(entry) && entry.why !== heldBackReason

export const refreshInboxRow = Effect.fnUntraced(function* (log: Log, row: Row): Effect.fn.Return<Row, LogError> {
  if (!dependsOnOtherSessions(row)) return row
  const { id, review, session } = row.entry
  const snapshot = yield* readInboxSnapshot(log, session)
  const item = snapshot.items.find(({ entry }) => entry.id === id)
  const now = yield* Clock.currentTimeMillis
  if (item === undefined) return row
  if (item.entry.closed !== undefined) return item
  if (review === "doubled") {
    const error = yield* describeDoubled(log, session, snapshot.history, item.unsettledWrite!)
    return error === undefined ? yield* closeAsKept(log, row, now) : { ...row, entry: { ...row.entry, error } }
  }
  const need = yield* judgeNeed(log, snapshot, item, now)
  const isBlockedByFinal = typeof need === "object"
  if (isBlockedByFinal) return holdBack(row, `${heldBackReason}: close entry ${need.finalEntryId} first`)
  if (need === "needed") return yield* closeAsKept(log, row, now)
  return need === "undecided" ? holdBack(row) : row
})
