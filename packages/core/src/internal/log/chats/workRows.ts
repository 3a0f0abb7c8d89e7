/**
 * The interface by which a log keeps the work of a chat service: one row for each session that has any.
 *
 * - **A lease only saves work.** The log itself refuses the writes of a process that was replaced, so two
 *   holders at once do no harm.
 * - **Warned first.** A lease that has run out gets a last grace before it ends. Storing that warning proves that the
 *   holder could have renewed, so an outage of the database sets off no takeover.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { LogError, Mail } from "../../../Log.ts"
import type { Tally } from "../inbox/inboxIndex.ts"

type LogEffect<A> = Effect.Effect<A, LogError>

/** How long a process holds a row without renewing its lease. */
export const workLeaseMillis = 12_000

export interface WorkRow {
  readonly session: string
  readonly holder: string | null
  /** The number of the last request for work. A new row begins above an earlier row of its session. */
  readonly wanted: number
  /** The number of the last request that was handled. */
  readonly served: number
  /** The holders that have died since the last progress. */
  readonly crashes: number
  /** The consecutive attempts that could not begin or continue. */
  readonly failures: number
}

/** Everything that an idle process needs to know. Durations are milliseconds from now. */
export interface Poll {
  /** Rows that nobody holds, the longest overdue first. */
  readonly due: ReadonlyArray<WorkRow>
  /** How long the first of those has been due. */
  readonly overdue: number
  /** The end of the first lease of each holder. Without a holder: when the next free row is due. */
  readonly next: ReadonlyArray<{ readonly holder: string | null; readonly dueIn: number }>
  /** Whether a process without the table of work may have left requests in mailboxes. */
  readonly hasOldRequests: boolean
  /** Absent if only the inbox's worker can tell. */
  readonly inbox?: { readonly dueIn: number; readonly tallies: ReadonlyArray<Tally> }
}

export interface WorkRequest {
  readonly session: string
  /** Takes the lease too, if it is free. */
  readonly takes: boolean
  /** When a row that stays free is due. */
  readonly dueIn: number
}

/** The rows of one service, as one holder uses them. All methods but `admit` are safe to repeat. */
export interface WorkRows {
  readonly request: (request: WorkRequest) => LogEffect<WorkRow>
  /** Posts a message, and stores the request with it. Stores neither if the name of the message is taken. */
  readonly admit?: (request: WorkRequest, mail: Mail) => LogEffect<WorkRow | undefined>
  readonly read: (session: string) => LogEffect<WorkRow | undefined>
  /**
   * Takes a free row. With `previousHolder`, also takes it from that holder, which counts as a crash. Otherwise, if the
   * row has exactly `sparedCrashCount` crashes, one of them is taken back.
   */
  readonly take: (session: string, previousHolder?: string, sparedCrashCount?: number) => LogEffect<WorkRow | undefined>
  readonly renew: (sessions: ReadonlyArray<string>) => LogEffect<unknown>
  /** Sets when these rows are due, if they are free. Until then, no poll finds them. */
  readonly postpone: (sessions: ReadonlyArray<string>, dueIn: number) => LogEffect<unknown>
  /** Resets the count of crashes of a row that we hold. */
  readonly forgive: (session: string) => LogEffect<unknown>
  /** Removes our row, unless a request has come since we took it. Returns whether it did. */
  readonly finish: (taken: WorkRow) => LogEffect<boolean>
  /** Frees our row with these counts. After a further request, it is due at once. */
  readonly release: (taken: WorkRow, dueIn: number) => LogEffect<WorkRow | undefined>
  /** Frees the rows of the dead holders, and warns or frees those whose lease has run out ("Warned first"). */
  readonly expire: (deadHolders: ReadonlyArray<string>, graceMillis: number) => LogEffect<unknown>
  /** Polls for work. `now` is the time on the application's clock, which the times of the inbox follow. */
  readonly look: (now: number) => LogEffect<Poll>
}

export type OpenWorkRows = (service: string, holder: string) => WorkRows

/** The operations of the log for which the work of one row waits, each with its start by `performance.now`. */
export type LogWaits = Set<{ readonly since: number }>

export const LogWaits: Context.Reference<LogWaits | undefined> = Context.Reference<LogWaits | undefined>(
  "@toolscope/core/LogWaits",
  { defaultValue: () => undefined }
)

/**
 * Registers the operation in {@link LogWaits} while it runs, so that the holder of a row can see that its work is stuck
 * on the log.
 */
export const trackLogWait = <A, E>(operation: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  LogWaits.use((waits) => {
    if (waits === undefined) return operation
    const wait = { since: performance.now() }
    return Effect.acquireUseRelease(
      Effect.sync(() => waits.add(wait)),
      () => operation,
      () => Effect.sync(() => waits.delete(wait))
    )
  })

/** The mailbox with the rows of a log that has no table for them. */
export const workRowsMailboxOf = (service: string): string => `#requests-${service}#rows`
