// entries: @toolscope/openai-agents
declare module "released:@toolscope/openai-agents" {
export { currentContext } from "released:@toolscope/adapter";
export type { Call, MadeOfTools, Result, Settings, Turn } from "released:@toolscope/adapter";
export { readMore, toolscope } from "released:@toolscope/openai-agents/internal/toolscope";
export type { Options, Toolscope } from "released:@toolscope/openai-agents/internal/toolscope";
}
declare module "released:@toolscope/openai-agents/internal/toolscope" {
import { type FunctionTool, type MCPServer, type RunContext, type Tool, tool as stock } from "@openai/agents";
import { type Options as Shared } from "released:@toolscope/adapter";
export interface Options extends Shared {
    readonly conversation?: (context: RunContext<any>) => string | undefined;
    readonly coveredAgents?: ReadonlyArray<string>;
}
export interface Toolscope {
    readonly tool: typeof stock;
    readonly adopt: <T extends Tool<any>>(tool: T) => T;
    readonly mcpTools: <Context = unknown>(servers: ReadonlyArray<MCPServer>, options?: {
        readonly convertSchemasToStrict?: boolean;
        readonly includeServerInToolNames?: boolean;
    }) => Promise<Array<Tool<Context>>>;
    readonly drained: () => Promise<void>;
    readonly closeDoubt: (key: string, as: "happened" | "notHappened") => boolean;
    readonly end: (conversation: string) => void;
}
export const readMore: FunctionTool<any, any, any>;
export const toolscope: (options?: Options) => Toolscope;
}
