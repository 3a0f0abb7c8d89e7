/**
 * The rows of work in a log that has only mailboxes, such as one of the application. Leases go by the clocks of the processes.
 *
 * - **The highest version counts.** An entry cannot change, so a change posts the next version, which only one process can.
 */
import type { Log } from "@toolscope/core"
import { rowMailboxOf, workLease, type WorkRow, type WorkRows } from "@toolscope/core/internal/shared/chats"
import * as Effect from "effect/Effect"
import type { Store } from "../../options/host.ts"
import { record, type Stored } from "../records.ts"
import { realNow } from "./processes.ts"

interface Row extends WorkRow {
  readonly due: number
  readonly isWarned: boolean
}

/** `null` stands for no row. Returning `undefined` changes nothing. */
type Change = (row: Row | null, now: number) => Row | null | undefined

const rowIn = (entry: Log.Mail | undefined): Row | null =>
  entry !== undefined && "answer" in entry.reply ? (entry.reply.answer as Row | null) : null

export const mailboxRows = (log: Store, service: string, holder: string): WorkRows => {
  const mailbox = rowMailboxOf(service)
  const readAll = Effect.map(
    Effect.suspend(() => log.mail(mailbox)),
    (mail) =>
      Map.groupBy(
        mail.toSorted((a, b) => a.askedAt - b.askedAt),
        ({ question }) => question
      )
  )
  const readVersions = (session: string) => Effect.map(readAll, (all) => all.get(`work ${session}`) ?? [])

  const readRows = Effect.gen(function* () {
    const rows: Array<Row> = []
    for (const versions of (yield* readAll).values()) {
      const row = rowIn(versions.at(-1))
      if (row !== null) rows.push(row)
      // a crash has cut the removal short
      else for (const version of versions) yield* log.drop(mailbox, version)
    }
    return rows.sort((a, b) => a.due - b.due)
  })

  const update = Effect.fnUntraced(function* (session: string, change: Change) {
    for (;;) {
      const [versions, now] = [yield* readVersions(session), yield* realNow]
      const changed = change(rowIn(versions.at(-1)), now)
      if (changed === undefined) return undefined
      const entry = { ...record(`work ${session}`, changed), askedAt: (versions.at(-1)?.askedAt ?? 0) + 1 }
      if (!(yield* log.post(mailbox, entry))) continue
      // the name of a version is free again once a later one has replaced it
      const found = yield* readVersions(session)
      if (found.some(({ askedAt }) => askedAt > entry.askedAt)) continue
      for (const version of changed === null ? found : found.slice(0, -1)) yield* log.drop(mailbox, version)
      return changed
    }
  })
  const updateOurs = (session: string, change: (row: Row, now: number) => ReturnType<Change>) =>
    update(session, (row, now) => (row?.holder === holder ? change(row, now) : undefined))
  const orNothing = (row: Stored<Row | null | undefined>) => Effect.map(row, (found) => found ?? undefined)
  const leased = (row: Row, now: number): Row => ({ ...row, holder, due: now + workLease, isWarned: false })

  return {
    request: ({ dueIn, session, takes }) =>
      update(session, (stored, now) => {
        const counts = { wanted: now * 1_000, served: now * 1_000, crashes: 0, failures: 0 }
        const before = stored ?? { ...counts, session, holder: null, due: now, isWarned: false }
        const row = { ...before, wanted: before.wanted + 1 }
        if (row.holder !== null) return row
        return takes ? leased(row, now) : { ...row, due: now + dueIn }
      }) as Stored<Row>,
    read: (session) => Effect.map(readVersions(session), (versions) => rowIn(versions.at(-1)) ?? undefined),
    take: (session, from, spared) =>
      update(session, (row, now) => {
        if (row === null || ![null, holder, from].includes(row.holder)) return undefined
        if (row.holder === from) return { ...leased(row, now), crashes: row.crashes + 1 }
        return { ...leased(row, now), crashes: row.crashes - Number(row.crashes === spared) }
      }).pipe(orNothing),
    renew: (sessions) => Effect.forEach(sessions, (session) => updateOurs(session, leased)),
    postpone: (sessions, dueIn) =>
      Effect.forEach(sessions, (session) =>
        update(session, (row, now) => (row?.holder === null ? { ...row, due: now + dueIn } : undefined))
      ),
    forgive: (session) => updateOurs(session, (row) => ({ ...row, crashes: 0 })),
    finish: ({ session, wanted }) =>
      Effect.map(
        updateOurs(session, (row) => (row.wanted === wanted ? null : undefined)),
        (row) => row === null
      ),
    release: (taken, dueIn) =>
      updateOurs(taken.session, ({ wanted }, now) => {
        const due = wanted === taken.wanted ? now + dueIn : now
        return { ...taken, wanted, due, holder: null, isWarned: false }
      }).pipe(orNothing),
    expire: Effect.fnUntraced(function* (gone, grace) {
      const expired: Change = (row, now) => {
        if (row?.holder == null) return undefined
        if (gone.includes(row.holder) || (row.isWarned && row.due <= now))
          return { ...row, holder: null, due: now, isWarned: false, crashes: row.crashes + 1 }
        return row.due <= now ? { ...row, due: now + grace, isWarned: true } : undefined
      }
      for (const { session } of yield* readRows) yield* update(session, expired)
    }),
    look: Effect.fnUntraced(function* () {
      const [rows, now] = [yield* readRows, yield* realNow]
      const isDue = (row: Row): boolean => row.holder === null && row.due <= now
      const next = rows.filter((row) => !isDue(row)).map(({ due, holder }) => ({ holder, dueIn: due - now }))
      const due = rows.filter(isDue)
      return { due, overdue: now - (due[0]?.due ?? now), next, hasOldRequests: true }
    })
  }
}
