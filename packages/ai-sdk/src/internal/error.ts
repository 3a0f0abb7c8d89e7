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
    of: {
      readonly toolCallId: string
      readonly tool: string
      readonly outcome: Outcome<unknown>["_tag"]
      readonly report?: CallReport
      readonly cause?: unknown
    }
  ) {
    super(message, of.cause === undefined ? {} : { cause: of.cause })
    this.toolCallId = of.toolCallId
    this.tool = of.tool
    this.outcome = of.outcome
    this.report = of.report
  }

  /** The text that the AI SDK shows the model. */
  override toString(): string {
    return this.message
  }
}
