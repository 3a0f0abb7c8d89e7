/**
 * The options of a resume.
 */
import type { RunOptions } from "../plan/limits.ts"

/** The replies that a resume begins with. */
export interface Replies {
  /** Answers as JSON, by the ids of their questions. */
  readonly answers?: { readonly [id: string]: unknown }
  /** The ids of the questions to deny. */
  readonly deny?: ReadonlyArray<string>
  /** The person who replies. */
  readonly by?: string
}

/**
 * The options of a resume. A setting that you omit keeps the value in the snapshot, and `concurrency` always does.
 *
 * @deprecated Store the run in a log: see `Session.run`.
 * @since 0.1.0
 */
export interface ResumeOptions extends Omit<RunOptions, "runId">, Replies {}
