import * as Schema from "effect/Schema"

/**
 * The agent in a tool ended without an answer. `end` is the tag of its `End`. `written` is the text of its turns, if it wrote any.
 *
 * @category Errors
 * @since 0.2.0
 */
export class NoAnswer extends Schema.TaggedError<NoAnswer>()("NoAnswer", {
  end: Schema.String,
  message: Schema.String,
  written: Schema.optionalKey(Schema.String)
}) {}
