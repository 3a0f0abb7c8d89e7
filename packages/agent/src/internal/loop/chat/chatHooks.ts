/**
 * The ties between an agent and the `Chat` service that runs it. Other agents, including those in its tools, have none.
 */
import type { Report, Tool } from "@toolscope/core"
import type * as Excerpt from "@toolscope/core/internal/shared/excerpt"
import type { CacheWatch } from "@toolscope/core/internal/shared/mistakes"
import type { Watcher } from "@toolscope/core/internal/shared/turnOptions"
import type * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import type { Event } from "../../../Event.ts"
import type { Prompt } from "../../effectAi.ts"
import type { Written } from "../../model/callModel.ts"
import type { Page, Steps } from "../../model/steps.ts"
import type { Chunk } from "../../provider/passed.ts"
import type { LoopEffect } from "../next.ts"

/** `createChats` passes messages, which may have options for the provider. */
export type Instructions = string | ReadonlyArray<Pick<Prompt.SystemMessage, "content" | "options">> | undefined

export interface RunningInBackground {
  readonly id: string
  readonly number: number
  readonly session: string
}

export interface ChatHooks {
  /** Gets every event of the agent, with the limits on the length of results. */
  readonly observe: (event: Event, limits: Excerpt.Limits) => void
  /** Gets each piece that the model streams. A call without a piece means that the model begins its response again. */
  readonly onWritten: (turn: number, piece?: Written | Chunk) => void
  /** For a turn that a deploy has given up, which has no `Settled` events: a report that belongs to the call `id`. */
  readonly onAbandonedCall: (id: string, call: Report.CallReport) => void
  /** Writes to the browser's view of the chat. */
  readonly page: Page
  /**
   * The last turn in which a call has asked a person. The reply may get that far, even if a deploy has lowered
   * `maxTurns`.
   */
  readonly askedTurn: number
  /** The service makes the watcher itself, because its background calls have sessions of their own. */
  readonly watcher: Watcher
  /** Also counts the tokens that the chat's recent runs have resent to Claude. */
  readonly cacheWatch: CacheWatch
  /** Runs before the log stores a reply as finished, because a replay skips the events of such a reply. */
  readonly beforeFinished: Effect.Effect<void>
  /** Waits until the log has the reply, before the application is notified of its end. */
  readonly beforeEnd: Effect.Effect<void>
  /** Waits for a callback of the application, until its time is over or the chat is stopped. */
  readonly awaitCallback: (callback: Promise<void>) => Effect.Effect<void>
  /** Makes the object that calls the application's callbacks for each turn of one reply. */
  readonly makeSteps: ((page: Page) => Steps) | undefined
  /** The names of the tools that the application has marked as async. */
  readonly markedTools: ReadonlySet<string> | undefined
  /** Whether the list of tools may need a message's context, and so cannot be read before the first one. */
  readonly isPersonal: boolean
  /**
   * The user's services, made from the `context` of a message. Returns the same object while the context stays equal.
   */
  readonly servicesFor: (context: Schema.Json | undefined) => Effect.Effect<Context.Context<never>>
  /** The system message of the next turn. Needs those services. */
  readonly instructions: LoopEffect<Instructions, never>
  /** The tool that runs if the model calls this one directly. */
  readonly toolForDirectCall: (tool: Tool.Any) => Tool.Any
  /** The background calls that have not ended. */
  readonly listBackground: Effect.Effect<ReadonlyArray<RunningInBackground>>
  /** Stops these calls for the model, and waits until their results are in the mailbox. Safe to repeat. */
  readonly stopBackground: (calls: ReadonlyArray<RunningInBackground>) => Effect.Effect<void>
  /** Ends the background calls of the replies from message `from` to message `to`. Safe to repeat. */
  readonly onDrop: (from: number, to: number) => Effect.Effect<void>
}
