/**
 * The **events** of an agent, as `Agent.stream` emits them. Each turn begins with `TurnBegan`, then come the text and the
 * calls of the model, everything that happens to these calls, their results, and what the run has spent.
 *
 * Agents that run in tools emit the same events, under the path of their call. The calls inside a composite tool appear under that path too, and
 * so does every question of a child run.
 *
 * A sub-agent ends with `Ended` even if it is stopped. For events that are stored, and that a client can resume, use `Chat`.
 *
 * @since 0.1.0
 */
import type { Attempt, Budget, Question, Report } from "@toolscope/core"
import type * as Schema from "effect/Schema"
import type { End } from "./End.ts"

/**
 * @since 0.1.0
 */
export interface Common {
  /** `"/"` for the agent itself. Events from inside a call have the path of that call, such as `/call_1_1`. */
  readonly path: string
  /** Counted from 1. */
  readonly turn: number
}

/**
 * The fields of events about a call. `id` is the one that the provider gave; the calls of a plan that the model wrote
 * share the id of that plan, and differ by their place in it, `call`.
 *
 * @since 0.1.0
 */
export interface OfCall {
  readonly id: string
  readonly call: string
  readonly tool: string
  /** Only for a call inside a tool: the id of its child run, because two child runs may use the same path. */
  readonly runId?: string
}

/**
 * An event without its place.
 *
 * @since 0.1.0
 */
export type Detail =
  /**
   * A user's message. The model reads it next. A repetition of a `key` has no event. `number` is the one that
   * `Agent.send` returned. `text` has no files.
   */
  | {
      readonly _tag: "Message"
      readonly number: number
      readonly text: string
      readonly key?: string
      /** These are as in the `Message` of `Chat.Event`. */
      readonly files?: ReadonlyArray<{ readonly mediaType: string; readonly fileName?: string; readonly url?: string }>
      readonly shown?: Schema.Json
      readonly replaces?: number
      readonly regenerated?: true
      readonly call?: {
        readonly id: string
        readonly tool: string
        readonly outcome: string
        readonly change?: "mayHaveHappened" | "happened"
        readonly result?: Schema.Json
      }
    }
  | { readonly _tag: "TurnBegan" }
  /** The model writes. */
  | { readonly _tag: "Text" | "Reasoning"; readonly delta: string }
  /** The model has answered with these calls. Some of them may turn out to be invalid. */
  | {
      readonly _tag: "Called"
      readonly calls: ReadonlyArray<{ readonly id: string; readonly name: string; readonly params: unknown }>
    }
  /**
   * The handler of a call has begun, after any wait for a permit or a rate limit. With the option `early`, this and `Progress` may come before `Called`. So does the
   * `Settled` of an early read that the turn does not run, and `Called` may never list that call.
   */
  | (OfCall & { readonly _tag: "Started"; readonly attempt: number })
  | (OfCall & { readonly _tag: "Progress"; readonly progress: Attempt.Progress })
  /** A call, or an approval rule, asks a person. */
  | (OfCall & {
      readonly _tag: "Asked"
      readonly question: Pick<Question.Question, "id" | "kind" | "prompt" | "params" | "effectiveParams" | "expiresAt">
    })
  | { readonly _tag: "Settled"; readonly id: string; readonly call: Report.CallReport }
  /** A call inside a composite tool has ended. Its caller may still undo it, so its report comes with the caller's, in `Settled`. */
  | (OfCall & { readonly _tag: "InnerSettled"; readonly outcome: Report.CallReport["outcome"]["_tag"] })
  /** All calls of the turn have ended. The model reads these results next. */
  | {
      readonly _tag: "Results"
      readonly results: ReadonlyArray<{
        readonly id: string
        readonly name: string
        readonly isFailure: boolean
        readonly result: unknown
      }>
    }
  /** The spending of the agent so far, at the end of each turn. */
  | {
      readonly _tag: "Spent"
      readonly tokens: { readonly input: number; readonly output: number }
      readonly usage: Budget.Usage
    }
  | { readonly _tag: "Ended"; readonly end: End }

/**
 * @since 0.1.0
 */
export type Event = Common & Detail
