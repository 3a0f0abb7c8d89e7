// entries: @toolscope/agent/Agent @toolscope/agent/AiTools @toolscope/agent/End @toolscope/agent/Event @toolscope/agent/ScriptedModel @toolscope/agent/StrictSchema @toolscope/agent
declare module "released:@toolscope/agent/Agent" {
import { type Budget, type Log, type Plan, type PlanError, Session, type SessionError, type Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type * as Duration from "effect/Duration";
import * as Stream from "effect/Stream";
import type { End } from "released:@toolscope/agent/End";
import type { Event } from "released:@toolscope/agent/Event";
import type { AnyToolkit, AiTool, LanguageModel, Prompt, Toolkit } from "released:@toolscope/agent/internal/ai";
import type { BrokenArguments } from "released:@toolscope/agent/internal/received";
export type { Event } from "released:@toolscope/agent/Event";
export type { BrokenArguments } from "released:@toolscope/agent/internal/received";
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
    readonly prompt?: Prompt.RawInput;
    readonly chat?: boolean;
    readonly tools: T;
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
    readonly shorten?: (history: Prompt.Prompt) => Prompt.Prompt;
    readonly maxTurns?: number;
    readonly session?: Session.Session | Session.Options;
    readonly fanout?: Session.FanoutOptions;
    readonly model?: {
        readonly ceiling?: Budget.Amounts;
        readonly charge?: (usage: {
            readonly inputTokens: number;
            readonly outputTokens: number;
        }) => Budget.Amounts;
        readonly timeout?: Duration.Input;
        readonly retries?: number;
        readonly limit?: (model: Tool.Any) => Tool.Any;
    };
}
export type RunError = PlanError.PlanError | SessionError.SessionError;
export const run: <T extends Tools>(options: Options<T>) => Effect.Effect<End, RunError, Services<T> | LanguageModel.LanguageModel>;
export interface SendOptions {
    readonly stop?: boolean;
    readonly key?: string;
}
export const send: (log: Log.Log, id: string, message: Tool.ModelOutput, options?: SendOptions) => Effect.Effect<number, Log.LogError>;
export const stream: <T extends Tools>(options: Options<T>) => Stream.Stream<Event, RunError, Services<T> | LanguageModel.LanguageModel>;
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
declare module "released:@toolscope/agent/End" {
import type { Budget, CallError, Quarantine, Question, Report } from "released:@toolscope/core";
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
}> {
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
    readonly question: Pick<Question.Question, "id" | "kind" | "prompt" | "params">;
}) | {
    readonly _tag: "Settled";
    readonly id: string;
    readonly call: Report.CallReport;
} | {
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
import { type Tool } from "released:@toolscope/core";
export interface StrictSchema {
    readonly plan: object;
    readonly parameters: (tool: string) => object | undefined;
    readonly readPlan: (json: unknown) => unknown;
    readonly readParameters: (tool: string, json: unknown) => unknown;
}
export const make: (tools: ReadonlyArray<Tool.Any>) => StrictSchema;
}
declare module "released:@toolscope/agent" {
export * as Agent from "released:@toolscope/agent/Agent";
export * as AiTools from "released:@toolscope/agent/AiTools";
export * as End from "released:@toolscope/agent/End";
export * as ScriptedModel from "released:@toolscope/agent/ScriptedModel";
export * as StrictSchema from "released:@toolscope/agent/StrictSchema";
}
declare module "released:@toolscope/agent/internal/ai" {
import { Contract, Tool } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as AiError from "effect/ai/AiError";
import * as LanguageModel from "effect/ai/LanguageModel";
import * as Prompt from "effect/ai/Prompt";
import * as Response from "effect/ai/Response";
import * as AiTool from "effect/ai/Tool";
import * as Toolkit from "effect/ai/Toolkit";
export * from "released:@toolscope/agent/internal/answer";
export { AiError, LanguageModel, Prompt, AiTool, Toolkit };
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
declare module "released:@toolscope/agent/internal/received" {
import type { Json } from "effect/Schema";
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
}>;
export type ModelCall = typeof ModelCall.Type;
const Usage: Schema.Struct<{
    readonly inputTokens: Schema.Number;
    readonly outputTokens: Schema.Number;
}>;
export type Usage = typeof Usage.Type;
export const Answer: Schema.Struct<{
    readonly text: Schema.String;
    readonly calls: Schema.$Array<Schema.Struct<{
        readonly id: Schema.String;
        readonly name: Schema.String;
        readonly params: Schema.Codec<Schema.Json, Schema.Json, never, never>;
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
    }>;
    readonly isMeasured: Schema.Boolean;
    readonly messages: Schema.Codec<Prompt.Prompt, Prompt.PromptEncoded, never, never>;
}>;
export type Answer = typeof Answer.Type;
export type OnText = (_tag: "Text" | "Reasoning", delta: string) => void;
export const ask: (history: Prompt.Prompt, prompt: Prompt.Prompt, toolkit: Toolkit.WithHandler<AiTools>, repair: Repair, onText: OnText) => Effect.Effect<Answer, AiError.AiError, LanguageModel.LanguageModel>;
export const maxDepth = 100;
export const isComplete: ({ finish }: Answer) => boolean;
export const isRetryable: (error: unknown) => boolean;
export const retryAfter: (error: unknown, now: number) => number;
export {};
}
