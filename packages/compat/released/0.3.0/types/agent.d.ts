// entries: @toolscope/agent/Agent @toolscope/agent/AgentError @toolscope/agent/AiSdkModel @toolscope/agent/AiTools @toolscope/agent/Chat @toolscope/agent/ChatRoutes @toolscope/agent/End @toolscope/agent/Event @toolscope/agent/Provider @toolscope/agent/ScriptedModel @toolscope/agent/StrictSchema @toolscope/agent
declare module "released:@toolscope/agent/Agent" {
import { type Log, type Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import * as Stream from "effect/Stream";
import type { End, WithValue } from "released:@toolscope/agent/End";
import type { Event } from "released:@toolscope/agent/Event";
import type { LanguageModel } from "released:@toolscope/agent/internal/effectAi";
import * as Legacy from "released:@toolscope/agent/internal/legacy/resume";
import { type NoAnswer } from "released:@toolscope/agent/internal/loop/subAgent";
import type { AnyTools, AsToolOptions, LoaderOptions, Options, RunError, SendOptions, Services, Shorten, SummarizeOptions, ToolList } from "released:@toolscope/agent/internal/options/agent";
export type { Event } from "released:@toolscope/agent/Event";
export type { AnyTools, AsToolOptions, BrokenArguments, Call, LoaderOptions, Options, RunError, SendOptions, Services, Shorten, SummarizeOptions, ToolList, Tools } from "released:@toolscope/agent/internal/options/agent";
export { NoAnswer } from "released:@toolscope/agent/internal/loop/subAgent";
export const summarize: (options?: SummarizeOptions) => Shorten;
export const loader: <const Name extends string, T extends ToolList, P = Record<string, never>, R = never>(name: Name, options: LoaderOptions<T, P, R>) => Tool.Tool<Name, P, {
    readonly loaded: ReadonlyArray<string>;
}, never, Services<T> | R>;
export const run: <T extends AnyTools, A = never>(options: Options<T, A>) => Effect.Effect<WithValue<A>, RunError, Services<T> | LanguageModel.LanguageModel>;
export const asTool: <const Name extends string, T extends ToolList, R = LanguageModel.LanguageModel, A = never>(name: Name, options: AsToolOptions<T, R, A>) => Tool.Tool<Name, {
    readonly task: string;
}, [
    A
] extends [
    never
] ? string : A, NoAnswer, Services<T> | R>;
export const send: (log: Log.Log, id: string, message: Tool.ModelOutput, options?: SendOptions) => Effect.Effect<number, Log.LogError>;
export const stream: <T extends AnyTools>(options: Options<T, unknown>) => Stream.Stream<Event, RunError, Services<T> | LanguageModel.LanguageModel>;
export interface ResumeOptions<T extends AnyTools> extends Omit<Options<T>, "prompt" | "chat">, Legacy.Replies {
}
export type ResumeError = Legacy.ResumeError;
export const resume: <T extends AnyTools>(state: unknown, options: ResumeOptions<T>) => Effect.Effect<End, ResumeError, Services<T> | LanguageModel.LanguageModel>;
export const resumeStream: <T extends AnyTools>(state: unknown, options: ResumeOptions<T>) => Stream.Stream<Event, ResumeError, Services<T> | LanguageModel.LanguageModel>;
}
declare module "released:@toolscope/agent/AgentError" {
export * from "released:@toolscope/agent/internal/legacy/errors";
}
declare module "released:@toolscope/agent/AiSdkModel" {
import type * as Layer from "effect/Layer";
import type { LanguageModel } from "released:@toolscope/agent/internal/effectAi";
export interface Model {
    readonly specificationVersion: "v4";
    readonly provider: string;
    readonly modelId: string;
    readonly doStream: (options: never) => PromiseLike<unknown>;
}
export interface Options {
    readonly maxOutputTokens?: number;
    readonly temperature?: number;
    readonly topP?: number;
    readonly topK?: number;
    readonly presencePenalty?: number;
    readonly frequencyPenalty?: number;
    readonly stopSequences?: ReadonlyArray<string>;
    readonly seed?: number;
    readonly reasoning?: "provider-default" | "none" | "minimal" | "low" | "medium" | "high" | "xhigh" | "max";
    readonly headers?: {
        readonly [name: string]: string | undefined;
    };
    readonly providerOptions?: {
        readonly [provider: string]: object;
    };
    readonly tools?: {
        readonly [name: string]: object;
    };
}
export const layer: (model: Model, options?: Options) => Layer.Layer<LanguageModel.LanguageModel>;
}
declare module "released:@toolscope/agent/AiTools" {
import { type Contract as CoreContract, type Tool } from "released:@toolscope/core";
import type * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type * as Layer from "effect/Layer";
import * as Ai from "released:@toolscope/agent/internal/provider/ai";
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
import type { Log } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type * as Scope from "effect/Scope";
import type * as Agent from "released:@toolscope/agent/Agent";
import type { LanguageModel } from "released:@toolscope/agent/internal/effectAi";
import type { Current, Options, WithServices } from "released:@toolscope/agent/internal/options/chat";
import type { Host, Store } from "released:@toolscope/agent/internal/options/host";
import type { Service } from "released:@toolscope/agent/internal/service/methods";
export { ChatEvent as Event } from "released:@toolscope/agent/internal/service/chatEvent";
export type { Current, Options, WithServices } from "released:@toolscope/agent/internal/options/chat";
export type { Host, Requests, Store } from "released:@toolscope/agent/internal/options/host";
export type { Listed, Service } from "released:@toolscope/agent/internal/service/methods";
const Chat_base: Context.ServiceClass<Chat, "@toolscope/agent/Chat", Service>;
export class Chat extends Chat_base {
}
export const current: Effect.Effect<Current>;
export const currentUnsafe: () => Current;
export const local: <E, R>(log: Effect.Effect<Store, E, R>, { drain }?: {
    readonly drain?: Duration.Input;
}) => Effect.Effect<Host, E, R>;
export const make: {
    <T extends Agent.AnyTools, S, RS, E = never, R = never, B extends Agent.ToolList = readonly [
    ]>(options: Options<T, E, R, B> & WithServices<S, RS>): Effect.Effect<Service, E | Agent.RunError | Log.LogError, R | RS | Exclude<Agent.Services<T> | Agent.Services<B> | LanguageModel.LanguageModel, S> | Scope.Scope>;
    <T extends Agent.AnyTools, E = never, R = never, B extends Agent.ToolList = readonly [
    ]>(options: Options<T, E, R, B>): Effect.Effect<Service, E | Agent.RunError | Log.LogError, R | Agent.Services<T> | Agent.Services<B> | LanguageModel.LanguageModel | Scope.Scope>;
};
export const layer: {
    <T extends Agent.AnyTools, S, RS, E = never, R = never, B extends Agent.ToolList = readonly [
    ]>(options: Options<T, E, R, B> & WithServices<S, RS>): Layer.Layer<Chat, E | Agent.RunError | Log.LogError, Exclude<R | RS | Exclude<Agent.Services<T> | Agent.Services<B> | LanguageModel.LanguageModel, S>, Scope.Scope>>;
    <T extends Agent.AnyTools, E = never, R = never, B extends Agent.ToolList = readonly [
    ]>(options: Options<T, E, R, B>): Layer.Layer<Chat, E | Agent.RunError | Log.LogError, Exclude<R | Agent.Services<T> | Agent.Services<B> | LanguageModel.LanguageModel, Scope.Scope>>;
};
}
declare module "released:@toolscope/agent/ChatRoutes" {
import type { Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import * as HttpRouter from "effect/http/HttpRouter";
import type * as Layer from "effect/Layer";
import type * as Schema from "effect/Schema";
import { Chat } from "released:@toolscope/agent/Chat";
import * as Browser from "released:@toolscope/agent/internal/routes/browser";
import { type Options } from "released:@toolscope/agent/internal/routes/http";
export type { BrowserToolOptions } from "released:@toolscope/agent/internal/routes/browser";
export type { Options, User } from "released:@toolscope/agent/internal/routes/http";
export type Routes<E, R> = Layer.Layer<never, never, Chat | HttpRouter.HttpRouter | HttpRouter.Request.From<"Requires", Exclude<R, HttpRouter.Provided>> | HttpRouter.Request.From<"Error", E>>;
export const useChat: <E = never, R = never>(options: Options<E, R>) => Routes<E, R>;
export const agUi: <E = never, R = never>(options: Options<E, R>) => Routes<E, R>;
export const browserTool: <const Name extends string, P extends Tool.AnySchema = Schema.Struct<{}>>(name: Name, options?: Browser.BrowserToolOptions<P>) => Tool.Tool<Name, Tool.Input<P>, Schema.Json, {
    readonly message: string;
}, never>;
export const withBrowserTools: <T extends Tool.Base>(tools: ReadonlyArray<T>) => Effect.Effect<ReadonlyArray<T | Tool.Tool<string, never, unknown, unknown, never>>>;
}
declare module "released:@toolscope/agent/End" {
import type { Budget, CallError, Quarantine, Question, QuestionError, Report } from "released:@toolscope/core";
import type * as Schema from "effect/Schema";
import type { AiError, Prompt } from "released:@toolscope/agent/internal/effectAi";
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
    readonly value?: unknown;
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
export type WithValue<A> = [
    A
] extends [
    never
] ? End : Exclude<End, Answered> | (Answered & {
    readonly value: A;
});
export {};
}
declare module "released:@toolscope/agent/Event" {
import type { Attempt, Budget, Question, Report } from "released:@toolscope/core";
import type * as Schema from "effect/Schema";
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
    readonly files?: ReadonlyArray<{
        readonly mediaType: string;
        readonly fileName?: string;
        readonly url?: string;
    }>;
    readonly replaces?: number;
    readonly regenerated?: true;
    readonly call?: {
        readonly id: string;
        readonly tool: string;
        readonly outcome: string;
        readonly result?: Schema.Json;
    };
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
import { type AiError, LanguageModel, type Prompt } from "released:@toolscope/agent/internal/effectAi";
export interface ScriptedCall {
    readonly call: string;
    readonly params?: unknown;
    readonly id?: string;
    readonly providerExecuted?: boolean;
    readonly after?: Duration.Input;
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
export * as AiSdkModel from "released:@toolscope/agent/AiSdkModel";
export * as AiTools from "released:@toolscope/agent/AiTools";
export * as Chat from "released:@toolscope/agent/Chat";
export * as ChatRoutes from "released:@toolscope/agent/ChatRoutes";
export * as End from "released:@toolscope/agent/End";
export * as Provider from "released:@toolscope/agent/Provider";
export * as ScriptedModel from "released:@toolscope/agent/ScriptedModel";
export * as StrictSchema from "released:@toolscope/agent/StrictSchema";
}
declare module "released:@toolscope/agent/internal/effectAi" {
import * as AiError from "effect/ai/AiError";
import * as LanguageModel from "effect/ai/LanguageModel";
import * as Model from "effect/ai/Model";
import * as Prompt from "effect/ai/Prompt";
import * as Response from "effect/ai/Response";
import * as AiTool from "effect/ai/Tool";
import * as Toolkit from "effect/ai/Toolkit";
export { AiError, AiTool, LanguageModel, Model, Prompt, Response, Toolkit };
export type AiTools = Record<string, AiTool.Any>;
export type AnyToolkit<Tools extends AiTools> = Toolkit.Toolkit<Tools> | Toolkit.WithHandler<Tools>;
}
declare module "released:@toolscope/agent/internal/legacy/resume" {
import { type QuestionError, type Session, Snapshot } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type * as End from "released:@toolscope/agent/End";
import type { Sink } from "released:@toolscope/agent/internal/loop/eventSinks";
import type { Options, RunError } from "released:@toolscope/agent/internal/options/agent";
import { AgentError } from "released:@toolscope/agent/internal/legacy/errors";
export type Replies = Pick<Session.SessionResume, "answers" | "deny" | "by">;
export type ResumeError = RunError | AgentError | Snapshot.SnapshotError | QuestionError.QuestionError;
export const resumed: (json: unknown, options: Omit<Options<any>, "prompt" | "chat"> & Replies, reader: Sink | undefined) => Effect.Effect<End.End, ResumeError, any>;
}
declare module "released:@toolscope/agent/internal/loop/subAgent" {
import { Tool } from "released:@toolscope/core";
import * as Schema from "effect/Schema";
import type { AsToolOptions } from "released:@toolscope/agent/internal/options/agent";
const NoAnswer_base: Schema.Class<NoAnswer, Schema.TaggedStruct<"NoAnswer", {
    readonly end: Schema.String;
    readonly message: Schema.String;
    readonly written: Schema.optionalKey<Schema.String>;
}>, import("effect/Cause").YieldableError>;
export class NoAnswer extends NoAnswer_base {
}
export const subAgent: (name: string, options: AsToolOptions<any, any>) => Tool.Any;
export {};
}
declare module "released:@toolscope/agent/internal/options/agent" {
import { type Budget, type Plan, type PlanError, Session, type SessionError, type Tool } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Layer from "effect/Layer";
import type * as Schema from "effect/Schema";
import type { AiError, AiTool, AnyToolkit, LanguageModel, Prompt, Toolkit } from "released:@toolscope/agent/internal/effectAi";
export type Tools = ReadonlyArray<Tool.Any> | AnyToolkit<any> | Effect.Effect<ReadonlyArray<Tool.Any>, never, any>;
export type ToolList = ReadonlyArray<Tool.Any> | ReadonlyArray<Tool.Base>;
export type AnyTools = Tools | ReadonlyArray<Tool.Base> | Effect.Effect<ReadonlyArray<Tool.Base>, never, any>;
export type Services<T> = T extends ReadonlyArray<infer U> ? U extends Tool.Tool<any, any, any, any, infer R> ? R : never : T extends Toolkit.Toolkit<infer All> ? AiTool.HandlersFor<All> | AiTool.HandlerServices<All[keyof All]> : T extends Toolkit.WithHandler<infer All> ? AiTool.HandlerServices<All[keyof All]> : T extends Effect.Effect<infer L extends ReadonlyArray<Tool.Base>, never, infer R> ? R | Services<L> : never;
export interface Call<R = any> {
    readonly id: string;
    readonly name: string;
    readonly tool: Tool.Any | undefined;
    readonly params: unknown;
    readonly policy: "essential" | "advisory" | undefined;
    readonly plan: Plan.Plan<unknown, unknown, R>;
}
export interface Options<T extends AnyTools, A = never> {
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
    readonly early?: boolean;
    readonly holdRepeats?: boolean;
    readonly maxTurns?: number;
    readonly closingAnswer?: boolean;
    readonly output?: Schema.Codec<A, any>;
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
export type Shorten = (history: Prompt.Prompt, refused?: {
    readonly overflows: number;
}) => Prompt.Prompt | Effect.Effect<Prompt.Prompt, AiError.AiError, LanguageModel.LanguageModel>;
export interface SummarizeOptions {
    readonly above?: number;
    readonly keep?: number;
    readonly instructions?: string;
    readonly languageModel?: Layer.Layer<LanguageModel.LanguageModel>;
}
export interface LoaderOptions<T extends ToolList, P, R> {
    readonly description?: string;
    readonly tools: T;
    readonly parameters?: Schema.Codec<P, any>;
    readonly select?: (params: P) => Effect.Effect<ReadonlyArray<string>, never, R>;
}
export type RunError = PlanError.PlanError | SessionError.SessionError;
export interface AsToolOptions<T extends ToolList, R, A = never> extends Omit<Options<T, A>, "name" | "prompt" | "chat" | "session"> {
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
    readonly approver?: "reviewer";
}
export interface SendOptions {
    readonly stop?: boolean;
    readonly key?: string;
}
export interface BrokenArguments {
    readonly name: string;
    readonly text: string;
    readonly error: string;
}
export const defaultTurns = 20;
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
declare module "released:@toolscope/agent/internal/provider/ai" {
import { AiError, AiTool, type AiTools, type AnyToolkit, Prompt, type Response, type Toolkit } from "released:@toolscope/agent/internal/effectAi";
export * from "released:@toolscope/agent/internal/provider/answer";
export * from "released:@toolscope/agent/internal/effectAi";
export const textPart: (text: string) => Prompt.ToolModelOutputPart;
export const isToolkit: (u: unknown) => u is AnyToolkit<any>;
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
export const textsOfParts: (parts: ReadonlyArray<Prompt.Part>) => ReadonlyArray<readonly [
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
declare module "released:@toolscope/agent/internal/options/chat" {
import type { Inbox, Session, Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type * as Layer from "effect/Layer";
import type * as Schema from "effect/Schema";
import type { Options as AgentOptions, AnyTools, ToolList } from "released:@toolscope/agent/internal/options/agent";
import type { Host } from "released:@toolscope/agent/internal/options/host";
export interface Current {
    readonly id: string;
    readonly owner: string | undefined;
    readonly context: Schema.Json | undefined;
}
export interface Options<T extends AnyTools, E = never, R = never, B extends ToolList = ReadonlyArray<Tool.Any>> extends Omit<AgentOptions<T>, "chat" | "output" | "session"> {
    readonly host: Effect.Effect<Host, E, R>;
    readonly background?: B;
    readonly inbox?: Inbox.Options;
    readonly instructions?: string | ((current: Current) => string | Effect.Effect<string, unknown>);
    readonly limits?: {
        readonly message?: number;
        readonly files?: number;
        readonly answer?: number;
    };
    readonly serviceName?: string;
    readonly session?: Session.Options;
}
export interface WithServices<S, R> {
    readonly services: (current: Current) => Layer.Layer<S, unknown, R>;
}
export type Settings = Options<any, any, any> & Partial<WithServices<never, any>>;
export const ofAgent: (settings: Settings) => AgentOptions<any>;
}
declare module "released:@toolscope/agent/internal/options/host" {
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
declare module "released:@toolscope/agent/internal/service/methods" {
import type { Log, QuestionError, Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type * as Schema from "effect/Schema";
import type * as Stream from "effect/Stream";
import type { SendOptions } from "released:@toolscope/agent/internal/options/agent";
import type { ChatEvent } from "released:@toolscope/agent/internal/service/chatEvent";
export interface AsOwner {
    readonly owner?: string | undefined;
}
export interface Listed {
    readonly id: string;
    readonly title: string;
    readonly createdAt: number;
}
export interface ListOptions {
    readonly owner: string;
    readonly limit?: number | undefined;
    readonly after?: Omit<Listed, "title"> | undefined;
}
interface WithContext extends AsOwner {
    readonly context?: Schema.Json | undefined;
}
interface From extends AsOwner {
    readonly after?: number | undefined;
}
export interface Service {
    readonly send: (id: string, message: Tool.ModelOutput, options?: SendOptions & WithContext & {
        readonly replaces?: number | undefined;
    }) => Effect.Effect<number, Log.LogError>;
    readonly regenerate: (id: string, options?: WithContext & {
        readonly message?: number | undefined;
    }) => Effect.Effect<number, Log.LogError>;
    readonly answer: (id: string, question: string, answer: Schema.Json, options?: AsOwner & {
        readonly by?: string;
    }) => Effect.Effect<void, QuestionError.QuestionError | Log.LogError>;
    readonly deny: (id: string, question: string, options?: AsOwner & {
        readonly by?: string;
        readonly reason?: string;
    }) => Effect.Effect<void, QuestionError.QuestionError | Log.LogError>;
    readonly stop: (id: string, options?: AsOwner) => Effect.Effect<void, Log.LogError>;
    readonly delete: (id: string, options?: AsOwner) => Effect.Effect<void, Log.LogError>;
    readonly events: (id: string, options?: From) => Stream.Stream<ChatEvent, Log.LogError>;
    readonly history: (id: string, options?: From) => Effect.Effect<ReadonlyArray<ChatEvent>, Log.LogError>;
    readonly list: (options: ListOptions) => Effect.Effect<ReadonlyArray<Listed>, Log.LogError>;
}
export {};
}
declare module "released:@toolscope/agent/internal/service/chatEvent" {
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
        readonly files: Schema.optionalKey<Schema.$Array<Schema.Struct<{
            readonly mediaType: Schema.String;
            readonly fileName: Schema.optionalKey<Schema.String>;
            readonly url: Schema.optionalKey<Schema.String>;
        }>>>;
        readonly replaces: Schema.optionalKey<Schema.Int>;
        readonly regenerated: Schema.optionalKey<Schema.Literal<true>>;
        readonly call: Schema.optionalKey<Schema.Struct<{
            readonly id: Schema.String;
            readonly tool: Schema.String;
            readonly outcome: Schema.String;
            readonly result: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        }>>;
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
        readonly _tag: Schema.Literal<"Writing">;
        readonly cursor: Schema.Int;
    } & {
        readonly id: Schema.String;
        readonly tool: Schema.String;
        readonly turn: Schema.Int;
        readonly delta: Schema.String;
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
        readonly _tag: Schema.Literal<"Inner">;
        readonly cursor: Schema.Int;
    } & {
        readonly id: Schema.String;
        readonly tool: Schema.String;
        readonly call: Schema.String;
        readonly state: Schema.String;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Settled">;
        readonly cursor: Schema.Int;
    } & {
        readonly id: Schema.String;
        readonly tool: Schema.String;
        readonly turn: Schema.Int;
        readonly outcome: Schema.String;
        readonly result: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Asked">;
        readonly cursor: Schema.Int;
    } & {
        readonly question: Schema.String;
        readonly id: Schema.optionalKey<Schema.String>;
        readonly approver: Schema.optionalKey<Schema.Literal<"reviewer">>;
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
        readonly warning: Schema.optionalKey<Schema.String>;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Ended">;
        readonly cursor: Schema.Int;
    } & {
        readonly end: Schema.String;
        readonly why: Schema.optionalKey<Schema.String>;
        readonly tokens: Schema.optionalKey<Schema.Struct<{
            readonly input: Schema.Number;
            readonly output: Schema.Number;
        }>>;
    }>
]>;
export type ChatEvent = typeof ChatEvent.Type;
}
declare module "released:@toolscope/agent/internal/routes/browser" {
import { Tool } from "released:@toolscope/core";
import * as Schema from "effect/Schema";
export const browserParams: (prompt: string) => Schema.Json | undefined;
const Reply: Schema.Union<readonly [
    Schema.Struct<{
        readonly output: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    }>,
    Schema.Struct<{
        readonly error: Schema.String;
    }>
]>;
export type Reply = typeof Reply.Type;
export interface BrowserToolOptions<P extends Tool.AnySchema> {
    readonly description?: string;
    readonly parameters?: P;
    readonly approval?: Tool.Approval<Tool.Value<P>>;
}
export const browserTool: (name: string, options?: BrowserToolOptions<Tool.AnySchema>) => Tool.Any;
export {};
}
declare module "released:@toolscope/agent/internal/routes/http" {
import type { Log, QuestionError } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import * as HttpRouter from "effect/http/HttpRouter";
import type * as HttpServerRequest from "effect/http/HttpServerRequest";
import * as HttpServerResponse from "effect/http/HttpServerResponse";
import type * as Latch from "effect/Latch";
import * as Schema from "effect/Schema";
import * as Stream from "effect/Stream";
import type { Service } from "released:@toolscope/agent/internal/service/methods";
import { Exchanges } from "released:@toolscope/agent/internal/routes/exchanges";
export interface User {
    readonly id: string;
    readonly context?: Schema.JsonObject;
}
export interface Options<E = never, R = never> {
    readonly user: (request: HttpServerRequest.HttpServerRequest) => Effect.Effect<User | undefined, E, R>;
    readonly path?: `/${string}`;
    readonly showErrors?: boolean;
    readonly maxBodyBytes?: number;
}
const Refusal_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "Refusal";
} & Readonly<A>;
export class Refusal extends Refusal_base<{
    readonly status: number;
    readonly message: string;
}> {
}
export const refuse: (status: number, message: string) => Effect.Effect<never, Refusal>;
export type Failure = Refusal | Log.LogError | QuestionError.QuestionError;
export type Response = Effect.Effect<HttpServerResponse.HttpServerResponse, Failure>;
export interface Visit {
    readonly chat: Service;
    readonly closed: Latch.Latch;
    readonly request: HttpServerRequest.HttpServerRequest;
    readonly owner: string;
    readonly context: Schema.JsonObject | undefined;
    readonly showErrors: boolean;
    readonly maxBodyBytes: number;
}
export const ChatId: Schema.String;
export const bodyOf: <A>({ maxBodyBytes, request }: Visit, schema: Schema.Codec<A, any>) => Effect.Effect<A, Refusal>;
export const exchangesOf: ({ chat, owner }: Visit, id: string) => Effect.Effect<Exchanges, Log.LogError>;
export const eventStream: (data: Stream.Stream<string>, headers?: Readonly<Record<string, string>>) => HttpServerResponse.HttpServerResponse;
export interface Protocol {
    readonly path: `/${string}`;
    readonly post: (visit: Visit) => Response;
    readonly messages: (exchanges: Exchanges, visit: Visit, id: string) => unknown;
    readonly resume?: (visit: Visit, id: string) => Response;
}
export const routesOf: <E, R>({ chat, closed }: Pick<Visit, "chat" | "closed">, protocol: Protocol, { maxBodyBytes, path, showErrors, user }: Options<E, R>) => ReadonlyArray<HttpRouter.Route<E, Exclude<R, HttpRouter.Provided>>>;
export {};
}
declare module "released:@toolscope/agent/internal/loop/eventSinks" {
import * as Effect from "effect/Effect";
import type { Detail, Event } from "released:@toolscope/agent/Event";
export type Sink = (event: Event) => void;
export type Emit = ((turn: number, detail: Detail) => void) | undefined;
export const receiving: <A, E, R>(emit: Sink | undefined, calls: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>;
export const outerCallOf: WeakMap<Event, string>;
export const sinkOf: (own: Sink | undefined) => Effect.Effect<Sink | undefined>;
export const inOrder: (sink: Sink | undefined) => {
    reserve: (key: string) => void;
    send: (event: Event, key?: string) => void;
    release: () => void;
};
}
declare module "released:@toolscope/agent/internal/provider/answer" {
import { ExactJson } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import * as AiError from "effect/ai/AiError";
import * as LanguageModel from "effect/ai/LanguageModel";
import * as Prompt from "effect/ai/Prompt";
import * as Response from "effect/ai/Response";
import type * as AiTool from "effect/ai/Tool";
import type * as Toolkit from "effect/ai/Toolkit";
import { type Received, type Repair } from "released:@toolscope/agent/internal/provider/readCalls";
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
    readonly hiding: Schema.optionalKey<Schema.$Array<Schema.String>>;
    readonly rules: Schema.optionalKey<Schema.Literals<readonly [
        1,
        2,
        3
    ]>>;
}>;
export type Answer = typeof Answer.Type;
export type OnText = (_tag: "Text" | "Reasoning" | "Arguments", delta: string, call?: {
    readonly id: string;
    readonly name: string;
}) => void;
export const ask: (history: Prompt.Prompt, prompt: Prompt.Prompt, tools: {
    readonly toolkit: Toolkit.WithHandler<AiTools>;
    readonly toolChoice?: "none";
}, repair: Repair, onText: OnText, onPart?: (part: Response.AnyPart) => void) => Effect.Effect<Answer, AiError.AiError, LanguageModel.LanguageModel>;
export const maxDepth = 100;
export const cut: (json: unknown, depth?: number) => ExactJson.Value;
export const storedCall: ({ id, name, params: written }: Received, wasParsed: boolean) => ModelCall;
export const idsIn: ({ content }: Prompt.Prompt) => ReadonlyArray<string>;
export const isRetryable: (error: unknown) => boolean;
export const retryAfter: (error: unknown, now: number) => number;
export {};
}
declare module "released:@toolscope/agent/internal/routes/exchanges" {
import type * as Schema from "effect/Schema";
import type { ChatEvent } from "released:@toolscope/agent/internal/service/chatEvent";
export type EventOf<Tag extends ChatEvent["_tag"]> = Extract<ChatEvent, {
    readonly _tag: Tag;
}>;
interface Placed {
    readonly id: string;
    readonly step: string;
}
export interface Text extends Placed {
    readonly kind: "text" | "reasoning";
    readonly text: string;
}
export interface Call extends Placed {
    readonly kind: "call";
    readonly tool: string;
    readonly written: string;
    readonly params?: Schema.Json;
    readonly progress?: Omit<EventOf<"Progress">, "_tag" | "cursor" | "id" | "tool">;
    readonly inner?: ReadonlyArray<Pick<EventOf<"Inner">, "call" | "state" | "tool">>;
    readonly question?: Question;
    readonly waitsForReviewer?: boolean;
    readonly standsIn?: {
        readonly parent: string | undefined;
    };
    readonly end?: {
        readonly outcome: string;
        readonly result: Schema.Json | undefined;
        readonly warning?: string | undefined;
    };
    readonly awaits?: string;
}
export interface Question extends Omit<EventOf<"Asked">, "kind"> {
    readonly kind: "approval" | "browser" | "question";
    readonly state: "open" | EventOf<"Closed">["state"];
}
export interface Note extends Placed {
    readonly kind: "note";
    readonly message: EventOf<"Message">;
}
export type Part = Text | Call | Note;
export interface Exchange {
    readonly id: string;
    readonly answerId: string;
    readonly message: EventOf<"Message">;
    readonly parts: Map<string, Part>;
    end: EventOf<"Ended"> | undefined;
}
export const questionTool = "toolscope_question";
export const callsOf: ({ parts }: Exchange) => ReadonlyArray<Call>;
export const hasFailed: (exchange: Exchange | undefined) => boolean;
export class Exchanges {
    readonly all: Array<Exchange>;
    readonly keys: Set<string>;
    readonly open: Map<string, Question>;
    cursor: number;
    ended: EventOf<"Ended"> | undefined;
    private readonly awaited;
    private readonly unshown;
    private step;
    private writing;
    get last(): Exchange | undefined;
    get running(): number;
    add(events: Iterable<ChatEvent>): this;
    private begin;
    private forget;
    private awaiting;
    private settle;
    private review;
    private apply;
    private enter;
    private drop;
    private find;
    private update;
    private close;
    private show;
}
export {};
}
declare module "released:@toolscope/agent/internal/provider/readCalls" {
import { ExactJson } from "released:@toolscope/core";
import type { BrokenArguments } from "released:@toolscope/agent/internal/options/agent";
type Json = ExactJson.Value;
export interface Received {
    readonly id: string;
    readonly name: string;
    readonly params: Json;
}
export type Repair = ((broken: BrokenArguments) => unknown) | undefined;
export const readCalls: (received: ReadonlyArray<Received>, taken: Iterable<string>, repair: Repair) => ReadonlyArray<Received | undefined>;
export const freeId: (given: string, taken: Set<string>) => string;
export const faultOf: (text: string) => string | undefined;
export const isCutOff: (text: string) => boolean;
export const asObject: (params: Json) => Json;
export {};
}
