/**
 * The error of a program that has ended without a value, and the list of calls that it shares with a result.
 *
 * @category Errors
 * @since 0.2.0
 */
import * as Schema from "effect/Schema"

const line = Schema.optionalKey(Schema.Int)

/**
 * A call of a program that failed, was stopped or changed something.
 *
 * @category Errors
 * @since 0.2.0
 */
export const Call = Schema.Struct({
  /** The line of the program that made the call. */
  line,
  tool: Schema.String,
  /** The beginning of the parameters, as JSON. */
  params: Schema.String,
  /** An outcome, or `Refused` if the call was not allowed to start. */
  outcome: Schema.String,
  /** Why the call gave no value, or what else its caller should know. */
  message: Schema.optionalKey(Schema.String),
  /** The final state of its writes. Absent if the call changed nothing. */
  changes: Schema.optionalKey(Schema.Literals(["remain", "undone", "partlyUndone", "undoFailed", "inDoubt"])),
  /** The keys of the writes that may have happened, or whose undo failed. */
  idempotencyKeys: Schema.optionalKey(Schema.Array(Schema.String)),
  /** Only in a program that has failed, for a write that remains: the beginning of its value, as JSON. */
  returned: Schema.optionalKey(Schema.String)
})

/**
 * @since 0.2.0
 */
export type Call = typeof Call.Type

/**
 * Why a program has ended without a value.
 *
 * | `_tag` | the program |
 * | --- | --- |
 * | `Invalid` | has a syntax error, or uses something that programs cannot. Nothing ran |
 * | `UnknownTool` | names a tool that does not exist. Nothing ran |
 * | `Threw` | threw an error, or left a failed call un-awaited |
 * | `LimitExceeded` | used more than `limit` allows |
 * | `Unavailable` | could not run, because the sandbox could not start or is of another version |
 *
 * @category Errors
 * @since 0.2.0
 */
export const Reason = Schema.Union([
  Schema.TaggedStruct("Invalid", { line }),
  Schema.TaggedStruct("UnknownTool", { line, tool: Schema.String }),
  Schema.TaggedStruct("Threw", { line }),
  Schema.TaggedStruct("LimitExceeded", { limit: Schema.String }),
  Schema.TaggedStruct("Unavailable", {})
])

/**
 * @since 0.2.0
 */
export type Reason = typeof Reason.Type

/**
 * A program has ended without a value. All its calls have ended or were left behind, and its open `atomic` blocks were undone.
 *
 * @category Errors
 * @since 0.2.0
 */
export class CodeError extends Schema.TaggedError<CodeError>()("CodeError", {
  message: Schema.String,
  reason: Reason,
  logs: Schema.Array(Schema.String),
  calls: Schema.Array(Call)
}) {}
