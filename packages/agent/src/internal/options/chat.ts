/**
 * The options of the `Chat` service.
 */
import type { Inbox, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Options as AgentOptions, Tools } from "./agent.ts"
import type { Host } from "./host.ts"

/**
 * The options of the agent, and the place where its chats run.
 *
 * @since 0.2.0
 */
export interface Options<
  T extends Tools,
  E = never,
  R = never,
  B extends ReadonlyArray<Tool.Any> = ReadonlyArray<Tool.Any>
> extends Omit<AgentOptions<T>, "chat" | "output" | "session"> {
  /** `Chat.local` for one process, or `ChatHost.make` of `@toolscope/cluster`. */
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
  /** Services that share a log need different names, and different ids for their chats. Default `"Chat"`. */
  readonly serviceName?: string
  /** The options of each chat's session. Its budget covers the whole chat, including its background calls. */
  readonly session?: Session.Options
}
