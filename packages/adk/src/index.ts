/**
 * Run the tool calls of Google's [Agent Development Kit](https://google.github.io/adk-docs/) under plans.
 *
 * {@link ToolscopePlugin} runs the calls of each turn, and {@link ParallelAgent} owns its branches. Pass the signal of a run through {@link scoped} to keep
 * the results of calls after an abort.
 *
 * @category Connect models
 * @since 0.2.0
 */
export { currentContext } from "@toolscope/adapter"
export type { Call, MadeOfTools, Result, Settings, Turn } from "@toolscope/adapter"
export type { Options } from "./internal/options.ts"
export { ParallelAgent } from "./internal/parallelAgent.ts"
export { readMore, scoped, ToolscopePlugin } from "./internal/plugin.ts"
