// entries: @toolscope/node/Circuit @toolscope/node/Http @toolscope/node/HttpError @toolscope/node/Isolated @toolscope/node/IsolatedError @toolscope/node/Questions @toolscope/node/RateLimit @toolscope/node/Shell @toolscope/node
declare module "released:@toolscope/node/Circuit" {
import { type Tool } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import * as Schedule from "effect/Schedule";
export interface Options {
    readonly failures?: number | {
        readonly threshold: number;
        readonly of: number;
        readonly minimum?: number;
    };
    readonly openDuration?: Duration.Input | Schedule.Schedule<unknown, number>;
    readonly counts?: (error: unknown) => boolean;
    readonly key?: string | ((params: never) => string);
    readonly onStoreError?: "allow" | "fail";
}
export const tool: {
    (options?: Options): <T extends Tool.Base>(self: T) => T;
    <T extends Tool.Base>(self: T, options: Options): T;
};
}
declare module "released:@toolscope/node/Http" {
import { CallError, Tool } from "released:@toolscope/core";
import * as Duration from "effect/Duration";
import * as Schedule from "effect/Schedule";
import * as Schema from "effect/Schema";
import type { Agent } from "node:http";
import type { Agent as SecureAgent } from "node:https";
import { HttpError } from "released:@toolscope/node/HttpError";
import { type Request } from "released:@toolscope/node/internal/http/prepare";
export type { Request } from "released:@toolscope/node/internal/http/prepare";
export interface Context {
    readonly runId: string;
    readonly epoch: number;
    readonly call: string;
    readonly attempt: number;
    readonly idempotencyKey: string;
    readonly requestId: string;
    readonly signal: AbortSignal;
}
export interface Options<P extends Tool.AnySchema, S extends Tool.AnySchema> extends Omit<Tool.Options<P, S, typeof Schema.Never>, "failure" | "retry"> {
    readonly request: (params: Tool.Value<P>, context: Context) => Request | PromiseLike<Request>;
    readonly idempotencyKey?: boolean;
    readonly statuses?: {
        readonly [status: number]: "nothing" | "maybe";
    };
    readonly maxBytes?: number;
    readonly agent?: Agent | SecureAgent;
    readonly retry?: Tool.Retry<HttpError>;
}
export const tool: <const Name extends string, P extends Tool.AnySchema = Schema.Struct<{}>, S extends Tool.AnySchema = typeof Schema.Unknown, RCompensate = never, RProbe = never>(name: Name, options: Options<P, S> & Tool.UndoOptions<Tool.Value<P>, RCompensate, RProbe>) => Tool.Tool<Name, Tool.Input<P>, Tool.Value<S>, HttpError, Tool.UndoServices<RCompensate, RProbe>>;
export const retryAfter: (options?: {
    readonly times?: number;
    readonly base?: Duration.Input;
    readonly max?: Duration.Input;
}) => Schedule.Schedule<Duration.Duration, HttpError | CallError.CallError>;
}
declare module "released:@toolscope/node/HttpError" {
import * as Schema from "effect/Schema";
export const InvalidRequest: Schema.TaggedStruct<"InvalidRequest", {
    readonly detail: Schema.String;
}>;
export const StoppedBefore: Schema.TaggedStruct<"StoppedBefore", {}>;
export const NotConnected: Schema.TaggedStruct<"NotConnected", {
    readonly code: Schema.String;
    readonly detail: Schema.String;
}>;
export const AnswerLost: Schema.TaggedStruct<"AnswerLost", {
    readonly code: Schema.String;
    readonly detail: Schema.String;
}>;
export const NotJson: Schema.TaggedStruct<"NotJson", {
    readonly status: Schema.Number;
    readonly detail: Schema.String;
    readonly body: Schema.optionalKey<Schema.String>;
}>;
export const TooLarge: Schema.TaggedStruct<"TooLarge", {
    readonly status: Schema.Number;
    readonly limit: Schema.Number;
}>;
export const Redirected: Schema.TaggedStruct<"Redirected", {
    readonly status: Schema.Number;
    readonly location: Schema.optionalKey<Schema.String>;
}>;
export const StillRunning: Schema.TaggedStruct<"StillRunning", {
    readonly status: Schema.Number;
    readonly body: Schema.optionalKey<Schema.String>;
    readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
}>;
export const KeyReused: Schema.TaggedStruct<"KeyReused", {
    readonly status: Schema.Number;
    readonly body: Schema.optionalKey<Schema.String>;
}>;
export const TooManyRequests: Schema.TaggedStruct<"TooManyRequests", {
    readonly status: Schema.Number;
    readonly body: Schema.optionalKey<Schema.String>;
    readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
}>;
export const Refused: Schema.TaggedStruct<"Refused", {
    readonly status: Schema.Number;
    readonly body: Schema.optionalKey<Schema.String>;
    readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
}>;
export const ServerFailed: Schema.TaggedStruct<"ServerFailed", {
    readonly status: Schema.Number;
    readonly body: Schema.optionalKey<Schema.String>;
    readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
}>;
export const Reason: Schema.Union<readonly [
    Schema.TaggedStruct<"InvalidRequest", {
        readonly detail: Schema.String;
    }>,
    Schema.TaggedStruct<"StoppedBefore", {}>,
    Schema.TaggedStruct<"NotConnected", {
        readonly code: Schema.String;
        readonly detail: Schema.String;
    }>,
    Schema.TaggedStruct<"AnswerLost", {
        readonly code: Schema.String;
        readonly detail: Schema.String;
    }>,
    Schema.TaggedStruct<"NotJson", {
        readonly status: Schema.Number;
        readonly detail: Schema.String;
        readonly body: Schema.optionalKey<Schema.String>;
    }>,
    Schema.TaggedStruct<"TooLarge", {
        readonly status: Schema.Number;
        readonly limit: Schema.Number;
    }>,
    Schema.TaggedStruct<"Redirected", {
        readonly status: Schema.Number;
        readonly location: Schema.optionalKey<Schema.String>;
    }>,
    Schema.TaggedStruct<"StillRunning", {
        readonly status: Schema.Number;
        readonly body: Schema.optionalKey<Schema.String>;
        readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
    }>,
    Schema.TaggedStruct<"KeyReused", {
        readonly status: Schema.Number;
        readonly body: Schema.optionalKey<Schema.String>;
    }>,
    Schema.TaggedStruct<"TooManyRequests", {
        readonly status: Schema.Number;
        readonly body: Schema.optionalKey<Schema.String>;
        readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
    }>,
    Schema.TaggedStruct<"Refused", {
        readonly status: Schema.Number;
        readonly body: Schema.optionalKey<Schema.String>;
        readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
    }>,
    Schema.TaggedStruct<"ServerFailed", {
        readonly status: Schema.Number;
        readonly body: Schema.optionalKey<Schema.String>;
        readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
    }>
]>;
export type Reason = typeof Reason.Type;
const NotDone_base: Schema.Class<NotDone, Schema.TaggedStruct<"HttpNotDone", {
    method: Schema.String;
    url: Schema.String;
    reason: Schema.Union<readonly [
        Schema.TaggedStruct<"InvalidRequest", {
            readonly detail: Schema.String;
        }>,
        Schema.TaggedStruct<"StoppedBefore", {}>,
        Schema.TaggedStruct<"NotConnected", {
            readonly code: Schema.String;
            readonly detail: Schema.String;
        }>,
        Schema.TaggedStruct<"AnswerLost", {
            readonly code: Schema.String;
            readonly detail: Schema.String;
        }>,
        Schema.TaggedStruct<"NotJson", {
            readonly status: Schema.Number;
            readonly detail: Schema.String;
            readonly body: Schema.optionalKey<Schema.String>;
        }>,
        Schema.TaggedStruct<"TooLarge", {
            readonly status: Schema.Number;
            readonly limit: Schema.Number;
        }>,
        Schema.TaggedStruct<"Redirected", {
            readonly status: Schema.Number;
            readonly location: Schema.optionalKey<Schema.String>;
        }>,
        Schema.TaggedStruct<"StillRunning", {
            readonly status: Schema.Number;
            readonly body: Schema.optionalKey<Schema.String>;
            readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
        }>,
        Schema.TaggedStruct<"KeyReused", {
            readonly status: Schema.Number;
            readonly body: Schema.optionalKey<Schema.String>;
        }>,
        Schema.TaggedStruct<"TooManyRequests", {
            readonly status: Schema.Number;
            readonly body: Schema.optionalKey<Schema.String>;
            readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
        }>,
        Schema.TaggedStruct<"Refused", {
            readonly status: Schema.Number;
            readonly body: Schema.optionalKey<Schema.String>;
            readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
        }>,
        Schema.TaggedStruct<"ServerFailed", {
            readonly status: Schema.Number;
            readonly body: Schema.optionalKey<Schema.String>;
            readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
        }>
    ]>;
}>, import("effect/Cause").YieldableError>;
export class NotDone extends NotDone_base {
    get message(): string;
}
const MaybeDone_base: Schema.Class<MaybeDone, Schema.TaggedStruct<"HttpMaybeDone", {
    method: Schema.String;
    url: Schema.String;
    reason: Schema.Union<readonly [
        Schema.TaggedStruct<"InvalidRequest", {
            readonly detail: Schema.String;
        }>,
        Schema.TaggedStruct<"StoppedBefore", {}>,
        Schema.TaggedStruct<"NotConnected", {
            readonly code: Schema.String;
            readonly detail: Schema.String;
        }>,
        Schema.TaggedStruct<"AnswerLost", {
            readonly code: Schema.String;
            readonly detail: Schema.String;
        }>,
        Schema.TaggedStruct<"NotJson", {
            readonly status: Schema.Number;
            readonly detail: Schema.String;
            readonly body: Schema.optionalKey<Schema.String>;
        }>,
        Schema.TaggedStruct<"TooLarge", {
            readonly status: Schema.Number;
            readonly limit: Schema.Number;
        }>,
        Schema.TaggedStruct<"Redirected", {
            readonly status: Schema.Number;
            readonly location: Schema.optionalKey<Schema.String>;
        }>,
        Schema.TaggedStruct<"StillRunning", {
            readonly status: Schema.Number;
            readonly body: Schema.optionalKey<Schema.String>;
            readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
        }>,
        Schema.TaggedStruct<"KeyReused", {
            readonly status: Schema.Number;
            readonly body: Schema.optionalKey<Schema.String>;
        }>,
        Schema.TaggedStruct<"TooManyRequests", {
            readonly status: Schema.Number;
            readonly body: Schema.optionalKey<Schema.String>;
            readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
        }>,
        Schema.TaggedStruct<"Refused", {
            readonly status: Schema.Number;
            readonly body: Schema.optionalKey<Schema.String>;
            readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
        }>,
        Schema.TaggedStruct<"ServerFailed", {
            readonly status: Schema.Number;
            readonly body: Schema.optionalKey<Schema.String>;
            readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
        }>
    ]>;
}>, import("effect/Cause").YieldableError>;
export class MaybeDone extends MaybeDone_base {
    get message(): string;
}
export const HttpError: Schema.Union<readonly [
    typeof NotDone,
    typeof MaybeDone
]>;
export type HttpError = typeof HttpError.Type;
const BadOptions_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "HttpBadOptions";
} & Readonly<A>;
export class BadOptions extends BadOptions_base<{
    readonly tool: string;
    readonly faults: ReadonlyArray<string>;
}> {
    get message(): string;
}
export {};
}
declare module "released:@toolscope/node/Isolated" {
import { Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import { type Where } from "released:@toolscope/node/internal/isolated/call";
import type { Identity } from "released:@toolscope/node/internal/isolated/messages";
import { NotStarted } from "released:@toolscope/node/IsolatedError";
export interface Context extends Identity {
    readonly signal: AbortSignal;
}
export type Handler<Params, Result> = (params: Params, context: Context) => Result | PromiseLike<Result> | Effect.Effect<Result, unknown>;
export interface Options<P extends Tool.AnySchema, S extends Tool.AnySchema, F extends Schema.ConstraintCodec<any, any>> extends Tool.Options<P, S, F> {
    readonly module: URL | string;
    readonly export?: string;
    readonly in?: Where;
    readonly env?: {
        readonly [name: string]: string;
    };
    readonly memory?: number;
}
export const tool: <const Name extends string, P extends Tool.AnySchema = Schema.Struct<{}>, S extends Tool.AnySchema = typeof Schema.Unknown, F extends Schema.ConstraintCodec<any, any> = typeof Schema.Never, RCompensate = never, RProbe = never>(name: Name, options: Options<P, S, F> & Tool.UndoOptions<Tool.Value<P>, RCompensate, RProbe>) => Tool.Tool<Name, Tool.Input<P>, Tool.Value<S>, F["Type"] | NotStarted, Tool.UndoServices<RCompensate, RProbe>>;
}
declare module "released:@toolscope/node/IsolatedError" {
import * as Schema from "effect/Schema";
export const CannotSpawn: Schema.TaggedStruct<"CannotSpawn", {
    readonly detail: Schema.String;
}>;
export const CannotLoad: Schema.TaggedStruct<"CannotLoad", {
    readonly module: Schema.String;
    readonly detail: Schema.String;
}>;
export const NoSuchExport: Schema.TaggedStruct<"NoSuchExport", {
    readonly module: Schema.String;
    readonly export: Schema.String;
    readonly detail: Schema.String;
}>;
export const BadParameters: Schema.TaggedStruct<"BadParameters", {
    readonly detail: Schema.String;
}>;
export const StoppedBefore: Schema.TaggedStruct<"StoppedBefore", {}>;
export const NotStartedReason: Schema.Union<readonly [
    Schema.TaggedStruct<"CannotSpawn", {
        readonly detail: Schema.String;
    }>,
    Schema.TaggedStruct<"CannotLoad", {
        readonly module: Schema.String;
        readonly detail: Schema.String;
    }>,
    Schema.TaggedStruct<"NoSuchExport", {
        readonly module: Schema.String;
        readonly export: Schema.String;
        readonly detail: Schema.String;
    }>,
    Schema.TaggedStruct<"BadParameters", {
        readonly detail: Schema.String;
    }>,
    Schema.TaggedStruct<"StoppedBefore", {}>
]>;
const NotStarted_base: Schema.Class<NotStarted, Schema.TaggedStruct<"IsolatedNotStarted", {
    readonly reason: Schema.Union<readonly [
        Schema.TaggedStruct<"CannotSpawn", {
            readonly detail: Schema.String;
        }>,
        Schema.TaggedStruct<"CannotLoad", {
            readonly module: Schema.String;
            readonly detail: Schema.String;
        }>,
        Schema.TaggedStruct<"NoSuchExport", {
            readonly module: Schema.String;
            readonly export: Schema.String;
            readonly detail: Schema.String;
        }>,
        Schema.TaggedStruct<"BadParameters", {
            readonly detail: Schema.String;
        }>,
        Schema.TaggedStruct<"StoppedBefore", {}>
    ]>;
}>, import("effect/Cause").YieldableError>;
export class NotStarted extends NotStarted_base {
    get message(): string;
}
interface Output {
    readonly stdout: ReadonlyArray<string>;
    readonly stderr: ReadonlyArray<string>;
}
const Crashed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Crashed";
} & import("effect/Pipeable").Pipeable;
export class Crashed extends Crashed_base<Output & {
    readonly exitCode: number | undefined;
    readonly signal: string | undefined;
    readonly outOfMemory: boolean;
    readonly error: string | undefined;
}> {
    get message(): string;
}
const Killed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Killed";
} & import("effect/Pipeable").Pipeable;
export class Killed extends Killed_base<Output & {
    readonly processes: number;
}> {
    get message(): string;
}
const AnswerTooLarge_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "AnswerTooLarge";
} & import("effect/Pipeable").Pipeable;
export class AnswerTooLarge extends AnswerTooLarge_base<Output & {
    readonly limit: number;
}> {
    get message(): string;
}
const EffectDied_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "EffectDied";
} & import("effect/Pipeable").Pipeable;
export class EffectDied extends EffectDied_base<Output & {
    readonly defect: Error;
}> {
    get message(): string;
}
export type NoAnswerReason = Crashed | Killed | AnswerTooLarge | EffectDied;
const NoAnswer_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "IsolatedNoAnswer";
} & Readonly<A>;
export class NoAnswer extends NoAnswer_base<{
    readonly reason: NoAnswerReason;
}> {
    get message(): string;
}
const BadOptions_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "IsolatedBadOptions";
} & Readonly<A>;
export class BadOptions extends BadOptions_base<{
    readonly tool: string;
    readonly faults: ReadonlyArray<string>;
}> {
    get message(): string;
}
export {};
}
declare module "released:@toolscope/node/Questions" {
import { type Question } from "released:@toolscope/core";
import * as Layer from "effect/Layer";
import * as Result from "effect/Result";
import type { Readable, Writable } from "node:stream";
export * from "released:@toolscope/core/Questions";
export interface TerminalOptions {
    readonly input?: Readable;
    readonly output?: Writable;
    readonly by?: string;
}
export const terminal: (options?: TerminalOptions) => Layer.Layer<never>;
export const readAnswer: (question: Question.Question, line: string) => Result.Result<unknown, string>;
export const describeAnswer: (question: Question.Question) => string;
export const describeParams: (question: Question.Question) => ReadonlyArray<string>;
}
declare module "released:@toolscope/node/RateLimit" {
import type { Tool } from "released:@toolscope/core";
import * as Duration from "effect/Duration";
export interface Options {
    readonly limit?: number;
    readonly window?: Duration.Input;
    readonly algorithm?: "fixed-window" | "token-bucket";
    readonly onExceeded?: "delay" | "fail";
    readonly maxWait?: Duration.Input;
    readonly waiting?: number;
    readonly key?: string | ((params: never) => string);
    readonly onStoreError?: "allow" | "fail";
}
export const tool: {
    (options: Options): <T extends Tool.Base>(self: T) => T;
    <T extends Tool.Base>(self: T, options: Options): T;
};
}
declare module "released:@toolscope/node/Shell" {
import { Tool } from "released:@toolscope/core";
import type { HiddenFields, Variance } from "released:@toolscope/core/internal/shared/plainTool";
import * as Context from "effect/Context";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import type * as Scope from "effect/Scope";
const Parameters: Schema.Struct<{
    readonly command: Schema.String;
}>;
const Success: Schema.Struct<{
    exitCode: Schema.Int;
    output: Schema.String;
    truncated: Schema.Boolean;
    running: Schema.optionalKey<Schema.$Array<Schema.Struct<{
        readonly pid: Schema.Int;
        readonly group: Schema.Int;
        readonly command: Schema.String;
    }>>>;
    endedOthers: Schema.optionalKey<Schema.Literal<true>>;
}>;
export type Result = typeof Success.Type;
const CommandFailed_base: Schema.Class<CommandFailed, Schema.TaggedStruct<"CommandFailed", {
    exitCode: Schema.Int;
    output: Schema.String;
    truncated: Schema.Boolean;
    running: Schema.optionalKey<Schema.$Array<Schema.Struct<{
        readonly pid: Schema.Int;
        readonly group: Schema.Int;
        readonly command: Schema.String;
    }>>>;
    endedOthers: Schema.optionalKey<Schema.Literal<true>>;
}>, import("effect/Cause").YieldableError>;
export class CommandFailed extends CommandFailed_base {
    get message(): string;
}
type Common = Tool.Options<typeof Parameters, typeof Success, typeof CommandFailed>;
type ByCall<A> = A | ((call: {
    readonly command: string;
    readonly services: Context.Context<never>;
}) => A | Promise<A>);
export interface Options extends Pick<Common, "approval" | "approvalExpires" | "approver" | "description" | "timeout" | "totalTimeout"> {
    readonly cwd?: ByCall<string> | undefined;
    readonly env?: ByCall<{
        readonly [name: string]: string | undefined;
    }> | undefined;
    readonly resource?: string | undefined;
    readonly idle?: Duration.Input | undefined;
}
export interface ShellTool<Name extends string> extends HiddenFields {
    readonly "~@toolscope/core/Tool": Variance<typeof Parameters.Type, Result> & {
        readonly _E: () => CommandFailed;
    };
    readonly name: Name;
    readonly description: string;
}
export const tool: <const Name extends string>(name: Name, options?: Options) => ShellTool<Name>;
export const open: <const Name extends string>(name: Name, options?: Options) => ShellTool<Name> & AsyncDisposable & {
    readonly close: () => Promise<void>;
};
export const scoped: <const Name extends string>(name: Name, options?: Options) => Effect.Effect<ShellTool<Name>, never, Scope.Scope>;
export {};
}
declare module "released:@toolscope/node" {
export * as Circuit from "released:@toolscope/node/Circuit";
export * as Http from "released:@toolscope/node/Http";
export * as HttpError from "released:@toolscope/node/HttpError";
export * as Isolated from "released:@toolscope/node/Isolated";
export * as IsolatedError from "released:@toolscope/node/IsolatedError";
export * as Questions from "released:@toolscope/node/Questions";
export * as RateLimit from "released:@toolscope/node/RateLimit";
export * as Shell from "released:@toolscope/node/Shell";
}
declare module "released:@toolscope/node/internal/http/prepare" {
export interface Request {
    readonly method?: string;
    readonly url: string | URL;
    readonly headers?: {
        readonly [name: string]: string;
    };
    readonly body?: unknown;
}
export interface Prepared {
    readonly method: string;
    readonly url: URL;
    readonly headers: {
        readonly [name: string]: string;
    };
    readonly body: Uint8Array | undefined;
}
export class Invalid extends Error {
}
export const prepare: ({ body, headers, method, url }: Request, key: string | undefined) => Prepared;
export const shown: (url: URL) => string;
}
declare module "released:@toolscope/node/internal/isolated/call" {
import type { Tool } from "released:@toolscope/core";
import type { Json } from "effect/Schema";
import { type Setup } from "released:@toolscope/node/internal/isolated/host";
import type { RemoteError } from "released:@toolscope/node/internal/isolated/messages";
export type Where = "process" | "worker";
export interface Spec extends Omit<Setup, "mark"> {
    readonly in: Where;
    readonly acts: boolean;
    readonly mayHaveActed: (error: RemoteError) => boolean;
}
export class Answered {
    readonly error: RemoteError;
    constructor(error: RemoteError);
}
export const callIsolated: (spec: Spec, params: Json, context: Tool.PromiseContext) => Promise<unknown>;
}
declare module "released:@toolscope/node/internal/isolated/messages" {
import type { Json } from "effect/Schema";
export interface Identity {
    readonly runId: string;
    readonly epoch: number;
    readonly call: string;
    readonly attempt: number;
    readonly idempotencyKey: string;
    readonly requestId: string;
}
export interface RemoteError {
    readonly name: string;
    readonly message: string;
    readonly stack?: string;
    readonly isRefusal?: true;
    readonly hasClass?: true;
    readonly cause?: RemoteError;
    readonly json: Json;
}
export type ToChild = {
    readonly type: "call";
    readonly params: Json;
    readonly identity: Identity;
} | {
    readonly type: "stop";
    readonly reason: Json;
};
export type ToParent = {
    readonly type: "ready";
} | {
    readonly type: "unusable";
    readonly why: "load" | "export";
    readonly message: string;
} | Answer;
export type Answer = {
    readonly type: "value";
    readonly value?: Json;
} | {
    readonly type: "notJson";
    readonly message: string;
} | {
    readonly type: "error";
    readonly error: RemoteError;
    readonly others?: ReadonlyArray<RemoteError>;
    readonly defect?: RemoteError;
} | {
    readonly type: "died";
    readonly error: RemoteError;
} | {
    readonly type: "stopped";
};
export const parse: <M extends ToChild | ToParent>(line: string) => M | undefined;
export const lines: (limit: number, onLine: (line: string) => void, onTooLong: () => void) => (chunk: Buffer) => void;
}
declare module "released:@toolscope/node/internal/isolated/host" {
import type { ToChild, ToParent } from "released:@toolscope/node/internal/isolated/messages";
export interface Setup {
    readonly module: string;
    readonly name: string;
    readonly env: {
        readonly [name: string]: string;
    };
    readonly memory: number | undefined;
    readonly mark: string;
}
export interface Ended {
    readonly exitCode?: number;
    readonly signal?: string;
    readonly error?: string;
    readonly outOfMemory?: true;
    readonly killed?: number;
    readonly isStillborn?: true;
}
export interface Listener {
    readonly onMessage: (message: ToParent) => void;
    readonly onTooLong: () => void;
    readonly onEnd: (ended: Ended) => void;
}
export interface Host {
    readonly send: (message: ToChild) => void;
    readonly kill: () => boolean;
    readonly stdout: () => ReadonlyArray<string>;
    readonly stderr: () => ReadonlyArray<string>;
}
export const maxAnswerBytes: number;
}
