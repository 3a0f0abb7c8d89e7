// entries: @toolscope/adk
declare module "released:@toolscope/adk" {
export { currentContext } from "released:@toolscope/adapter";
export type { Call, MadeOfTools, Result, Settings, Turn } from "released:@toolscope/adapter";
export type { Options } from "released:@toolscope/adk/internal/options";
export { ParallelAgent } from "released:@toolscope/adk/internal/parallelAgent";
export { readMore, scoped, ToolscopePlugin } from "released:@toolscope/adk/internal/plugin";
}
declare module "released:@toolscope/adk/internal/options" {
import type { Options as Shared } from "released:@toolscope/adapter";
export interface Options extends Shared {
    readonly askAgain?: boolean | undefined;
}
}
declare module "released:@toolscope/adk/internal/parallelAgent" {
import { BaseAgent, type Event, type InvocationContext } from "@google/adk";
export class ParallelAgent extends BaseAgent {
    constructor(config: ConstructorParameters<typeof BaseAgent>[0]);
    protected runAsyncImpl(context: InvocationContext): AsyncGenerator<Event, void, void>;
    protected runLiveImpl(): AsyncGenerator<Event, void, void>;
}
}
declare module "released:@toolscope/adk/internal/plugin" {
import { BasePlugin, type BaseTool, Context, type Event, type InvocationContext, type LlmRequest } from "@google/adk";
import { type Response, type ToolCall } from "released:@toolscope/adk/internal/callbacks";
import type { Options } from "released:@toolscope/adk/internal/options";
export const scoped: <S extends AbortSignal | undefined>(signal: S) => S;
export const readMore: BaseTool;
export class ToolscopePlugin extends BasePlugin {
    private readonly options;
    private readonly mayFanOut;
    private readonly turns;
    private readonly clearLongRunning;
    private readonly offered;
    private readonly made;
    private readonly current;
    private readonly byContext;
    private readonly answers;
    constructor(options?: Options);
    drained(): Promise<void>;
    closeDoubt(key: string, as: "happened" | "notHappened"): boolean;
    end(session: {
        readonly appName: string;
        readonly userId: string;
        readonly id: string;
    }): void;
    beforeRunCallback({ invocationContext }: {
        invocationContext: InvocationContext;
    }): Promise<undefined>;
    beforeModelCallback(params: {
        callbackContext: Context;
        llmRequest: LlmRequest;
    }): Promise<any>;
    onEventCallback(params: {
        invocationContext: InvocationContext;
        event: Event;
    }): Promise<any>;
    beforeToolCallback(call: ToolCall): Promise<Response | undefined>;
    afterToolCallback({ tool, toolArgs, toolContext }: ToolCall): Promise<Response | undefined>;
    private answerOf;
    private turnOf;
    private runTogether;
}
}
declare module "released:@toolscope/adk/internal/callbacks" {
import type { BaseTool, Context } from "@google/adk";
export type Response = Record<string, unknown>;
export interface ToolCall {
    readonly tool: BaseTool;
    readonly toolArgs: Record<string, unknown>;
    readonly toolContext: Context;
}
export const isPassing: (context: Context) => boolean;
export const beforeTool: (call: ToolCall) => Promise<Response | undefined>;
export const afterTool: (call: ToolCall, result: unknown) => Promise<Response>;
export const responseOf: (value: unknown) => Response;
}
