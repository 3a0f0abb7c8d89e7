/**
 * The argument and the result of the option `beforeTurn`.
 */
import type { Tool } from "@toolscope/core"
import type * as Layer from "effect/Layer"
import type { LanguageModel, Prompt } from "../effectAi.ts"

type ValueOf<One> = One extends Tool.Tool<any, any, infer A, any, any> ? A : unknown

type ValuesOf<T> =
  T extends ReadonlyArray<infer One extends Tool.Base>
    ? { readonly [Each in One as Each["name"]]?: ValueOf<Each> }
    : { readonly [tool: string]: unknown }

/**
 * The run so far, as `beforeTurn` sees it. In a chat, it begins anew with each message of the user.
 *
 * @since 0.7.0
 */
export interface SoFar<T> {
  /** The coming turn, counted from 1. */
  readonly turn: number
  readonly history: Prompt.Prompt
  /** By tool: the value of its latest call that succeeded and was not undone, also in a plan or a program. */
  readonly values: ValuesOf<T>
  /** By tool: its error, if one of its calls failed in the last turn that called it. */
  readonly errors: { readonly [Name in keyof ValuesOf<T>]?: unknown }
}

/**
 * The decision of `beforeTurn`. `stop` outranks `output`, and both outrank the rest.
 *
 * @since 0.7.0
 */
export interface NextTurn<A> {
  /** Ends the run as `Stopped`, with this reason. */
  readonly stop?: string | undefined
  /** Ends the run as `Answered`, with this value of the agent's `output`, or else with this text. */
  readonly output?: ([A] extends [never] ? string : A) | undefined
  /**
   * As in `effect/ai`. A call of another tool is refused, also inside a plan. A choice that includes a write which the
   * model has already made is not forced, because the model could then never finish.
   */
  readonly toolChoice?: LanguageModel.ToolChoice<string> | undefined
  /** The model for this turn. */
  readonly languageModel?: Layer.Layer<LanguageModel.LanguageModel> | undefined
}
