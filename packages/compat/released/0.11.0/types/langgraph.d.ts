// entries: @toolscope/langgraph
declare module "released:@toolscope/langgraph" {
export { currentContext } from "released:@toolscope/adapter";
export type { Call, MadeOfTools, Options, Result, Settings, Turn } from "released:@toolscope/adapter";
export { readMore } from "released:@toolscope/langgraph/internal/messages";
export { toolscopeMiddleware } from "released:@toolscope/langgraph/internal/middleware";
export type { Middleware, MiddlewareOptions } from "released:@toolscope/langgraph/internal/middleware";
export { scoped } from "released:@toolscope/langgraph/internal/scoped";
export { ToolNode } from "released:@toolscope/langgraph/internal/toolNode";
export type { NodeOptions } from "released:@toolscope/langgraph/internal/toolNode";
}
declare module "released:@toolscope/langgraph/internal/messages" {
import { type ToolCall, ToolMessage } from "@langchain/core/messages";
import { type StructuredToolInterface } from "@langchain/core/tools";
import { Command } from "@langchain/langgraph";
import { type Result } from "released:@toolscope/adapter";
export const readMore: StructuredToolInterface;
export type Output = ToolMessage | Command;
export const findOwnMessage: (output: Output, id: string | undefined) => ToolMessage | undefined;
export const outputOf: (call: ToolCall, result: Result, fit: (text: string) => string) => Output;
export const readdressed: (output: Output, from: string | undefined, to: string | undefined) => Output;
}
declare module "released:@toolscope/langgraph/internal/middleware" {
import type { StructuredToolInterface } from "@langchain/core/tools";
import { type Options } from "released:@toolscope/adapter";
export interface MiddlewareOptions extends Options {
    readonly handleToolErrors?: boolean;
}
export interface Middleware {
    readonly name: "Toolscope";
    readonly tools: ReadonlyArray<StructuredToolInterface>;
    readonly wrapToolCall: (request: any, handler: (request: any) => any) => Promise<any>;
    readonly wrapModelCall?: (request: any, handler: (request: any) => any) => any;
    readonly drained: () => Promise<void>;
    readonly closeDoubt: (key: string, as: "happened" | "notHappened") => boolean;
    readonly end: (threadId: string) => void;
}
export const toolscopeMiddleware: (options?: MiddlewareOptions) => Middleware;
}
declare module "released:@toolscope/langgraph/internal/scoped" {
import type { LangGraphRunnableConfig as Config } from "@langchain/langgraph";
import { Stop } from "released:@toolscope/adapter";
export const scoped: <const C extends object>(config: C) => C;
export const stopOf: ({ configurable }: Config) => Stop | undefined;
}
declare module "released:@toolscope/langgraph/internal/toolNode" {
import { type ToolCall } from "@langchain/core/messages";
import { type LangGraphRunnableConfig as Config } from "@langchain/langgraph";
import { ToolNode as Stock, type ToolNodeOptions } from "@langchain/langgraph/prebuilt";
import { type Options } from "released:@toolscope/adapter";
import { type Output } from "released:@toolscope/langgraph/internal/messages";
export interface NodeOptions extends ToolNodeOptions, Options {
    readonly tasks?: boolean;
}
export class ToolNode<T = any> extends Stock<T> {
    private readonly turns;
    private readonly tasks;
    private readonly contracts;
    private readonly executions;
    constructor(tools: Stock["tools"], options?: NodeOptions);
    drained(): Promise<void>;
    closeDoubt(key: string, as: "happened" | "notHappened"): boolean;
    end(threadId: string): void;
    protected run(input: unknown, given: Config): Promise<T>;
    protected runTool(call: ToolCall, config: Config, state: unknown): Promise<Output>;
    private runCall;
}
}
