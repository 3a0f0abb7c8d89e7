// entries: @toolscope/agent/Agent @toolscope/agent/AgentError @toolscope/agent/AiSdkModel @toolscope/agent/AiTools @toolscope/agent/Chat @toolscope/agent/ChatRoutes @toolscope/agent/End @toolscope/agent/Event @toolscope/agent/Provider @toolscope/agent/ScriptedModel @toolscope/agent/StrictSchema @toolscope/agent
declare module "released:@toolscope/agent/Agent" {
import { type Budget, Log, Session, type Tool } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type { ExecutionPlan } from "effect/ExecutionPlan";
import type * as Layer from "effect/Layer";
import type * as Stream from "effect/Stream";
import type * as Types from "effect/Types";
import type { End, WithValue } from "released:@toolscope/agent/End";
import type { Event, OfCall } from "released:@toolscope/agent/Event";
import type { AiError, AnyToolkit, LanguageModel } from "released:@toolscope/agent/internal/effectAi";
import * as Legacy from "released:@toolscope/agent/internal/legacy/resume";
import type { Failure, Output } from "released:@toolscope/agent/internal/loop/failure";
import type { NoAnswer } from "released:@toolscope/agent/internal/loop/noAnswer";
import { type LimitExceeded } from "released:@toolscope/agent/internal/loop/withLimits";
import type { LimitOptions, Untyped, UntypedError, WithQuota } from "released:@toolscope/agent/internal/limits/options";
import { type Quota } from "released:@toolscope/agent/internal/limits/quota";
import type { AnyTools, AsToolOptions, LoaderOptions, Options, RunError, SendOptions, Services, Shorten, SummarizeOptions, ToolList } from "released:@toolscope/agent/internal/options/agent";
import type { MakeOptions, Price } from "released:@toolscope/agent/internal/options/make";
export type { Event } from "released:@toolscope/agent/Event";
export type { AnyTools, AsToolOptions, BrokenArguments, Call, LoaderOptions, Options, RunError, SendOptions, Services, Shorten, SummarizeOptions, ToolList, Tools } from "released:@toolscope/agent/internal/options/agent";
export type { LimitOptions } from "released:@toolscope/agent/internal/limits/options";
export type { Quota } from "released:@toolscope/agent/internal/limits/quota";
export { LimitExceeded } from "released:@toolscope/agent/internal/loop/withLimits";
export type { NextTurn, SoFar } from "released:@toolscope/agent/internal/options/beforeTurn";
export type { MakeOptions, Price } from "released:@toolscope/agent/internal/options/make";
export { Failure, type Invalid, type LooseEnd, type Output, type Reason } from "released:@toolscope/agent/internal/loop/failure";
export { type Draft, type PartialOutput, withPartial } from "released:@toolscope/agent/internal/drafts/withPartial";
export { NoAnswer } from "released:@toolscope/agent/internal/loop/noAnswer";
export interface Agent<out Name extends string, in I, out A, out R> extends Tool.Tool<Name, I, A, NoAnswer, R> {
    readonly run: (input: I) => Effect.Effect<A, Failure, R>;
    readonly stream: (input: I) => Stream.Stream<Event | Output<A>, Failure, R>;
}
export interface OnlyAsTool<out Name extends string, in I, out A, out R> extends Agent<Name, I, A, R> {
    readonly run: never;
    readonly stream: never;
}
export const make: {
    <const Name extends string, T extends ToolList | AnyToolkit<any> = readonly [
    ], I = string, A = string, R = LanguageModel.LanguageModel, RRule = never, RInstructions = never>(name: Name, options: MakeOptions<T, I, A, R, RRule, RInstructions> & {
        readonly timeout?: never;
        readonly totalTimeout?: never;
    }): Agent<Name, Types.NoInfer<I>, Types.NoInfer<A>, Services<T> | Types.NoInfer<R | RRule | RInstructions>>;
    <const Name extends string, T extends ToolList | AnyToolkit<any> = readonly [
    ], I = string, A = string, R = LanguageModel.LanguageModel, RRule = never, RInstructions = never>(name: Name, options: MakeOptions<T, I, A, R, RRule, RInstructions> & ({
        readonly timeout: Duration.Input;
    } | {
        readonly totalTimeout: Duration.Input;
    })): OnlyAsTool<Name, Types.NoInfer<I>, Types.NoInfer<A>, Services<T> | Types.NoInfer<R | RRule | RInstructions>>;
    <const Name extends string, T extends ToolList | AnyToolkit<any> = readonly [
    ], I = string, A = string, R = LanguageModel.LanguageModel, RRule = never, RInstructions = never>(name: Name, options?: MakeOptions<T, I, A, R, RRule, RInstructions>): Agent<Name, Types.NoInfer<I>, Types.NoInfer<A>, Services<T> | Types.NoInfer<R | RRule | RInstructions>>;
};
export const fallback: <Provides, Input, E, R>(plan: ExecutionPlan<{
    provides: Provides;
    input: Input;
    error: E;
    requirements: R;
}> & ([
    LanguageModel.LanguageModel,
    AiError.AiError
] extends [
    Provides,
    Input
] ? unknown : "each step must provide a LanguageModel, and accept an AiError")) => Layer.Layer<LanguageModel.LanguageModel, E, R>;
export const withLimits: {
    <REvent = never, Spent = UntypedError>(options: LimitOptions<REvent> & Untyped): <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | Spent, R | REvent>;
    <A, E, R, REvent = never, Spent = UntypedError>(effect: Effect.Effect<A, E, R>, options: LimitOptions<REvent> & Untyped): Effect.Effect<A, E | Spent, R | REvent>;
    <REvent = never>(options: LimitOptions<REvent> & WithQuota): <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | LimitExceeded | Log.LogError, R | REvent | Log.Current>;
    <A, E, R, REvent = never>(effect: Effect.Effect<A, E, R>, options: LimitOptions<REvent> & WithQuota): Effect.Effect<A, E | LimitExceeded | Log.LogError, R | REvent | Log.Current>;
    <REvent = never>(options: LimitOptions<REvent> & {
        readonly budget?: undefined;
    }): <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R | REvent>;
    <REvent = never>(options: LimitOptions<REvent>): <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | LimitExceeded, R | REvent>;
    <A, E, R, REvent = never>(effect: Effect.Effect<A, E, R>, options: LimitOptions<REvent> & {
        readonly budget?: undefined;
    }): Effect.Effect<A, E, R | REvent>;
    <A, E, R, REvent = never>(effect: Effect.Effect<A, E, R>, options: LimitOptions<REvent>): Effect.Effect<A, E | LimitExceeded, R | REvent>;
};
export const quotaUsage: (quota: Quota) => Effect.Effect<Budget.Usage, Log.LogError, Log.Current>;
export const priced: <A, E, R>(model: Layer.Layer<A, E, R>, price: Price) => Layer.Layer<A, E, R>;
export const summarize: (options?: SummarizeOptions) => Shorten;
export const loader: <const Name extends string, T extends ToolList, P = Record<string, never>, R = never>(name: Name, options: LoaderOptions<T, P, R>) => Tool.Tool<Name, P, {
    readonly loaded: ReadonlyArray<string>;
}, never, Services<T> | R>;
export const run: <T extends AnyTools, A = never, RRule = never>(options: Options<T, A, RRule> & {
    readonly instructions?: string | undefined;
}) => Effect.Effect<WithValue<A>, RunError, Services<T> | Types.NoInfer<RRule> | LanguageModel.LanguageModel>;
export const asTool: <const Name extends string, T extends ToolList, R = LanguageModel.LanguageModel, A = never, RRule = never>(name: Name, options: AsToolOptions<T, R, A, RRule>) => Tool.Tool<Name, {
    readonly task: string;
}, [
    A
] extends [
    never
] ? string : A, NoAnswer, Services<T> | R | Types.NoInfer<RRule>>;
export const send: (log: Log.Log, id: string, message: Tool.ModelOutput, options?: SendOptions) => Effect.Effect<number, Log.LogError>;
export const stream: <T extends AnyTools, RRule = never>(options: Options<T, unknown, RRule> & {
    readonly instructions?: string | undefined;
}) => Stream.Stream<Event, RunError, Services<T> | Types.NoInfer<RRule> | LanguageModel.LanguageModel>;
export interface ResumeOptions<T extends AnyTools> extends Omit<Options<T>, "prompt" | "chat">, Legacy.Replies {
}
export type ResumeError = Legacy.ResumeError;
export const resume: <T extends AnyTools>(state: unknown, options: ResumeOptions<T>) => Effect.Effect<End, ResumeError, Services<T> | LanguageModel.LanguageModel>;
export const resumeStream: <T extends AnyTools>(state: unknown, options: ResumeOptions<T>) => Stream.Stream<Event, ResumeError, Services<T> | LanguageModel.LanguageModel>;
export const closeDoubt: (session: Session.Session, key: string, as: "happened" | "notHappened") => Effect.Effect<boolean>;
export const stopCall: (call: OfCall | {
    readonly id: string;
    readonly name: string;
}, reason?: string) => Effect.Effect<boolean>;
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
export const layer: (model: Model | ReadonlyArray<Model>, options?: Options) => Layer.Layer<LanguageModel.LanguageModel>;
}
declare module "released:@toolscope/agent/AiTools" {
import type { Contract as CoreContract, Tool } from "released:@toolscope/core";
import type * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type * as Schema from "effect/Schema";
import type * as Stream from "effect/Stream";
import { BudgetError, type RunCallsOptions } from "released:@toolscope/agent/internal/ownLoop/loopOptions";
import * as Ai from "released:@toolscope/agent/internal/provider/ai";
export const Contract: Context.Reference<CoreContract.Contract | undefined>;
export { BudgetError, type RunCallsOptions };
export type AroundLoop<E, R> = <Self extends Effect.Effect<any, any, any> | Stream.Stream<any, any, any>>(loop: Self) => [
    Self
] extends [
    Effect.Effect<infer A, infer OwnE, infer OwnR>
] ? Effect.Effect<A, OwnE | E, OwnR | R | Ai.LanguageModel.LanguageModel> : [
    Self
] extends [
    Stream.Stream<infer A, infer OwnE, infer OwnR>
] ? Stream.Stream<A, OwnE | E, OwnR | R | Ai.LanguageModel.LanguageModel> : never;
export const runCalls: {
    <RPlan = never, RReport = never>(options?: RunCallsOptions<RPlan, RReport> & {
        readonly budget?: undefined;
    }): AroundLoop<never, RPlan | RReport>;
    <RPlan = never, RReport = never>(options: RunCallsOptions<RPlan, RReport>): AroundLoop<BudgetError, RPlan | RReport>;
};
export const guarded: <All extends Ai.AiTools>(toolkit: Ai.Toolkit.Toolkit<All>) => <A, E, R>(handlers: Layer.Layer<A, E, R>) => Layer.Layer<A, E, R>;
export const conversation: (name: string, options?: {
    readonly holdRepeats?: boolean | "ask" | "message";
    readonly messageId?: string | undefined;
    readonly rememberStops?: boolean | undefined;
}) => (<Self extends Effect.Effect<any, any, any> | Stream.Stream<any, any, any>>(answer: Self) => Self);
export type FromToolkit<All extends Ai.AiTools> = {
    readonly [Name in keyof All & string]: Tool.Tool<Name, Ai.AiTool.Parameters<All[Name]>, Ai.AiTool.Success<All[Name]>, Ai.AiTool.Failure<All[Name]> | Ai.AiError.AiError, Ai.AiTool.HandlerServices<All[Name]>>;
};
export const fromToolkit: {
    <All extends Ai.AiTools>(toolkit: Ai.Toolkit.Toolkit<All>): Effect.Effect<FromToolkit<All>, never, Ai.AiTool.HandlersFor<All>>;
    <All extends Ai.AiTools>(toolkit: Ai.Toolkit.WithHandler<All>): Effect.Effect<FromToolkit<All>>;
};
export type ToToolkit<T extends Tool.Any, Mode extends Ai.AiTool.FailureMode = "return"> = {
    readonly [One in T as One["name"]]: Ai.AiTool.Tool<One["name"], {
        readonly parameters: Schema.Codec<One extends Tool.Tool<any, infer I, any, any, any> ? I : any, any>;
        readonly success: Schema.Codec<One extends Tool.Tool<any, any, infer A, any, any> ? A : any, any>;
        readonly failure: Schema.Codec<One extends Tool.Tool<any, any, any, infer E, any> ? E : any, any>;
        readonly failureMode: Mode;
    }>;
};
export const toToolkit: <T extends Tool.Any, Mode extends Ai.AiTool.FailureMode = "return">(tools: ReadonlyArray<T>, options?: {
    readonly failureMode?: Mode;
}) => {
    readonly toolkit: Ai.Toolkit.Toolkit<ToToolkit<T, Mode>>;
    readonly layer: Layer.Layer<Ai.AiTool.Handler<T["name"]> | Ai.AiTool.HandlersFor<ToToolkit<T, Mode>>, never, T extends Tool.Tool<any, any, any, any, infer R> ? R : never>;
};
}
declare module "released:@toolscope/agent/Chat" {
import type { Log } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type * as Scope from "effect/Scope";
import type * as Types from "effect/Types";
import type * as Agent from "released:@toolscope/agent/Agent";
import type { LanguageModel } from "released:@toolscope/agent/internal/effectAi";
import type { Current, Options, WithServices } from "released:@toolscope/agent/internal/options/chat";
import type { Host, Store } from "released:@toolscope/agent/internal/options/host";
import type { Health } from "released:@toolscope/agent/internal/service/host/figures";
import type { Service } from "released:@toolscope/agent/internal/service/methods";
export { ChatEvent as Event } from "released:@toolscope/agent/internal/service/events/chatEvent";
export type { Current, Options, WithServices } from "released:@toolscope/agent/internal/options/chat";
export type { Host, Requests, Store } from "released:@toolscope/agent/internal/options/host";
export type { Health } from "released:@toolscope/agent/internal/service/host/figures";
export type { Allowance, Listed, Service } from "released:@toolscope/agent/internal/service/methods";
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
    ], RRule = never>(options: Options<T, E, R, B, RRule> & WithServices<S, RS>): Effect.Effect<Required<Service>, E | Agent.RunError | Log.LogError, R | RS | Exclude<Agent.Services<T> | Agent.Services<B> | Types.NoInfer<RRule> | LanguageModel.LanguageModel, S> | Scope.Scope>;
    <T extends Agent.AnyTools, E = never, R = never, B extends Agent.ToolList = readonly [
    ], RRule = never>(options: Options<T, E, R, B, RRule>): Effect.Effect<Required<Service>, E | Agent.RunError | Log.LogError, R | Agent.Services<T> | Agent.Services<B> | Types.NoInfer<RRule> | LanguageModel.LanguageModel | Scope.Scope>;
};
export const layer: {
    <T extends Agent.AnyTools, S, RS, E = never, R = never, B extends Agent.ToolList = readonly [
    ], RRule = never>(options: Options<T, E, R, B, RRule> & WithServices<S, RS>): Layer.Layer<Chat, E | Agent.RunError | Log.LogError, Exclude<R | RS | Exclude<Agent.Services<T> | Agent.Services<B> | Types.NoInfer<RRule> | LanguageModel.LanguageModel, S>, Scope.Scope>>;
    <T extends Agent.AnyTools, E = never, R = never, B extends Agent.ToolList = readonly [
    ], RRule = never>(options: Options<T, E, R, B, RRule>): Layer.Layer<Chat, E | Agent.RunError | Log.LogError, Exclude<R | Agent.Services<T> | Agent.Services<B> | Types.NoInfer<RRule> | LanguageModel.LanguageModel, Scope.Scope>>;
};
export const stopCall: (...request: Parameters<Required<Service>["stopCall"]>) => Effect.Effect<boolean, Log.LogError, Chat>;
export const health: Effect.Effect<Health, never, Chat>;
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
interface AfterMisfit {
    readonly misfit?: string;
}
const BudgetExceeded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "BudgetExceeded";
} & import("effect/Pipeable").Pipeable;
export class BudgetExceeded extends BudgetExceeded_base<Common & AfterMisfit & {
    readonly why: string;
    readonly quota?: string;
}> {
}
const TurnsExceeded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "TurnsExceeded";
} & import("effect/Pipeable").Pipeable;
export class TurnsExceeded extends TurnsExceeded_base<Common & AfterMisfit & {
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
    readonly shown?: Schema.Json;
    readonly replaces?: number;
    readonly regenerated?: true;
    readonly call?: {
        readonly id: string;
        readonly tool: string;
        readonly outcome: string;
        readonly change?: "mayHaveHappened" | "happened";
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
export interface ByPlaceOptions {
    readonly stubborn?: "repeat" | "reword" | ((failed: {
        readonly call: string;
        readonly params: unknown;
    }) => unknown) | undefined;
}
export const byPlace: (script: Script, { stubborn }?: ByPlaceOptions) => Layer.Layer<LanguageModel.LanguageModel>;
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
declare module "released:@toolscope/agent/internal/shared/chats" {
export { inNativeForm, inputOfWait, isClaude, noAsyncTools, textOfWait } from "released:@toolscope/agent/internal/aiSdk/asyncTools";
export { asJson } from "released:@toolscope/agent/internal/aiSdk/carried";
export { promptOf } from "released:@toolscope/agent/internal/aiSdk/imported";
export { ofTools } from "released:@toolscope/agent/internal/aiSdk/languageModel";
export { messagesOf } from "released:@toolscope/agent/internal/aiSdk/request";
export type { Given as ModelPart } from "released:@toolscope/agent/internal/aiSdk/response";
export { forPackage, relaysKey } from "released:@toolscope/agent/internal/aiSdk/forPackage";
export { sentUsageAfter } from "released:@toolscope/agent/internal/aiSdk/sentUsage";
export type { Prompt } from "released:@toolscope/agent/internal/effectAi";
export { Choosing, type Listed as ListedPrice } from "released:@toolscope/agent/internal/model/chosenModel";
export { Asking, MakeSteps, MarkedTools, type Page, Scene, type Steps } from "released:@toolscope/agent/internal/model/steps";
export type { Answer, Result } from "released:@toolscope/agent/internal/provider/ai";
export { stopName, waitName } from "released:@toolscope/agent/internal/provider/names";
export type { Chunk } from "released:@toolscope/agent/internal/provider/passed";
export { browserTool } from "released:@toolscope/agent/internal/routes/browser";
export { OnPost } from "released:@toolscope/agent/internal/routes/http";
export { type Answered, sendAndWait } from "released:@toolscope/agent/internal/routes/sendAndWait";
export { importChat, readMessages } from "released:@toolscope/agent/internal/routes/transfer";
export { hasCaveat } from "released:@toolscope/agent/internal/service/events/transcript";
export { defaultDrain, lifecycleOf } from "released:@toolscope/agent/internal/service/lifecycle";
export { quotaUsageIn } from "released:@toolscope/agent/internal/service/quota";
export { OnFailure } from "released:@toolscope/agent/internal/service/setbacks";
export { Application } from "released:@toolscope/agent/internal/service/user";
export { policyName } from "released:@toolscope/agent/internal/tools/agentTools";
export { CallIds } from "released:@toolscope/agent/internal/tools/toolkit";
export { outputLimitOf } from "released:@toolscope/agent/internal/aiSdk/outputLimit";
}
declare module "released:@toolscope/agent/internal/shared/script" {
import type { Harness } from "released:@toolscope/core/internal/shared/sweep";
interface Call {
    readonly call: string;
    readonly params: unknown;
}
type Made = Call & {
    readonly id: string;
};
export type Said = {
    readonly calls: ReadonlyArray<Made>;
} | {
    readonly failed: ReadonlyArray<string>;
};
export type Stubborn = "repeat" | "reword" | ((failed: Call) => unknown) | undefined;
interface Next {
    readonly number: number;
    readonly place: number;
    readonly repeats: ReadonlyArray<Call>;
}
export const nextIn: (conversation: ReadonlyArray<Said>, stubborn: Stubborn) => Next;
export const turnAt: <Turn>(script: ReadonlyArray<Turn>, place: number, harness: Harness | undefined) => Turn;
export const checkScript: (where: string, script: unknown, stubborn: unknown) => void;
export {};
}
declare module "released:@toolscope/agent/internal/effectAi" {
import * as AiError from "effect/ai/AiError";
import * as LanguageModel from "effect/ai/LanguageModel";
import * as Model from "effect/ai/Model";
import { toCodecOpenAI } from "effect/ai/OpenAiStructuredOutput";
import * as Prompt from "effect/ai/Prompt";
import * as Response from "effect/ai/Response";
import * as AiTool from "effect/ai/Tool";
import * as Toolkit from "effect/ai/Toolkit";
import * as Context from "effect/Context";
export { AiError, AiTool, LanguageModel, Model, Prompt, Response, toCodecOpenAI, Toolkit };
export type AiTools = Record<string, AiTool.Any>;
export type AnyToolkit<Tools extends AiTools> = Toolkit.Toolkit<Tools> | Toolkit.WithHandler<Tools>;
export const DeferLoading: Context.Reference<boolean>;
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
declare module "released:@toolscope/agent/internal/loop/failure" {
import type { Report } from "released:@toolscope/core";
import type * as End from "released:@toolscope/agent/End";
import type * as Event from "released:@toolscope/agent/Event";
import type { RunError } from "released:@toolscope/agent/internal/options/agent";
export interface LooseEnd extends Report.EffectReport {
    readonly tool: string;
    readonly call: string;
}
export interface Output<out A> extends Event.Common, End.Common {
    readonly _tag: "Output";
    readonly output: A;
    readonly looseEnds: ReadonlyArray<LooseEnd>;
}
export interface Invalid extends End.Common {
    readonly _tag: "Invalid";
    readonly error: RunError;
}
type Unanswered = Exclude<End.End, End.Answered> | Invalid;
export type Reason = Unanswered & {
    readonly looseEnds: ReadonlyArray<LooseEnd>;
};
const Failure_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "AgentFailure";
} & Readonly<A>;
export class Failure extends Failure_base<{
    readonly agent: string;
    readonly reason: Reason;
}> {
    get message(): string;
}
export const listLooseEnds: ({ reports }: End.Common) => ReadonlyArray<LooseEnd>;
export const failureOf: (agent: string, end: Unanswered) => Failure;
export const whyOf: (end: Unanswered) => string;
export {};
}
declare module "released:@toolscope/agent/internal/loop/noAnswer" {
import * as Schema from "effect/Schema";
const NoAnswer_base: Schema.Class<NoAnswer, Schema.TaggedStruct<"NoAnswer", {
    readonly end: Schema.String;
    readonly message: Schema.String;
    readonly written: Schema.optionalKey<Schema.String>;
}>, import("effect/Cause").YieldableError>;
export class NoAnswer extends NoAnswer_base {
}
export {};
}
declare module "released:@toolscope/agent/internal/loop/withLimits" {
import { type Budget, Log } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import { type LimitOptions, type WithQuota } from "released:@toolscope/agent/internal/limits/options";
import { type Quotas } from "released:@toolscope/agent/internal/limits/quota";
import type { LooseEnd } from "released:@toolscope/agent/internal/loop/failure";
const LimitExceeded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "AgentLimitExceeded";
} & Readonly<A>;
export class LimitExceeded extends LimitExceeded_base<{
    readonly unit: string;
    readonly limit: number;
    readonly spent: Budget.Amounts;
    readonly quota?: string;
    readonly used?: number;
    readonly reserved?: number;
    readonly needed?: number;
    readonly looseEnds: ReadonlyArray<LooseEnd & {
        readonly job: string | undefined;
    }>;
}> {
    get message(): string;
}
export const inChatLine: <A, E, R>(run: Effect.Effect<A, E, R>, log: Log.Log, given: Quotas) => Effect.Effect<A, E | Log.LogError, R>;
export const withLimits: <A, E, R>(effect: Effect.Effect<A, E, R>, options: LimitOptions<R> & Partial<WithQuota>) => Effect.Effect<A, E | LimitExceeded | Log.LogError, R>;
export {};
}
declare module "released:@toolscope/agent/internal/limits/options" {
import type { Budget } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import type * as Effect from "effect/Effect";
import type { Event } from "released:@toolscope/agent/Event";
import { type Quotas } from "released:@toolscope/agent/internal/limits/quota";
export interface LimitOptions<R = never> {
    readonly budget?: {
        readonly costs: Budget.Amounts;
    } | undefined;
    readonly modelConcurrency?: number | undefined;
    readonly drain?: Duration.Input | undefined;
    readonly onEvent?: ((event: Event, at: {
        readonly agent: string;
        readonly depth: number;
        readonly job: string | undefined;
        readonly spent: Budget.Amounts;
    }) => Effect.Effect<unknown, never, R> | PromiseLike<unknown> | void) | undefined;
}
export interface WithQuota {
    readonly quota: Quotas;
}
export interface Untyped {
    readonly quota: never;
}
export type UntypedError = any;
export const findMistake: (options: LimitOptions<unknown> & Partial<WithQuota>) => string | undefined;
}
declare module "released:@toolscope/agent/internal/limits/quota" {
import type { Budget, Log } from "released:@toolscope/core";
import { type QuotaRows } from "released:@toolscope/core/internal/shared/quotas";
import * as Effect from "effect/Effect";
import type { Quota } from "released:@toolscope/agent/internal/options/quota";
export type { Quota, Quotas } from "released:@toolscope/agent/internal/options/quota";
export const findTwice: (quotas: ReadonlyArray<Quota>) => string | undefined;
export const findQuotaMistake: (given: unknown) => string | undefined;
export const findLogMistake: (log: Log.Log | undefined) => string | undefined;
export const rowsIn: (log: Log.Log) => QuotaRows;
export const tidy: (amount: number) => number;
export const readUsage: (log: Log.Log, quota: Quota) => Effect.Effect<Budget.Usage, Log.LogError, never>;
}
declare module "released:@toolscope/agent/internal/options/agent" {
import { type Budget, type Plan, type PlanError, Session, type SessionError, type Tool } from "released:@toolscope/core";
import type * as Authorize from "released:@toolscope/core/Authorize";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Layer from "effect/Layer";
import type * as Schema from "effect/Schema";
import type { AiError, AiTool, AnyToolkit, LanguageModel, Prompt, Toolkit } from "released:@toolscope/agent/internal/effectAi";
import type { NextTurn, SoFar } from "released:@toolscope/agent/internal/options/beforeTurn";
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
export interface Options<T extends AnyTools, A = never, RRule = never> {
    readonly name?: string;
    readonly prompt?: Prompt.RawInput;
    readonly chat?: boolean;
    readonly steerable?: boolean;
    readonly tools: T;
    readonly code?: (tools: ReadonlyArray<Tool.Any>) => Tool.Any;
    readonly plan?: (calls: ReadonlyArray<Call<Services<T>>>) => Plan.Plan<unknown, unknown, Services<T>>;
    readonly declares?: {
        readonly plans?: boolean;
        readonly policies?: boolean;
        readonly fullSchema?: boolean;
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
    readonly asyncAfter?: Duration.Input | undefined;
    readonly holdRepeats?: boolean | "ask" | "message";
    beforeTurn?(soFar: SoFar<NoInfer<T>>): NextTurn<NoInfer<A>> | undefined;
    readonly maxTurns?: number;
    readonly maxEqualTurns?: number;
    readonly maxDepth?: number;
    readonly closingAnswer?: boolean;
    readonly output?: Schema.Codec<A, any>;
    readonly outputRetries?: number;
    readonly strictOutput?: boolean;
    readonly requireFiles?: boolean;
    readonly session?: Session.Session | Session.Options;
    readonly authorize?: Authorize.Rule<RRule, Prompt.Message>;
    readonly fanout?: Session.FanoutOptions;
    readonly model?: {
        readonly ceiling?: Budget.Amounts;
        readonly charge?: (usage: {
            readonly inputTokens: number;
            readonly outputTokens: number;
            readonly cacheReadTokens?: number;
            readonly cacheWriteTokens?: number;
            readonly reportedCost?: number;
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
export interface AsToolOptions<T extends ToolList, R, A = never, RRule = never> extends Omit<Options<T, A, RRule>, "name" | "prompt" | "chat" | "session"> {
    readonly description?: string;
    readonly instructions?: string;
    readonly session?: Session.Options;
    readonly languageModel?: Layer.Layer<LanguageModel.LanguageModel, unknown, R>;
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
declare module "released:@toolscope/agent/internal/options/make" {
import type { Tool } from "released:@toolscope/core";
import type * as Effect from "effect/Effect";
import type * as Schema from "effect/Schema";
import type { AnyToolkit } from "released:@toolscope/agent/internal/effectAi";
import type { AsToolOptions, Options, ToolList } from "released:@toolscope/agent/internal/options/agent";
export interface MakeOptions<T extends ToolList | AnyToolkit<any>, I, A, R, RRule = never, RInstructions = never> extends Omit<AsToolOptions<ToolList, R, A, RRule>, "approval" | "beforeTurn" | "instructions" | "plan" | "tools">, Pick<Options<T, A>, "beforeTurn" | "plan"> {
    readonly tools?: T;
    readonly instructions?: string | Effect.Effect<string, unknown, RInstructions> | ((input: NoInfer<I>) => string | Effect.Effect<string, unknown, RInstructions>);
    readonly input?: Schema.Codec<I, any>;
    readonly approval?: Tool.Approval<NoInfer<I>>;
}
export type Price = Pick<NonNullable<Options<ToolList>["model"]>, "ceiling" | "charge">;
}
declare module "released:@toolscope/agent/internal/options/beforeTurn" {
import type { Tool } from "released:@toolscope/core";
import type * as Layer from "effect/Layer";
import type { LanguageModel, Prompt } from "released:@toolscope/agent/internal/effectAi";
type ValueOf<One> = One extends Tool.Tool<any, any, infer A, any, any> ? A : unknown;
type ValuesOf<T> = T extends ReadonlyArray<infer One extends Tool.Base> ? {
    readonly [Each in One as Each["name"]]?: ValueOf<Each>;
} : {
    readonly [tool: string]: unknown;
};
export interface SoFar<T> {
    readonly turn: number;
    readonly history: Prompt.Prompt;
    readonly values: ValuesOf<T>;
    readonly errors: {
        readonly [Name in keyof ValuesOf<T>]?: unknown;
    };
}
export interface NextTurn<A> {
    readonly stop?: string | undefined;
    readonly output?: ([
        A
    ] extends [
        never
    ] ? string : A) | undefined;
    readonly toolChoice?: LanguageModel.ToolChoice<string> | undefined;
    readonly languageModel?: Layer.Layer<LanguageModel.LanguageModel> | undefined;
}
export {};
}
declare module "released:@toolscope/agent/internal/drafts/withPartial" {
import type * as Equal from "effect/Equal";
import * as Schema from "effect/Schema";
import * as Stream from "effect/Stream";
import type { Common } from "released:@toolscope/agent/Event";
type Indivisible = string | number | bigint | boolean | Date | URL | Uint8Array | Equal.Equal | ((...all: never) => unknown);
export type Draft<A> = A extends Indivisible ? A : A extends ReadonlyArray<infer Item> ? ReadonlyArray<Draft<Item>> : A extends object ? {
    readonly [K in keyof A]?: Draft<A[K]>;
} : A;
export interface PartialOutput<A> extends Common {
    readonly _tag: "PartialOutput";
    readonly output: Draft<A>;
}
export const withPartial: <A>(output: Schema.Codec<A, any>) => (<Event extends Common & {
    readonly _tag: string;
}, E, R>(events: Stream.Stream<Event, E, R>) => Stream.Stream<Event | PartialOutput<A>, E, R>);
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
declare module "released:@toolscope/agent/internal/ownLoop/loopOptions" {
import type { Budget, Plan, Report } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import type * as Effect from "effect/Effect";
import type { Call } from "released:@toolscope/agent/internal/options/agent";
export interface RunCallsOptions<RPlan = never, RReport = never> {
    readonly plan?: (calls: ReadonlyArray<Call<never>>) => Plan.Plan<unknown, unknown, RPlan>;
    readonly onReport?: (report: Report.Report) => Effect.Effect<void, never, RReport>;
    readonly budget?: Budget.Budget | undefined;
    readonly timeout?: Duration.Input | undefined;
    readonly drain?: Duration.Input | undefined;
    readonly undo?: Duration.Input | undefined;
    readonly early?: boolean | undefined;
}
const BudgetError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "BudgetError";
} & Readonly<A>;
export class BudgetError extends BudgetError_base<{
    readonly message: string;
}> {
}
type Settings = {
    readonly [Name in "timeout" | "drain" | "undo"]?: Duration.Input;
};
export const withoutUndefined: <T extends object>(options: T) => T;
export const settingsOf: (options: RunCallsOptions<any, any>) => Settings;
export const findMistake: (options: unknown) => string | undefined;
export {};
}
declare module "released:@toolscope/agent/internal/provider/ai" {
import { AiError, AiTool, type AiTools, type AnyToolkit, Prompt, type Response, type Toolkit } from "released:@toolscope/agent/internal/effectAi";
import type { AsyncMark } from "released:@toolscope/agent/internal/provider/lateResults";
export * from "released:@toolscope/agent/internal/provider/answer";
export * from "released:@toolscope/agent/internal/effectAi";
export const textPart: (text: string) => Prompt.ToolModelOutputPart;
export const isToolkit: (u: unknown) => u is AnyToolkit<any>;
export interface Offered {
    readonly name: string;
    readonly description: string;
    readonly schema: object;
    readonly isStrict: boolean;
    readonly isDeferred?: boolean;
}
export const defersLoading: ({ annotations }: AiTool.Any) => boolean;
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
export const withResults: (history: Prompt.Prompt, results: ReadonlyArray<Result>, markOf?: (id: string) => AsyncMark | undefined) => Prompt.Prompt;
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
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Layer from "effect/Layer";
import type * as Schema from "effect/Schema";
import type { Options as AgentOptions, AnyTools, ToolList } from "released:@toolscope/agent/internal/options/agent";
import type { Host } from "released:@toolscope/agent/internal/options/host";
import type { Quotas } from "released:@toolscope/agent/internal/options/quota";
export interface Current {
    readonly id: string;
    readonly owner: string | undefined;
    readonly context: Schema.Json | undefined;
}
export interface Options<T extends AnyTools, E = never, R = never, B extends ToolList = ReadonlyArray<Tool.Any>, RRule = never> extends Omit<AgentOptions<T, never, RRule>, "chat" | "output" | "session" | "steerable"> {
    readonly output?: Schema.Codec<any, any>;
    readonly host: Effect.Effect<Host, E, R>;
    readonly background?: B;
    readonly inbox?: Inbox.Options;
    readonly instructions?: string | ((current: Current) => string | Effect.Effect<string, unknown>);
    readonly setupTimeout?: Duration.Input;
    readonly limits?: {
        readonly message?: number;
        readonly files?: number;
        readonly answer?: number;
    };
    readonly allowAlways?: boolean | ReadonlyArray<string>;
    readonly concurrency?: number;
    readonly maxQueued?: number;
    readonly shareQueue?: boolean;
    readonly pollEvery?: Duration.Input | "never";
    readonly quota?: (chat: Current) => Quotas | Effect.Effect<Quotas, unknown>;
    readonly serviceName?: string;
    readonly session?: Session.Options;
}
export interface WithServices<S, R> {
    readonly services: (current: Current) => Layer.Layer<S, unknown, R>;
}
export type Settings = Omit<Options<any, any, any>, "output"> & Partial<WithServices<never, any>>;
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
declare module "released:@toolscope/agent/internal/service/host/figures" {
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
export interface Health {
    readonly isReady: boolean;
    readonly reason?: "closing" | "logUnavailable";
    readonly running: number;
    readonly queued: number;
    readonly unclaimed: number;
    readonly oldestWaitSeconds: number;
    readonly takeovers: number;
    readonly inboxEntries?: number;
}
export type Figures = Omit<Health, "inboxEntries" | "isReady" | "reason">;
export const makeMeter: (service: string) => Effect.Effect<(figures: Figures) => void, never, Scope.Scope>;
}
declare module "released:@toolscope/agent/internal/service/methods" {
import type { Log, QuestionError, Tool } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Schema from "effect/Schema";
import type * as Stream from "effect/Stream";
import type { SendOptions } from "released:@toolscope/agent/internal/options/agent";
import type { ChatEvent } from "released:@toolscope/agent/internal/service/events/chatEvent";
import type { Health } from "released:@toolscope/agent/internal/service/host/figures";
export interface AsOwner {
    readonly owner?: string | undefined;
}
export interface Listed {
    readonly id: string;
    readonly title: string;
    readonly createdAt: number;
}
export type Attachment = Extract<Exclude<Tool.ModelOutput, string>[number], {
    readonly type: "file";
}>;
export interface Allowance {
    readonly tool: string;
    readonly at: number;
    readonly by?: string;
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
        readonly shown?: Schema.Json | undefined;
    }) => Effect.Effect<number, Log.LogError>;
    readonly regenerate: (id: string, options?: WithContext & {
        readonly message?: number | undefined;
    }) => Effect.Effect<number, Log.LogError>;
    readonly answer: (id: string, question: string, answer: Schema.Json, options?: WithContext & {
        readonly by?: string;
    }) => Effect.Effect<void, QuestionError.QuestionError | Log.LogError>;
    readonly deny: (id: string, question: string, options?: WithContext & {
        readonly by?: string;
        readonly reason?: string;
    }) => Effect.Effect<void, QuestionError.QuestionError | Log.LogError>;
    readonly allowances: (id: string, options?: AsOwner) => Effect.Effect<ReadonlyArray<Allowance>, Log.LogError>;
    readonly revoke: (id: string, tool: string, options?: AsOwner) => Effect.Effect<void, Log.LogError>;
    readonly stop: (id: string, options?: AsOwner & {
        readonly keepBackground?: boolean;
    }) => Effect.Effect<void, Log.LogError>;
    readonly stopCall?: (id: string, call: string, options?: AsOwner & {
        readonly reason?: string | undefined;
    }) => Effect.Effect<boolean, Log.LogError>;
    readonly delete: (id: string, options?: AsOwner) => Effect.Effect<void, Log.LogError>;
    readonly events: (id: string, options?: From) => Stream.Stream<ChatEvent, Log.LogError>;
    readonly history: (id: string, options?: From) => Effect.Effect<ReadonlyArray<ChatEvent>, Log.LogError>;
    readonly list: (options: ListOptions) => Effect.Effect<ReadonlyArray<Listed>, Log.LogError>;
    readonly rename: (id: string, title: string, options?: AsOwner) => Effect.Effect<void, Log.LogError>;
    readonly adopt: (id: string, owner: string) => Effect.Effect<void, Log.LogError>;
    readonly files: (id: string, options?: AsOwner) => Effect.Effect<ReadonlyMap<number, ReadonlyArray<Attachment>>, Log.LogError>;
    readonly drain: (timeout?: Duration.Input) => Effect.Effect<void>;
    readonly work: (options?: {
        readonly timeout?: Duration.Input;
    }) => Effect.Effect<{
        readonly isDone: boolean;
    }, Log.LogError>;
    readonly health?: Effect.Effect<Health>;
}
export {};
}
declare module "released:@toolscope/agent/internal/service/events/chatEvent" {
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
        readonly shown: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly replaces: Schema.optionalKey<Schema.Int>;
        readonly regenerated: Schema.optionalKey<Schema.Literal<true>>;
        readonly call: Schema.optionalKey<Schema.Struct<{
            readonly id: Schema.String;
            readonly tool: Schema.String;
            readonly change: Schema.optionalKey<Schema.Literals<readonly [
                "mayHaveHappened",
                "happened"
            ]>>;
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
        readonly _tag: Schema.Literal<"Passed">;
        readonly cursor: Schema.Int;
    } & {
        readonly turn: Schema.Int;
        readonly chunk: Schema.StructWithRest<Schema.Struct<{
            readonly type: Schema.String;
        }>, readonly [
            Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>
        ]>;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Shown">;
        readonly cursor: Schema.Int;
    } & {
        readonly chunk: Schema.StructWithRest<Schema.Struct<{
            readonly type: Schema.String;
        }>, readonly [
            Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>
        ]>;
        readonly id: Schema.optionalKey<Schema.String>;
        readonly key: Schema.optionalKey<Schema.String>;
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
        readonly output: Schema.optionalKey<Schema.String>;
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
        readonly change: Schema.optionalKey<Schema.Literals<readonly [
            "mayHaveHappened",
            "happened"
        ]>>;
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
        readonly warning: Schema.optionalKey<Schema.String>;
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
        readonly reason: Schema.optionalKey<Schema.String>;
    }>,
    Schema.Struct<{
        readonly _tag: Schema.Literal<"Result">;
        readonly cursor: Schema.Int;
    } & {
        readonly id: Schema.String;
        readonly tool: Schema.String;
        readonly change: Schema.optionalKey<Schema.Literals<readonly [
            "mayHaveHappened",
            "happened"
        ]>>;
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
        readonly quota: Schema.optionalKey<Schema.String>;
        readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly tokens: Schema.optionalKey<Schema.Struct<{
            readonly input: Schema.Number;
            readonly output: Schema.Number;
        }>>;
    }>
]>;
export type ChatEvent = typeof ChatEvent.Type;
}
declare module "released:@toolscope/agent/internal/routes/browser" {
import { Contract, Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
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
    readonly contract?: Contract.Contract;
}
export const browserTool: (name: string, options?: BrowserToolOptions<Tool.AnySchema>, toValue?: (output: Schema.Json, _params: unknown) => Effect.Effect<Schema.Json>) => Tool.Any;
export {};
}
declare module "released:@toolscope/agent/internal/routes/http" {
import type { Log, QuestionError } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as HttpRouter from "effect/http/HttpRouter";
import type * as HttpServerRequest from "effect/http/HttpServerRequest";
import * as HttpServerResponse from "effect/http/HttpServerResponse";
import type * as Latch from "effect/Latch";
import * as Schema from "effect/Schema";
import * as Stream from "effect/Stream";
import type { Service } from "released:@toolscope/agent/internal/service/methods";
import type { Exchanges } from "released:@toolscope/agent/internal/routes/exchanges";
export interface User {
    readonly id: string;
    readonly context?: Schema.JsonObject;
}
export interface Options<E = never, R = never> {
    readonly user: (request: HttpServerRequest.HttpServerRequest) => Effect.Effect<User | undefined, E, R>;
    readonly body?: (fields: Schema.JsonObject, from: {
        readonly id: string;
        readonly user: User;
        readonly message: unknown;
    }) => Effect.Effect<Schema.Json | undefined, {
        readonly status: number;
        readonly message: string;
    }>;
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
    readonly ofUser: Schema.JsonObject | undefined;
    readonly showErrors: boolean;
    readonly maxBodyBytes: number;
    readonly base: string;
    readonly body: Options["body"];
}
export const ChatId: Schema.String;
export const OnPost: Context.Reference<(chat: string, owner: string) => void>;
export const contextWith: (args_0: Visit, id: string, fields: Schema.JsonObject, message: unknown) => Effect.Effect<Schema.JsonObject | undefined, Refusal, never>;
export const bodyOf: <A>(args_0: Visit, schema: Schema.Codec<A, any, never, never>) => Effect.Effect<A, Refusal, never>;
export const eventStream: (data: Stream.Stream<string>, headers?: Readonly<Record<string, string>>) => HttpServerResponse.HttpServerResponse;
export interface Protocol {
    readonly path: `/${string}`;
    readonly post: (visit: Visit) => Response;
    readonly messages: (exchanges: Exchanges, visit: Visit, id: string) => unknown;
    readonly resume?: (visit: Visit, id: string) => Response;
}
export const routesOf: <E, R>({ chat, closed }: Pick<Visit, "chat" | "closed">, protocol: Protocol, { body, maxBodyBytes, path, showErrors, user }: Options<E, R>) => ReadonlyArray<HttpRouter.Route<E, Exclude<R, HttpRouter.Provided>>>;
export {};
}
declare module "released:@toolscope/agent/internal/aiSdk/asyncTools" {
import type * as Sdk from "@ai-sdk/provider";
import type { Prompt } from "released:@toolscope/agent/internal/effectAi";
import { type Given } from "released:@toolscope/agent/internal/aiSdk/response";
export type WaitTool = Sdk.LanguageModelV4ProviderTool;
type Result = Prompt.ToolResultPart;
export const isWaitTool: (tool: unknown) => boolean;
export const isClaude: ({ modelId, provider }: Pick<Sdk.LanguageModelV4, "modelId" | "provider">) => boolean;
export const noAsyncTools: (modelId: string) => string;
export const canReplaceWait: (tools: ReadonlyArray<string>, wait: WaitTool) => boolean;
export const textOfWait: (result: unknown) => unknown;
export const inputOfWait: (params: unknown) => object;
export const inNativeForm: (messages: ReadonlyArray<Prompt.Message>, wait: string, isNative: (marked: Result) => boolean) => ReadonlyArray<Prompt.Message>;
export const messagesForClaude: (messages: ReadonlyArray<Prompt.Message>, tools: ReadonlyArray<string>, wait: WaitTool) => ReadonlyArray<Prompt.Message>;
export const asOwnWait: (part: Given, wait: WaitTool) => Given;
export {};
}
declare module "released:@toolscope/agent/internal/aiSdk/carried" {
import type * as Sdk from "@ai-sdk/provider";
import type * as Schema from "effect/Schema";
import { Response } from "released:@toolscope/agent/internal/effectAi";
export type Carried = Extract<Sdk.LanguageModelV4Message, {
    readonly role: "assistant";
}>["content"][number];
export const asJson: (value: object) => Schema.JsonObject;
export const carrying: (part: Carried) => ReadonlyArray<Response.StreamPartEncoded>;
export const carriedIn: (options: {
    readonly [provider: string]: unknown;
}) => Carried | undefined;
export const unpacked: (part: Response.AnyPart) => ReadonlyArray<Response.AnyPart>;
export const outputOf: (result: unknown, isFailure: boolean) => Sdk.LanguageModelV4ToolResultOutput;
export const resultOf: (output: Sdk.LanguageModelV4ToolResultOutput) => {
    readonly result: unknown;
    readonly isFailure: boolean;
    readonly options: Response.ProviderMetadata;
};
}
declare module "released:@toolscope/agent/internal/aiSdk/imported" {
import type * as Sdk from "@ai-sdk/provider";
import { Prompt } from "released:@toolscope/agent/internal/effectAi";
export const promptOf: (messages: Sdk.LanguageModelV4Prompt) => Prompt.Prompt;
}
declare module "released:@toolscope/agent/internal/aiSdk/languageModel" {
import * as Layer from "effect/Layer";
import { LanguageModel } from "released:@toolscope/agent/internal/effectAi";
import { type Limited } from "released:@toolscope/agent/internal/aiSdk/outputLimit";
export const ofTools: ReadonlyArray<string>;
export const layerOf: (given: unknown, { tools, ...settings }: Limited & {
    readonly tools?: object;
}) => Layer.Layer<LanguageModel.LanguageModel>;
}
declare module "released:@toolscope/agent/internal/aiSdk/request" {
import type * as Sdk from "@ai-sdk/provider";
import { type LanguageModel, type Prompt } from "released:@toolscope/agent/internal/effectAi";
export const messagesOf: ({ content }: Pick<Prompt.Prompt, "content">) => Sdk.LanguageModelV4Prompt;
export const listOffered: ({ toolChoice, tools }: LanguageModel.ProviderOptions) => ReadonlyArray<string>;
export const requestOf: ({ prompt, responseFormat, toolChoice, tools: own }: LanguageModel.ProviderOptions, provided: ReadonlyArray<Sdk.LanguageModelV4ProviderTool>, isStrict: boolean, wait?: Sdk.LanguageModelV4ProviderTool) => Sdk.LanguageModelV4CallOptions;
}
declare module "released:@toolscope/agent/internal/aiSdk/response" {
import type * as Sdk from "@ai-sdk/provider";
import type { Response } from "released:@toolscope/agent/internal/effectAi";
import { type Chunk } from "released:@toolscope/agent/internal/provider/passed";
import type { Named } from "released:@toolscope/agent/internal/aiSdk/isUnwrapped";
export type Given = Exclude<Sdk.LanguageModelV4StreamPart, {
    readonly type: "error" | "tool-approval-request";
}> | {
    readonly type: "toolscope-chunk";
    readonly chunk: Chunk;
} | {
    readonly type: "toolscope-carried";
    readonly part: object;
};
type Made = Response.StreamPartEncoded;
export const parsedOr: (text: string) => unknown;
export const reader: (model: Named) => ((part: Given) => ReadonlyArray<Made>);
export const joined: (parts: ReadonlyArray<Made>) => Array<Response.PartEncoded>;
export {};
}
declare module "released:@toolscope/agent/internal/aiSdk/forPackage" {
import type * as Sdk from "@ai-sdk/provider";
import type { Named } from "released:@toolscope/agent/internal/aiSdk/isUnwrapped";
export const relaysKey = "~@toolscope/agent/relays";
export const forPackage: (model: Named, request: Sdk.LanguageModelV4CallOptions) => Sdk.LanguageModelV4CallOptions;
}
declare module "released:@toolscope/agent/internal/aiSdk/sentUsage" {
import type * as Sdk from "@ai-sdk/provider";
import { type Named } from "released:@toolscope/agent/internal/aiSdk/isUnwrapped";
export const needsRawChunks: (model: Named) => boolean;
export const sentUsageAfter: (model: Named, part: Sdk.LanguageModelV4StreamPart, before?: object) => object | undefined;
}
declare module "released:@toolscope/agent/internal/model/chosenModel" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type { Price } from "released:@toolscope/agent/internal/model/bill";
import type { Payment } from "released:@toolscope/agent/internal/model/payment";
export interface Listed {
    readonly price: Partial<Price>;
    readonly hasCharge: boolean;
}
export type Chosen = {
    readonly name: string;
    readonly listed: Listed | undefined;
} | undefined;
export type Choose = (chosen: Chosen, outputLimit: number | undefined, signal: AbortSignal | undefined) => Promise<void>;
export const Choosing: Context.Reference<Choose | undefined>;
export const withChoice: <A, E, R>(payment: Payment, ofAgent: Price, ask: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>;
}
declare module "released:@toolscope/agent/internal/model/steps" {
import * as Context from "effect/Context";
import type { End } from "released:@toolscope/agent/End";
import type * as Ai from "released:@toolscope/agent/internal/provider/ai";
import type { Chunk } from "released:@toolscope/agent/internal/provider/passed";
export interface Page {
    readonly write: (chunk: Chunk, key?: string) => void;
    readonly hasAsked: (call: string) => boolean;
    readonly flush: () => Promise<void>;
}
export interface Steps {
    readonly onTurn: (turn: number, history: Ai.Prompt.Prompt, isNew: boolean) => void;
    readonly onAnswer: (answer: Ai.Answer) => void;
    readonly onResults: (whole: ReadonlyArray<Ai.Result>, read: ReadonlyArray<Ai.Result>) => void;
    readonly mayAsk: () => Promise<boolean>;
    readonly listDeclared: () => ReadonlyArray<string>;
    readonly decided: () => Pick<Ai.Answer, "active" | "holdsCalls" | "step">;
    readonly end: (end: End | undefined) => Promise<void>;
}
export const MakeSteps: Context.Reference<((page: Page) => Steps) | undefined>;
export const MarkedTools: Context.Reference<ReadonlySet<string> | undefined>;
export const Asking: Context.Reference<Steps | undefined>;
export interface Scene {
    readonly page: Page;
    readonly steps?: Steps;
    readonly background?: {
        readonly id: string;
        readonly tool: string;
    };
}
export const Scene: Context.Reference<Scene | undefined>;
}
declare module "released:@toolscope/agent/internal/provider/names" {
export interface Names {
    readonly toProvider: (name: string) => string;
    readonly originals: ReadonlyMap<string, string>;
}
export const namesOf: (tools: ReadonlyArray<string>) => Names;
export const uniqueIds: () => ((id: string) => string);
export const fanoutName = "fanout";
export const waitName = "toolscope_wait";
export const stopName = "toolscope_stop";
}
declare module "released:@toolscope/agent/internal/provider/passed" {
import * as Schema from "effect/Schema";
import type { Response } from "released:@toolscope/agent/internal/effectAi";
export const Chunk: Schema.StructWithRest<Schema.Struct<{
    readonly type: Schema.String;
}>, readonly [
    Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>
]>;
export type Chunk = typeof Chunk.Type;
export const ownIn: (options: {
    readonly [provider: string]: unknown;
}, field: string) => unknown;
export const passing: (chunk: Chunk) => Response.StreamPartEncoded;
export const chunkIn: (part: Response.AnyPart) => Chunk | undefined;
}
declare module "released:@toolscope/agent/internal/routes/sendAndWait" {
import * as Effect from "effect/Effect";
import type * as Schema from "effect/Schema";
import type { Service } from "released:@toolscope/agent/internal/service/methods";
import { type Call, type EventOf, type Question } from "released:@toolscope/agent/internal/routes/exchanges";
import { type Failure } from "released:@toolscope/agent/internal/routes/http";
export interface Sender {
    readonly owner: string;
    readonly id: string;
    readonly context: Schema.JsonObject;
    readonly isNested: boolean;
}
export interface Answered {
    readonly ended: Pick<EventOf<"Ended">, "end" | "quota" | "value" | "why">;
    readonly text: string;
    readonly calls: ReadonlyArray<Call>;
    readonly questions: ReadonlyArray<Question>;
}
export const sendAndWait: (chat: Service, chatId: string, text: string, args_3: Sender) => Effect.Effect<Answered, Failure, never>;
}
declare module "released:@toolscope/agent/internal/routes/transfer" {
import * as Effect from "effect/Effect";
import type { Prompt } from "released:@toolscope/agent/internal/effectAi";
import type { Service } from "released:@toolscope/agent/internal/service/methods";
import { type Failure } from "released:@toolscope/agent/internal/routes/http";
import { saidIn } from "released:@toolscope/agent/internal/routes/said";
import type { Shown } from "released:@toolscope/agent/internal/routes/shown";
export const readMessages: (chat: Service, id: string, owner: string | undefined, showErrors: boolean) => Effect.Effect<readonly object[], Failure, never>;
export interface Imported {
    readonly message: Parameters<typeof saidIn>[0] | undefined;
    readonly answers: NonNullable<Shown["answers"]>;
    readonly answered: Prompt.Prompt;
}
export const importChat: (chat: Service, id: string, owner: string, all: readonly Imported[]) => Effect.Effect<void, Failure, never>;
}
declare module "released:@toolscope/agent/internal/service/events/transcript" {
import { type Excerpt, type Log, type Question, Report } from "released:@toolscope/core";
import * as Schema from "effect/Schema";
import type { End } from "released:@toolscope/agent/End";
import type { Event } from "released:@toolscope/agent/Event";
import type { Written } from "released:@toolscope/agent/internal/model/callModel";
import type { Result } from "released:@toolscope/agent/internal/provider/ai";
import type { Chunk } from "released:@toolscope/agent/internal/provider/passed";
import type { ChatEvent } from "released:@toolscope/agent/internal/service/events/chatEvent";
import type { Draft } from "released:@toolscope/agent/internal/service/events/feed";
export const coversLastAnswer: (events: ReadonlyArray<ChatEvent>) => boolean;
export const shownOf: ({ modelOutput: parts, result }: Pick<Result, "modelOutput" | "result">) => Schema.Json;
export const hasCaveat: <I>(input: I) => input is I & {
    readonly outcome: "Succeeded";
    readonly message: string;
    readonly value: unknown;
};
export class Transcript {
    read: number;
    keyRead: string | undefined;
    readonly askers: Set<string | undefined>;
    private readonly waiting;
    askedTurn: number;
    private readonly turnsOfCalls;
    private readonly asked;
    private readonly known;
    private readonly shown;
    private readonly open;
    private readonly changes;
    private readonly inner;
    private readonly reasoned;
    private readonly thought;
    private readonly passed;
    private writing;
    private last;
    private turn;
    constructor(stored: ReadonlyArray<ChatEvent>);
    get waitingTool(): string | undefined;
    get waitingTools(): ReadonlySet<string>;
    get hasEnded(): boolean;
    forgetClosed(question: string): boolean;
    private admit;
    private catchUp;
    private ofPiece;
    ofWritten(turn: number, piece: Written | Chunk | undefined): ReadonlyArray<Draft>;
    ofShown(chunk: Chunk, key?: string, id?: string): ReadonlyArray<Draft>;
    ofInner(id: string, call: string, tool: string, state: string): ReadonlyArray<Draft>;
    noteChange(id: string, call: Report.CallReport): void;
    private changeIn;
    private ofSettled;
    private ofResult;
    private ofInside;
    of(event: Event, limits: Excerpt.Limits): ReadonlyArray<Draft>;
    openQuestions(): ReadonlyArray<string>;
    private close;
    ofReplies(mail: ReadonlyArray<Log.Mail>): ReadonlyArray<Draft>;
    ofQuestions(questions: ReadonlyArray<Question.Question>, callOf?: ReadonlyMap<string, string>): ReadonlyArray<Draft>;
    ofEnd(end: string, why?: string, tokens?: End["tokens"], value?: Schema.Json, quota?: string): ReadonlyArray<Draft>;
}
}
declare module "released:@toolscope/agent/internal/service/lifecycle" {
import * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type { Watch } from "released:@toolscope/agent/internal/service/host/watch";
import type { Service } from "released:@toolscope/agent/internal/service/methods";
export const defaultDrain = "7 seconds";
type Lifecycle = Pick<Watch, "settle" | "visit"> & {
    readonly drain: Effect.Effect<void>;
};
export const lifecycleOf: (service: Service) => Lifecycle;
export const withLifecycle: (methods: Omit<Service, "drain" | "work">, watch: Watch, ofHost?: Duration.Input) => Service;
export {};
}
declare module "released:@toolscope/agent/internal/service/quota" {
import { type Budget, type Log, PlanError } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import { type Quota } from "released:@toolscope/agent/internal/limits/quota";
import type { Current, Settings } from "released:@toolscope/agent/internal/options/chat";
import type { Store } from "released:@toolscope/agent/internal/options/host";
import type { Service } from "released:@toolscope/agent/internal/service/methods";
import type { Stored } from "released:@toolscope/agent/internal/service/records";
import type { User } from "released:@toolscope/agent/internal/service/user";
export const LogKey: unique symbol;
export const quotaUsageIn: (service: Service, quota: Quota) => Stored<Budget.Usage>;
type WithQuota = Pick<Settings, "quota">;
export const prepareQuotas: ({ quota }: WithQuota, log: Log.Log) => Effect.Effect<void, PlanError.PlanError | Log.LogError>;
export const currentOf: (log: Store, args_1: Omit<Current, "context">, hasNews: boolean) => Effect.Effect<Current, Log.LogError, never>;
export const underQuota: ({ quota }: WithQuota, log: Log.Log, user: User, current: Stored<Current>) => <A, E, R>(run: Effect.Effect<A, E, R>) => Effect.Effect<A, E | Log.LogError, R>;
export {};
}
declare module "released:@toolscope/agent/internal/service/setbacks" {
import type { Log } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type { Current, Settings } from "released:@toolscope/agent/internal/options/chat";
import type { Store } from "released:@toolscope/agent/internal/options/host";
import type { Job, Later } from "released:@toolscope/agent/internal/service/host/worker";
import type { Stored } from "released:@toolscope/agent/internal/service/records";
import { type UserFailure } from "released:@toolscope/agent/internal/service/user";
type Listener = (error: unknown, user: Current) => Promise<void>;
export const OnFailure: Context.Reference<Listener | undefined>;
export class Setbacks {
    private readonly log;
    private readonly keeper;
    private readonly job;
    constructor(log: Store, { serviceName }: Settings, job: Job);
    private list;
    report(error: unknown, user: Current): Effect.Effect<void>;
    tryAgain({ message }: UserFailure, tool: string | undefined): Stored<Later | undefined>;
    cannotRun(error: string, tool?: string): Stored<undefined>;
    get whyGivenUp(): string;
    giveUp(tool: string | undefined): Stored<undefined>;
    logHasFailed(error: Log.LogError, tell: () => void): Effect.Effect<Later | undefined>;
}
export {};
}
declare module "released:@toolscope/agent/internal/service/user" {
import * as Cause from "effect/Cause";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import type { Instructions } from "released:@toolscope/agent/internal/loop/link";
import type { Options } from "released:@toolscope/agent/internal/options/agent";
import type { Current, Settings } from "released:@toolscope/agent/internal/options/chat";
type Services = Context.Context<never>;
const UserFailure_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Cause.YieldableError & {
    readonly _tag: "UserFailure";
} & Readonly<A>;
export class UserFailure extends UserFailure_base<{
    readonly option: string;
    readonly cause: unknown;
    readonly user: Current;
}> {
    get message(): string;
}
export const stopped: Error;
export interface Application {
    readonly hasCallsAtStake: boolean;
    readonly toolsAtStake?: ReadonlyArray<string> | undefined;
    readonly setupLimit: number;
    readonly insist: <A>(option: string, effect: Effect.Effect<A, unknown>) => Effect.Effect<A>;
}
export const Application: Context.Reference<Application>;
export interface User {
    readonly services: (context: Current["context"], when?: "besideCalls") => Effect.Effect<Services>;
    readonly madeFor: (user: Current) => Services | undefined;
    readonly ask: <A, R>(option: string, effect: Effect.Effect<A, unknown, R>) => Effect.Effect<A, never, R>;
    readonly withTools: <O extends Pick<Options<any>, "tools">>(options: O) => O;
    readonly instructions: (services: Services) => Effect.Effect<Instructions>;
    readonly awaitCallback: (callback: Promise<void>) => Effect.Effect<void>;
    readonly outside: <A, E>(effect: Effect.Effect<A, E, Scope.Scope>) => Effect.Effect<A, E>;
    readonly limit: (limits: Services) => void;
    readonly during: <A, E, R>(run: Effect.Effect<A, E, R>) => Effect.Effect<A, E | UserFailure, R>;
}
export interface UserOptions extends Omit<Current, "context"> {
    readonly hasCallsAtStake: boolean;
    readonly toolsAtStake?: ReadonlyArray<string>;
    readonly untilStopped: Effect.Effect<void>;
}
export const openUser: (args_0: Pick<Settings, "instructions" | "services" | "setupTimeout">, args_1: UserOptions) => Effect.Effect<User, never, Scope.Scope>;
export {};
}
declare module "released:@toolscope/agent/internal/tools/agentTools" {
import { PlanError, Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import * as StrictSchema from "released:@toolscope/agent/StrictSchema";
import type { Prompt } from "released:@toolscope/agent/internal/effectAi";
import type { Offer } from "released:@toolscope/agent/internal/provider/request";
export const policyName = "toolscope_policy";
export interface AgentTools extends Offer {
    readonly listed: ReadonlyArray<Tool.Any>;
    readonly byName: ReadonlyMap<string, Tool.Any>;
    readonly strict: StrictSchema.StrictSchema;
    readonly inStrictMode: ReadonlySet<string>;
    readonly withPolicy: ReadonlySet<string>;
    readonly schemas: ReadonlyMap<string, object>;
    readonly withPolicies: () => Offer["forModel"];
}
export interface Declarations {
    readonly plans: boolean;
    readonly policies: boolean;
    readonly showsPolicies?: boolean;
    readonly fullSchema?: boolean;
    readonly strict: boolean;
    readonly mayCut?: boolean;
    readonly code?: ((tools: ReadonlyArray<Tool.Any>) => Tool.Any) | undefined;
}
export const toolsOf: (input: unknown, own: readonly Tool.Any[], declarations: Declarations, before?: AgentTools | undefined, loaded?: ReadonlySet<string> | undefined) => Effect.Effect<AgentTools, PlanError.PlanError, any>;
export const offerFor: (tools: AgentTools, { content }: Prompt.Prompt) => Offer;
export const narrowed: (tools: AgentTools, active: ReadonlyArray<string> | undefined) => AgentTools;
}
declare module "released:@toolscope/agent/internal/tools/toolkit" {
import { Contract, Tool } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import { AiTool, type AiTools, type AnyToolkit, Toolkit } from "released:@toolscope/agent/internal/effectAi";
import { CallIds } from "released:@toolscope/agent/internal/tools/callIds";
export const ContractOf: Context.Reference<Contract.Contract | undefined>;
export { CallIds };
interface Outer {
    readonly name: string;
    readonly context: Toolkit.HandlerContext<any>;
}
export const OuterCall: Context.Reference<Outer | undefined>;
export const RunningTool: Context.Reference<string | undefined>;
export const contractOf: (tool: AiTool.Any) => Contract.Contract;
export const parametersOf: (tool: AiTool.Any) => Schema.Codec<unknown>;
export const hasHandler: (tool: AiTool.Any) => boolean;
export type Kit = Toolkit.WithHandler<AiTools>;
export type Handle = (tool: AiTool.Any, params: unknown, id: string | undefined) => ReturnType<Kit["handle"]>;
export const withJson: (kit: Kit) => Handle;
export const fromAiTool: (handle: Handle, tool: AiTool.Any) => Tool.Any;
export type Rejoin = (given: AiTool.Any, viaToolkit: Tool.Any) => Tool.Any;
export const Rejoin: Context.Reference<Rejoin>;
export const fromToolkit: (toolkit: AnyToolkit<any>) => Effect.Effect<{
    readonly tools: ReadonlyArray<Tool.Any>;
    readonly provided: ReadonlyArray<AiTool.Any>;
}, never, any>;
export const warnOfClientTools: (toolkit: AnyToolkit<any>) => void;
export const listOfToolkit: (where: string, toolkit: AnyToolkit<any>) => ReadonlyArray<Tool.Any>;
export const toAiTool: (tool: Tool.Any, failureMode: AiTool.FailureMode, adapt: (tool: Tool.Any, rule: AiTool.NeedsApproval<any>) => AiTool.NeedsApproval<any>) => AiTool.Any;
}
declare module "released:@toolscope/agent/internal/aiSdk/outputLimit" {
export interface Limited {
    readonly maxOutputTokens?: number | undefined;
    readonly providerOptions?: {
        readonly [provider: string]: object;
    } | undefined;
}
export const outputLimitOf: ({ maxOutputTokens, providerOptions }: Limited) => number | undefined;
}
declare module "released:@toolscope/agent/internal/loop/eventSinks" {
import * as Effect from "effect/Effect";
import * as Stream from "effect/Stream";
import type { Detail, Event } from "released:@toolscope/agent/Event";
export type Sink = (event: Event) => void;
export type Emit = ((turn: number, detail: Detail) => void) | undefined;
export const receiving: <A, E, R>(emit: Sink | undefined, calls: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>;
export const outerCallOf: WeakMap<Event, string>;
export const sinkOf: (own: Sink | undefined) => Effect.Effect<Sink | undefined, never, never>;
export const inOrder: (sink: Sink | undefined) => {
    reserve: (key: string) => void;
    send: (event: Event, key?: string) => void;
    release: () => void;
};
export const streamed: <A, E>(run: (emit: (event: A) => void) => Effect.Effect<unknown, E, any>) => Stream.Stream<A, E, any>;
}
declare module "released:@toolscope/agent/internal/options/quota" {
import type { Budget } from "released:@toolscope/core";
export interface Quota {
    readonly id: string;
    readonly costs: Budget.Amounts;
}
export type Quotas = Quota | ReadonlyArray<Quota>;
}
declare module "released:@toolscope/agent/internal/provider/lateResults" {
import * as Context from "effect/Context";
import { Prompt } from "released:@toolscope/agent/internal/effectAi";
type Result = Prompt.ToolResultPart;
export type AsyncMark = {
    readonly version: 1;
    readonly kind: "running";
} | {
    readonly version: 1;
    readonly kind: "late";
    readonly joins: boolean;
};
export const endedKey = "toolscope_ended";
export const rendersLateKey: unique symbol;
export const IsUnfolded: Context.Reference<boolean>;
export const markOf: (part: Prompt.Part) => AsyncMark | undefined;
export const isLate: (part: Prompt.Part) => part is Result;
export const carryInNotice: (late: ReadonlyArray<Result>) => ReadonlyArray<Prompt.UserMessagePart>;
export const listCarried: ({ options }: Prompt.TextPart) => ReadonlyArray<string>;
export const foldLateResults: (messages: ReadonlyArray<Prompt.Message>, isAsync: boolean) => ReadonlyArray<Prompt.Message>;
export {};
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
import { retryAfter } from "released:@toolscope/agent/internal/provider/trueReason";
import { Usage } from "released:@toolscope/agent/internal/provider/usage";
export { retryAfter, type Usage };
type AiTools = Record<string, AiTool.Any>;
const ModelCall: Schema.Struct<{
    readonly id: Schema.String;
    readonly name: Schema.String;
    readonly params: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    readonly exact: Schema.optionalKey<Schema.String>;
    readonly rounded: Schema.optionalKey<Schema.$Array<Schema.String>>;
}>;
export type ModelCall = typeof ModelCall.Type;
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
    readonly active: Schema.optionalKey<Schema.$Array<Schema.String>>;
    readonly holdsCalls: Schema.optionalKey<Schema.Boolean>;
    readonly step: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly isUnasked: Schema.optionalKey<Schema.Boolean>;
    readonly agent: Schema.optionalKey<Schema.String>;
    readonly inputDigest: Schema.optionalKey<Schema.String>;
    readonly stop: Schema.optionalKey<Schema.String>;
    readonly rules: Schema.optionalKey<Schema.Literals<readonly [
        1,
        2,
        3
    ]>>;
    readonly asyncRules: Schema.optionalKey<Schema.Int>;
    readonly planWords: Schema.optionalKey<Schema.Int>;
    readonly maxEqualTurns: Schema.optionalKey<Schema.Int>;
    readonly isSteerable: Schema.optionalKey<Schema.Boolean>;
}>;
export type Answer = typeof Answer.Type;
export type OnText = (_tag: "Text" | "Reasoning" | "Arguments", delta: string, call?: {
    readonly id: string;
    readonly name: string;
}) => void;
export const ask: (history: Prompt.Prompt, prompt: Prompt.Prompt, tools: {
    readonly toolkit: Toolkit.WithHandler<AiTools>;
    readonly toolChoice?: LanguageModel.ToolChoice<string>;
}, repair: Repair, onText: OnText, onPart?: (part: Response.AnyPart) => void) => Effect.Effect<Answer, AiError.AiError, LanguageModel.LanguageModel>;
export const maxDepth = 100;
export const cut: (json: unknown, depth?: number) => ExactJson.Value;
export const storedCall: ({ id, name, params: written }: Received, wasParsed: boolean) => ModelCall;
export const idsIn: ({ content }: Prompt.Prompt) => ReadonlyArray<string>;
export const isRetryable: (error: unknown) => boolean;
}
declare module "released:@toolscope/agent/internal/routes/exchanges" {
import type * as Schema from "effect/Schema";
import type { Chunk } from "released:@toolscope/agent/internal/provider/passed";
import type { ChatEvent } from "released:@toolscope/agent/internal/service/events/chatEvent";
import { type JsonFields } from "released:@toolscope/agent/internal/routes/chunks";
import { type Shown } from "released:@toolscope/agent/internal/routes/shown";
export type EventOf<Tag extends ChatEvent["_tag"]> = Extract<ChatEvent, {
    readonly _tag: Tag;
}>;
interface Placed {
    readonly id: string;
    readonly step: string;
    readonly since?: number;
}
export interface Text extends Placed {
    readonly kind: "text" | "reasoning";
    readonly text: string;
    readonly block?: {
        readonly fields: JsonFields;
        readonly isOpen: boolean;
    };
}
export interface Passed extends Placed {
    readonly kind: "passed";
    readonly chunks: ReadonlyArray<Chunk>;
    readonly stays?: boolean;
}
export interface Call extends Placed {
    readonly kind: "call";
    readonly tool: string;
    readonly written: string;
    readonly params?: Schema.Json;
    readonly fields?: JsonFields;
    readonly early?: Chunk;
    readonly whole?: Chunk;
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
        readonly change?: EventOf<"Result">["change"] | undefined;
    };
    readonly awaits?: string;
}
export interface Question extends Omit<EventOf<"Asked">, "kind"> {
    readonly kind: "approval" | "browser" | "question";
    readonly state: "open" | EventOf<"Closed">["state"];
    readonly reason?: string | undefined;
}
export interface Note extends Placed {
    readonly kind: "note";
    readonly message: EventOf<"Message">;
    readonly isLate: boolean;
}
export type Part = Text | Call | Note | Passed;
export interface Transient {
    readonly cursor: number;
    readonly chunk: Chunk;
    readonly before: Transient | undefined;
}
export interface Exchange {
    readonly id: string;
    readonly answerId: string;
    readonly message: EventOf<"Message">;
    readonly parts: Map<string, Part>;
    readonly filesIn: number;
    readonly shown: Shown;
    readonly earlier: ReadonlyArray<string>;
    metadata?: Schema.Json;
    transient?: Transient;
    late?: ReadonlyMap<string, Call>;
    beforeNews?: Pick<Exchange, "end" | "parts"> | undefined;
    end: EventOf<"Ended"> | undefined;
}
export const questionTool = "toolscope_question";
export const callsOf: ({ parts }: Pick<Exchange, "parts">) => ReadonlyArray<Call>;
export const hasFailed: (exchange: Exchange | undefined) => boolean;
export const silentEndOf: ({ end, parts, shown }: Exchange) => Exchange["end"];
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
    private pass;
    private passToCall;
    private forget;
    private awaiting;
    private settle;
    private noteIfLate;
    private review;
    private apply;
    private enter;
    private drop;
    private find;
    private update;
    private close;
    private show;
    private warn;
}
export {};
}
declare module "released:@toolscope/agent/internal/aiSdk/isUnwrapped" {
import type * as Sdk from "@ai-sdk/provider";
export type Named = Pick<Sdk.LanguageModelV4, "modelId" | "provider">;
export const isUnwrapped: (model: Named) => boolean;
}
declare module "released:@toolscope/agent/internal/model/bill" {
import { type Budget } from "released:@toolscope/core";
import * as Exit from "effect/Exit";
import { type AiTools, type Prompt, type Response } from "released:@toolscope/agent/internal/effectAi";
import { type PriceTag } from "released:@toolscope/agent/internal/provider/reportedCost";
import { type Usage } from "released:@toolscope/agent/internal/provider/usage";
export type Charged = Usage & {
    readonly reportedCost?: number;
};
export interface Price {
    readonly ceiling: Budget.Amounts;
    readonly charge: (usage: Charged) => Budget.Amounts;
    readonly hasFallback?: boolean;
    readonly outputLimit?: number | undefined;
}
export type Part = Response.AnyPart | Response.PartEncoded | Response.StreamPartEncoded;
export class Receipt {
    written: number;
    hasBegun: boolean;
    usage: Charged | undefined;
    readonly priceTag: PriceTag;
    isFree: boolean;
    private readonly prompt;
    private readonly tools;
    constructor(prompt: Prompt.Prompt, tools: AiTools);
    note(part: Part): void;
    estimate(): Usage;
}
export type Ending = "measured" | "zero" | "unmeasured" | "stopped" | "brokeOff" | "refused";
export interface Bill {
    readonly ending: Ending;
    readonly tokens?: Usage;
    readonly ofSession?: Budget.Amounts;
    readonly ofLimits?: () => Budget.Amounts;
    readonly isFree?: boolean;
}
type Ended = Exit.Exit<unknown, unknown>;
export const longAnswer: Usage;
export const isFreeIn: (unit: string, { charge }: Price, cost: Budget.Amounts) => boolean;
export const billOf: (price: Price, receipt: Receipt, exit: Ended) => Bill;
export {};
}
declare module "released:@toolscope/agent/internal/model/payment" {
import type { CallError } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import { Reservation } from "released:@toolscope/agent/internal/limits/reservation";
import { type Bill, type Price, type Receipt } from "released:@toolscope/agent/internal/model/bill";
export class Payment {
    price: Price;
    readonly receipt: Receipt;
    readonly attempt: object | undefined;
    reservation: Reservation | undefined;
    constructor(price: Price, receipt: Receipt, attempt?: object);
    around<A, E, R, E2>(ask: Effect.Effect<A, E, R>, pay: (bill: Bill) => Effect.Effect<void>, onRefused: (reason: CallError.NotReached) => Effect.Effect<never, E2>): Effect.Effect<A, E | E2, R>;
    changePrice(price: Price): Effect.Effect<void, CallError.NotReached>;
    private bill;
}
}
declare module "released:@toolscope/agent/internal/routes/said" {
import type { Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type { Attachment } from "released:@toolscope/agent/internal/service/methods";
import type { Exchange } from "released:@toolscope/agent/internal/routes/exchanges";
import { type Failure, type Visit } from "released:@toolscope/agent/internal/routes/http";
import { type Shown, shownOf } from "released:@toolscope/agent/internal/routes/shown";
export interface GivenFile extends Omit<Attachment, "data"> {
    readonly url: string;
}
export interface Said {
    readonly id: string;
    readonly parts: ReadonlyArray<{
        readonly type: "text";
        readonly text: string;
    } | GivenFile>;
    readonly shown?: Shown;
}
export type SaidPart = Exclude<Tool.ModelOutput, string>[number];
type InChat = Pick<Visit, "chat" | "owner"> & {
    readonly id: string;
};
export const saidIn: (message: Parameters<typeof shownOf>[0] & {
    readonly id: string;
}) => Said;
export const resolved: (args_0: InChat, said: Said) => Effect.Effect<readonly ({
    readonly type: "text";
    readonly text: string;
} | {
    readonly type: "file";
    readonly mediaType: string;
    readonly data: string | Uint8Array | URL;
    readonly fileName?: string | undefined;
})[], Failure, never>;
export const textIn: ({ parts }: Said) => string;
export const isUnchanged: (args_0: InChat, args_1: Exchange, said: Said) => Effect.Effect<boolean, Failure, never>;
export {};
}
declare module "released:@toolscope/agent/internal/routes/shown" {
import * as Schema from "effect/Schema";
import { Chunk } from "released:@toolscope/agent/internal/provider/passed";
export const Shown: Schema.Struct<{
    readonly metadata: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly parts: Schema.optionalKey<Schema.$Array<Schema.StructWithRest<Schema.Struct<{
        readonly type: Schema.String;
    }>, readonly [
        Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>
    ]>>>;
    readonly answers: Schema.optionalKey<Schema.$Array<Schema.StructWithRest<Schema.Struct<{
        readonly parts: Schema.$Array<Schema.StructWithRest<Schema.Struct<{
            readonly type: Schema.String;
        }>, readonly [
            Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>
        ]>>;
    }>, readonly [
        Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>
    ]>>>;
    readonly isHidden: Schema.optionalKey<Schema.Boolean>;
    readonly replies: Schema.optionalKey<Schema.$Array<Schema.StructWithRest<Schema.Struct<{
        readonly type: Schema.String;
    }>, readonly [
        Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>
    ]>>>;
}>;
export type Shown = typeof Shown.Type;
export const shownIn: ({ shown }: {
    readonly shown?: unknown;
}) => Shown;
export const shownOf: ({ metadata, parts }: {
    readonly metadata?: Schema.Json;
    readonly parts: ReadonlyArray<Chunk>;
}) => Shown;
}
declare module "released:@toolscope/agent/internal/model/callModel" {
import { Contract, type FanoutError, type Report, type Session, Tool } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import type { Shorten } from "released:@toolscope/agent/internal/options/agent";
import * as Ai from "released:@toolscope/agent/internal/provider/ai";
import { type Chunk } from "released:@toolscope/agent/internal/provider/passed";
import type { Repair } from "released:@toolscope/agent/internal/provider/readCalls";
import { type Watch } from "released:@toolscope/agent/internal/provider/request";
import { type AgentTools } from "released:@toolscope/agent/internal/tools/agentTools";
import { type Price } from "released:@toolscope/agent/internal/model/bill";
import type { Instruct } from "released:@toolscope/agent/internal/model/instructions";
import type { Misfits } from "released:@toolscope/agent/internal/model/misfits";
import { type Summaries } from "released:@toolscope/agent/internal/model/shorten";
import { type Steps } from "released:@toolscope/agent/internal/model/steps";
export interface Written {
    readonly id: string;
    readonly name: string;
    readonly delta: string;
}
export interface Steering {
    readonly given?: Effect.Effect<Ai.Answer, Ai.AiError.AiError> | undefined;
    readonly active?: ReadonlyArray<string> | undefined;
    readonly isAfterLastTurn?: boolean | undefined;
}
export const afterLastTurn = 0;
export interface ModelOptions extends Price, Steering {
    readonly timeout: Duration.Input;
    readonly retries: number | undefined;
    readonly isResumable: boolean;
    readonly isSteerable?: boolean;
    readonly maxEqualTurns?: number | undefined;
    readonly isInPlan?: boolean;
    readonly instruct?: Instruct | undefined;
    readonly agent?: string | undefined;
    readonly input?: {
        readonly digest: string;
        readonly check: (stored: string | undefined) => Effect.Effect<void>;
    } | undefined;
    readonly repair: Repair;
    readonly shorten: Shorten | undefined;
    readonly summaries: Summaries;
    readonly misfits: Misfits;
    readonly modelKey?: string;
    readonly ofAgent?: Price;
    readonly limit: (model: Tool.Any) => Tool.Any;
    readonly onAsk: () => void;
    readonly onWritten: ((turn: number, piece?: Written | Chunk) => void) | undefined;
    follower?: {
        readonly steps: Steps;
        readonly flush: () => Promise<void>;
    };
}
export type OnText = ((_tag: "Text" | "Reasoning", delta: string) => void) | undefined;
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
        readonly hiding: Schema.optionalKey<Schema.$Array<Schema.String>>;
        readonly active: Schema.optionalKey<Schema.$Array<Schema.String>>;
        readonly holdsCalls: Schema.optionalKey<Schema.Boolean>;
        readonly step: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly isUnasked: Schema.optionalKey<Schema.Boolean>;
        readonly agent: Schema.optionalKey<Schema.String>;
        readonly inputDigest: Schema.optionalKey<Schema.String>;
        readonly stop: Schema.optionalKey<Schema.String>;
        readonly rules: Schema.optionalKey<Schema.Literals<readonly [
            1,
            2,
            3
        ]>>;
        readonly asyncRules: Schema.optionalKey<Schema.Int>;
        readonly planWords: Schema.optionalKey<Schema.Int>;
        readonly maxEqualTurns: Schema.optionalKey<Schema.Int>;
        readonly isSteerable: Schema.optionalKey<Schema.Boolean>;
    }>;
    failure: typeof Ai.AiError.AiError;
    contract: Contract.Contract;
};
export const isModelCall: (plan: Schema.Json) => boolean;
export const callModel: (onFailed: (report: Report.Report) => void, ...[session, tools, options, turn, history, ...rest]: Parameters<typeof callOne>) => Called;
const callOne: (session: Session.Session, tools: AgentTools, options: ModelOptions, turn: number, history: Ai.Prompt.Prompt, onText: OnText, stopFor?: Session.FanoutOptions["stopFor"], watch?: Watch) => Called;
export {};
}
declare module "released:@toolscope/agent/internal/service/events/feed" {
import type { Log } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import * as Stream from "effect/Stream";
import { type Unstored } from "released:@toolscope/agent/internal/service/events/ahead";
import type { ChatEvent } from "released:@toolscope/agent/internal/service/events/chatEvent";
import { type Draft, EventLog } from "released:@toolscope/agent/internal/service/events/eventLog";
import { type Stored } from "released:@toolscope/agent/internal/service/records";
export type { Draft } from "released:@toolscope/agent/internal/service/events/eventLog";
export class Feed extends EventLog {
    private readonly followers;
    private readonly hasFollowers;
    private isWatching;
    private readonly lively;
    private readonly writtenHere;
    private wake;
    put(chat: string, cursor: number, drafts: ReadonlyArray<Draft>, stamp: string): Stored<ReadonlyArray<ChatEvent>>;
    showAhead(chat: string, unstored: Unstored): boolean;
    private readonly reconcile;
    private announce;
    fail(chat: string, error: Log.LogError): void;
    watch(): Effect.Effect<void, never, Scope.Scope>;
    follow(chat: string, after: number): Stream.Stream<ChatEvent, Log.LogError>;
    private readonly readNext;
}
}
declare module "released:@toolscope/agent/internal/service/host/watch" {
import type { Rounds } from "released:@toolscope/core/internal/shared/inbox";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import type { Stored } from "released:@toolscope/agent/internal/service/records";
import type { Dispatch } from "released:@toolscope/agent/internal/service/host/dispatch";
import type { EarlierHosts } from "released:@toolscope/agent/internal/service/host/earlierHosts";
import type { Health } from "released:@toolscope/agent/internal/service/host/figures";
export interface WatchOptions {
    readonly dispatch: Dispatch;
    readonly earlier: EarlierHosts;
    readonly inbox?: Rounds;
    readonly pollEvery?: number | "never" | undefined;
}
export interface Watch {
    readonly visit: Effect.Effect<void, never, Scope.Scope>;
    readonly settle: Effect.Effect<void>;
    readonly drain: (millis: number) => Effect.Effect<void>;
    readonly work: (millis: number) => Stored<boolean>;
    readonly health: Effect.Effect<Health>;
}
export const makeWatch: (args_0: WatchOptions) => Effect.Effect<Watch, never, Scope.Scope>;
}
declare module "released:@toolscope/agent/internal/service/records" {
import { Log } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import type { Store } from "released:@toolscope/agent/internal/options/host";
export type Stored<A> = Effect.Effect<A, Log.LogError>;
export { controlOf, deleted, drained, record } from "released:@toolscope/core/internal/shared/chats";
export const numbered: <A>(kind: string, schema: Schema.Codec<A, unknown>) => (mailbox: string, mail: ReadonlyArray<Log.Mail>) => Stored<ReadonlyArray<Numbered<A>>>;
export interface Numbered<A> {
    readonly number: number;
    readonly value: A;
}
export const isDeleted: (log: Store, chat: string) => Stored<boolean>;
}
declare module "released:@toolscope/agent/internal/service/host/worker" {
import type { Log } from "released:@toolscope/core";
import { type LogWaits, type Look, type WorkRow, type WorkRows } from "released:@toolscope/core/internal/shared/chats";
import * as Effect from "effect/Effect";
import * as Fiber from "effect/Fiber";
import * as Latch from "effect/Latch";
import * as Scope from "effect/Scope";
import type { Store } from "released:@toolscope/agent/internal/options/host";
import { type Figures } from "released:@toolscope/agent/internal/service/host/figures";
import { type Origin, TimeLeft } from "released:@toolscope/agent/internal/service/host/timeLeft";
import { Try } from "released:@toolscope/agent/internal/service/host/tries";
export interface Job extends Pick<WorkRow, "crashes" | "failures" | "session"> {
    readonly isRequested: boolean;
    readonly onProgress: () => void;
    readonly thisTry: Try;
    readonly waits: LogWaits;
}
export interface Later {
    readonly dueIn: number;
    readonly isServed: boolean;
    readonly refusal?: Log.LogError;
}
export interface WorkerOptions {
    readonly log: Store;
    readonly service: string;
    readonly work: (job: Job) => Effect.Effect<Later | undefined>;
    readonly isRouted: boolean;
    readonly concurrency?: number | undefined;
    readonly shareQueue?: boolean;
    readonly isServerless?: boolean;
    readonly onQueued?: (session: string) => Effect.Effect<void>;
    readonly onOutage?: (session: string, error: Log.LogError) => void;
}
export interface Task {
    readonly ended: Latch.Latch;
    user: string | undefined;
    next: WorkRow | undefined;
    fiber?: Fiber.Fiber<void> | undefined;
}
export interface Worker {
    readonly rows: WorkRows;
    readonly tasks: ReadonlyMap<string, Task>;
    readonly refusals: ReadonlyMap<string, Log.LogError>;
    readonly stirred: Latch.Latch;
    readonly isClosed: () => boolean;
    readonly timeLeft: TimeLeft;
    readonly hasTime: (session: string, origin: Origin) => boolean;
    readonly hasRoom: (session: string, origin: Origin) => boolean;
    readonly offer: (row: WorkRow, user?: string) => void;
    readonly propose: (found: Pick<Look, "due" | "overdue">) => Effect.Effect<void>;
    readonly proposeOne: (row: WorkRow) => void;
    readonly advance: () => void;
    readonly figures: (found?: Pick<Look, "due" | "overdue">) => Figures;
    readonly urge: (session: string) => Effect.Effect<unknown, never, Scope.Scope>;
}
export const handOver: (tasks: Iterable<Task | undefined>) => Effect.Effect<void>;
export const makeWorker: (args_0: WorkerOptions) => Effect.Effect<Worker, never, Scope.Scope>;
}
declare module "released:@toolscope/agent/internal/loop/link" {
import type { Excerpt, Report, Tool } from "released:@toolscope/core";
import type { Guard } from "released:@toolscope/core/internal/shared/guard";
import type * as Context from "effect/Context";
import type * as Effect from "effect/Effect";
import type * as Schema from "effect/Schema";
import type { Event } from "released:@toolscope/agent/Event";
import type { Prompt } from "released:@toolscope/agent/internal/effectAi";
import type { Written } from "released:@toolscope/agent/internal/model/callModel";
import type { Page, Steps } from "released:@toolscope/agent/internal/model/steps";
import type { Chunk } from "released:@toolscope/agent/internal/provider/passed";
export type Instructions = string | ReadonlyArray<Pick<Prompt.SystemMessage, "content" | "options">> | undefined;
export interface RunningInBackground {
    readonly id: string;
    readonly number: number;
    readonly session: string;
}
export interface Link {
    readonly observe: (event: Event, limits: Excerpt.Limits) => void;
    readonly onWritten: (turn: number, piece?: Written | Chunk) => void;
    readonly onGivenUp: (id: string, call: Report.CallReport) => void;
    readonly page: Page;
    readonly askedTurn: number;
    readonly guard: Guard;
    readonly beforeFinished: Effect.Effect<void>;
    readonly beforeEnd: Effect.Effect<void>;
    readonly awaitCallback: (callback: Promise<void>) => Effect.Effect<void>;
    readonly makeSteps: ((page: Page) => Steps) | undefined;
    readonly markedTools: ReadonlySet<string> | undefined;
    readonly isPersonal: boolean;
    readonly servicesFor: (context: Schema.Json | undefined) => Effect.Effect<Context.Context<never>>;
    readonly instructions: Effect.Effect<Instructions, never, any>;
    readonly direct: (tool: Tool.Any) => Tool.Any;
    readonly listBackground: Effect.Effect<ReadonlyArray<RunningInBackground>>;
    readonly stopBackground: (calls: ReadonlyArray<RunningInBackground>) => Effect.Effect<void>;
    readonly onDrop: (from: number, to: number) => Effect.Effect<void>;
}
}
declare module "released:@toolscope/agent/internal/provider/request" {
import * as Effect from "effect/Effect";
import type * as Schema from "effect/Schema";
import * as Ai from "released:@toolscope/agent/internal/provider/ai";
import { messagesFor } from "released:@toolscope/agent/internal/provider/messages";
import { type Names } from "released:@toolscope/agent/internal/provider/names";
import type { Repair } from "released:@toolscope/agent/internal/provider/readCalls";
export interface Offer {
    readonly forModel: Ai.Toolkit.WithHandler<Ai.AiTools>;
    readonly hasFanout: boolean;
    readonly names: Names;
    readonly instructions?: string;
    readonly isClosing?: boolean;
    readonly toolChoice?: Ai.LanguageModel.ToolChoice<string> | undefined;
    readonly format?: Schema.Top;
    readonly mendText?: (text: string) => string;
    readonly mendPrompt?: (prompt: Ai.Prompt.Prompt) => Ai.Prompt.Prompt;
    readonly requiresFiles?: boolean;
    readonly mayCut?: boolean;
}
type Asked = Effect.Effect<Ai.Answer, Ai.AiError.AiError, Ai.LanguageModel.LanguageModel>;
export type Shorter = (refused: Ai.Prompt.Prompt) => Effect.Effect<Ai.Prompt.Prompt | undefined, Ai.AiError.AiError, Ai.LanguageModel.LanguageModel>;
export type Watch = (ask: (onPart?: (part: Ai.Response.AnyPart) => void) => Asked) => Asked;
export const request: (...given: Parameters<typeof requestIn> extends [
    unknown,
    ...infer Rest
] ? Rest : never) => Asked;
const requestIn: (lateResults: Parameters<typeof messagesFor>[3], history: Ai.Prompt.Prompt, prompt: Ai.Prompt.Prompt, tools: Offer, repair: Repair, onText: Ai.OnText, shorter?: Shorter, watch?: Watch) => Asked;
export {};
}
declare module "released:@toolscope/agent/internal/tools/callIds" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
export const CallIds: Context.Reference<ReadonlyMap<string, string>>;
export const withCallIds: <A, E, R>(ids: ReadonlyMap<string, string>, fanout: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>;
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
declare module "released:@toolscope/agent/internal/provider/trueReason" {
import * as Effect from "effect/Effect";
import { AiError } from "released:@toolscope/agent/internal/effectAi";
export const retryAfter: (error: unknown, now: number) => number;
export const withTrueReason: (error: AiError.AiError, now: number, sent?: unknown) => AiError.AiError;
export const failWithTrueReason: <E>(error: E, sent?: unknown) => Effect.Effect<never, E>;
}
declare module "released:@toolscope/agent/internal/provider/usage" {
import * as Schema from "effect/Schema";
import type { Response } from "released:@toolscope/agent/internal/effectAi";
export const Usage: Schema.Struct<{
    readonly inputTokens: Schema.Number;
    readonly outputTokens: Schema.Number;
    readonly cacheReadTokens: Schema.optionalKey<Schema.Number>;
    readonly cacheWriteTokens: Schema.optionalKey<Schema.Number>;
}>;
export type Usage = typeof Usage.Type;
export type Finish = Response.FinishPart | Response.FinishPartEncoded;
interface Cache {
    readonly cacheRead: number;
    readonly cacheWrite: number;
}
export interface Input extends Cache {
    readonly uncached: number;
    readonly total: number;
}
export const inputWithCache: (raw: unknown) => Input | undefined;
export const outputWithThoughts: (raw: unknown, mayLackFields?: boolean) => number | undefined;
export const usageOf: ({ metadata, usage: { inputTokens, outputTokens } }: Finish) => Usage | undefined;
export const outputLimitKey = "~@toolscope/agent/outputLimit";
export {};
}
declare module "released:@toolscope/agent/internal/routes/chunks" {
import type * as Schema from "effect/Schema";
import type { Chunk } from "released:@toolscope/agent/internal/provider/passed";
export type Fields = Readonly<Record<string, unknown>>;
export type JsonFields = Readonly<Record<string, Schema.Json>>;
export const merged: (base: Schema.Json | undefined, more: Schema.Json) => Schema.Json;
export const fieldsOfInput: ({ dynamic, inputEncoding: _, providerMetadata, toolName, ...rest }: Fields) => Fields;
export const partOfChunks: (chunks: ReadonlyArray<Chunk>) => Fields;
}
declare module "released:@toolscope/agent/internal/provider/reportedCost" {
import * as Context from "effect/Context";
import type { Finish } from "released:@toolscope/agent/internal/provider/usage";
export interface PriceTag {
    cost?: number;
}
export const CurrentPriceTag: Context.Reference<PriceTag | undefined>;
export const costIn: (usage: unknown) => number | undefined;
export const reportedCostOf: ({ metadata }: Finish, tag: PriceTag) => number | undefined;
}
declare module "released:@toolscope/agent/internal/limits/reservation" {
import type { Budget, Log } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type { Line } from "released:@toolscope/agent/internal/limits/line";
import { type Cost } from "released:@toolscope/agent/internal/limits/purse";
import type { Shortage } from "released:@toolscope/agent/internal/limits/refusal";
import type { Request } from "released:@toolscope/agent/internal/limits/spending";
export const listQuotaUnits: (lines: ReadonlyArray<Line>) => ReadonlyArray<string>;
export class Reservation {
    private readonly most;
    private readonly claims;
    private cost;
    constructor(lines: ReadonlyArray<Line>, { attempt, kind }: Pick<Request, "attempt" | "kind">, most: Budget.Amounts);
    take(): Effect.Effect<void, {
        readonly line: Line;
        readonly lack: Shortage | Log.LogError;
    }>;
    covers(amounts: Budget.Amounts): boolean;
    begin(): void;
    prove(cost: Cost): void;
    close(): void;
}
}
declare module "released:@toolscope/agent/internal/model/instructions" {
import * as Effect from "effect/Effect";
import * as Ai from "released:@toolscope/agent/internal/provider/ai";
export type Instruct = (history: Ai.Prompt.Prompt) => Effect.Effect<Ai.Prompt.Prompt, Ai.AiError.AiError>;
export const makeInstruct: (agent: string, instructions: unknown, input: unknown) => Instruct;
}
declare module "released:@toolscope/agent/internal/model/misfits" {
import { AiError } from "released:@toolscope/agent/internal/effectAi";
export interface Misfit {
    readonly turn: number;
    readonly text: string;
    readonly hasJson: boolean;
    readonly why: string;
}
export class Misfits {
    private readonly retries;
    private readonly byModel;
    private lastModel;
    constructor(retries: number);
    noteAnswerOf(model: string): void;
    add(misfit: Misfit): void;
    reset(): void;
    inTurn(turn: number): Misfit | undefined;
    errorOf(model: string): AiError.AiError | undefined;
}
export const isMisfit: ({ method, module }: AiError.AiError) => boolean;
}
declare module "released:@toolscope/agent/internal/model/shorten" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import { type AiError, type LanguageModel, Prompt } from "released:@toolscope/agent/internal/effectAi";
import type { Shorten } from "released:@toolscope/agent/internal/options/agent";
import type { Summary } from "released:@toolscope/agent/internal/provider/ai";
import type { Shorter } from "released:@toolscope/agent/internal/provider/request";
export interface Summaries {
    latest: Summary | undefined;
}
export type Write = (prompt: Prompt.Prompt) => Effect.Effect<string, AiError.AiError, LanguageModel.LanguageModel>;
export const Writer: Context.Reference<Write | undefined>;
export const shortened: (history: Prompt.Prompt, shorten: Shorten | undefined, summaries: Summaries, write: Write, overflows?: number) => Effect.Effect<Prompt.Prompt, AiError.AiError, LanguageModel.LanguageModel>;
export const afterOverflow: (history: Prompt.Prompt, shorten: Shorten, summaries: Summaries, write: Write) => Shorter;
}
declare module "released:@toolscope/agent/internal/service/events/ahead" {
import * as Context from "effect/Context";
import type { ChatEvent } from "released:@toolscope/agent/internal/service/events/chatEvent";
import type { Draft } from "released:@toolscope/agent/internal/service/events/eventLog";
type Prose = Extract<Draft, {
    readonly _tag: "Text" | "Reasoning";
}>;
type Passed = Extract<Draft, {
    readonly _tag: "Passed";
}>;
export interface Unstored {
    readonly after: number;
    readonly start: Passed | undefined;
    readonly text: Prose;
}
export const IsResponse: Context.Reference<boolean>;
export const isShared: ({ _tag }: Draft) => boolean;
export const kindOpenedBy: (draft: Draft) => string | undefined;
export const findUnstored: (after: number, last: Draft | undefined, drafts: ReadonlyArray<Draft>) => Unstored | undefined;
export class Ahead {
    private readonly wake;
    private shown;
    private offered;
    private changedAt;
    private shownAt;
    private timer;
    private repairs;
    constructor(cursor: number, wake: () => void);
    offer(unstored: Unstored): void;
    take(cursor: number): ReadonlyArray<ChatEvent>;
    withoutShown(event: ChatEvent): ChatEvent | undefined;
    retract(stored: ReadonlyArray<ChatEvent>): ReadonlyArray<ChatEvent>;
}
export {};
}
declare module "released:@toolscope/agent/internal/service/events/eventLog" {
import type { Log } from "released:@toolscope/core";
import { type MailName } from "released:@toolscope/core/internal/shared/chats";
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import type { Store } from "released:@toolscope/agent/internal/options/host";
import { type Stored } from "released:@toolscope/agent/internal/service/records";
import type { ChatEvent } from "released:@toolscope/agent/internal/service/events/chatEvent";
export type Draft = ChatEvent extends infer E ? (E extends ChatEvent ? Omit<E, "cursor"> : never) : never;
export const namesOf: (chat: string, cursors: ReadonlyArray<number>) => ReadonlyArray<MailName>;
export const fillsPage: (from: number, to: number) => boolean;
export class EventLog {
    protected readonly log: Store;
    private readonly cache;
    private readonly stamps;
    constructor(log: Store);
    private readAt;
    private read;
    private readInto;
    private keep;
    private readonly cached;
    private pages;
    readonly tail: (this: EventLog, chat: string, isEnough: (events: ReadonlyArray<ChatEvent>) => boolean) => Effect.Effect<readonly ({
        readonly _tag: "Message";
        readonly cursor: number;
        readonly number: number;
        readonly from: "background" | "user";
        readonly text: string;
        readonly key?: string;
        readonly files?: readonly {
            readonly mediaType: string;
            readonly fileName?: string;
            readonly url?: string;
        }[];
        readonly shown?: Schema.Json;
        readonly replaces?: number;
        readonly regenerated?: true;
        readonly call?: {
            readonly id: string;
            readonly tool: string;
            readonly change?: "happened" | "mayHaveHappened";
            readonly outcome: string;
            readonly result?: Schema.Json;
        };
    } | {
        readonly _tag: "Text";
        readonly cursor: number;
        readonly turn: number;
        readonly delta: string;
    } | {
        readonly _tag: "Reasoning";
        readonly cursor: number;
        readonly turn: number;
        readonly delta: string;
    } | {
        readonly _tag: "Passed";
        readonly cursor: number;
        readonly turn: number;
        readonly chunk: {
            readonly [x: string]: Schema.Json;
            readonly type: string;
        };
    } | {
        readonly _tag: "Shown";
        readonly cursor: number;
        readonly chunk: {
            readonly [x: string]: Schema.Json;
            readonly type: string;
        };
        readonly id?: string;
        readonly key?: string;
    } | {
        readonly _tag: "Discarded";
        readonly cursor: number;
        readonly turn: number;
    } | {
        readonly _tag: "Writing";
        readonly cursor: number;
        readonly id: string;
        readonly tool: string;
        readonly turn: number;
        readonly delta: string;
    } | {
        readonly _tag: "Called";
        readonly cursor: number;
        readonly id: string;
        readonly tool: string;
        readonly turn: number;
        readonly params: Schema.Json;
    } | {
        readonly _tag: "Progress";
        readonly cursor: number;
        readonly id: string;
        readonly tool: string;
        readonly done: number;
        readonly total?: number;
        readonly message?: string;
        readonly output?: string;
    } | {
        readonly _tag: "Inner";
        readonly cursor: number;
        readonly id: string;
        readonly tool: string;
        readonly call: string;
        readonly state: string;
    } | {
        readonly _tag: "Settled";
        readonly cursor: number;
        readonly id: string;
        readonly tool: string;
        readonly change?: "happened" | "mayHaveHappened";
        readonly turn: number;
        readonly outcome: string;
        readonly result?: Schema.Json;
    } | {
        readonly _tag: "Asked";
        readonly cursor: number;
        readonly question: string;
        readonly id?: string;
        readonly approver?: "reviewer";
        readonly kind: "approval" | "question";
        readonly tool: string;
        readonly prompt: string;
        readonly warning?: string;
        readonly schema: Schema.Json;
        readonly params?: Schema.Json;
        readonly effectiveParams?: Schema.Json;
        readonly expiresAt?: number;
    } | {
        readonly _tag: "Closed";
        readonly cursor: number;
        readonly question: string;
        readonly state: "answered" | "denied" | "expired" | "withdrawn";
        readonly reason?: string;
    } | {
        readonly _tag: "Result";
        readonly cursor: number;
        readonly id: string;
        readonly tool: string;
        readonly change?: "happened" | "mayHaveHappened";
        readonly turn: number;
        readonly isFailure: boolean;
        readonly result: Schema.Json;
        readonly warning?: string;
    } | {
        readonly _tag: "Ended";
        readonly cursor: number;
        readonly end: string;
        readonly why?: string;
        readonly quota?: string;
        readonly value?: Schema.Json;
        readonly tokens?: {
            readonly input: number;
            readonly output: number;
        };
    })[], Log.LogError, never>;
    private add;
    after(chat: string, cursor: number): Stored<ReadonlyArray<ChatEvent>>;
    all(chat: string, after: number): Stored<ReadonlyArray<ChatEvent>>;
    roomAt(cursor: number): number;
    put(chat: string, cursor: number, drafts: ReadonlyArray<Draft>, stamp: string): Stored<ReadonlyArray<ChatEvent>>;
    private readPage;
    pack(chat: string, cursor: number): Stored<void>;
    forget(chat: string): Stored<void>;
}
}
declare module "released:@toolscope/agent/internal/service/host/dispatch" {
import { Log } from "released:@toolscope/core";
import { type Look } from "released:@toolscope/core/internal/shared/chats";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import type { Host, Requests } from "released:@toolscope/agent/internal/options/host";
import type { Stored } from "released:@toolscope/agent/internal/service/records";
import { type Worker, type WorkerOptions } from "released:@toolscope/agent/internal/service/host/worker";
export interface Dispatch extends Requests {
    readonly worker: Worker;
    readonly runInTurn: Requests["run"];
    readonly post: (session: string, mail: Log.Mail) => Stored<boolean>;
    readonly reserve: (chat: string, user: string | undefined) => Effect.Effect<void, Log.LogError, Scope.Scope>;
    readonly wake: (session: string) => Stored<void>;
    readonly resume: (found: Look) => Stored<void>;
}
export interface DispatchOptions extends Omit<WorkerOptions, "isRouted"> {
    readonly router?: Host | undefined;
    readonly maxQueued?: number | undefined;
}
export const makeDispatch: (options: DispatchOptions) => Effect.Effect<Dispatch, Log.LogError, Scope.Scope>;
}
declare module "released:@toolscope/agent/internal/service/host/earlierHosts" {
import type { Log } from "released:@toolscope/core";
import type { Store } from "released:@toolscope/agent/internal/options/host";
import type { Stored } from "released:@toolscope/agent/internal/service/records";
type Wake = (session: string) => Stored<void>;
export interface EarlierHosts {
    readonly isClaimed: (session: string, claims: ReadonlyArray<Log.Mail>) => Stored<boolean>;
    readonly adopt: (wake: Wake) => Stored<boolean>;
}
export const earlierHosts: (log: Store, service: string) => EarlierHosts;
export {};
}
declare module "released:@toolscope/agent/internal/service/host/timeLeft" {
export type Origin = "request" | "queue" | "look";
export interface Shift {
    readonly halfAt: number;
    readonly endsAt: number;
    readonly chats: Set<string>;
}
export class TimeLeft {
    readonly now: () => number;
    readonly shifts: Set<Shift>;
    readonly awaited: Set<ReadonlySet<string>>;
    visits: number;
    settling: number;
    private readonly staysAwake;
    private drain;
    constructor(now: () => number, staysAwake: boolean);
    get isDraining(): boolean;
    beginDrain(millis: number): number;
    finishDrain(): void;
    private isCovered;
    outlasts(shift: Shift, session: string): boolean;
    noteBegun(session: string): void;
    allows(session: string, origin: Origin): boolean;
    private drainAllows;
}
}
declare module "released:@toolscope/agent/internal/service/host/tries" {
import type { Log } from "released:@toolscope/core";
import { type WorkRow } from "released:@toolscope/core/internal/shared/chats";
import * as Effect from "effect/Effect";
import type { Store } from "released:@toolscope/agent/internal/options/host";
import { type Stored } from "released:@toolscope/agent/internal/service/records";
export const maxCrashes = 3;
export const maxHandovers = 6;
export const suspectAt: number;
export const noteGroup: (log: Store, session: string, size: number) => Stored<unknown>;
export class Suspects {
    private readonly log;
    private readonly lastGroups;
    private crowd;
    constructor(log: Store);
    add(rows: ReadonlyArray<WorkRow>): Effect.Effect<void>;
    retain(isKept: (session: string) => boolean): void;
    groupFor({ crashes, session }: Pick<WorkRow, "crashes" | "session">): number | undefined;
}
export class Try {
    private readonly log;
    private readonly session;
    private earlier;
    private hasProgress;
    private hasAsked;
    constructor(log: Store, session: string);
    get handovers(): number;
    begin(control: ReadonlyArray<Log.Mail>): void;
    noteAsk(): void;
    succeed(): Effect.Effect<void> | undefined;
    handOver(): Stored<unknown>;
}
}
declare module "released:@toolscope/agent/internal/provider/messages" {
import { Prompt } from "released:@toolscope/agent/internal/effectAi";
import { type Names } from "released:@toolscope/agent/internal/provider/names";
export const messagesFor: (history: Prompt.Prompt, prompt: Prompt.Prompt, names: Names, lateResults?: "unexpected" | "folded" | "unfolded") => Prompt.Prompt;
}
declare module "released:@toolscope/agent/internal/limits/line" {
import type { Log } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Deferred from "effect/Deferred";
import * as Effect from "effect/Effect";
import * as Latch from "effect/Latch";
import type { Shortage } from "released:@toolscope/agent/internal/limits/refusal";
import type { Request, Spending } from "released:@toolscope/agent/internal/limits/spending";
import type { Tabs } from "released:@toolscope/agent/internal/limits/tabs";
export const Lines: Context.Reference<ReadonlyArray<Line>>;
export type Lack = string | Shortage | Log.LogError;
export interface Timing {
    readonly later: (task: () => void) => void;
    readonly sleep: (millis: number) => Effect.Effect<void>;
    readonly drainMillis: number;
}
export class Line {
    readonly spending: Spending;
    readonly timing: Timing;
    readonly tabs: Tabs | undefined;
    readonly isOfChat: boolean;
    readonly isOver: Latch.Latch;
    readonly mistake: Deferred.Deferred<never>;
    closedFor: Lack | undefined;
    private readonly slots;
    private readonly waiting;
    private readonly unpaid;
    private readonly watchers;
    private wasShort;
    private isCheckDue;
    constructor(spending: Spending, slots: number, timing: Timing, tabs?: Tabs, isOfChat?: boolean);
    get shortage(): Lack | undefined;
    join(request: Request): Effect.Effect<void> | undefined;
    isRunning(request: Request): boolean;
    leave(request: Request, isNeeded: boolean): void;
    refuse(request: Request, lack: Lack): void;
    close(lack: Lack): void;
    until(holds: () => boolean): Effect.Effect<void>;
    readonly changed: () => void;
    private advance;
}
}
declare module "released:@toolscope/agent/internal/limits/purse" {
import type { Budget, Log } from "released:@toolscope/core";
import { type QuotaRows } from "released:@toolscope/core/internal/shared/quotas";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import { type Quota } from "released:@toolscope/agent/internal/limits/quota";
import type { Shortage } from "released:@toolscope/agent/internal/limits/refusal";
export type Cost = (unit: string, reserved: number) => number;
export const nothing: Cost;
export interface Claim {
    readonly take: Effect.Effect<void, Shortage | Log.LogError>;
    readonly settle: (cost: Cost) => void;
}
export class Purse {
    readonly quotas: ReadonlyArray<Quota>;
    readonly units: ReadonlyArray<string>;
    private readonly rows;
    private readonly sleep;
    private readonly services;
    private readonly settlements;
    constructor(rows: QuotaRows, quotas: ReadonlyArray<Quota>, sleep: Purse["sleep"], services: Context.Context<never>);
    claim(most: Budget.Amounts): Claim;
    pay(cost: Cost): void;
    awaitSettlements(): Effect.Effect<void>;
    private sharesOf;
    private send;
    private settle;
    private tryToHold;
    private awaitRoom;
}
}
declare module "released:@toolscope/agent/internal/limits/refusal" {
import { CallError } from "released:@toolscope/core";
export interface Shortage {
    readonly _tag: "Shortage";
    readonly id: string;
    readonly unit: string;
    readonly limit: number;
    readonly used: number;
    readonly needed: number;
    readonly reserved?: number;
}
export interface Refusal {
    readonly quota: string;
    readonly why: string;
}
export const describeShortage: ({ id, limit, needed, reserved, unit, used }: Omit<Shortage, "_tag">) => string;
export const whyReserved = "running calls have reserved the rest of the usage limit";
export const refusalOf: ({ id, reserved }: Shortage) => Refusal;
export const notReached: ({ quota, why }: Refusal) => CallError.NotReached;
export const withQuota: <End extends object>(end: End, { quota }: Refusal) => End;
export const causedBy: <E extends object>(error: E, reason: CallError.NotReached) => E;
export const refusalIn: (error: unknown) => Refusal | undefined;
}
declare module "released:@toolscope/agent/internal/limits/spending" {
import type { Budget } from "released:@toolscope/core";
export interface Request {
    readonly kind: "model" | "tool";
    readonly ceiling: Budget.Amounts;
    readonly units: ReadonlyArray<string>;
    readonly attempt: object | undefined;
    readonly ahead: Budget.Amounts | undefined;
}
export class Spending {
    spent: Budget.Amounts;
    readonly limits: Budget.Amounts;
    readonly running: Record<Request["kind"], Set<Request>>;
    private readonly dearest;
    private readonly billOf;
    constructor(limits: Budget.Amounts);
    findSpent(request: Request): string | undefined;
    findHeld(request: Request): string | undefined;
    hasRoom(request: Request): boolean;
    payModel(amounts: Budget.Amounts, attempt: object | undefined): void;
    payUpTo(attempt: object, total: Budget.Amounts): void;
    private findShort;
    private heldByTools;
    private heldByModels;
}
}
declare module "released:@toolscope/agent/internal/limits/tabs" {
import type { Budget } from "released:@toolscope/core";
import type { Claim, Purse } from "released:@toolscope/agent/internal/limits/purse";
export class Tabs {
    readonly purse: Purse;
    private readonly tabOf;
    constructor(purse: Purse);
    claimForTool(attempt: object, most: Budget.Amounts): Claim;
    claimForModel(attempt: object | undefined, most: Budget.Amounts): Claim;
    report(attempt: object, total: Budget.Amounts): void;
    private payUnheld;
    private each;
}
}
