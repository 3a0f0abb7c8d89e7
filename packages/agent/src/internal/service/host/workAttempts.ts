/**
 * Remembers the tries of a session that have made no progress. Its row counts the crashes. The rest lies beside its chat,
 * where earlier releases ignore it.
 *
 * - **Given up only alone.** A crash among several suspects proves nothing, and only halves their next group.
 * - **A handover counts only if a model was asked.** A call that waits for a job elsewhere may outlast any number of them.
 */
import type { Log } from "@toolscope/core"
import { chatOf, readMany, type WorkRow } from "@toolscope/core/internal/shared/chats"
import * as Effect from "effect/Effect"
import type { Store } from "../../options/host.ts"
import { controlOf, record, type Stored } from "../records.ts"

/** Work is given up after so many crashes without progress, or so many handovers. A rolling deploy may cause several of those. */
export const maxCrashes = 3
export const maxHandovers = 6

/** The crashes that make a session a suspect. */
export const crashesUntilSuspect: number = maxCrashes - 1

type Kind = "handover" | "suspects"

const entryOf = (kind: Kind, session: string, count = 0): Log.Mail => ({
  ...record(kind + session.slice(chatOf(session).length)),
  askedAt: count
})

const entriesIn = (control: ReadonlyArray<Log.Mail>, kind: Kind, session: string): ReadonlyArray<Log.Mail> => {
  const { question } = entryOf(kind, session)
  return control.filter((entry) => entry.question === question)
}

export const recordSuspectGroupSize = (log: Store, session: string, size: number): Stored<unknown> =>
  log.post(controlOf(chatOf(session)), entryOf("suspects", session, size))

/** The suspects that wait, as far as this process knows them. */
export class CrashSuspects {
  private readonly log: Store
  /** By session: the smallest group in which it has crashed. */
  private readonly lastGroups = new Map<string, number>()
  /** The most that have waited at once. A half that survives does not make the other half smaller. */
  private crowd = 0

  constructor(log: Store) {
    this.log = log
  }

  /** Learns of the suspects among these rows. */
  add(rows: ReadonlyArray<WorkRow>): Effect.Effect<void> {
    const sessions = rows.filter(({ crashes }) => crashes === crashesUntilSuspect).map(({ session }) => session)
    if (sessions.length === 0) return Effect.void
    // without its records a suspect runs alone, and one damaged chat must not hold up the others
    return Effect.map(readMany(this.log, sessions.map(chatOf).map(controlOf)), (controls) => {
      for (const [i, session] of sessions.entries()) {
        const sizes = entriesIn(controls[i]!, "suspects", session).map(({ askedAt }) => askedAt)
        this.lastGroups.set(session, Math.min(...sizes))
      }
      this.crowd = Math.max(this.crowd, this.lastGroups.size)
    }).pipe(Effect.ignore)
  }

  retain(isKept: (session: string) => boolean): void {
    for (const session of this.lastGroups.keys()) if (!isKept(session)) this.lastGroups.delete(session)
    if (this.lastGroups.size === 0) this.crowd = 0
  }

  /** The most suspects that may run with this row, itself included. Returns `undefined` if it is no suspect. */
  maxGroupSizeFor({ crashes, session }: Pick<WorkRow, "crashes" | "session">): number | undefined {
    if (crashes < crashesUntilSuspect) return undefined
    const last = crashes === crashesUntilSuspect ? this.lastGroups.get(session) : undefined
    return Math.max(1, Math.floor(Math.min(last ?? 1, this.crowd) / 2))
  }
}

/** One try of a session, and the records of those before it. */
export class WorkAttempt {
  private readonly log: Store
  private readonly session: string
  /** Absent until the try has begun. */
  private earlier: ReadonlyArray<Log.Mail> | undefined
  private hasProgress = false
  private hasAsked = false

  constructor(log: Store, session: string) {
    this.log = log
    this.session = session
  }

  get handovers(): number {
    return entriesIn(this.earlier ?? [], "handover", this.session).length
  }

  loadEarlierRecords(control: ReadonlyArray<Log.Mail>): void {
    this.earlier ??= [...entriesIn(control, "handover", this.session), ...entriesIn(control, "suspects", this.session)]
  }

  markModelRequested(): void {
    this.hasAsked = true
  }

  /** Notes progress, or the end of the work. Returns the removal of the records, if there are any. */
  markProgress(): Effect.Effect<void> | undefined {
    const { earlier = [], log, session } = this
    this.hasProgress = true
    this.earlier = []
    if (earlier.length === 0) return undefined
    return Effect.ignore(Effect.forEach(earlier, (entry) => log.drop(controlOf(chatOf(session)), entry)))
  }

  recordHandover(): Stored<unknown> {
    const { earlier, hasAsked, hasProgress, log, session } = this
    if (hasProgress || !hasAsked || earlier === undefined) return Effect.void
    const last = Math.max(0, ...entriesIn(earlier, "handover", session).map(({ askedAt }) => askedAt))
    return log.post(controlOf(chatOf(session)), entryOf("handover", session, last + 1))
  }
}
