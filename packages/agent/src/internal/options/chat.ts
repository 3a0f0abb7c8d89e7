/**
 * The options of the `Chat` service.
 */
import type { Inbox, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type { Options as AgentOptions, AnyTools, ToolList } from "./agent.ts"
import type { Host } from "./host.ts"

/**
 * The chat for which some code runs.
 *
 * @since 0.3.0
 */
export interface Current {
  readonly id: string
  readonly owner: string | undefined
  /**
   * The `context` of the last message of a person that the agent has read. A background call keeps the one with which it
   * started.
   */
  readonly context: Schema.Json | undefined
}

/**
 * The options of the agent, and the place where its chats run.
 *
 * @since 0.2.0
 */
export interface Options<
  T extends AnyTools,
  E = never,
  R = never,
  B extends ToolList = ReadonlyArray<Tool.Any>
> extends Omit<AgentOptions<T>, "chat" | "output" | "session"> {
  /** `Chat.local`, or `ChatHost.make` of `@toolscope/cluster`. */
  readonly host: Effect.Effect<Host, E, R>
  /**
   * Further tools, whose calls run in the background. The turn gets "still running", and the result arrives as a message.
   * Each call is a stored session of its own, so the guarantees hold within it, not between it and later turns.
   */
  readonly background?: B
  /**
   * How the service works on the changes in doubt and the failed undos of its chats, before a person gets them.
   *
   * @since 0.3.0
   */
  readonly inbox?: Inbox.Options
  /**
   * The system message, before those of `prompt`. A function is called before each turn, and is not stored.
   *
   * @since 0.3.0
   */
  readonly instructions?: string | ((current: Current) => string | Effect.Effect<string, unknown>)
  /**
   * `send` and `answer` refuse more than this with a `LogError` (`TooLarge`), before they store anything.
   *
   * @since 0.3.0
   */
  readonly limits?: {
    /** The characters of a message's text and context. Default 4,000,000, which is about a million tokens. */
    readonly message?: number
    /** The bytes of all files of a message. Default 50,000,000. */
    readonly files?: number
    /** The characters of an answer as JSON, or of the reason of a denial. Default 10,000,000. */
    readonly answer?: number
  }
  /** Services that share a log need different names, and different ids for their chats. Default `"Chat"`. */
  readonly serviceName?: string
  /** The options of each chat's session. Its budget covers the whole chat, including its background calls. */
  readonly session?: Session.Options
}

/**
 * The option for services that depend on the user, such as a client with that user's credentials.
 *
 * @since 0.3.0
 */
export interface WithServices<S, R> {
  /**
   * Makes services for the tools, their undos and probes, the list of tools and the model. The layer is built for each run of a
   * chat or of a background call, and again when the context changes. Nothing of it is stored. If it fails, the chat ends as
   * `Failed`, and its next request tries again.
   */
  readonly services: (current: Current) => Layer.Layer<S, unknown, R>
}

export type Settings = Options<any, any, any> & Partial<WithServices<never, any>>

/** The options that the service passes on to its agent. */
export const ofAgent = (settings: Settings): AgentOptions<any> =>
  Struct.omit(settings, ["background", "host", "inbox", "instructions", "limits", "serviceName", "services"])
