/**
 * Remembers the open entries of the sessions in which this process has last closed one. A script that closes all entries
 * of a large job then replays that job once.
 *
 * - **Only plain entries.** A doubt or an error is *plain* unless a `Program` waits for it. A closing cannot change
 *   whether another plain entry may be closed, and as what.
 * - **Only while nobody else writes.** Any tick or record, other than those closings, outdates the whole session.
 */
import * as Effect from "effect/Effect"
import type { InboxClosing, InboxEntry } from "../../Format.ts"
import type { Log } from "../../Log.ts"
import { BoundedCache } from "../data/boundedCache.ts"
import type { SessionVersion } from "../log/store.ts"
import { hasSameTicks, readVersion } from "../log/version.ts"
import type { Repeat } from "../plan/duplicateDecision.ts"
import { type Item, type SessionSnapshot, toPublicEntry } from "./rows.ts"
import type { SessionFilter } from "./search.ts"

export interface PlainEntry {
  readonly entry: InboxEntry
  /** The stored decision about its call as a duplicate. */
  readonly repeat: Repeat | undefined
}

const isOpenAndPlain = ({ entry: { closed, kind, review }, unsettledWrite }: Item): boolean =>
  unsettledWrite !== undefined && (kind === "doubt" || kind === "error") && (closed ?? review) === undefined

/** Keeps no history, so that the results of the job can be freed. */
export class PlainEntries {
  readonly session: string
  readonly byId: Map<string, PlainEntry>
  private version: SessionVersion

  constructor(session: string, version: SessionVersion, { items, wait }: SessionSnapshot) {
    this.session = session
    this.version = version
    const plainItems = wait === undefined ? items.filter(isOpenAndPlain) : []
    this.byId = new Map(
      plainItems.map(({ entry, unsettledWrite }) => [
        entry.id,
        { entry: toPublicEntry(entry), repeat: unsettledWrite?.call.spec.repeat }
      ])
    )
  }

  /** Call this after storing `recordCount` records that close the entry. */
  recordClosing(id: string, recordCount: number): void {
    this.byId.delete(id)
    this.version = { ...this.version, changeCount: this.version.changeCount + recordCount }
  }

  isCurrent(version: SessionVersion | undefined): boolean {
    return hasSameTicks(this.version, version) && version.changeCount === this.version.changeCount
  }
}

/** The entry as `makeWriteItem` derives it after this closing. An error keeps the `why` that names the try which stands for it. */
export const asClosedEntry = (entry: InboxEntry, closed: InboxClosing): InboxEntry => {
  const { canRetry: _canRetry, nextTry: _nextTry, why: _why, ...fields } = entry
  return { ...(entry.kind === "error" ? entry : fields), owner: "nobody", closed }
}

const maxRememberedSessions = 4

const cachesByLog = new WeakMap<Log, BoundedCache<PlainEntries>>()

/** Read `version` before the snapshot, so that a change in between outdates these entries. */
export const rememberPlainEntries = (
  log: Log,
  session: string,
  version: SessionVersion,
  snapshot: SessionSnapshot
): PlainEntries | undefined => {
  const plainEntries = new PlainEntries(session, version, snapshot)
  if (plainEntries.byId.size < 2) return undefined
  const cache = cachesByLog.get(log) ?? new BoundedCache<PlainEntries>(maxRememberedSessions)
  cachesByLog.set(log, cache)
  cache.put(session, plainEntries)
  return plainEntries
}

/** Returns the entries among which this one is remembered, unless their session has changed or lies outside the filter. */
export const findPlainEntries = Effect.fnUntraced(function* (
  log: Log,
  id: string,
  filter: SessionFilter
): Effect.fn.Return<PlainEntries | undefined> {
  const cache = cachesByLog.get(log)
  const plainEntries = cache?.values().find(({ byId }) => byId.has(id))
  if (plainEntries === undefined) return undefined
  const { session } = plainEntries
  if ((filter.session ?? session) !== session || !session.startsWith(filter.prefix ?? "")) return undefined
  if (plainEntries.isCurrent(yield* readVersion(log, session))) return plainEntries
  cache?.remove(session)
  return undefined
})
