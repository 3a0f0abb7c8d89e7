// entries: @toolscope/agent/Agent @toolscope/agent/AgentError @toolscope/agent/AiTools @toolscope/agent/Chat @toolscope/agent/End @toolscope/agent/Event @toolscope/agent/Provider @toolscope/agent/ScriptedModel @toolscope/agent/StrictSchema @toolscope/agent
declare module "released:@toolscope/agent/Agent" {
import { type Budget, type Log, type Plan, type PlanError, Session, type SessionError, type Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type * as Duration from "effect/Duration";
import type * as Layer from "effect/Layer";
import type * as Schema from "effect/Schema";
import * as Stream from "effect/Stream";
import type { End } from "released:@toolscope/agent/End";
import type { Event } from "released:@toolscope/agent/Event";
import type { AiError, AnyToolkit, AiTool, LanguageModel, Prompt, Toolkit } from "released:@toolscope/agent/internal/ai";
import * as Legacy from "released:@toolscope/agent/internal/legacy/resume";
import type { BrokenArguments } from "released:@toolscope/agent/internal/received";
import { type NoAnswer } from "released:@toolscope/agent/internal/subAgent";
export type { Event } from "released:@toolscope/agent/Event";
export type { BrokenArguments } from "released:@toolscope/agent/internal/received";
export { NoAnswer } from "released:@toolscope/agent/internal/subAgent";
export type Tools = ReadonlyArray<Tool.Any> | AnyToolkit<any> | Effect.Effect<ReadonlyArray<Tool.Any>, never, any>;
export type Services<T> = T extends ReadonlyArray<infer U> ? U extends Tool.Tool<any, any, any, any, infer R> ? R : never : T extends Toolkit.Toolkit<infer All> ? AiTool.HandlersFor<All> | AiTool.HandlerServices<All[keyof All]> : T extends Toolkit.WithHandler<infer All> ? AiTool.HandlerServices<All[keyof All]> : T extends Effect.Effect<infer L extends ReadonlyArray<Tool.Any>, never, infer R> ? R | Services<L> : never;
export interface Call<R = any> {
    readonly id: string;
    readonly name: string;
    readonly tool: Tool.Any | undefined;
    readonly params: unknown;
    readonly policy: "essential" | "advisory" | undefined;
    readonly plan: Plan.Plan<unknown, unknown, R>;
}
export interface Options<T extends Tools> {
    readonly name?: string;
    readonly prompt?: Prompt.RawInput;
    readonly chat?: boolean;
    readonly tools: T;
    readonly code?: (tools: ReadonlyArray<Tool.Any>) => Tool.Any;
    readonly plan?: (calls: ReadonlyArray<Call<Services<T>>>) => Plan.Plan<unknown, unknown, Services<T>>;
    readonly declares?: {
        readonly plans?: boolean;
        readonly policies?: boolean;
    };
    readonly strict?: boolean;
    readonly repair?: (broken: BrokenArguments) => {
        readonly [name: string]: unknown;
    } | string | undefined;
    readonly resultLimits?: {
        readonly call?: number;
        readonly turn?: number;
    };
    readonly shorten?: Shorten;
    readonly maxTurns?: number;
    readonly session?: Session.Session | Session.Options;
    readonly fanout?: Session.FanoutOptions;
    readonly model?: {
        readonly ceiling?: Budget.Amounts;
        readonly charge?: (usage: {
            readonly inputTokens: number;
            readonly outputTokens: number;
            readonly cacheReadTokens?: number;
            readonly cacheWriteTokens?: number;
        }) => Budget.Amounts;
        readonly timeout?: Duration.Input;
        readonly retries?: number;
        readonly limit?: (model: Tool.Any) => Tool.Any;
    };
}
export type Shorten = (history: Prompt.Prompt) => Prompt.Prompt | Effect.Effect<Prompt.Prompt, AiError.AiError, LanguageModel.LanguageModel>;
export interface SummarizeOptions {
    readonly above?: number;
    readonly keep?: number;
    readonly instructions?: string;
    readonly languageModel?: Layer.Layer<LanguageModel.LanguageModel>;
}
export const summarize: (options?: SummarizeOptions) => Shorten;
export interface LoaderOptions<T extends ReadonlyArray<Tool.Any>, P, R> {
    readonly description?: string;
    readonly tools: T;
    readonly parameters?: Schema.Codec<P, any>;
    readonly select?: (params: P) => Effect.Effect<ReadonlyArray<string>, never, R>;
}
export const loader: <const Name extends string, T extends ReadonlyArray<Tool.Any>, P = Record<string, never>, R = never>(name: Name, options: LoaderOptions<T, P, R>) => Tool.Tool<Name, P, {
    readonly loaded: ReadonlyArray<string>;
}, never, Services<T> | R>;
export type RunError = PlanError.PlanError | SessionError.SessionError;
export const run: <T extends Tools>(options: Options<T>) => Effect.Effect<End, RunError, Services<T> | LanguageModel.LanguageModel>;
export interface AsToolOptions<T extends ReadonlyArray<Tool.Any>, R> extends Omit<Options<T>, "name" | "prompt" | "chat" | "session"> {
    readonly description?: string;
    readonly instructions?: string;
    readonly session?: Session.Options;
    readonly languageModel?: Layer.Layer<LanguageModel.LanguageModel, never, R>;
    readonly timeout?: Duration.Input;
    readonly totalTimeout?: Duration.Input;
    readonly approval?: Tool.Approval<{
        readonly task: string;
    }>;
    readonly approvalExpires?: Duration.Input;
}
export const asTool: <const Name extends string, T extends ReadonlyArray<Tool.Any>, R = LanguageModel.LanguageModel>(name: Name, options: AsToolOptions<T, R>) => Tool.Tool<Name, {
    readonly task: string;
}, string, NoAnswer, Services<T> | R>;
export interface SendOptions {
    readonly stop?: boolean;
    readonly key?: string;
}
export const send: (log: Log.Log, id: string, message: Tool.ModelOutput, options?: SendOptions) => Effect.Effect<number, Log.LogError>;
export const stream: <T extends Tools>(options: Options<T>) => Stream.Stream<Event, RunError, Services<T> | LanguageModel.LanguageModel>;
export interface ResumeOptions<T extends Tools> extends Omit<Options<T>, "prompt" | "chat">, Legacy.Replies {
}
export type ResumeError = Legacy.ResumeError;
export const resume: <T extends Tools>(state: unknown, options: ResumeOptions<T>) => Effect.Effect<End, ResumeError, Services<T> | LanguageModel.LanguageModel>;
export const resumeStream: <T extends Tools>(state: unknown, options: ResumeOptions<T>) => Stream.Stream<Event, ResumeError, Services<T> | LanguageModel.LanguageModel>;
}
declare module "released:@toolscope/agent/AgentError" {
export * from "released:@toolscope/agent/internal/legacy/errors";
}
declare module "released:@toolscope/agent/AiTools" {
import { type Contract as CoreContract, type Tool } from "released:@toolscope/core";
import type * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type * as Layer from "effect/Layer";
import * as Ai from "released:@toolscope/agent/internal/ai";
export const Contract: Context.Reference<CoreContract.Contract | undefined>;
export type FromToolkit<All extends Ai.AiTools> = {
    readonly [Name in keyof All & string]: Tool.Tool<Name, Ai.AiTool.Parameters<All[Name]>, Ai.AiTool.Success<All[Name]>, Ai.AiTool.Failure<All[Name]> | Ai.AiError.AiError, Ai.AiTool.HandlerServices<All[Name]>>;
};
export const fromToolkit: {
    <All extends Ai.AiTools>(toolkit: Ai.Toolkit.Toolkit<All>): Effect.Effect<FromToolkit<All>, never, Ai.AiTool.HandlersFor<All>>;
    <All extends Ai.AiTools>(toolkit: Ai.Toolkit.WithHandler<All>): Effect.Effect<FromToolkit<All>>;
};
export const toToolkit: <T extends Tool.Any>(tools: ReadonlyArray<T>) => {
    readonly toolkit: Ai.Toolkit.Toolkit<{
        readonly [Name in T["name"]]: Ai.AiTool.Any;
    }>;
    readonly layer: Layer.Layer<Ai.AiTool.Handler<T["name"]>, never, T extends Tool.Tool<any, any, any, any, infer R> ? R : never>;
};
}
declare module "released:@toolscope/agent/Chat" {
import type { Log, QuestionError, Session, Tool } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type * as Schema from "effect/Schema";
import type * as Scope from "effect/Scope";
import type * as Stream from "effect/Stream";
import type * as Agent from "released:@toolscope/agent/Agent";
import type { ChatEvent } from "released:@toolscope/agent/internal/chats/event";
import type { LanguageModel } from "released:@toolscope/agent/internal/ai";
import type { Host, Store } from "released:@toolscope/agent/internal/chats/types";
export { ChatEvent as Event } from "released:@toolscope/agent/internal/chats/event";
export type { Host, Requests, Store } from "released:@toolscope/agent/internal/chats/types";
export interface Service {
    readonly send: (id: string, message: Tool.ModelOutput, options?: Agent.SendOptions) => Effect.Effect<number, Log.LogError>;
    readonly answer: (id: string, question: string, answer: Schema.Json, options?: {
        readonly by?: string;
    }) => Effect.Effect<void, QuestionError.QuestionError | Log.LogError>;
    readonly deny: (id: string, question: string, options?: {
        readonly by?: string;
        readonly reason?: string;
    }) => Effect.Effect<void, QuestionError.QuestionError | Log.LogError>;
    readonly stop: (id: string) => Effect.Effect<void, Log.LogError>;
    readonly delete: (id: string) => Effect.Effect<void, Log.LogError>;
    readonly events: (id: string, options?: {
        readonly after?: number | undefined;
    }) => Stream.Stream<ChatEvent, Log.LogError>;
}
const Chat_base: Context.ServiceClass<Chat, "@toolscope/agent/Chat", Service>;
export class Chat extends Chat_base {
}
export interface Options<T extends Agent.Tools, E = never, R = never, B extends ReadonlyArray<Tool.Any> = ReadonlyArray<Tool.Any>> extends Omit<Agent.Options<T>, "chat" | "session"> {
    readonly host: Effect.Effect<Host, E, R>;
    readonly background?: B;
    readonly serviceName?: string;
    readonly session?: Session.Options;
}
export const local: <E, R>(log: Effect.Effect<Store, E, R>, { drain }?: {
    readonly drain?: Duration.Input;
}) => Effect.Effect<Host, E, R>;
export const make: <T extends Agent.Tools, E = never, R = never, B extends ReadonlyArray<Tool.Any> = readonly [
]>(options: Options<T, E, R, B>) => Effect.Effect<Service, E | Agent.RunError | Log.LogError, R | Agent.Services<T> | Agent.Services<B> | LanguageModel.LanguageModel | Scope.Scope>;
export const layer: <T extends Agent.Tools, E = never, R = never, B extends ReadonlyArray<Tool.Any> = readonly [
]>(options: Options<T, E, R, B>) => Layer.Layer<Chat, E | Agent.RunError | Log.LogError, Exclude<R | Agent.Services<T> | Agent.Services<B> | LanguageModel.LanguageModel, Scope.Scope>>;
}
declare module "released:@toolscope/agent/End" {
import type { Budget, CallError, Quarantine, Question, QuestionError, Report } from "released:@toolscope/core";
import type * as Schema from "effect/Schema";
import type { AiError, Prompt } from "released:@toolscope/agent/internal/ai";
export interface Common {
    readonly history: Prompt.Prompt;
    readonly turns: number;
    readonly tokens: {
        readonly input: number;
        readonly output: number;
    };
    readonly usage: Budget.Usage;
    readonly reports: ReadonlyArray<Report.Report>;
}
const Answered_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Answered";
} & import("effect/Pipeable").Pipeable;
export class Answered extends Answered_base<Common & {
    readonly text: string;
}> {
}
const Suspended_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Suspended";
} & import("effect/Pipeable").Pipeable;
export class Suspended extends Suspended_base<Common & {
    readonly questions: ReadonlyArray<Question.Question>;
    readonly state?: Schema.Json;
    readonly refused?: ReadonlyArray<QuestionError.Reason>;
}> {
    readonly state: Schema.Json;
    readonly refused: ReadonlyArray<QuestionError.Reason>;
    get message(): string;
}
const BudgetExceeded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "BudgetExceeded";
} & import("effect/Pipeable").Pipeable;
export class BudgetExceeded extends BudgetExceeded_base<Common & {
    readonly why: string;
}> {
}
const TurnsExceeded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "TurnsExceeded";
} & import("effect/Pipeable").Pipeable;
export class TurnsExceeded extends TurnsExceeded_base<Common & {
    readonly maxTurns: number;
}> {
}
const Stopped_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Stopped";
} & import("effect/Pipeable").Pipeable;
export class Stopped extends Stopped_base<Common & {
    readonly by: Report.StopReason;
}> {
}
const LoopDetected_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "LoopDetected";
} & import("effect/Pipeable").Pipeable;
export class LoopDetected extends LoopDetected_base<Common & {
    readonly calls: ReadonlyArray<{
        readonly tool: string;
        readonly times: number;
        readonly error: string;
    }>;
}> {
}
const NotDrained_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "NotDrained";
} & import("effect/Pipeable").Pipeable;
export class NotDrained extends NotDrained_base<Common & {
    readonly leftBehind: ReadonlyArray<Quarantine.LeftBehind>;
}> {
}
const ModelFailed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "ModelFailed";
} & import("effect/Pipeable").Pipeable;
export class ModelFailed extends ModelFailed_base<Common & {
    readonly error: AiError.AiError | CallError.CallError;
}> {
}
const CutOff_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "CutOff";
} & import("effect/Pipeable").Pipeable;
export class CutOff extends CutOff_base<Common & {
    readonly reason: string;
    readonly text: string;
}> {
}
export type End = Answered | Suspended | BudgetExceeded | TurnsExceeded | Stopped | LoopDetected | NotDrained | ModelFailed | CutOff;
export {};
}
declare module "released:@toolscope/agent/Event" {
import type { Attempt, Budget, Question, Report } from "released:@toolscope/core";
import type { End } from "released:@toolscope/agent/End";
export interface Common {
    readonly path: string;
    readonly turn: number;
}
export interface OfCall {
    readonly id: string;
    readonly call: string;
    readonly tool: string;
    readonly runId?: string;
}
export type Detail = {
    readonly _tag: "Message";
    readonly number: number;
    readonly text: string;
    readonly key?: string;
} | {
    readonly _tag: "TurnBegan";
} | {
    readonly _tag: "Text" | "Reasoning";
    readonly delta: string;
} | {
    readonly _tag: "Called";
    readonly calls: ReadonlyArray<{
        readonly id: string;
        readonly name: string;
        readonly params: unknown;
    }>;
} | (OfCall & {
    readonly _tag: "Started";
    readonly attempt: number;
}) | (OfCall & {
    readonly _tag: "Progress";
    readonly progress: Attempt.Progress;
}) | (OfCall & {
    readonly _tag: "Asked";
    readonly question: Pick<Question.Question, "id" | "kind" | "prompt" | "params" | "effectiveParams" | "expiresAt">;
}) | {
    readonly _tag: "Settled";
    readonly id: string;
    readonly call: Report.CallReport;
} | (OfCall & {
    readonly _tag: "InnerSettled";
    readonly outcome: Report.CallReport["outcome"]["_tag"];
}) | {
    readonly _tag: "Results";
    readonly results: ReadonlyArray<{
        readonly id: string;
        readonly name: string;
        readonly isFailure: boolean;
        readonly result: unknown;
    }>;
} | {
    readonly _tag: "Spent";
    readonly tokens: {
        readonly input: number;
        readonly output: number;
    };
    readonly usage: Budget.Usage;
} | {
    readonly _tag: "Ended";
    readonly end: End;
};
export type Event = Common & Detail;
}
declare module "released:@toolscope/agent/Provider" {
import type * as HttpClient from "effect/http/HttpClient";
export const watchStreams: (client: HttpClient.HttpClient) => HttpClient.HttpClient;
}
declare module "released:@toolscope/agent/ScriptedModel" {
import type * as Duration from "effect/Duration";
import * as Layer from "effect/Layer";
import { type AiError, LanguageModel, type Prompt } from "released:@toolscope/agent/internal/ai";
export interface ScriptedCall {
    readonly call: string;
    readonly params?: unknown;
    readonly id?: string;
    readonly providerExecuted?: boolean;
}
export type Turn = string | ReadonlyArray<ScriptedCall> | {
    readonly text?: string;
    readonly calls?: ReadonlyArray<ScriptedCall>;
    readonly finish?: "stop" | "length" | "content-filter" | "tool-calls" | "error" | "pause" | "other" | "unknown";
    readonly tokens?: {
        readonly input: number;
        readonly output: number;
    };
    readonly after?: Duration.Input;
} | {
    readonly fail: AiError.AiError;
    readonly after?: Duration.Input;
};
export type Script = ReadonlyArray<Turn> | ((prompt: Prompt.Prompt, turn: number) => Turn);
export const layer: (script: Script) => Layer.Layer<LanguageModel.LanguageModel>;
export const make: (script: Script) => {
    readonly layer: Layer.Layer<LanguageModel.LanguageModel>;
    readonly prompts: () => ReadonlyArray<Prompt.Prompt>;
};
}
declare module "released:@toolscope/agent/StrictSchema" {
export { make, type StrictSchema } from "released:@toolscope/core/StrictSchema";
}
declare module "released:@toolscope/agent" {
export * as Agent from "released:@toolscope/agent/Agent";
export * as AgentError from "released:@toolscope/agent/AgentError";
export * as AiTools from "released:@toolscope/agent/AiTools";
export * as Chat from "released:@toolscope/agent/Chat";
export * as End from "released:@toolscope/agent/End";
export * as Provider from "released:@toolscope/agent/Provider";
export * as ScriptedModel from "released:@toolscope/agent/ScriptedModel";
export * as StrictSchema from "released:@toolscope/agent/StrictSchema";
}
declare module "released:@toolscope/agent/internal/ai" {
import { Contract, Tool } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as AiError from "effect/ai/AiError";
import * as LanguageModel from "effect/ai/LanguageModel";
import * as Model from "effect/ai/Model";
import * as Prompt from "effect/ai/Prompt";
import * as Response from "effect/ai/Response";
import * as AiTool from "effect/ai/Tool";
import * as Toolkit from "effect/ai/Toolkit";
export * from "released:@toolscope/agent/internal/answer";
export { AiError, LanguageModel, Model, Prompt, AiTool, Toolkit };
export type AiTools = Record<string, AiTool.Any>;
export type AnyToolkit<Tools extends AiTools> = Toolkit.Toolkit<Tools> | Toolkit.WithHandler<Tools>;
export const ContractOf: Context.Reference<Contract.Contract | undefined>;
export interface ApprovalContext {
    messages: ReadonlyArray<Prompt.Message> | undefined;
}
export const CallIds: Context.Reference<ReadonlyMap<string, string>>;
export const contractOf: (tool: AiTool.Any) => Contract.Contract;
export type Output = Partial<Pick<Tool.Any, "toModelOutput">>;
export const modelOutput: ({ toModelOutput }: Output, value: unknown) => ReadonlyArray<Prompt.ToolModelOutputPart> | undefined;
export const textPart: (text: string) => Prompt.ToolModelOutputPart;
export const fromToolkit: (toolkit: AnyToolkit<any>, context?: ApprovalContext) => Effect.Effect<{
    readonly tools: ReadonlyArray<Tool.Any>;
    readonly provided: ReadonlyArray<AiTool.Any>;
}, never, any>;
export const isToolkit: (u: unknown) => u is AnyToolkit<any>;
export const toAiTool: (tool: Tool.Any) => AiTool.Any;
export interface Offered {
    readonly name: string;
    readonly description: string;
    readonly schema: object;
    readonly isStrict: boolean;
}
export const offer: (offered: ReadonlyArray<Offered>, provided: ReadonlyArray<AiTool.Any>) => Toolkit.WithHandler<AiTools>;
export interface Result {
    readonly id: string;
    readonly name: string;
    readonly isFailure: boolean;
    readonly result: unknown;
    readonly modelOutput?: ReadonlyArray<Prompt.ToolModelOutputPart>;
    readonly texts?: {
        readonly [id: string]: string;
    };
}
export const withMessages: (history: Prompt.Prompt, content: ReadonlyArray<Prompt.UserMessagePart>) => Prompt.Prompt;
export const writtenIn: ({ content }: Prompt.Prompt) => ReadonlyArray<string>;
export const saidIn: ({ content }: Prompt.Prompt) => ReadonlyArray<string>;
export const withResults: (history: Prompt.Prompt, results: ReadonlyArray<Result>) => Prompt.Prompt;
export const textsIn: ({ content }: Prompt.Prompt) => ReadonlyArray<readonly [
    id: string,
    text: string
]>;
export const unknownError: (description: string) => AiError.AiErrorReason;
export const isCallError: (error: unknown) => boolean;
export type AnswerPart = Response.PartEncoded;
export type StreamedPart = Response.StreamPartEncoded;
export const finishPart: (reason: Response.FinishReason, { input, output }: {
    readonly input: number;
    readonly output: number;
}) => Response.FinishPartEncoded;
}
declare module "released:@toolscope/agent/internal/legacy/resume" {
import { type QuestionError, type Session, Snapshot } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type { Options } from "released:@toolscope/agent/Agent";
import type * as End from "released:@toolscope/agent/End";
import type { Sink } from "released:@toolscope/agent/internal/events";
import type { RunError } from "released:@toolscope/agent/internal/runState";
import { AgentError } from "released:@toolscope/agent/internal/legacy/errors";
export type Replies = Pick<Session.SessionResume, "answers" | "deny" | "by">;
export type ResumeError = RunError | AgentError | Snapshot.SnapshotError | QuestionError.QuestionError;
export const resumed: (json: unknown, options: Omit<Options<any>, "prompt" | "chat"> & Replies, reader: Sink | undefined) => Effect.Effect<End.End, ResumeError, any>;
}
declare module "released:@toolscope/agent/internal/received" {
import { ExactJson } from "released:@toolscope/core";
type Json = ExactJson.Value;
export interface Received {
    readonly id: string;
    readonly name: string;
    readonly params: Json;
}
export interface BrokenArguments {
    readonly name: string;
    readonly text: string;
    readonly error: string;
}
export type Repair = ((broken: BrokenArguments) => unknown) | undefined;
export const readCalls: (received: ReadonlyArray<Received>, taken: Iterable<string>, repair: Repair) => ReadonlyArray<Received | undefined>;
export const faultOf: (text: string) => string | undefined;
export const isCutOff: (text: string) => boolean;
export const asObject: (params: Json) => Json;
export {};
}
declare module "released:@toolscope/agent/internal/subAgent" {
import { Tool } from "released:@toolscope/core";
import * as Schema from "effect/Schema";
import type { AsToolOptions } from "released:@toolscope/agent/Agent";
const NoAnswer_base: Schema.Class<NoAnswer, Schema.TaggedStruct<"NoAnswer", {
    readonly end: Schema.String;
    readonly message: Schema.String;
}>, import("effect/Cause").YieldableError>;
export class NoAnswer extends NoAnswer_base {
}
export const subAgent: (name: string, options: AsToolOptions<any, any>) => Tool.Any;
export {};
}
declare module "released:@toolscope/agent/internal/legacy/errors" {
const BadState_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "BadState";
} & import("effect/Pipeable").Pipeable;
export class BadState extends BadState_base<{
    readonly cause: string;
}> {
    get message(): string;
}
const OtherTools_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "OtherTools";
} & import("effect/Pipeable").Pipeable;
export class OtherTools extends OtherTools_base<{
    readonly calls: ReadonlyArray<string>;
}> {
    get message(): string;
}
export type Reason = BadState | OtherTools;
const AgentError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "AgentError";
} & Readonly<A>;
export class AgentError extends AgentError_base<{
    readonly reason: Reason;
}> {
    get message(): string;
}
export {};
}
declare module "released:@toolscope/agent/internal/chats/event" {
import * as Schema from "effect/Schema";
export const ChatEvent: Schema.Union<readonly [
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Message">;
        readonly cursor: Schema.Int;
    } & {
        readonly number: Schema.Int;
        readonly from: Schema.Literals<readonly [
            "user",
            "background"
        ]>;
        readonly text: Schema.String;
        readonly key: Schema.optionalKey<Schema.String>;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Text">;
        readonly cursor: Schema.Int;
    } & {
        readonly turn: Schema.Int;
        readonly delta: Schema.String;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Reasoning">;
        readonly cursor: Schema.Int;
    } & {
        readonly turn: Schema.Int;
        readonly delta: Schema.String;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Discarded">;
        readonly cursor: Schema.Int;
    } & {
        readonly turn: Schema.Int;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Called">;
        readonly cursor: Schema.Int;
    } & {
        readonly id: Schema.String;
        readonly tool: Schema.String;
        readonly turn: Schema.Int;
        readonly params: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Progress">;
        readonly cursor: Schema.Int;
    } & {
        readonly id: Schema.String;
        readonly tool: Schema.String;
        readonly done: Schema.Number;
        readonly total: Schema.optionalKey<Schema.Number>;
        readonly message: Schema.optionalKey<Schema.String>;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Asked">;
        readonly cursor: Schema.Int;
    } & {
        readonly question: Schema.String;
        readonly kind: Schema.Literals<readonly [
            "question",
            "approval"
        ]>;
        readonly tool: Schema.String;
        readonly prompt: Schema.String;
        readonly schema: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly params: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly effectiveParams: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly expiresAt: Schema.optionalKey<Schema.Number>;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Closed">;
        readonly cursor: Schema.Int;
    } & {
        readonly question: Schema.String;
        readonly state: Schema.Literals<readonly [
            "answered",
            "denied",
            "expired",
            "withdrawn"
        ]>;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Result">;
        readonly cursor: Schema.Int;
    } & {
        readonly id: Schema.String;
        readonly tool: Schema.String;
        readonly turn: Schema.Int;
        readonly isFailure: Schema.Boolean;
        readonly result: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Ended">;
        readonly cursor: Schema.Int;
    } & {
        readonly end: Schema.String;
        readonly why: Schema.optionalKey<Schema.String>;
    }>
]>;
export type ChatEvent = typeof ChatEvent.Type;
}
declare module "released:@toolscope/agent/internal/chats/types" {
import type { Log } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import type * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
export interface Store extends Log.Log {
    readonly mail: (session: string) => Effect.Effect<ReadonlyArray<Log.Mail>, Log.LogError>;
    readonly drop: (session: string, mail: Log.Mail) => Effect.Effect<void, Log.LogError>;
    readonly remove: (session: string) => Effect.Effect<void, Log.LogError>;
}
export interface Requests {
    readonly start: (session: string) => Effect.Effect<void, Log.LogError>;
    readonly run: (session: string) => Effect.Effect<void, Log.LogError>;
}
export interface Host {
    readonly log: Store;
    readonly drain?: Duration.Input;
    readonly serve: (name: string, work: (session: string, requests: Requests) => Effect.Effect<void>) => Effect.Effect<Requests, Log.LogError, Scope.Scope>;
}
export type Place = Omit<Host, "serve">;
}
declare module "released:@toolscope/agent/internal/answer" {
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import * as AiError from "effect/ai/AiError";
import * as LanguageModel from "effect/ai/LanguageModel";
import * as Prompt from "effect/ai/Prompt";
import type * as AiTool from "effect/ai/Tool";
import type * as Toolkit from "effect/ai/Toolkit";
import { type Repair } from "released:@toolscope/agent/internal/received";
type AiTools = Record<string, AiTool.Any>;
const ModelCall: Schema.Struct<{
    readonly id: Schema.String;
    readonly name: Schema.String;
    readonly params: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    readonly exact: Schema.optionalKey<Schema.String>;
    readonly rounded: Schema.optionalKey<Schema.$Array<Schema.String>>;
}>;
export type ModelCall = typeof ModelCall.Type;
const Usage: Schema.Struct<{
    readonly inputTokens: Schema.Number;
    readonly outputTokens: Schema.Number;
    readonly cacheReadTokens: Schema.optionalKey<Schema.Number>;
    readonly cacheWriteTokens: Schema.optionalKey<Schema.Number>;
}>;
export type Usage = typeof Usage.Type;
export const Messages: Schema.decodeTo<Schema.declare<Prompt.Prompt, Prompt.Prompt>, Schema.Struct<{
    readonly content: Schema.$Array<Schema.Codec<Prompt.Message, Prompt.MessageEncoded, never, never>>;
}>, never, never>;
export const Summary: Schema.Struct<{
    readonly replaces: Schema.Int;
    readonly messages: Schema.Codec<Prompt.Prompt, Prompt.PromptEncoded, never, never>;
}>;
export type Summary = typeof Summary.Type;
export const Answer: Schema.Struct<{
    readonly text: Schema.String;
    readonly calls: Schema.$Array<Schema.Struct<{
        readonly id: Schema.String;
        readonly name: Schema.String;
        readonly params: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly exact: Schema.optionalKey<Schema.String>;
        readonly rounded: Schema.optionalKey<Schema.$Array<Schema.String>>;
    }>>;
    readonly finish: Schema.Literals<[
        "stop",
        "length",
        "content-filter",
        "tool-calls",
        "error",
        "pause",
        "other",
        "unknown"
    ]>;
    readonly usage: Schema.Struct<{
        readonly inputTokens: Schema.Number;
        readonly outputTokens: Schema.Number;
        readonly cacheReadTokens: Schema.optionalKey<Schema.Number>;
        readonly cacheWriteTokens: Schema.optionalKey<Schema.Number>;
    }>;
    readonly isMeasured: Schema.Boolean;
    readonly messages: Schema.decodeTo<Schema.declare<Prompt.Prompt, Prompt.Prompt>, Schema.Struct<{
        readonly content: Schema.$Array<Schema.Codec<Prompt.Message, Prompt.MessageEncoded, never, never>>;
    }>, never, never>;
    readonly summary: Schema.optionalKey<Schema.Struct<{
        readonly replaces: Schema.Int;
        readonly messages: Schema.Codec<Prompt.Prompt, Prompt.PromptEncoded, never, never>;
    }>>;
    readonly rules: Schema.optionalKey<Schema.Literals<readonly [
        1,
        2
    ]>>;
}>;
export type Answer = typeof Answer.Type;
export type OnText = (_tag: "Text" | "Reasoning", delta: string) => void;
export const ask: (history: Prompt.Prompt, prompt: Prompt.Prompt, toolkit: Toolkit.WithHandler<AiTools>, repair: Repair, onText: OnText) => Effect.Effect<Answer, AiError.AiError, LanguageModel.LanguageModel>;
export const maxDepth = 100;
export const isRetryable: (error: unknown) => boolean;
export const retryAfter: (error: unknown, now: number) => number;
export {};
}
declare module "released:@toolscope/agent/internal/events" {
import * as Effect from "effect/Effect";
import type { Detail, Event } from "released:@toolscope/agent/Event";
export type Sink = (event: Event) => void;
export type Emit = ((turn: number, detail: Detail) => void) | undefined;
export const receiving: <A, E, R>(emit: Sink | undefined, calls: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>;
export const sinkOf: (own: Sink | undefined) => Effect.Effect<Sink | undefined>;
export const inOrder: (sink: Sink | undefined) => {
    reserve: (key: string) => void;
    send: (event: Event, key?: string) => void;
    release: () => void;
};
}
declare module "released:@toolscope/agent/internal/runState" {
import type { Excerpt, PlanError, Report, Session, SessionError } from "released:@toolscope/core";
import type { Options } from "released:@toolscope/agent/Agent";
import type * as End from "released:@toolscope/agent/End";
import type { Event } from "released:@toolscope/agent/Event";
import type * as Ai from "released:@toolscope/agent/internal/ai";
import type { Emit, Sink } from "released:@toolscope/agent/internal/events";
import type { ModelOptions } from "released:@toolscope/agent/internal/model";
import type { CutTexts } from "released:@toolscope/agent/internal/resultLimits";
import type { AgentTools } from "released:@toolscope/agent/internal/tools";
export type RunError = PlanError.PlanError | SessionError.SessionError;
export interface Run {
    tools: AgentTools;
    readonly texts: CutTexts;
    readonly loaded: Set<string>;
    readonly limits: Excerpt.Limits;
    readonly session: Session.Session;
    readonly options: Omit<Options<any>, "prompt">;
    readonly model: ModelOptions;
    readonly emit: Emit;
    readonly sink: Sink | undefined;
    hasAsked: boolean;
    readonly toolsMayChange: boolean;
}
export interface State {
    history: Ai.Prompt.Prompt;
    turns: number;
    input: number;
    output: number;
    refusals: number;
    reports: Array<Report.Report>;
    heard: Array<{
        readonly number: number;
        readonly text: string;
        readonly key?: string;
    }>;
    read: number;
    isHalted?: boolean;
    keys: Set<string>;
    told?: Array<Event>;
}
export const commonOf: ({ session }: Run, { history, input, output, reports, turns }: State) => End.Common;
}
declare module "released:@toolscope/agent/internal/model" {
import { type Budget, type CallError, Contract, type FanoutError, type Session, Tool } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import * as Ai from "released:@toolscope/agent/internal/ai";
import type { Repair } from "released:@toolscope/agent/internal/received";
import { type Shorten, type Summaries } from "released:@toolscope/agent/internal/shorten";
import type { AgentTools } from "released:@toolscope/agent/internal/tools";
export interface ModelOptions {
    readonly ceiling: Budget.Amounts;
    readonly charge: (usage: Ai.Usage) => Budget.Amounts;
    readonly timeout: Duration.Input;
    readonly retries: number;
    readonly repair: Repair;
    readonly shorten: Shorten | undefined;
    readonly summaries: Summaries;
    readonly limit: (model: Tool.Any) => Tool.Any;
    readonly onAsk: () => void;
}
export type OnText = Ai.OnText | undefined;
export type ModelError = Ai.AiError.AiError | CallError.CallError;
export type Called = Effect.Effect<Ai.Answer, FanoutError.FanoutError<Ai.AiError.AiError> | Effect.Error<ReturnType<Session.Session["fanout"]>>, Ai.LanguageModel.LanguageModel>;
export const modelDefinition: {
    description: string;
    parameters: Schema.Struct<{
        readonly turn: Schema.Int;
        readonly epoch: Schema.Int;
    }>;
    success: Schema.Struct<{
        readonly text: Schema.String;
        readonly calls: Schema.$Array<Schema.Struct<{
            readonly id: Schema.String;
            readonly name: Schema.String;
            readonly params: Schema.Codec<Schema.Json, Schema.Json, never, never>;
            readonly exact: Schema.optionalKey<Schema.String>;
            readonly rounded: Schema.optionalKey<Schema.$Array<Schema.String>>;
        }>>;
        readonly finish: Schema.Literals<[
            "stop",
            "length",
            "content-filter",
            "tool-calls",
            "error",
            "pause",
            "other",
            "unknown"
        ]>;
        readonly usage: Schema.Struct<{
            readonly inputTokens: Schema.Number;
            readonly outputTokens: Schema.Number;
            readonly cacheReadTokens: Schema.optionalKey<Schema.Number>;
            readonly cacheWriteTokens: Schema.optionalKey<Schema.Number>;
        }>;
        readonly isMeasured: Schema.Boolean;
        readonly messages: Schema.decodeTo<Schema.declare<Ai.Prompt.Prompt, Ai.Prompt.Prompt>, Schema.Struct<{
            readonly content: Schema.$Array<Schema.Codec<Ai.Prompt.Message, Ai.Prompt.MessageEncoded, never, never>>;
        }>, never, never>;
        readonly summary: Schema.optionalKey<Schema.Struct<{
            readonly replaces: Schema.Int;
            readonly messages: Schema.Codec<Ai.Prompt.Prompt, Ai.Prompt.PromptEncoded, never, never>;
        }>>;
        readonly rules: Schema.optionalKey<Schema.Literals<readonly [
            1,
            2
        ]>>;
    }>;
    failure: typeof Ai.AiError.AiError;
    contract: Contract.Contract;
};
export const isModelCall: (plan: Schema.Json) => boolean;
export const callModel: (session: Session.Session, tools: AgentTools, options: ModelOptions, turn: number, history: Ai.Prompt.Prompt, onText: OnText, stopFor?: Session.FanoutOptions["stopFor"]) => Called;
}
declare module "released:@toolscope/agent/internal/resultLimits" {
import { Excerpt, Tool } from "released:@toolscope/core";
import { type Result } from "released:@toolscope/agent/internal/ai";
export type CutTexts = Map<string, string>;
export const readMore: (texts: CutTexts, limits: Excerpt.Limits) => Tool.Any;
export const boundResults: (all: ReadonlyArray<Result>, limits: Excerpt.Limits, texts: CutTexts) => ReadonlyArray<Result>;
}
declare module "released:@toolscope/agent/internal/tools" {
import { PlanError, Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import * as StrictSchema from "released:@toolscope/agent/StrictSchema";
import { type AiTools, type ApprovalContext, type Toolkit } from "released:@toolscope/agent/internal/ai";
import { type Names } from "released:@toolscope/agent/internal/provider/names";
export const fanoutName = "fanout";
export const policyName = "toolscope_policy";
export interface AgentTools {
    readonly listed: ReadonlyArray<Tool.Any>;
    readonly byName: ReadonlyMap<string, Tool.Any>;
    readonly strict: StrictSchema.StrictSchema;
    readonly inStrictMode: ReadonlySet<string>;
    readonly withPolicy: ReadonlySet<string>;
    readonly hasFanout: boolean;
    readonly names: Names;
    readonly forModel: Toolkit.WithHandler<AiTools>;
    readonly approvalContext: ApprovalContext;
}
export interface Declarations {
    readonly plans: boolean;
    readonly policies: boolean;
    readonly strict: boolean;
    readonly code?: ((tools: ReadonlyArray<Tool.Any>) => Tool.Any) | undefined;
}
export const toolsOf: (input: unknown, own: ReadonlyArray<Tool.Any>, declarations: Declarations, before?: AgentTools, loaded?: ReadonlySet<string>) => Effect.Effect<AgentTools, PlanError.PlanError, any>;
}
declare module "released:@toolscope/agent/internal/shorten" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import { type AiError, type LanguageModel, Prompt, type Summary } from "released:@toolscope/agent/internal/ai";
export type Shorten = (history: Prompt.Prompt) => Prompt.Prompt | Effect.Effect<Prompt.Prompt, AiError.AiError, LanguageModel.LanguageModel>;
export interface Summaries {
    latest: Summary | undefined;
}
export type Write = (prompt: Prompt.Prompt) => Effect.Effect<string, AiError.AiError, LanguageModel.LanguageModel>;
export const Writer: Context.Reference<Write | undefined>;
export const shortened: (history: Prompt.Prompt, shorten: Shorten | undefined, summaries: Summaries, write: Write) => Effect.Effect<Prompt.Prompt, AiError.AiError, LanguageModel.LanguageModel>;
}
declare module "released:@toolscope/agent/internal/provider/names" {
export interface Names {
    readonly toProvider: (name: string) => string;
    readonly originals: ReadonlyMap<string, string>;
}
export const namesOf: (tools: ReadonlyArray<string>) => Names;
export const uniqueIds: () => ((id: string) => string);
}
