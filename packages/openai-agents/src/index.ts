/**
 * Run the tool calls of the [OpenAI Agents SDK](https://openai.github.io/openai-agents-js/) under plans: the calls that a model makes in one turn run as one
 * fan-out.
 *
 * {@link toolscope} returns a `tool` that replaces the SDK's, and functions for agents as tools, MCP servers and tools that other modules built. The
 * SDK still runs the model, approvals and guardrails.
 *
 * @category Connect models
 * @since 0.2.0
 */
export { currentContext } from "@toolscope/adapter"
export type { Call, MadeOfTools, Result, Settings, Turn } from "@toolscope/adapter"
export { readMore, toolscope } from "./internal/toolscope.ts"
export type { Options, Toolscope } from "./internal/toolscope.ts"
