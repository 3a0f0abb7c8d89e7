/**
 * The **events** of a `Chat`: JSON that a client can show. Unlike the events of `Agent.stream`, they are stored, and
 * each has a `cursor` that stays the same in every process. Ignore tags that you do not know: later releases may add some.
 *
 * @since 0.2.0
 */
import * as Schema from "effect/Schema"

const event = <const Tag extends string, const Fields extends Schema.Struct.Fields>(tag: Tag, fields: Fields) =>
  Schema.Struct({ _tag: Schema.Literal(tag), cursor: Schema.Int, ...fields })

/** `id` is the provider's id of the call, which is unique in its chat. */
const ofCall = { id: Schema.String, tool: Schema.String }

/**
 * The schema of an event. Cursors count from 1, without gaps.
 *
 * @since 0.2.0
 */
export const ChatEvent = Schema.Union([
  /** The agent has read a message: of a person, or with the result of a background call. `text` has no files. */
  event("Message", {
    number: Schema.Int,
    from: Schema.Literals(["user", "background"]),
    text: Schema.String,
    key: Schema.optionalKey(Schema.String)
  }),
  /** The model writes. */
  event("Text", { turn: Schema.Int, delta: Schema.String }),
  event("Reasoning", { turn: Schema.Int, delta: Schema.String }),
  /** The model begins this turn again, after a crash, an error or a stop. Remove the turn's text and reasoning. */
  event("Discarded", { turn: Schema.Int }),
  event("Called", { turn: Schema.Int, ...ofCall, params: Schema.Json }),
  event("Progress", {
    ...ofCall,
    done: Schema.Number,
    total: Schema.optionalKey(Schema.Number),
    message: Schema.optionalKey(Schema.String)
  }),
  /** A call waits for a person. Pass `question` to `answer` or `deny`. `schema` is the JSON Schema of the answer. */
  event("Asked", {
    question: Schema.String,
    kind: Schema.Literals(["question", "approval"]),
    tool: Schema.String,
    prompt: Schema.String,
    schema: Schema.Json,
    params: Schema.optionalKey(Schema.Json),
    effectiveParams: Schema.optionalKey(Schema.Json),
    expiresAt: Schema.optionalKey(Schema.Number)
  }),
  /** A question is no longer open. */
  event("Closed", { question: Schema.String, state: Schema.Literals(["answered", "denied", "expired", "withdrawn"]) }),
  /** The result of a call, as the model reads it: the text of `toModelOutput`, if the tool has that. */
  event("Result", { turn: Schema.Int, ...ofCall, isFailure: Schema.Boolean, result: Schema.Json }),
  /**
   * The agent has nothing more to do. `end` is the tag of its `End`; `Suspended` if it waits for an answer; or `Failed` if it cannot run.
   * `why` explains `Failed` and `ModelFailed`.
   */
  event("Ended", { end: Schema.String, why: Schema.optionalKey(Schema.String) })
])

/**
 * @since 0.2.0
 */
export type ChatEvent = typeof ChatEvent.Type
