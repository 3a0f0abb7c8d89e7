/**
 * The rows of work in a log that has only mailboxes, such as one of the application. Leases go by the clocks of the processes.
 *
 * `WorkRows` describes each method. Each version is an entry named `work <session>`, whose `askedAt` holds the version
 * number.
 *
 * - **The highest version counts.** An entry cannot change, so a change posts the next version, which only one process can.
 */
import type { Log } from "@toolscope/core"
import { workRowsMailboxOf, workLeaseMillis, type WorkRow, type WorkRows } from "@toolscope/core/internal/shared/chats"
import * as Effect from "effect/Effect"
import type { Store } from "../../options/host.ts"
import { makeMailEntry, type LogEffect } from "../records.ts"
import { realNow } from "./processes.ts"

export interface Row extends WorkRow {
  /** When the lease runs out or, without a holder, when the work is due. */
  readonly due: number
  /** Whether the lease has run out, and is in its last grace period. */
  readonly isWarned: boolean
}

/** `null` stands for no row. Returning `undefined` changes nothing. */
type RowUpdate = (row: Row | null, now: number) => Row | null | undefined

const decodeRow = (entry: Log.Mail | undefined): Row | null =>
  entry !== undefined && "answer" in entry.reply ? (entry.reply.answer as Row | null) : null

export const mailboxRows = (log: Store, service: string, holder: string): WorkRows => {
  const mailbox = workRowsMailboxOf(service)
  const readVersionsByName = Effect.map(
    Effect.suspend(() => log.mail(mailbox)),
    (mail) =>
      Map.groupBy(
        mail.toSorted((a, b) => a.askedAt - b.askedAt),
        ({ question }) => question
      )
  )
  const readVersions = (session: string) => Effect.map(readVersionsByName, (all) => all.get(`work ${session}`) ?? [])

  const readRows = Effect.gen(function* () {
    const rows: Array<Row> = []
    for (const versions of (yield* readVersionsByName).values()) {
      const row = decodeRow(versions.at(-1))
      if (row !== null) rows.push(row)
      // The last version is a tombstone, so a crash has cut the removal short. Finish it.
      else for (const version of versions) yield* log.drop(mailbox, version)
    }
    return rows.sort((a, b) => a.due - b.due)
  })

  const update = Effect.fnUntraced(function* (session: string, change: RowUpdate) {
    for (;;) {
      const versions = yield* readVersions(session)
      const now = yield* realNow
      const changed = change(decodeRow(versions.at(-1)), now)
      if (changed === undefined) return undefined
      const entry = { ...makeMailEntry(`work ${session}`, changed), askedAt: (versions.at(-1)?.askedAt ?? 0) + 1 }
      if (!(yield* log.post(mailbox, entry))) continue
      // Our post may have reused the number of a version that was dropped meanwhile. If a higher version exists, try
      // again.
      const versionsAfterPost = yield* readVersions(session)
      if (versionsAfterPost.some(({ askedAt }) => askedAt > entry.askedAt)) continue
      for (const version of changed === null ? versionsAfterPost : versionsAfterPost.slice(0, -1))
        yield* log.drop(mailbox, version)
      return changed
    }
  })
  const updateIfHeld = (session: string, change: (row: Row, now: number) => ReturnType<RowUpdate>) =>
    update(session, (row, now) => (row?.holder === holder ? change(row, now) : undefined))
  const nullToUndefined = (row: LogEffect<Row | null | undefined>) => Effect.map(row, (found) => found ?? undefined)
  const withLease = (row: Row, now: number): Row => ({ ...row, holder, due: now + workLeaseMillis, isWarned: false })

  return {
    request: ({ dueIn, session, takes: takesLease }) =>
      update(session, (stored, now) => {
        // Number the requests from the time, so that a new row begins above an earlier one of the same session.
        const counts = { wanted: now * 1_000, served: now * 1_000, crashes: 0, failures: 0 }
        const before = stored ?? { ...counts, session, holder: null, due: now, isWarned: false }
        const row = { ...before, wanted: before.wanted + 1 }
        if (row.holder !== null) return row
        return takesLease ? withLease(row, now) : { ...row, due: now + dueIn }
      }) as LogEffect<Row>,
    read: (session) => Effect.map(readVersions(session), (versions) => decodeRow(versions.at(-1)) ?? undefined),
    take: (session, previousHolder, sparedCrashCount) =>
      update(session, (row, now) => {
        if (row === null || ![null, holder, previousHolder].includes(row.holder)) return undefined
        if (row.holder === previousHolder) return { ...withLease(row, now), crashes: row.crashes + 1 }
        return { ...withLease(row, now), crashes: row.crashes - Number(row.crashes === sparedCrashCount) }
      }).pipe(nullToUndefined),
    renew: (sessions) => Effect.forEach(sessions, (session) => updateIfHeld(session, withLease)),
    postpone: (sessions, dueIn) =>
      Effect.forEach(sessions, (session) =>
        update(session, (row, now) => (row?.holder === null ? { ...row, due: now + dueIn } : undefined))
      ),
    forgive: (session) => updateIfHeld(session, (row) => ({ ...row, crashes: 0 })),
    finish: ({ session, wanted }) =>
      Effect.map(
        updateIfHeld(session, (row) => (row.wanted === wanted ? null : undefined)),
        (row) => row === null
      ),
    release: (heldRow, dueIn) =>
      updateIfHeld(heldRow.session, ({ wanted }, now) => {
        const due = wanted === heldRow.wanted ? now + dueIn : now
        return { ...heldRow, wanted, due, holder: null, isWarned: false }
      }).pipe(nullToUndefined),
    expire: Effect.fnUntraced(function* (deadHolders, graceMillis) {
      const expireLease: RowUpdate = (row, now) => {
        if (row?.holder == null) return undefined
        if (deadHolders.includes(row.holder) || (row.isWarned && row.due <= now))
          return { ...row, holder: null, due: now, isWarned: false, crashes: row.crashes + 1 }
        return row.due <= now ? { ...row, due: now + graceMillis, isWarned: true } : undefined
      }
      for (const { session } of yield* readRows) yield* update(session, expireLease)
    }),
    look: Effect.fnUntraced(function* () {
      const rows = yield* readRows
      const now = yield* realNow
      const isDue = (row: Row): boolean => row.holder === null && row.due <= now
      const next = rows.filter((row) => !isDue(row)).map(({ due, holder }) => ({ holder, dueIn: due - now }))
      const due = rows.filter(isDue)
      return { due, overdue: now - (due[0]?.due ?? now), next, hasOldRequests: true }
    })
  }
}
