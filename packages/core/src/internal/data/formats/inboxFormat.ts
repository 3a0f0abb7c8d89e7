/**
 * The entries of the inbox as plain types.
 */
import type { Json, Question } from "./formats.ts"

/**
 * | kind | means |
 * | --- | --- |
 * | `approval`, `question` | a call waits for a person's reply |
 * | `doubt` | nobody knows whether a write happened |
 * | `undo` | a write should have been undone, and may remain |
 * | `error` | a tool answered with an error, and its contract does not say that nothing happened. Listed only on request |
 * | `stalled` | a chat or a background call could not continue. The entry has no `key`, and its `runId` and `call` are empty. For an unfinished job, see `review` |
 *
 * @since 0.3.0
 */
export type InboxKind = "approval" | "question" | "doubt" | "undo" | "error" | "stalled"

/**
 * How an entry of the inbox was closed.
 *
 * @since 0.3.0
 */
export type InboxClosing = {
  /** `kept`: a person has accepted a write whose undo failed. The last four belong to questions. */
  readonly as: "happened" | "notHappened" | "kept" | "undone" | "answered" | "denied" | "expired" | "withdrawn"
  /** Milliseconds since 1970. Absent for a reply that its session has not read yet. */
  readonly at?: number
  /** The person, if they gave a name. */
  readonly by?: string
  /** Present if the runtime has closed the entry, and says how it found out. */
  readonly through?: "probe" | "undo" | "lateAnswer" | "repeat"
  readonly note?: string
}

/**
 * An entry of the inbox: a question, or something else that needs attention. Times are milliseconds since 1970.
 *
 * @since 0.3.0
 */
export type InboxEntry = {
  /** 16 hexadecimal digits, the same in every process. */
  readonly id: string
  readonly kind: InboxKind
  readonly session: string
  /**
   * The owner of the chat, so that a reviewer sees who is asking. A job stores only a digest of its owner: put the user into its id instead.
   *
   * @since 0.10.0
   */
  readonly user?: string
  readonly runId: string
  /** Path of the innermost call. */
  readonly call: string
  readonly tool: string
  /** The parameters of that call, with secrets masked. */
  readonly params: Json
  /** When the question was asked, or the write began to need attention. */
  readonly at: number
  /** `nobody` once the entry is closed, and for an `error`. */
  readonly owner: "runtime" | "person" | "nobody"
  /**
   * Only for an `error` that is a refusal.
   *
   * @since 0.4.0
   */
  readonly refused?: true
  /**
   * Only for an `error` that its contract does not explain. The write may have happened, and a model's duplicate is held.
   *
   * @since 0.4.0
   */
  readonly unexplained?: true
  /**
   * Marks work that may be right. With `review: false`, lists and `onPerson` do not get such an entry.
   *
   * | review | kind | means | closing it as `notHappened` | as `kept` |
   * | --- | --- | --- | --- | --- |
   * | `unfinished` | `stalled` | no process runs a job that has writes in an open atomic scope or plan. `keeps` lists them, and `tool` and `params` name the first | ends the job, and has the runtime undo them | ends the job, and leaves them |
   * | `unfinished`, with empty `keeps` | `stalled` | no process runs a job that has made a write and has not ended. `tool` and `params` name its last write | ends the job, and undoes nothing | the same |
   * | `unfinished`, with an empty `runId` | `stalled` | a job cannot continue: its replay waits in vain, or `maxCrashes` has given it up. `error` says why, and `keeps` may be empty | ends the job, and has the runtime undo those | ends the job, and leaves them |
   * | `doubled` | `undo` | an earlier request had made the final call of this write's scope. A write with `once` is listed only beside one under another identity, and if its parameters hold the values of the final call's identity. Writes with a key of yours, and idempotent ones, get no entry | says that you have removed the write | leaves it |
   *
   * @since 0.8.0
   */
  readonly review?: "unfinished" | "doubled"
  /**
   * Present if the identity of this write under `once` was released while the write was in doubt. A later call may have made it again.
   *
   * @since 0.8.0
   */
  readonly released?: { readonly at: number; readonly by?: string; readonly note?: string }
  /** Why the runtime has left an entry to a person, or which entry stands for a merged try. */
  readonly why?: string
  /** True if a person owns the entry, and may hand it back to the runtime. */
  readonly canRetry?: boolean
  /** The idempotency key of the write. */
  readonly key?: string
  /**
   * `key` as a UUID.
   *
   * @since 0.4.0
   */
  readonly requestId?: string
  /** The error of the call, or of its first undo. */
  readonly error?: string
  /** The person who approved the call, if they gave a name. */
  readonly approvedBy?: string
  /**
   * The read of `checkWith` after which a model has repeated the call. If you find the write twice, the model has missed it.
   *
   * @since 0.6.0
   */
  readonly repeatedAfter?: string
  /**
   * For the final call of an atomic scope: the earlier writes that stay, because it may have happened. If it has not,
   * each of them gets an `undo` entry for a person. For an unfinished job: the writes that are neither kept nor undone.
   *
   * @since 0.5.0
   */
  readonly keeps?: ReadonlyArray<{
    readonly runId: string
    readonly call: string
    readonly tool: string
    readonly key: string
  }>
  /** The probes and undos of the runtime so far. A try without an `error` has succeeded, or has not ended. */
  readonly tries?: ReadonlyArray<{ readonly at: number; readonly error?: string }>
  /** When the runtime tries next. */
  readonly nextTry?: number
  /**
   * For the job of a `Program` that waits for a service: the tools that are away. The jobs of that Program with the same
   * `outage` share one alert, and a retry of one entry continues them all.
   *
   * @since 0.14.0
   */
  readonly outage?: string
  /** Pass its `id` to `answer` or `deny`. */
  readonly question?: Question
  readonly closed?: InboxClosing
}

/**
 * Selects entries of the inbox. Times are milliseconds since 1970.
 *
 * @since 0.3.0
 */
export type InboxQuery = {
  /** Default: every kind except `error`. */
  readonly kinds?: ReadonlyArray<InboxKind> | undefined
  /**
   * Lists only the errors that their contracts do not explain.
   *
   * @since 0.4.0
   */
  readonly unexplained?: boolean | undefined
  /**
   * Whether to list the entries with a `review` too: unfinished jobs and doubled writes. Default `true`.
   *
   * @since 0.8.0
   */
  readonly review?: boolean | undefined
  /** Lists the closed entries instead of the open ones. */
  readonly closed?: boolean | undefined
  readonly owner?: "runtime" | "person" | undefined
  readonly session?: string | undefined
  /** Only sessions whose ids begin with this. */
  readonly prefix?: string | undefined
  readonly tool?: string | undefined
  /** Text in the masked parameters, the id of the session, the key or the `requestId`, in upper or lower case. */
  readonly text?: string | undefined
  /** Only entries whose `at` is this time or later. */
  readonly since?: number | undefined
  readonly before?: number | undefined
  /** The most entries on a page, from 1 to 1,000. Default 50. */
  readonly limit?: number | undefined
  /** The `next` of the previous page. */
  readonly after?: string | undefined
}

/**
 * Entries of the inbox, oldest first.
 *
 * @since 0.3.0
 */
export type InboxPage = {
  readonly items: ReadonlyArray<InboxEntry>
  /** Pass this as `after` to get the next page. `null` on the last page. */
  readonly next: string | null
}
