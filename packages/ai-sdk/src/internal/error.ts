/**
 * `ToolCallError`.
 */
import type { CallReport, Outcome } from "@toolscope/promise"

/**
 * The result of a call that gave no value, or whose value no longer holds because the call was undone. The AI SDK puts it into the `error`
 * of the `tool-error` part, and the model reads its message.
 *
 * If the tool threw or rejected, `cause` is the original error.
 *
 * @category Errors
 * @since 0.1.0
 */
export class ToolCallError extends Error {
  override readonly name = "ToolCallError"
  readonly toolCallId: string
  readonly tool: string
  /** How the call ended. `Skipped` if it never started, for example because its turn was refused. */
  readonly outcome: Outcome<unknown>["_tag"]
  /** Everything that is known about the call. Absent if its turn was refused. */
  readonly report: CallReport | undefined

  constructor(
    message: string,
    details: {
      readonly toolCallId: string
      readonly tool: string
      readonly outcome: Outcome<unknown>["_tag"]
      readonly report?: CallReport
      readonly cause?: unknown
    }
  ) {
    super(message, details.cause === undefined ? {} : { cause: details.cause })
    this.toolCallId = details.toolCallId
    this.tool = details.tool
    this.outcome = details.outcome
    this.report = details.report
  }

  /** The text that the AI SDK shows the model. */
  override toString(): string {
    return this.message
  }
}
