// entries: @toolscope/ai-sdk/chat @toolscope/ai-sdk
declare module "released:@toolscope/ai-sdk/chat" {
export { createChats } from "released:@toolscope/ai-sdk/internal/chat/createChats";
export { currentChat } from "released:@toolscope/ai-sdk/internal/chat/context";
export type { ChatContext } from "released:@toolscope/ai-sdk/internal/chat/context";
export type { Chats, ChatsOptions, ChatSettings, ChatTools } from "released:@toolscope/ai-sdk/internal/chat/types";
}
declare module "released:@toolscope/ai-sdk" {
export { contextOf } from "released:@toolscope/ai-sdk/internal/execute";
export { exactIntegers } from "released:@toolscope/ai-sdk/internal/exactIntegers";
export { ToolCallError } from "released:@toolscope/ai-sdk/internal/error";
export { toolscope } from "released:@toolscope/ai-sdk/internal/toolscope";
export type { ApprovalResponse, Call, CallSettings, Claim, Code, CodeTools, Contracts, MadeOfTools, Options, Preset, Settings, Toolscope, Turn, TurnCall } from "released:@toolscope/ai-sdk/internal/types";
}
declare module "released:@toolscope/ai-sdk/internal/chat/createChats" {
/// <reference lib="esnext.disposable" preserve="true" />
import type { Chats, ChatsOptions, ChatTools } from "released:@toolscope/ai-sdk/internal/chat/types";
export const createChats: <TOOLS extends ChatTools>(given: ChatsOptions<TOOLS>) => Promise<Chats>;
}
declare module "released:@toolscope/ai-sdk/internal/chat/context" {
import * as Chat from "released:@toolscope/agent/Chat";
import type { Json } from "released:@toolscope/promise";
export interface ChatContext {
    readonly chatId: string;
    readonly userId: string;
    readonly [field: string]: Json;
}
export const contextOf: ({ context, id, owner }: Chat.Current) => ChatContext;
export const currentChat: () => ChatContext;
}
declare module "released:@toolscope/ai-sdk/internal/chat/types" {
/// <reference lib="esnext.disposable" preserve="true" />
import type { AiSdkModel, Chat, ChatRoutes } from "released:@toolscope/agent";
import type { SqliteLog } from "released:@toolscope/durable";
import type { Contract, Duration, InboxEntry, Json, Tool as PromiseTool } from "released:@toolscope/promise";
import type { Tool } from "ai";
import type { Code, MadeOfTools, Preset, Settings } from "released:@toolscope/ai-sdk/internal/types";
import type { ChatContext } from "released:@toolscope/ai-sdk/internal/chat/context";
export type ChatTools = {
    readonly [name: string]: Tool | Pick<Tool, "inputSchema"> | PromiseTool;
};
export interface ChatSettings extends Omit<Settings, "streams"> {
    readonly approver?: "reviewer";
    readonly background?: boolean;
}
type Service = Chat.Options<readonly [
]>;
interface Address {
    readonly host: string;
    readonly port: number;
}
export interface ChatsOptions<TOOLS extends ChatTools = ChatTools> extends Omit<Service, "background" | "code" | "host" | "inbox" | "instructions" | "model" | "strict" | "tools">, Omit<ChatRoutes.Options, "user">, SqliteLog.Options {
    readonly model: AiSdkModel.Model;
    readonly modelSettings?: Omit<AiSdkModel.Options, "tools"> & Service["model"];
    readonly tools?: TOOLS;
    readonly contracts?: {
        readonly [K in keyof TOOLS]?: Preset | Contract | MadeOfTools;
    };
    readonly settings?: {
        readonly [K in keyof TOOLS]?: ChatSettings;
    };
    readonly offer?: (tool: string, chat: ChatContext) => boolean;
    readonly instructions?: string | ((chat: ChatContext) => string | PromiseLike<string>);
    readonly user: (request: Request) => User | PromiseLike<User>;
    readonly log: string;
    readonly cluster?: {
        readonly address: Address;
        readonly listen?: Address;
        readonly lease?: Duration;
    };
    readonly drain?: Duration;
    readonly code?: Code;
    readonly mcp?: object;
    readonly clientTools?: boolean;
    readonly strict?: boolean;
    readonly inbox?: {
        readonly probeFor?: Duration;
        readonly undoFor?: Duration;
        readonly onPerson?: (entry: InboxEntry) => unknown;
    };
}
type User = {
    readonly id: string;
    readonly context?: {
        readonly [field: string]: Json;
    };
} | null | undefined;
export interface Chats extends AsyncDisposable {
    readonly fetch: (request: Request) => Promise<Response>;
    readonly answer: (chat: string, question: string, answer: Json, options?: {
        readonly by?: string;
    }) => Promise<void>;
    readonly deny: (chat: string, question: string, options?: {
        readonly by?: string;
        readonly reason?: string;
    }) => Promise<void>;
    readonly delete: (chat: string) => Promise<void>;
    readonly close: () => Promise<void>;
}
export {};
}
declare module "released:@toolscope/ai-sdk/internal/execute" {
import type { Contract, ExecuteContext, StandardIssue, StandardSchema, Tool, ToolOptions } from "released:@toolscope/promise";
import { type FlexibleSchema, type ToolExecutionOptions } from "ai";
import type { Arrival, Inside } from "released:@toolscope/ai-sdk/internal/arrival";
import type { MadeOfTools, Preset, Settings } from "released:@toolscope/ai-sdk/internal/types";
export interface Definition {
    readonly description?: unknown;
    readonly outputSchema?: FlexibleSchema;
    readonly execute: (input: any, options: ToolExecutionOptions<any>) => unknown;
}
export const contractOf: (said: Preset | Contract | MadeOfTools | undefined, isCaller: boolean) => Contract | MadeOfTools;
export const derivedContract: (made: Tool) => Contract;
export const contextOf: (options: ToolExecutionOptions<any>) => ExecuteContext | undefined;
interface InProgram {
    readonly checks: Pick<ToolOptions<string, StandardSchema>, "approval" | "approvalExpires" | "parameters">;
    readonly output: object;
    readonly valueOf: (arrival: Arrival, value: unknown) => Promise<unknown>;
}
export const toTool: (name: string, definition: Definition, options: {
    readonly contract: Contract | MadeOfTools;
    readonly settings: Settings;
    readonly arrivalOf: (key: string, params: unknown) => Arrival;
    readonly inProgram?: InProgram;
    readonly around: <A>(inside: Inside, run: () => A) => A;
}) => Tool;
export const isStreaming: (execute: Definition["execute"]) => boolean;
export const issuesOf: (error: Error) => ReadonlyArray<StandardIssue>;
export {};
}
declare module "released:@toolscope/ai-sdk/internal/exactIntegers" {
import { type FlexibleSchema, type LanguageModelMiddleware } from "ai";
export class Digits {
    private readonly refusals;
    private readonly suspects;
    watching(given: FlexibleSchema): FlexibleSchema;
    refusalOf(input: unknown): string | undefined;
    private note;
}
export const exactIntegers: LanguageModelMiddleware;
}
declare module "released:@toolscope/ai-sdk/internal/error" {
import type { CallReport, Outcome } from "released:@toolscope/promise";
export class ToolCallError extends Error {
    readonly name = "ToolCallError";
    readonly toolCallId: string;
    readonly tool: string;
    readonly outcome: Outcome<unknown>["_tag"];
    readonly report: CallReport | undefined;
    constructor(message: string, of: {
        readonly toolCallId: string;
        readonly tool: string;
        readonly outcome: Outcome<unknown>["_tag"];
        readonly report?: CallReport;
        readonly cause?: unknown;
    });
    toString(): string;
}
}
declare module "released:@toolscope/ai-sdk/internal/toolscope" {
/// <reference lib="esnext.disposable" preserve="true" />
import type { ToolSet } from "ai";
import type { Code, CodeTools, Options, Toolscope } from "released:@toolscope/ai-sdk/internal/types";
export const toolscope: {
    <TOOLS extends ToolSet, Result>(tools: TOOLS, options: Options<TOOLS> & {
        readonly code: Code<Result>;
    }): Promise<Toolscope<CodeTools<TOOLS, Result>>>;
    <TOOLS extends ToolSet>(tools: TOOLS, options?: Options<TOOLS>): Promise<Toolscope<TOOLS>>;
};
}
declare module "released:@toolscope/ai-sdk/internal/types" {
/// <reference lib="esnext.disposable" preserve="true" />
import type { Amounts, Contract, Duration, Json, LeftBehind, Outcome, CallReport, Plan, Report, SessionOptions, Tool as PromiseTool, Usage } from "released:@toolscope/promise";
import type { InferToolInput, InferToolOutput, Tool, ToolApprovalConfiguration, ToolApprovalResponse, ToolSet } from "ai";
import type { ToolCallError } from "released:@toolscope/ai-sdk/internal/error";
export type Preset = "readOnly" | "idempotent" | "irreversible";
export interface MadeOfTools {
    readonly tools: ReadonlyArray<PromiseTool>;
}
export type Contracts<TOOLS extends ToolSet> = {
    readonly [K in keyof TOOLS]?: Preset | Contract | MadeOfTools;
};
export interface Settings {
    readonly timeout?: Duration;
    readonly totalTimeout?: Duration;
    readonly retry?: number;
    readonly cost?: Amounts | ((input: any) => Amounts);
    readonly approvalExpires?: Duration;
    readonly streams?: boolean;
}
export type CallSettings = Pick<Settings, "timeout" | "totalTimeout" | "retry">;
type InputOf<T> = T extends infer U extends Tool ? InferToolInput<U> : unknown;
type OutputOf<T> = T extends infer U extends Tool ? InferToolOutput<U> : unknown;
export type Call<TOOLS extends ToolSet = ToolSet> = {
    readonly [K in keyof TOOLS & string]: {
        readonly id: string;
        readonly tool: K;
        readonly input: InputOf<TOOLS[K]>;
        readonly plan: Plan<OutputOf<TOOLS[K]>, Outcome<OutputOf<TOOLS[K]>>>;
        readonly with: (settings: CallSettings) => Plan<OutputOf<TOOLS[K]>, Outcome<OutputOf<TOOLS[K]>>>;
    };
}[keyof TOOLS & string];
export interface TurnCall {
    readonly id: string;
    readonly tool: string;
    readonly path?: string;
    readonly outcome: Outcome<unknown>["_tag"];
    readonly report?: CallReport;
    readonly editedParams?: Json;
    readonly error?: ToolCallError;
}
export interface Turn {
    readonly number: number;
    readonly inside?: string;
    readonly calls: ReadonlyArray<TurnCall>;
    readonly report?: Report;
    readonly refusal?: Error;
}
export type ApprovalResponse = ToolApprovalResponse & {
    readonly params?: unknown;
};
export type Claim = (approvalId: string) => boolean | PromiseLike<boolean>;
export type Code<Result = unknown> = (tools: ReadonlyArray<PromiseTool>) => PromiseTool<"run_code", {
    readonly code: string;
}, Result>;
export type CodeTools<TOOLS extends ToolSet, Result> = {
    run_code: Tool<{
        code: string;
    }, Result>;
} & {
    [K in keyof TOOLS as TOOLS[K] extends {
        readonly execute: (...args: any) => unknown;
    } ? never : K]: TOOLS[K];
};
export interface Options<TOOLS extends ToolSet> extends Pick<SessionOptions, "id" | "budget" | "limits" | "loop" | "retryRatio" | "keep" | "onEvent" | "onQuestion"> {
    readonly holdRepeats?: boolean;
    readonly contracts?: Contracts<TOOLS>;
    readonly settings?: {
        readonly [K in keyof TOOLS]?: Settings;
    };
    readonly plan?: (calls: ReadonlyArray<Call<TOOLS>>) => Plan;
    readonly code?: Code;
    readonly onReport?: (turn: Turn) => unknown;
    readonly drain?: Duration;
    readonly undo?: Duration;
    readonly concurrency?: number;
    readonly timeout?: Duration;
    readonly despite?: (leftBehind: ReadonlyArray<LeftBehind>, calls: ReadonlyArray<Call<TOOLS>>) => boolean;
    readonly claim?: Claim;
    readonly allowEdits?: boolean | ((call: Pick<Call<TOOLS>, "id" | "tool" | "input">) => boolean | PromiseLike<boolean>);
    readonly approvalExpires?: Duration;
    readonly approveFirst?: boolean;
    readonly gather?: number;
    readonly resultLimits?: {
        readonly call?: number;
        readonly turn?: number;
    };
    readonly signal?: AbortSignal;
}
export interface Toolscope<TOOLS extends ToolSet> extends AsyncDisposable {
    readonly tools: TOOLS;
    readonly toolApproval: Extract<ToolApprovalConfiguration<TOOLS, any>, (...args: any) => unknown>;
    readonly signal: AbortSignal;
    readonly stopped: () => boolean;
    readonly drained: () => Promise<void>;
    readonly leftBehind: () => ReadonlyArray<LeftBehind>;
    readonly usage: () => Usage;
    readonly close: () => Promise<void>;
}
export {};
}
declare module "released:@toolscope/ai-sdk/internal/arrival" {
import { Attempts } from "released:@toolscope/adapter/internal/shared/portable";
import { type CallReport, type ExecuteContext, type Json, type Question } from "released:@toolscope/promise";
import type { FlexibleSchema, ToolExecutionOptions } from "ai";
import { ToolCallError } from "released:@toolscope/ai-sdk/internal/error";
import type { Reading } from "released:@toolscope/ai-sdk/internal/reading";
export type Result = {
    readonly _tag: "Value";
    readonly value: unknown;
    readonly report: CallReport;
} | {
    readonly _tag: "Error";
    readonly error: ToolCallError;
};
export interface Requested {
    readonly tool: string;
    readonly input: unknown;
    readonly inputSchema?: FlexibleSchema | undefined;
    readonly options: ToolExecutionOptions<any>;
    readonly execute: (input: any, options: ToolExecutionOptions<any>) => unknown;
    readonly onPreliminary?: (value: unknown) => void;
}
export class Arrival {
    readonly id: string;
    readonly tool: string;
    input: unknown;
    readonly inputSchema: FlexibleSchema | undefined;
    editedParams: Json | undefined;
    readonly options: ToolExecutionOptions<any>;
    readonly execute: Requested["execute"];
    readonly onPreliminary: (value: unknown) => void;
    readonly inside: Inside | undefined;
    readonly alone: AbortController;
    readonly result: Promise<Result>;
    readonly attempts: Attempts;
    given: Result | undefined;
    private readonly reading;
    private resolve;
    constructor(requested: Requested, inside: Inside | undefined, reading: Reading);
    edit(input: unknown, params: Json): void;
    give(result: Result): void;
    settle(planned: CallReport, questions: ReadonlyArray<Question>, notice?: string): void;
    refuse(why: string, cause?: unknown): void;
    abandon(): void;
    private error;
}
export interface Inside {
    readonly arrival: Arrival;
    readonly context: ExecuteContext;
}
}
declare module "released:@toolscope/ai-sdk/internal/reading" {
import { Excerpt } from "released:@toolscope/promise";
import { type Tool, type ToolExecutionOptions, type ToolSet } from "ai";
type Given = {
    readonly toolCallId: string;
    readonly input: any;
    readonly output: any;
};
type Output = Awaited<ReturnType<NonNullable<ToolSet[string]["toModelOutput"]>>>;
interface Shows {
    readonly toModelOutput?: (given: any) => Output | PromiseLike<Output>;
}
interface Place {
    readonly id: string;
    readonly from: number;
}
export class Reading {
    private readonly limits;
    private readonly turns;
    private readonly calls;
    private readonly texts;
    constructor({ call, turn }: Partial<Excerpt.Limits>);
    expect({ messages, toolCallId }: ToolExecutionOptions<any>): void;
    warn(id: string, caveat: string): void;
    messageOf(id: string, message: string): string;
    outputOf(definition: Shows, given: Given): Promise<Output>;
    readonly readMore: Tool<Place, Place>;
    private excerpt;
    private shorten;
}
export {};
}
