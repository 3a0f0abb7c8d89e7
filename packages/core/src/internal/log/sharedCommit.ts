/**
 * Two hints by which a job saves commits. A log may ignore both, and the job then works as without them.
 *
 * - **All or nothing.** A log makes follow-ups in the commit of the ticks, and only while the session is still ours. It
 *   reports no failure of that commit: it keeps the ticks for an ordinary flush, and the caller repeats the follow-up.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import type { Log, LogError } from "../../Log.ts"
import { storeOf } from "./store.ts"

/** A write to a mailbox that is allowed only once the ticks so far are stored, such as an event that shows them. */
export interface FollowUp<A = unknown> {
  /** Must only use the mailboxes of the same log, because it runs inside that log's transaction. */
  readonly write: Effect.Effect<A, LogError>
  /** The log calls this with the result of `write`, once the commit has succeeded. */
  onCommitted(result: A): void
}

/** What a flush is asked to add to its commit. */
export const FollowUps: Context.Reference<ReadonlyArray<FollowUp>> = Context.Reference<ReadonlyArray<FollowUp>>(
  "@toolscope/core/FollowUps",
  { defaultValue: () => [] }
)

/**
 * Whether `open` and `post` are the SQL log's own. An application's wrapper must not
 * run inside the log's transaction, where it would block every other session.
 */
export const takesFollowUps = (log: Log): boolean => {
  const { glance, postAll } = storeOf(log)
  return glance !== undefined && postAll !== undefined
}

/** `"unhurried"` marks a tick whose loss in a crash only repeats a read. The log need not store it before the next flush. */
export type AppendHint = "unhurried"

/** `Opened.append`, as our own logs implement it. */
export type AppendWithHint = (tick: Json, hint?: AppendHint) => void
