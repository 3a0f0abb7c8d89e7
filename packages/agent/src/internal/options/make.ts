/**
 * The options of `Agent.make`, and the price of a model.
 */
import type { Tool } from "@toolscope/core"
import type * as Schema from "effect/Schema"
import type { AnyToolkit } from "../effectAi.ts"
import type { AsToolOptions, Options, ToolList } from "./agent.ts"

/**
 * The options of `Agent.make`. `approval`, `timeout` and `totalTimeout` limit a call of the agent as a tool, so `run` refuses an agent that has one.
 *
 * @since 0.4.0
 */
export interface MakeOptions<T extends ToolList | AnyToolkit<any>, I, A, R>
  extends Omit<AsToolOptions<ToolList, R, A>, "approval" | "plan" | "tools">, Pick<Options<T>, "plan"> {
  /** A list of tools and agents, or a toolkit of `effect/ai`. Default: none. */
  readonly tools?: T
  /** The schema of the input, which the model reads as JSON. These are also the parameters of the tool. Default: text. */
  readonly input?: Schema.Codec<I, any>
  /** Whether a person must agree before the agent starts. Its tools ask for their own approvals. Default `"never"`. */
  readonly approval?: Tool.Approval<NoInfer<I>>
}

/**
 * The cost of a model's answers. Their tokens count as well.
 *
 * @since 0.4.0
 */
export type Price = Pick<NonNullable<Options<ToolList>["model"]>, "ceiling" | "charge">
