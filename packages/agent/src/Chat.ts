/**
 * **Chats** as a service: send a message, answer a question, stop, and follow the events from any number of clients.
 *
 * The service owns the work. An answer continues when its client leaves, and unfinished chats continue when the service
 * starts. Compare `Agent.run({ chat: true })`, which runs in the fiber of its caller.
 *
 * @since 0.2.0
 */
import type { Log, QuestionError, Session, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type * as Stream from "effect/Stream"
import type * as Agent from "./Agent.ts"
import type { ChatEvent } from "./internal/chats/event.ts"
import type { LanguageModel } from "./internal/ai.ts"
import { localHost } from "./internal/chats/local.ts"
import { makeService } from "./internal/chats/service.ts"
import type { Host, Store } from "./internal/chats/types.ts"

export { ChatEvent as Event } from "./internal/chats/event.ts"
export type { Host, Requests, Store } from "./internal/chats/types.ts"

/**
 * The methods of {@link Chat}. An id has 1 to 200 characters and no `#`; any other fails with a `LogError` whose reason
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
  readonly send: (
    id: string,
    message: Tool.ModelOutput,
    options?: Agent.SendOptions
  ) => Effect.Effect<number, Log.LogError>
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
  /** Stops the chat, then deletes its conversation and events. Its id cannot be used again. */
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

/**
 * The chats of an application. Provide it with {@link layer}.
 *
 * @since 0.2.0
 */
export class Chat extends Context.Service<Chat, Service>()("@toolscope/agent/Chat") {}

/**
 * The options of the agent, and the place where its chats run.
 *
 * @since 0.2.0
 */
export interface Options<
  T extends Agent.Tools,
  E = never,
  R = never,
  B extends ReadonlyArray<Tool.Any> = ReadonlyArray<Tool.Any>
> extends Omit<Agent.Options<T>, "chat" | "session"> {
  /** {@link local} for one process, or `ChatHost.make` of `@toolscope/cluster`. */
  readonly host: Effect.Effect<Host, E, R>
  /**
   * Further tools, whose calls run in the background. The turn gets "still running", and the result arrives as a message.
   * Each call is a stored session of its own, so the guarantees hold within it, not between it and later turns.
   */
  readonly background?: B
  /** Services that share a log need different names, and different ids for their chats. Default `"Chat"`. */
  readonly serviceName?: string
  /** The options of each chat's session. Its budget covers the whole chat, including its background calls. */
  readonly session?: Session.Options
}

/**
 * Runs chats in this process, and stores them in a log of `@toolscope/durable`. Let one process at a time serve a log.
 * When the service closes, running calls get `drain` (default 2 seconds) to finish. Dies if that is not a duration.
 *
 * @since 0.2.0
 */
export const local = <E, R>(
  log: Effect.Effect<Store, E, R>,
  { drain = "2 seconds" }: { readonly drain?: Duration.Input } = {}
): Effect.Effect<Host, E, R> => Effect.map(log, (log) => localHost({ log, drain: Duration.fromInputUnsafe(drain) }))

/**
 * Starts the service, which continues its unfinished chats. When the scope closes, running chats are handed over to the next
 * start, not stopped. Fails with a `PlanError` if a list of tools or the options have faults.
 *
 * @since 0.2.0
 */
export const make = <T extends Agent.Tools, E = never, R = never, B extends ReadonlyArray<Tool.Any> = readonly []>(
  options: Options<T, E, R, B>
): Effect.Effect<
  Service,
  E | Agent.RunError | Log.LogError,
  R | Agent.Services<T> | Agent.Services<B> | LanguageModel.LanguageModel | Scope.Scope
> => makeService(options as Options<any, any, any>) as never

/**
 * Provides {@link Chat}: see {@link make}.
 *
 * @example
 * ```ts
 * import { Chat, ScriptedModel } from "@toolscope/agent"
 * import { SqliteLog } from "@toolscope/durable"
 * import * as Effect from "effect/Effect"
 * import * as Stream from "effect/Stream"
 *
 * const chats = Chat.layer({ host: Chat.local(SqliteLog.make(":memory:")), tools: [] })
 * await Effect.gen(function* () {
 *   const chat = yield* Chat.Chat
 *   yield* chat.send("7", "I am Ada")
 *   const events = yield* Stream.runCollect(Stream.takeUntil(chat.events("7"), ({ _tag }) => _tag === "Ended"))
 *   console.log(events.map(({ _tag }) => _tag).join(" ")) // => Message Text Ended
 * }).pipe(Effect.provide(chats), Effect.provide(ScriptedModel.layer(["Hello!"])), Effect.runPromise)
 * ```
 *
 * @since 0.2.0
 */
export const layer = <T extends Agent.Tools, E = never, R = never, B extends ReadonlyArray<Tool.Any> = readonly []>(
  options: Options<T, E, R, B>
): Layer.Layer<
  Chat,
  E | Agent.RunError | Log.LogError,
  Exclude<R | Agent.Services<T> | Agent.Services<B> | LanguageModel.LanguageModel, Scope.Scope>
> => Layer.effect(Chat, make(options))
