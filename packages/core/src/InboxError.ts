/**
 * Why the inbox refused a request. Nothing has changed.
 *
 * @category Errors
 * @since 0.3.0
 */
import * as Data from "effect/Data"
import type { InboxClosing } from "./Format.ts"

/**
 * The log has no entry with this id.
 *
 * @category Errors
 * @since 0.3.0
 */
export class UnknownEntry extends Data.TaggedClass("UnknownEntry")<{ readonly id: string }> {
  get message(): string {
    return `the inbox has no entry ${JSON.stringify(this.id)}: copy an id from its list`
  }
}

/**
 * The runtime or another person has closed the entry first.
 *
 * @category Errors
 * @since 0.3.0
 */
export class AlreadyClosed extends Data.TaggedClass("AlreadyClosed")<{
  readonly id: string
  readonly closed: InboxClosing
}> {
  get message(): string {
    const { as, by, note, through } = this.closed
    const isClosedByRuntime = through !== undefined
    const who = isClosedByRuntime ? "the runtime" : (by ?? "a person")
    const how = as === "notHappened" ? "not happened" : as
    return `entry ${this.id} is already closed as ${how}, by ${who}${note === undefined ? "" : `: ${note}`}`
  }
}

/**
 * The runtime is undoing the write right now, and has not finished within 30 seconds.
 *
 * @category Errors
 * @since 0.3.0
 */
export class EntryBusy extends Data.TaggedClass("EntryBusy")<{ readonly id: string }> {
  get message(): string {
    return `the undo of entry ${this.id} is still running: try again when it has ended`
  }
}

/**
 * An option is invalid, or the request does not fit the entry.
 *
 * @category Errors
 * @since 0.3.0
 */
export class BadRequest extends Data.TaggedClass("BadRequest")<{ readonly why: string }> {
  get message(): string {
    return this.why
  }
}

/**
 * The log is your own, and cannot list its sessions.
 *
 * @category Errors
 * @since 0.3.0
 */
export class NoIndex extends Data.TaggedClass("NoIndex") {
  get message(): string {
    return "this log cannot search across its sessions: pass the option session, or use a log of @toolscope/durable"
  }
}

/**
 * @since 0.3.0
 */
export type Reason = UnknownEntry | AlreadyClosed | EntryBusy | BadRequest | NoIndex

/**
 * The inbox refused a request. Match on `reason._tag`.
 *
 * @category Errors
 * @since 0.3.0
 */
export class InboxError extends Data.TaggedError("InboxError")<{ readonly reason: Reason }> {
  override get message(): string {
    return this.reason.message
  }
}
