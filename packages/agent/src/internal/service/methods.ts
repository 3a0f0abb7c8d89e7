/**
 * The methods of the `Chat` service.
 */
import type { Log, QuestionError, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import type * as Stream from "effect/Stream"
import type { SendOptions } from "../options/agent.ts"
import type { ChatEvent } from "./chatEvent.ts"

/**
 * The methods of `Chat`. An id has 1 to 200 characters and no `#`; any other fails with a `LogError` whose reason
 * is `InvalidId`. The service does not check who may use a chat.
 *
 * @since 0.2.0
 */
export interface Service {
  /**
   * Stores a message and returns its number, without waiting for the answer. The first message begins the chat.
   *
   * If the agent is working, the model reads the message before its next turn. If the agent only waits for people, their
   * questions are withdrawn, and the model learns that. A `key` must not begin with `toolscope/` (`InvalidId`). Dies if the
   * message is neither a string nor a list of parts.
   */
  readonly send: (id: string, message: Tool.ModelOutput, options?: SendOptions) => Effect.Effect<number, Log.LogError>
  /** Answers the `question` of an `Asked` event. Pass `true` to approve. Fails if the question is unknown or no longer open, or if the answer does not fit its `schema`. */
  readonly answer: (
    id: string,
    question: string,
    answer: Schema.Json,
    options?: { readonly by?: string }
  ) => Effect.Effect<void, QuestionError.QuestionError | Log.LogError>
  /** Refuses a question or an approval. Fails as `answer` does. */
  readonly deny: (
    id: string,
    question: string,
    options?: { readonly by?: string; readonly reason?: string }
  ) => Effect.Effect<void, QuestionError.QuestionError | Log.LogError>
  /**
   * Stops the model and all calls, including those in the background, withdraws their questions, and waits until the calls have ended. The text so far stays in the
   * conversation, and the next message continues it.
   */
  readonly stop: (id: string) => Effect.Effect<void, Log.LogError>
  /** Stops the chat, then deletes its conversation and events, and logs a warning for each open loose end. Its id cannot be used again. */
  readonly delete: (id: string) => Effect.Effect<void, Log.LogError>
  /**
   * Streams the events after the cursor `after` (default 0: all), and then new ones as they happen. The stream ends only
   * when the chat is deleted. Dies if `after` is not a whole number of at least 0.
   */
  readonly events: (
    id: string,
    options?: { readonly after?: number | undefined }
  ) => Stream.Stream<ChatEvent, Log.LogError>
}
