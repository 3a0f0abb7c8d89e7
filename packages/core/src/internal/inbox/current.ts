/**
 * Brings an `undo` entry up to date with other sessions. Lists, the worker and closings all ask here whether its write may go.
 *
 * - **Asked on sight.** The index cannot do this, because ticks and closings mark only their own session.
 * - **Storing is optional.** A log that is full or read-only gives the same answer.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../Log.ts"
import { never, type Row } from "../log/inboxIndex.ts"
import { close, write } from "../log/records.ts"
import { describeEarlier, shownWhy } from "./doubled.ts"
import { hasStayedInVain, type Need } from "./finals.ts"
import { askHeirs } from "./heirs.ts"
import { askLateFinals } from "./lateFinals.ts"
import { type Item, type Reading, readSession } from "./rows.ts"

export const mayBeNeeded = "a final call that needs this write is running, or may have happened"

const dependsOnOthers = ({ entry }: Row): boolean =>
  entry.closed === undefined && (hasStayedInVain(entry) || entry.isBeforeFinal === true || entry.review === "doubled")

const findNeed = (log: Log, reading: Reading, item: Item, now: number): Effect.Effect<Need, LogError> => {
  const { entry, looseEnd, personAt } = item
  if (hasStayedInVain(entry)) return askHeirs(log, entry.session, reading, looseEnd!)
  // an undo in flight cannot be called back
  if (reading.records.isUndoing(entry.tool, undefined, now)) return Effect.succeed("unneeded")
  return askLateFinals(log, reading.history, looseEnd!, personAt <= now)
}

/** `covered` lets a script close the entry as kept too. */
const keep = Effect.fnUntraced(function* (log: Log, row: Row, at: number): Effect.fn.Return<Row> {
  const { canRetry: _, nextTry: _next, why: _why, ...entry } = row.entry
  const closed = { as: "kept", at, through: hasStayedInVain(entry) ? "repeat" : "lateAnswer" } as const
  const covered = write(log, entry.session, ["covered", entry.id], null)
  yield* Effect.ignore(Effect.andThen(covered, close(log, entry.session, entry.id, closed)))
  return { ...row, state: "closed", entry: { ...entry, owner: "nobody", closed } }
})

const holdBack = (row: Row): Row => {
  const { canRetry: _, nextTry: _next, ...entry } = row.entry
  return { ...row, personAt: never, entry: { ...entry, owner: "runtime", why: mayBeNeeded } }
}

export const isHeldBack = ({ why }: Row["entry"]): boolean => why === mayBeNeeded

export const currentRow = Effect.fnUntraced(function* (log: Log, row: Row): Effect.fn.Return<Row, LogError> {
  if (!dependsOnOthers(row)) return row
  const { id, review, session } = row.entry
  const reading = yield* readSession(log, session)
  const item = reading.items.find(({ entry }) => entry.id === id)
  const now = yield* Clock.currentTimeMillis
  // release 0.8 has indexed writes with `once` as doubled
  if (item === undefined) return review === "doubled" ? yield* keep(log, row, now) : row
  if (item.entry.closed !== undefined) return item
  if (review === "doubled") {
    const earlier = yield* describeEarlier(log, session, reading.history, item.looseEnd!)
    return { ...row, entry: { ...row.entry, error: earlier === undefined ? shownWhy : `${shownWhy}. ${earlier}` } }
  }
  const need = yield* findNeed(log, reading, item, now)
  if (need === "needed") return yield* keep(log, row, now)
  return need === "undecided" ? holdBack(row) : row
})
