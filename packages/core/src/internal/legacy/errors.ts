/**
 * Why a snapshot was not resumed.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"

/**
 * The data is not a snapshot, contradicts itself, or is of a kind that cannot be carried over. `cause` says which.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export class BadSnapshot extends Data.TaggedClass("BadSnapshot")<{ readonly cause: string }> {
  get message(): string {
    return `the snapshot cannot be resumed: ${this.cause}`
  }
}

/**
 * A key is configured, and the snapshot was changed or is not signed with that key.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export class BadSignature extends Data.TaggedClass("BadSignature")<{ readonly snapshot: string }> {
  get message(): string {
    return "its signature is missing or wrong: it was changed, or signed with another key"
  }
}

/**
 * The snapshot belongs to another plan, or to tools with other contracts. `differences` lists `/plan`, or paths of calls.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export class OtherPlan extends Data.TaggedClass("OtherPlan")<{ readonly differences: ReadonlyArray<string> }> {
  get message(): string {
    return `the snapshot belongs to another plan (differs: ${this.differences.join(", ")}): resume it with its own plan and tools`
  }
}

/**
 * Somebody has already resumed this snapshot.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export class AlreadyClaimed extends Data.TaggedClass("AlreadyClaimed")<{
  readonly snapshot: string
  readonly by: string | undefined
}> {
  get message(): string {
    return `the snapshot ${this.snapshot} has been resumed already${this.by === undefined ? "" : ` (${this.by})`}: nothing was run`
  }
}

/**
 * @deprecated Store the run in a log: see `Session.run`.
 * @since 0.1.0
 */
export type Reason = BadSnapshot | BadSignature | OtherPlan | AlreadyClaimed

/**
 * A snapshot was not resumed, and nothing has started. Match on `reason._tag`.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @category Deprecated
 * @since 0.1.0
 */
export class SnapshotError extends Data.TaggedError("SnapshotError")<{ readonly reason: Reason }> {
  override get message(): string {
    return this.reason.message
  }
}

export const refuse = (reason: Reason): Effect.Effect<never, SnapshotError> =>
  Effect.fail(new SnapshotError({ reason }))
