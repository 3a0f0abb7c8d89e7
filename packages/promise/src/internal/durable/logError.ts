/**
 * Errors of stored sessions. Their reasons are plain data.
 */
import type { Question } from "@toolscope/core/Format"
import { ReasonError } from "../reasonError.ts"

/**
 * Why a stored session cannot continue here.
 *
 * | `_tag` | means | what to do |
 * | --- | --- | --- |
 * | `Diverged` | the job asks for something else than the log has | run each session with the code that began it |
 * | `Stopped` | somebody has stopped the job with `stopJob` or the command, and it has run its undos | use a new id for new work. That job repeats the writes that the stop has not undone |
 * | `NotRetried` | `retryJob` has changed nothing, because the job has not failed, or a retry could repeat a change | do what `why` says |
 * | `Replaced` | another process has taken the session over | nothing: the other process continues |
 * | `Unavailable` | the log cannot be read or written | repair it, and run the session again |
 * | `Full` | the disk is full | make space, and run the session again |
 * | `NewerSchema` | a newer version of Toolscope has used this log | update Toolscope |
 * | `Unreadable` | the log is encrypted | open it with `@toolscope/durable` and its key |
 * | `InvalidId` | the id of the session is not well-formed text | choose another id |
 *
 * @since 0.1.0
 */
export type LogRefusal =
  | { readonly _tag: "Diverged"; readonly run: string; readonly why: string }
  | { readonly _tag: "Replaced" | "Stopped"; readonly session: string }
  | { readonly _tag: "Unavailable" | "Full"; readonly cause: unknown }
  | { readonly _tag: "NewerSchema"; readonly found: number; readonly supported: number }
  | { readonly _tag: "Unreadable"; readonly session: string; readonly row: string; readonly why: string }
  | { readonly _tag: "InvalidId"; readonly session: string; readonly why: string }
  | { readonly _tag: "Refused" | "NotRetried"; readonly session: string; readonly why: string }
  | {
      readonly _tag: "TooLarge"
      readonly limit: "message" | "files" | "answer" | "heap" | "chat"
      readonly size: number
      readonly max: number
    }

/**
 * A stored session cannot continue here. `reason._tag` says why.
 *
 * @category Errors
 * @since 0.1.0
 */
export class LogError extends ReasonError<LogRefusal> {
  readonly _tag = "LogError"
  override readonly name = "LogError"
}

/**
 * Only unanswered questions and signals remain in a session. Answer or send them, and run the session again.
 *
 * @category Errors
 * @since 0.1.0
 */
export class SuspendedError extends Error {
  readonly _tag = "SuspendedError"
  override readonly name = "SuspendedError"
  readonly questions: ReadonlyArray<Question>
  /** When the job can continue without an answer, because a question expires or a handler's pause ends. Milliseconds since 1970. */
  readonly wakeAt: number | undefined
  /** The names of the signals for which the job waits. */
  readonly signals: ReadonlyArray<string>

  constructor(
    questions: ReadonlyArray<Question>,
    message: string,
    wakeAt?: number,
    signals: ReadonlyArray<string> = []
  ) {
    super(message)
    this.questions = questions
    this.wakeAt = wakeAt
    this.signals = signals
  }
}
