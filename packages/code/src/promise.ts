/**
 * Code mode for `@toolscope/promise` and `@toolscope/ai-sdk`. Its types show no Effect.
 *
 * @category Connect models
 * @since 0.2.0
 */
import type { Duration, Json } from "@toolscope/core/Format"
import { tool } from "./CodeMode.ts"
import type { HiddenFields, Variance } from "@toolscope/core/internal/shared/plainTool"

/**
 * The limits of one program. Past a limit the program fails, apart from `logs`.
 *
 * @since 0.2.0
 */
export interface SandboxLimits {
  /** How long the program may compute in total. Waiting does not count. Default 5 seconds. */
  readonly time?: Duration
  /** The most bytes that the sandbox may allocate. Default 64 MiB. */
  readonly memory?: number
  /** The most bytes of stack, up to 512 KiB. Default 512 KiB. */
  readonly stack?: number
  /** The most characters of the source. Default 100,000. */
  readonly source?: number
  /** The most characters of the returned value, as JSON. Default 1,000,000. */
  readonly output?: number
  /** The most characters that `console` keeps. Default 50,000. */
  readonly logs?: number
  /** The most calls. Default 10,000. */
  readonly calls?: number
}

/**
 * @since 0.2.0
 */
export interface CodeOptions {
  /** The limits of each program. */
  readonly sandbox?: SandboxLimits
  /** The most characters that the types of the tools may take in the description. Above that, it only names them. Default 12,000. */
  readonly declarations?: number
  /** How long a program may take, with its calls and sleeps but without waiting for people. Default: no limit. */
  readonly totalTimeout?: Duration
  /**
   * In a model's program, a tool that has a `toModelOutput` gives that output as text, and a loop on a failing call is ended. Default: `"model"` if
   * an agent, an adapter or the gateway calls the tool. Pass `"model"` if a loop of your own does so for a model.
   *
   * @since 0.3.0
   */
  readonly author?: "model" | "application"
}

/**
 * A call of a program that failed, was stopped or changed something.
 *
 * @since 0.2.0
 */
export interface CodeCall {
  /** The line of the program that made the call. */
  readonly line?: number
  readonly tool: string
  /** The beginning of the parameters, as JSON. */
  readonly params: string
  /** An outcome, or `Refused` if the call was not allowed to start. */
  readonly outcome: string
  /** Why the call gave no value, or what else its caller should know. */
  readonly message?: string
  /** Absent if the call changed nothing. */
  readonly changes?: "remain" | "undone" | "partlyUndone" | "undoFailed" | "inDoubt"
  /** The keys of the writes that may have happened, or whose undo failed. */
  readonly idempotencyKeys?: ReadonlyArray<string>
  /** Only in a program that has failed, for a write that remains: the beginning of its value, as JSON. */
  readonly returned?: string
}

/**
 * The value, the logs and the calls of a program. Empty fields are absent.
 *
 * @since 0.2.0
 */
export interface CodeResult {
  readonly value?: Json
  readonly logs?: ReadonlyArray<string>
  readonly calls?: ReadonlyArray<CodeCall>
}

/**
 * A `Tool` of `@toolscope/promise`.
 *
 * @since 0.2.0
 */
export interface PromiseTool<out Name extends string = string, in I = never, out A = unknown> extends HiddenFields {
  readonly "~@toolscope/core/Tool": Variance<I, A>
  readonly name: Name
  readonly description: string
}

/**
 * Makes the tool `run_code`, which runs the program in its parameter `code`. Its description tells a model the rules of a program and the types of
 * `tools`. If a program ends without a value, the `details` of the call's error have its `reason`, `logs` and `calls`.
 *
 * Throws a `RangeError` if a limit is invalid, and a `TypeError` if two tools have the same name.
 *
 * @example
 * ```ts
 * import { codeTool } from "@toolscope/code/promise"
 * import { contract, runCall, tool } from "@toolscope/promise"
 *
 * const rate = tool({ name: "rate", contract: contract.readOnly, execute: () => 1.5 })
 * const { value } = await runCall(codeTool([rate]), { code: "return 2 * await tools.rate()" })
 * console.log(value) // => 3
 * ```
 *
 * @category Define tools
 * @since 0.2.0
 */
export const codeTool = (
  tools: ReadonlyArray<PromiseTool>,
  options: CodeOptions = {}
): PromiseTool<"run_code", { readonly code: string }, CodeResult> => tool(tools as never, options) as never
