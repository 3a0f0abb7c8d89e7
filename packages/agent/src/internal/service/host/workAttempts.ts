/**
 * Remembers the attempts of a session that have made no progress. Its work row counts the crashes. Handovers and group
 * sizes are records in the chat's control mailbox, where earlier releases ignore them.
 *
 * Suspects run in shrinking groups, to find the culprit.
 *
 * - **Given up only alone.** A crash among several suspects proves nothing, and only halves their next group.
 * - **A handover counts only if a model was asked.** A call that waits for a job elsewhere may outlast any number of them.
 */
import type { Log } from "@toolscope/core"
import { chatOf, type WorkRow } from "@toolscope/core/internal/shared/chats"
import { storeOf } from "@toolscope/core/internal/shared/store"
import * as Effect from "effect/Effect"
import type { Store } from "../../options/host.ts"
import { controlMailboxOf, makeMailEntry, type LogEffect } from "../records.ts"

/** Work is given up after so many crashes without progress, or so many handovers. A rolling deploy may cause several of those. */
export const maxCrashes = 3
export const maxHandovers = 6

/** The crashes that make a session a *suspect*: one that may have caused them. */
export const crashesUntilSuspect: number = maxCrashes - 1

type RecordKind = "handover" | "suspects"

/**
 * The record's name is its kind and the session's suffix. A mailbox entry has no field for a count, so `askedAt` holds
 * it.
 */
const makeRecord = (kind: RecordKind, session: string, count = 0): Log.Mail => ({
  ...makeMailEntry(kind + session.slice(chatOf(session).length)),
  askedAt: count
})

const countIn = ({ askedAt }: Log.Mail): number => askedAt

const findRecords = (
  controlMail: ReadonlyArray<Log.Mail>,
  kind: RecordKind,
  session: string
): ReadonlyArray<Log.Mail> => {
  const { question } = makeRecord(kind, session)
  return controlMail.filter((entry) => entry.question === question)
}

export const recordSuspectGroupSize = (log: Store, session: string, size: number): LogEffect<unknown> =>
  log.post(controlMailboxOf(chatOf(session)), makeRecord("suspects", session, size))

/** The suspects that wait, as far as this process knows them. */
export class CrashSuspects {
  private readonly log: Store
  /** By session: the smallest group in which it has crashed. */
  private readonly smallestCrashedGroups = new Map<string, number>()
  /**
   * The most suspects that have waited at once. The count stays when one half survives, so that the other half's groups
   * do not shrink.
   */
  private peakSuspectCount = 0

  constructor(log: Store) {
    this.log = log
  }

  /** Learns of the suspects among these rows. */
  add(rows: ReadonlyArray<WorkRow>): Effect.Effect<void> {
    const sessions = rows.filter(({ crashes }) => crashes === crashesUntilSuspect).map(({ session }) => session)
    if (sessions.length === 0) return Effect.void
    // Ignore a failure of this read: one damaged chat must not hold up the others, and a suspect without records runs
    // alone.
    return Effect.map(
      storeOf(this.log).readMailboxes(sessions.map(chatOf).map(controlMailboxOf)),
      (controlMailboxes) => {
        for (const [i, session] of sessions.entries()) {
          const sizes = findRecords(controlMailboxes[i]!, "suspects", session).map(countIn)
          this.smallestCrashedGroups.set(session, Math.min(...sizes))
        }
        this.peakSuspectCount = Math.max(this.peakSuspectCount, this.smallestCrashedGroups.size)
      }
    ).pipe(Effect.ignore)
  }

  retain(isKept: (session: string) => boolean): void {
    for (const session of this.smallestCrashedGroups.keys())
      if (!isKept(session)) this.smallestCrashedGroups.delete(session)
    if (this.smallestCrashedGroups.size === 0) this.peakSuspectCount = 0
  }

  /** The most suspects that may run with this row, itself included. Returns `undefined` if it is no suspect. */
  maxGroupSizeFor({ crashes, session }: Pick<WorkRow, "crashes" | "session">): number | undefined {
    if (crashes < crashesUntilSuspect) return undefined
    const lastGroupSize = crashes === crashesUntilSuspect ? this.smallestCrashedGroups.get(session) : undefined
    return Math.max(1, Math.floor(Math.min(lastGroupSize ?? 1, this.peakSuspectCount) / 2))
  }
}

/** One attempt to run a session, and the records of the attempts before it. */
export class WorkAttempt {
  private readonly log: Store
  private readonly session: string
  /** Absent until `loadEarlierRecords` has run. */
  private earlierRecords: ReadonlyArray<Log.Mail> | undefined
  private hasProgress = false
  private hasRequestedModel = false

  constructor(log: Store, session: string) {
    this.log = log
    this.session = session
  }

  get handovers(): number {
    return findRecords(this.earlierRecords ?? [], "handover", this.session).length
  }

  loadEarlierRecords(controlMail: ReadonlyArray<Log.Mail>): void {
    this.earlierRecords ??= [
      ...findRecords(controlMail, "handover", this.session),
      ...findRecords(controlMail, "suspects", this.session)
    ]
  }

  markModelRequested(): void {
    this.hasRequestedModel = true
  }

  /** Notes progress, or the end of the work. Returns the removal of the records, if there are any. */
  markProgress(): Effect.Effect<void> | undefined {
    const { earlierRecords = [], log, session } = this
    this.hasProgress = true
    this.earlierRecords = []
    if (earlierRecords.length === 0) return undefined
    return Effect.ignore(Effect.forEach(earlierRecords, (entry) => log.drop(controlMailboxOf(chatOf(session)), entry)))
  }

  recordHandover(): LogEffect<unknown> {
    const { earlierRecords, hasRequestedModel, hasProgress, log, session } = this
    if (hasProgress || !hasRequestedModel || earlierRecords === undefined) return Effect.void
    const lastHandoverNumber = Math.max(0, ...findRecords(earlierRecords, "handover", session).map(countIn))
    return log.post(controlMailboxOf(chatOf(session)), makeRecord("handover", session, lastHandoverNumber + 1))
  }
}
