/**
 * The public types of signals, which name no Effect.
 */
import type { Duration } from "@toolscope/core/Format"
import type { Log } from "./logTypes.ts"

/**
 * A named event for which a job waits.
 *
 * @since 0.14.0
 */
export interface JobSignal<Input, Output = Input> {
  readonly name: string
  /**
   * Stores a signal for a job, from any process, even before that job has begun. Take `id` from the sender, such as the id of the webhook's
   * event. Resolves with `false`, and changes nothing, if the job has had a signal with this name and `id`.
   *
   * A signal may have 64 KiB as JSON, and a job may have 1,000 unread ones. Rejects with a {@link SignalError} or a `LogError`.
   */
  readonly send: (log: Log, job: string, value: Input, options: { readonly id: string }) => Promise<boolean>
  /** Only carries the type of the value that the job receives. */
  readonly "~output"?: Output
}

/**
 * @since 0.14.0
 */
export interface AwaitSignalOptions {
  /** Resolves with `undefined` if no signal was sent within this time. Default: no limit. */
  readonly timeout?: Duration
}

/**
 * A job will not get a signal. With the reason `JobEnded`, the signal is stored all the same, so that sending it again succeeds.
 *
 * @category Errors
 * @since 0.14.0
 */
export class SignalError extends Error {
  readonly _tag = "SignalError"
  override readonly name = "SignalError"
  readonly reason: { readonly _tag: "MalformedSignal" | "TooLarge" | "TooMany" | "JobEnded" }

  constructor(reason: SignalError["reason"], message: string) {
    super(message)
    this.reason = reason
  }
}
