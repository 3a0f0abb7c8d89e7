/**
 * The jobs of one service that wait for the same outage share an alert, and a retry.
 *
 * - **An older entry speaks for all.** Every process finds the same ones, so none has to claim the outage. After an hour
 *   without a new entry, the next one alerts again: one job that always fails must not hide a later outage.
 * - **Nobody is forgotten.** A job that has stayed silent asks again after each further try that fails. So it alerts once
 *   the older entries are gone, and only if its outage has lasted.
 */
import * as Effect from "effect/Effect"
import type { InboxEntry } from "../../Format.ts"
import type { Log, LogError } from "../../Log.ts"
import { keeperColumnValues, type Position, type Row } from "../log/inbox/inboxIndex.ts"
import { compareByPosition, findInboxIndex } from "./search.ts"

const pageSize = 200

const sameOutageWithinMillis = 3_600_000

/** The open entries of a service's jobs behind one outage, oldest first. Stops after the page that has reached `count`. */
export const listJobsBehind = Effect.fnUntraced(function* (
  log: Log,
  serviceName: string,
  outage: string,
  { count = Infinity, since }: { readonly count?: number; readonly since?: number } = {}
): Effect.fn.Return<ReadonlyArray<InboxEntry>, LogError> {
  const index = findInboxIndex(log)
  if (index === undefined) return []
  yield* index.refresh("all")
  const isBehind = (row: Row): boolean =>
    row.state === "review" && row.entry.outage === outage && keeperColumnValues(serviceName).includes(row.keeper)
  const entries: Array<InboxEntry> = []
  for (
    let after: Position | undefined = since === undefined ? undefined : { at: since, id: "" };
    entries.length < count;
  ) {
    const rows: ReadonlyArray<Row> = yield* index.rows({ states: ["review"], kinds: ["stalled"] }, after, pageSize)
    entries.push(...rows.filter(isBehind).map(({ entry }) => entry))
    if (rows.length < pageSize) break
    after = rows.at(-1)?.entry
  }
  return entries
})

/** Returns the entry with the number of its jobs, or `undefined` if an older entry speaks for it. */
export const toAlertOfOutage = Effect.fnUntraced(function* (
  log: Log,
  serviceName: string,
  entry: InboxEntry,
  triesLastMillis: number
): Effect.fn.Return<(InboxEntry & { readonly jobs?: number }) | undefined, LogError> {
  if (entry.outage === undefined) return entry
  const since = entry.at - Math.min(triesLastMillis, sameOutageWithinMillis)
  const [oldest] = yield* listJobsBehind(log, serviceName, entry.outage, { count: 1, since })
  if (oldest !== undefined && compareByPosition({ entry: oldest }, { entry }) < 0) return undefined
  return { ...entry, jobs: Math.max(1, (yield* listJobsBehind(log, serviceName, entry.outage)).length) }
})
