/**
 * Run the tool calls of [LangGraph](https://docs.langchain.com/oss/javascript/langgraph/overview) under plans: the calls that a model makes in one turn
 * run as one fan-out.
 *
 * In a graph, import {@link ToolNode} from here. With `createAgent`, add {@link toolscopeMiddleware}. Pass the config of a run through {@link scoped} to
 * keep the results of calls after an abort.
 *
 * @category Connect models
 * @since 0.2.0
 */
export { currentContext } from "@toolscope/adapter"
export type { Call, MadeOfTools, Options, Result, Settings, Turn } from "@toolscope/adapter"
export { readMore } from "./internal/messages.ts"
export { toolscopeMiddleware } from "./internal/middleware.ts"
export type { Middleware, MiddlewareOptions } from "./internal/middleware.ts"
export { scoped } from "./internal/scoped.ts"
export { ToolNode } from "./internal/toolNode.ts"
export type { NodeOptions } from "./internal/toolNode.ts"
