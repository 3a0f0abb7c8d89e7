/**
 * The interface by which a log keeps the work of a chat service: one row for each session that has any.
 *
 * - **A lease only saves work.** The log stays the fence, so two holders at once do no harm.
 * - **Warned first.** A lease that has run out gets a last grace before it ends. Storing that warning proves that the
 *   holder could have renewed, so an outage of the database sets off no takeover.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { LogError, Mail } from "../../../Log.ts"
import type { Tally } from "../inbox/inboxIndex.ts"

type Stored<A> = Effect.Effect<A, LogError>

/** Milliseconds. */
export const workLease = 12_000

export interface WorkRow {
  readonly session: string
  readonly holder: string | null
  /** The number of the last request, and of the last one that work has served. A new row begins above an earlier one. */
  readonly wanted: number
  readonly served: number
  /** The holders that have died since the last progress. */
  readonly crashes: number
  /** The tries in a row that could not begin or continue. */
  readonly failures: number
}

/** Everything that an idle process needs to know. Durations are milliseconds from now. */
export interface Look {
  /** Rows that nobody holds, the longest overdue first. */
  readonly due: ReadonlyArray<WorkRow>
  /** How long the first of those has been due. */
  readonly overdue: number
  /** The end of the first lease of each holder. Without a holder: when the next free row is due. */
  readonly next: ReadonlyArray<{ readonly holder: string | null; readonly dueIn: number }>
  /** Whether a release up to 0.4, or a process without the table of work, may have left requests in mailboxes. */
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
  readonly request: (request: WorkRequest) => Stored<WorkRow>
  /** Posts a message, and stores the request with it. Stores neither if the name of the message is taken. */
  readonly admit?: (request: WorkRequest, mail: Mail) => Stored<WorkRow | undefined>
  readonly read: (session: string) => Stored<WorkRow | undefined>
  /** Takes a free row. With `from`, also takes it from that holder, which counts as a crash. A row with `spared` crashes loses one. */
  readonly take: (session: string, from?: string, spared?: number) => Stored<WorkRow | undefined>
  readonly renew: (sessions: ReadonlyArray<string>) => Stored<unknown>
  /** Sets when these rows are due, if they are free. Until then, no look finds them. */
  readonly postpone: (sessions: ReadonlyArray<string>, dueIn: number) => Stored<unknown>
  readonly forgive: (session: string) => Stored<unknown>
  /** Removes our row, unless a request has come since we took it. Returns whether it did. */
  readonly finish: (taken: WorkRow) => Stored<boolean>
  /** Frees our row with these counts. After a further request, it is due at once. */
  readonly release: (taken: WorkRow, dueIn: number) => Stored<WorkRow | undefined>
  /** Frees the rows of the holders that are `gone`, and warns or frees those whose lease has run out ("Warned first"). */
  readonly expire: (gone: ReadonlyArray<string>, grace: number) => Stored<unknown>
  /** `now` is the time of the application, by which the inbox goes. */
  readonly look: (now: number) => Stored<Look>
}

export const WorkKey: unique symbol = Symbol.for("@toolscope/core/Log/work")

export type OpenWorkRows = (service: string, holder: string) => WorkRows

/** The operations of the log for which the work of one row waits, each with its start by `performance.now`. */
export type LogWaits = Set<{ readonly since: number }>

export const LogWaits: Context.Reference<LogWaits | undefined> = Context.Reference<LogWaits | undefined>(
  "@toolscope/core/LogWaits",
  { defaultValue: () => undefined }
)

/** Lets the holder of a row see that its work is stuck in this operation. */
export const awaitingLog = <A, E>(operation: Effect.Effect<A, E>): Effect.Effect<A, E> =>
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
export const rowMailboxOf = (service: string): string => `#requests-${service}#rows`
