/**
 * Snapshots, as this package shows them.
 */
import type { Question } from "@toolscope/core/Format"
import { ReasonError } from "../reasonError.ts"

/**
 * The state of a suspended run, as plain JSON. It holds parameters, results and answers, including secrets.
 *
 * @deprecated Store the run in a log: see the option `session` of `run`.
 * @since 0.1.0
 */
export interface Snapshot {
  readonly toolscope: 1
  /** The id under which the snapshot is claimed. */
  readonly snapshot: string
  readonly runId: string
  /** Milliseconds since the epoch. */
  readonly takenAt: number
  readonly settings: object
  readonly fanout: object
  readonly questions: ReadonlyArray<Question>
  readonly signature?: string
}

export interface SnapshotOptions {
  /**
   * Signs snapshots, and refuses those without its signature. It does not encrypt them.
   *
   * @deprecated Store the run in a log: see the option `session` of `run`.
   */
  readonly key?: string
  /**
   * Claims a snapshot before it is resumed. Return `false` if somebody else was first. Default: once per process.
   *
   * @deprecated Store the run in a log: see the option `session` of `run`.
   */
  readonly claim?: (snapshot: Snapshot) => boolean | PromiseLike<boolean>
}

/**
 * The replies that a resume begins with.
 *
 * @deprecated Store the run in a log: see the option `session` of `run`.
 * @since 0.1.0
 */
export interface ResumeAnswers {
  /** Answers as JSON, by the ids of their questions. */
  readonly answers?: { readonly [id: string]: unknown }
  /** The ids of the questions to deny. */
  readonly deny?: ReadonlyArray<string>
  /** The person who replies. */
  readonly by?: string
}

/**
 * Why a snapshot was not resumed.
 *
 * | `_tag` | when |
 * | --- | --- |
 * | `BadSnapshot` | it is not a snapshot, or of a kind that cannot be carried over; `cause` says which |
 * | `BadSignature` | there is a `key`, and the snapshot was changed or is not signed with it |
 * | `OtherPlan` | it belongs to another plan, or to tools with other contracts |
 * | `AlreadyClaimed` | somebody has already resumed it |
 *
 * @deprecated Store the run in a log: see the option `session` of `run`.
 * @since 0.1.0
 */
export type SnapshotRefusal =
  | { readonly _tag: "BadSnapshot"; readonly cause: string }
  | { readonly _tag: "BadSignature"; readonly snapshot: string }
  | { readonly _tag: "OtherPlan"; readonly differences: ReadonlyArray<string> }
  | { readonly _tag: "AlreadyClaimed"; readonly snapshot: string; readonly by: string | undefined }

/**
 * A snapshot was not resumed, and nothing has started. Look at `reason._tag`.
 *
 * @deprecated Store the run in a log: see the option `session` of `run`.
 * @category Deprecated
 * @since 0.1.0
 */
export class SnapshotError extends ReasonError<SnapshotRefusal> {
  readonly _tag = "SnapshotError"
  override readonly name = "SnapshotError"
}
