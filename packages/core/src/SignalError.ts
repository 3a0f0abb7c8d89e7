/**
 * Why a job will not get a signal.
 *
 * @category Errors
 * @since 0.14.0
 */
import * as Data from "effect/Data"
import { describeIssues } from "./internal/data/json/codec.ts"

/**
 * The schema of the signal rejects its value. Nothing was stored.
 *
 * @category Errors
 * @since 0.14.0
 */
export class MalformedSignal extends Data.TaggedClass("MalformedSignal")<{
  readonly issues: ReadonlyArray<{ readonly pointer: string; readonly message: string }>
}> {
  get message(): string {
    return `its value does not fit its schema: ${describeIssues(this.issues)}`
  }
}

/**
 * The name, the id and the value are too large as JSON. Nothing was stored.
 *
 * @category Errors
 * @since 0.14.0
 */
export class TooLarge extends Data.TaggedClass("TooLarge")<{ readonly bytes: number; readonly max: number }> {
  get message(): string {
    return `it has ${this.bytes} bytes, and the limit is ${this.max}. Store the data elsewhere, and send its address`
  }
}

/**
 * The job has too many unread signals. Nothing was stored, so you may send this one again later.
 *
 * @category Errors
 * @since 0.14.0
 */
export class TooMany extends Data.TaggedClass("TooMany")<{ readonly max: number }> {
  get message(): string {
    return `the job has ${this.max} unread signals, which is the limit. Send it again once the job has read some`
  }
}

/**
 * The job has ended without reading the signal. The signal is stored all the same, so sending it again returns `false`.
 * Only a failed job that somebody retries can still read it.
 *
 * @category Errors
 * @since 0.14.0
 */
export class JobEnded extends Data.TaggedClass("JobEnded")<{ readonly as: "succeeded" | "failed" | "stopped" }> {
  get message(): string {
    return `the job ${this.as === "stopped" ? "was" : "has"} ${this.as} without reading it`
  }
}

/**
 * @since 0.14.0
 */
export type Reason = MalformedSignal | TooLarge | TooMany | JobEnded

/**
 * A job will not get a signal. Match on `reason._tag`.
 *
 * @category Errors
 * @since 0.14.0
 */
export class SignalError extends Data.TaggedError("SignalError")<{
  readonly job: string
  /** The name of the signal. */
  readonly signal: string
  readonly reason: Reason
}> {
  override get message(): string {
    return `the signal "${this.signal}" does not reach job ${this.job}: ${this.reason.message}`
  }
}
