// entries: @toolscope/ai-sdk/chat @toolscope/ai-sdk
declare module "released:@toolscope/ai-sdk/chat" {
export { createChats, createChatsFrom } from "released:@toolscope/ai-sdk/internal/chat/createChats";
export { currentChat } from "released:@toolscope/ai-sdk/internal/chat/context";
export type { ChatContext } from "released:@toolscope/ai-sdk/internal/chat/context";
export type { ChatAnswer, ChatModels, Chats, ChatsOptions, ChatSettings, ChatTools, ListedModel } from "released:@toolscope/ai-sdk/internal/chat/types";
export { type ChatWriter, writerOf } from "released:@toolscope/ai-sdk/internal/chat/writer";
}
declare module "released:@toolscope/ai-sdk" {
export { contextOf } from "released:@toolscope/ai-sdk/internal/execute";
export { exactIntegers } from "released:@toolscope/ai-sdk/internal/exactIntegers";
export { ToolCallError } from "released:@toolscope/ai-sdk/internal/error";
export { toolscope } from "released:@toolscope/ai-sdk/internal/toolscope";
export type { ApprovalResponse, Call, CallSettings, Claim, Code, CodeTools, Contracts, MadeOfTools, MixedTools, Options, Preset, SdkTools, Settings, Toolscope, Turn, TurnCall } from "released:@toolscope/ai-sdk/internal/types";
}
declare module "released:@toolscope/ai-sdk/internal/shared/sweep" {
import type { Chat } from "released:@toolscope/agent";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import { type Scripted } from "released:@toolscope/ai-sdk/internal/chat/scriptedModel";
import type { ChatModels, ChatsOptions, ChatTools } from "released:@toolscope/ai-sdk/internal/chat/types";
export type ChatEvent = Chat.Event;
export const chatOf: (given: Partial<ChatsOptions<ChatTools, ChatModels>>, scripted: Scripted, log: Chat.Store) => Effect.Effect<Chat.Service, unknown, Scope.Scope>;
}
declare module "released:@toolscope/ai-sdk/internal/chat/createChats" {
/// <reference lib="esnext.disposable" preserve="true" />
import { Chat } from "released:@toolscope/agent";
import type { LogLayer } from "released:@toolscope/promise";
import * as Effect from "effect/Effect";
import * as Scope from "effect/Scope";
import { Stores } from "released:@toolscope/ai-sdk/internal/chat/stores";
import type { ChatModels, Chats, ChatsOptions, ChatTools } from "released:@toolscope/ai-sdk/internal/chat/types";
export const serviceOf: (options: ChatsOptions<ChatTools, import("released:@toolscope/agent/AiSdkModel").Model>, stores?: Stores | undefined) => Effect.Effect<Required<Chat.Service>, unknown, Scope.Scope>;
export const createChats: <TOOLS extends ChatTools>(given: Omit<ChatsOptions<TOOLS, ChatModels>, "user"> & Partial<Pick<ChatsOptions, "user">>) => Promise<Required<Chats>>;
export const createChatsFrom: <TOOLS extends ChatTools>(layer: LogLayer, given: Omit<ChatsOptions<TOOLS, ChatModels>, "user" | "log" | "cluster" | "encryption" | "maxBytes"> & Partial<Pick<ChatsOptions, "user">>) => Promise<Required<Chats>>;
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
export const chatOfEvent: WeakMap<object, ChatContext>;
export const currentChat: (event?: object) => ChatContext;
}
declare module "released:@toolscope/ai-sdk/internal/chat/types" {
/// <reference lib="esnext.disposable" preserve="true" />
import type { Agent, AiSdkModel, Chat, ChatRoutes } from "released:@toolscope/agent";
import type { Budget } from "released:@toolscope/core";
import type { SqliteLog } from "released:@toolscope/durable";
import type { Authorization, CallToAuthorize, Contract, Duration, InboxEntry, Json, Tool as PromiseTool } from "released:@toolscope/promise";
import type { Instructions, ModelMessage, Tool, ToolApprovalConfiguration, ToolSet, UIMessage } from "ai";
import type * as Layer from "effect/Layer";
import type { Code, MadeOfTools, Preset, Settings } from "released:@toolscope/ai-sdk/internal/types";
import type { ChatContext } from "released:@toolscope/ai-sdk/internal/chat/context";
import type { StepOptions } from "released:@toolscope/ai-sdk/internal/chat/steps/options";
import type { ChatWriter } from "released:@toolscope/ai-sdk/internal/chat/writer";
export type ChatTools = {
    readonly [name: string]: Tool | Pick<Tool, "inputSchema"> | PromiseTool;
};
export interface ChatSettings extends Omit<Settings, "streams"> {
    readonly approver?: "reviewer";
    readonly background?: boolean;
}
export interface ListedModel extends Agent.Price, Omit<AiSdkModel.Options, "tools"> {
    readonly model: AiSdkModel.Model;
}
export type FixedModels = AiSdkModel.Model | ReadonlyArray<AiSdkModel.Model | ListedModel>;
type PerChat<A> = (chat: ChatContext) => A | PromiseLike<A>;
export type ChatModels = FixedModels | PerChat<FixedModels>;
type Service = Chat.Options<readonly [
]>;
interface Address {
    readonly host: string;
    readonly port: number;
}
export interface ChatsOptions<TOOLS extends ChatTools = ChatTools, MODEL extends ChatModels = AiSdkModel.Model> extends Omit<Service, "authorize" | "background" | "code" | "host" | "inbox" | "instructions" | "model" | "output" | "outputRetries" | "quota" | "strict" | "strictOutput" | "tools">, Omit<ChatRoutes.Options, "body" | "user">, StepOptions, SqliteLog.Options {
    readonly model: MODEL;
    readonly modelSettings?: Omit<AiSdkModel.Options, "tools"> & Service["model"];
    readonly limitStore?: Layer.Layer<never, unknown>;
    readonly quota?: (chat: ChatContext) => Agent.Quota | ReadonlyArray<Agent.Quota> | PromiseLike<Agent.Quota | ReadonlyArray<Agent.Quota>>;
    readonly tools?: TOOLS;
    readonly contracts?: {
        readonly [K in keyof TOOLS]?: Preset | Contract | MadeOfTools;
    };
    readonly settings?: {
        readonly [K in keyof TOOLS]?: ChatSettings;
    };
    readonly offer?: (tool: string, chat: ChatContext) => boolean | PromiseLike<boolean>;
    readonly authorize?: (call: CallToAuthorize<ModelMessage>, chat: ChatContext) => Authorization | PromiseLike<Authorization>;
    readonly toolApproval?: ToolApprovalConfiguration<{
        [K in keyof TOOLS]: TOOLS[K] extends ToolSet[string] ? TOOLS[K] : ToolSet[string];
    }, ChatContext>;
    readonly instructions?: Instructions | PerChat<Instructions>;
    readonly body?: (fields: {
        readonly [field: string]: Json;
    }, chat: ChatContext, message: unknown) => unknown;
    readonly title?: (first: {
        readonly text: string;
        readonly chat: ChatContext;
        readonly writer: ChatWriter;
    }) => string | PromiseLike<string>;
    readonly showValues?: boolean;
    readonly user: (request: Request) => User | PromiseLike<User>;
    readonly log: string;
    readonly cluster?: {
        readonly address: Address;
        readonly listen?: Address;
        readonly lease?: Duration;
    };
    readonly drain?: Duration;
    readonly waitUntil?: (work: Promise<void>) => unknown;
    readonly code?: Code;
    readonly mcp?: object | PerChat<object | undefined>;
    readonly clientTools?: boolean;
    readonly strict?: boolean;
    readonly inbox?: {
        readonly probeFor?: Duration;
        readonly undoFor?: Duration;
        readonly review?: boolean;
        readonly heldBack?: boolean;
        readonly onPerson?: (entry: InboxEntry) => unknown;
    };
}
interface Signed {
    readonly by?: string;
    readonly owner?: string;
    readonly context?: {
        readonly [field: string]: Json;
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
    readonly send?: (chat: string, message: string, options: {
        readonly owner: string;
        readonly id: string;
        readonly context?: {
            readonly [field: string]: Json;
        };
        readonly calls?: boolean;
    }) => Promise<ChatAnswer>;
    readonly answer: (chat: string, question: string, answer: Json, options?: Signed) => Promise<void>;
    readonly deny: (chat: string, question: string, options?: Signed & {
        readonly reason?: string;
    }) => Promise<void>;
    readonly messages: (chat: string, options?: {
        readonly owner?: string;
    }) => Promise<Array<UIMessage>>;
    readonly import: (chat: string, messages: ReadonlyArray<UIMessage>, options: {
        readonly owner: string;
        readonly title?: string;
    }) => Promise<void>;
    readonly adopt: (chat: string, owner: string) => Promise<void>;
    readonly rename: (chat: string, title: string) => Promise<void>;
    readonly allowances: (chat: string) => Promise<ReadonlyArray<Chat.Allowance>>;
    readonly revoke: (chat: string, tool: string) => Promise<void>;
    readonly stopCall?: (chat: string, call: string, options?: {
        readonly owner?: string;
        readonly reason?: string;
    }) => Promise<boolean>;
    readonly quotaUsage?: (quota: Agent.Quota) => Promise<Budget.Usage>;
    readonly delete: (chat: string) => Promise<void>;
    readonly work: (options?: {
        readonly timeout?: Duration;
    }) => Promise<{
        readonly isDone: boolean;
    }>;
    readonly health?: () => Promise<Chat.Health>;
    readonly close: () => Promise<void>;
}
export interface ChatAnswer {
    readonly end: string;
    readonly quota?: string;
    readonly text: string;
    readonly value?: Json;
    readonly calls?: ReadonlyArray<{
        readonly id: string;
        readonly tool: string;
        readonly params: Json;
        readonly outcome: string;
        readonly change?: "happened" | "mayHaveHappened";
        readonly result?: Json;
    }>;
    readonly questions: ReadonlyArray<{
        readonly id: string;
        readonly kind: "approval" | "browser" | "question";
        readonly tool: string;
        readonly prompt: string;
        readonly schema: Json;
        readonly params?: Json;
        readonly warning?: string;
        readonly approver?: "reviewer";
    }>;
}
export {};
}
declare module "released:@toolscope/ai-sdk/internal/chat/writer" {
import { type Page } from "released:@toolscope/agent/internal/shared/chats";
export interface ChatWriter {
    readonly write: (chunk: {
        readonly type: string;
        readonly [field: string]: unknown;
    }) => void;
}
export const writerFor: (page: Pick<Page, "write">, key?: string) => ChatWriter;
export const writerOfEvent: WeakMap<object, ChatWriter>;
export const writerKey: unique symbol;
export const writerOf: (options?: object) => ChatWriter;
}
declare module "released:@toolscope/ai-sdk/internal/execute" {
import type { Contract, ExecuteContext, StandardIssue, Tool } from "released:@toolscope/promise";
import { type FlexibleSchema, type ToolExecutionOptions } from "ai";
import type { MadeOfTools, Preset } from "released:@toolscope/ai-sdk/internal/types";
export interface Definition {
    readonly description?: unknown;
    readonly outputSchema?: FlexibleSchema;
    readonly execute: (input: any, options: ToolExecutionOptions<any>) => unknown;
}
export const contractOf: (said: Preset | Contract | MadeOfTools | undefined, isCaller: boolean) => Contract | MadeOfTools;
export const derivedContract: (made: Tool) => Contract;
export const contextOf: (options: ToolExecutionOptions<any>) => ExecuteContext | undefined;
export const isStreaming: (execute: Definition["execute"]) => boolean;
export const issuesOf: (error: Error) => ReadonlyArray<StandardIssue>;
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
import type { Code, CodeTools, MixedTools, Options, SdkTools, Toolscope } from "released:@toolscope/ai-sdk/internal/types";
export const toolscope: {
    <TOOLS extends ToolSet, Result>(tools: TOOLS, options: Options<TOOLS> & {
        readonly code: Code<Result>;
    }): Promise<Required<Toolscope<CodeTools<TOOLS, Result>>>>;
    <TOOLS extends ToolSet>(tools: TOOLS, options?: Options<TOOLS>): Promise<Required<Toolscope<TOOLS>>>;
    <TOOLS extends MixedTools, Result>(tools: TOOLS, options: Options<NoInfer<SdkTools<TOOLS>>> & {
        readonly code: Code<Result>;
    }): Promise<Required<Toolscope<CodeTools<SdkTools<TOOLS>, Result>>>>;
    <TOOLS extends MixedTools>(tools: TOOLS, options?: Options<NoInfer<SdkTools<TOOLS>>>): Promise<Required<Toolscope<SdkTools<TOOLS>>>>;
    <TOOLS extends ToolSet>(tools: TOOLS, options?: Options<TOOLS>): Promise<Toolscope<TOOLS>>;
};
}
declare module "released:@toolscope/ai-sdk/internal/types" {
/// <reference lib="esnext.disposable" preserve="true" />
import type { Authorize, Amounts, Contract, Duration, Json, LeftBehind, Log, Outcome, CallReport, Plan, Question, Report, SessionOptions, Tool as PromiseTool, Usage } from "released:@toolscope/promise";
import type { ModelMessage, InferToolInput, InferToolOutput, Tool, ToolApprovalConfiguration, ToolApprovalResponse, ToolSet } from "ai";
import type { ToolCallError } from "released:@toolscope/ai-sdk/internal/error";
export type Preset = "readOnly" | "idempotent" | "irreversible" | "request" | "command";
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
    readonly limit?: (tool: PromiseTool) => PromiseTool;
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
    readonly conversation?: string;
    readonly log?: Log;
    readonly holdRepeats?: boolean | "ask" | "message";
    readonly onRepeat?: (question: Question, asked: {
        readonly signal: AbortSignal;
    }) => boolean | PromiseLike<boolean>;
    readonly authorize?: Authorize<ModelMessage>;
    readonly toolApproval?: ToolApprovalConfiguration<NoInfer<TOOLS>, any>;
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
    readonly closeDoubt: (key: string, as: "happened" | "notHappened") => boolean;
    readonly inboxTools?: ReadonlyArray<PromiseTool>;
    readonly leftBehind: () => ReadonlyArray<LeftBehind>;
    readonly usage: () => Usage;
    readonly close: () => Promise<void>;
}
export type MixedTools = {
    readonly [name: string]: ToolSet[string] | PromiseTool;
};
export type SdkTools<TOOLS extends MixedTools> = {
    [K in keyof TOOLS]: Extract<TOOLS[K] extends PromiseTool<string, infer I, infer A> ? Tool<I, A> & {
        execute: NonNullable<Tool<I, A>["execute"]>;
    } : TOOLS[K], ToolSet[string]>;
};
export {};
}
declare module "released:@toolscope/ai-sdk/internal/chat/scriptedModel" {
import type { AiSdkModel } from "released:@toolscope/agent";
import { type Stubborn } from "released:@toolscope/agent/internal/shared/script";
import type { Harness } from "released:@toolscope/core/internal/shared/sweep";
type Turn = string | ReadonlyArray<{
    readonly call: string;
    readonly params?: unknown;
}>;
export interface Scripted {
    readonly script?: ReadonlyArray<Turn> | undefined;
    readonly stubborn?: Stubborn;
}
export const scriptedModel: ({ script, stubborn }: Scripted, harness: Harness | undefined) => AiSdkModel.Model;
export {};
}
declare module "released:@toolscope/ai-sdk/internal/chat/stores" {
import type { ChatContext } from "released:@toolscope/ai-sdk/internal/chat/context";
export type Within = <A>(run: () => A) => A;
export const isInService: () => boolean;
export const detached: Within;
type Whose = Pick<ChatContext, "chatId" | "userId">;
export class Stores {
    private readonly kept;
    keep(chat: Whose, within: Within): void;
    of(chat: Whose): Within;
    forget(chat: Whose, within: Within): void;
}
export {};
}
declare module "released:@toolscope/ai-sdk/internal/chat/steps/options" {
import type { Output, streamText, TextStreamPart, ToolSet } from "ai";
import type { ChatContext } from "released:@toolscope/ai-sdk/internal/chat/context";
type OfSdk = Parameters<typeof streamText<ToolSet, ChatContext, Output.Output>>[0];
export const callbacks: readonly [
    "experimental_download",
    "onAbort",
    "onChunk",
    "onEnd",
    "onError",
    "onLanguageModelCallEnd",
    "onLanguageModelCallStart",
    "onStart",
    "onStepEnd",
    "onStepError",
    "onStepStart",
    "onToolExecutionEnd",
    "onToolExecutionStart",
    "onWarning",
    "prepareStep",
    "repairToolCall"
];
export const ofRequests: readonly [
    "frequencyPenalty",
    "headers",
    "maxOutputTokens",
    "presencePenalty",
    "providerOptions",
    "reasoning",
    "seed",
    "stopSequences",
    "temperature",
    "topK",
    "topP"
];
export const aliases: {
    readonly experimental_include: "include";
    readonly experimental_onLanguageModelCallEnd: "onLanguageModelCallEnd";
    readonly experimental_onLanguageModelCallStart: "onLanguageModelCallStart";
    readonly experimental_onStart: "onStart";
    readonly experimental_onStepStart: "onStepStart";
    readonly experimental_onToolCallFinish: "onToolExecutionEnd";
    readonly experimental_onToolCallStart: "onToolExecutionStart";
    readonly experimental_repairToolCall: "repairToolCall";
    readonly experimental_telemetry: "telemetry";
    readonly onFinish: "onEnd";
    readonly onStepFinish: "onStepEnd";
    readonly system: "instructions";
};
type Others = "activeTools" | "experimental_transform" | "include" | "maxRetries" | "output" | "stopWhen" | "telemetry" | "toolCallConcurrency" | "toolChoice" | "toolOrder";
export interface StepOptions extends Pick<OfSdk, (typeof callbacks | typeof ofRequests)[number] | keyof typeof aliases | Others> {
    readonly runtimeContext?: object;
    readonly messageMetadata?: (options: {
        readonly part: TextStreamPart<ToolSet>;
        readonly chat: ChatContext;
    }) => unknown;
    readonly sendReasoning?: boolean;
    readonly sendSources?: boolean;
}
export const refused: Readonly<Record<string, string>>;
export {};
}
