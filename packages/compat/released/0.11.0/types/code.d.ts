// entries: @toolscope/code/CodeError @toolscope/code/CodeMode @toolscope/code @toolscope/code/promise
declare module "released:@toolscope/code/CodeError" {
import * as Schema from "effect/Schema";
export const Call: Schema.Struct<{
    readonly line: Schema.optionalKey<Schema.Int>;
    readonly tool: Schema.String;
    readonly params: Schema.String;
    readonly outcome: Schema.String;
    readonly message: Schema.optionalKey<Schema.String>;
    readonly changes: Schema.optionalKey<Schema.Literals<readonly [
        "remain",
        "undone",
        "partlyUndone",
        "undoFailed",
        "inDoubt"
    ]>>;
    readonly idempotencyKeys: Schema.optionalKey<Schema.$Array<Schema.String>>;
    readonly returned: Schema.optionalKey<Schema.String>;
}>;
export type Call = typeof Call.Type;
export const Reason: Schema.Union<readonly [
    Schema.TaggedStruct<"Invalid", {
        readonly line: Schema.optionalKey<Schema.Int>;
    }>,
    Schema.TaggedStruct<"UnknownTool", {
        readonly line: Schema.optionalKey<Schema.Int>;
        readonly tool: Schema.String;
    }>,
    Schema.TaggedStruct<"Threw", {
        readonly line: Schema.optionalKey<Schema.Int>;
    }>,
    Schema.TaggedStruct<"LimitExceeded", {
        readonly limit: Schema.String;
    }>,
    Schema.TaggedStruct<"Unavailable", {}>
]>;
export type Reason = typeof Reason.Type;
const CodeError_base: Schema.Class<CodeError, Schema.TaggedStruct<"CodeError", {
    readonly message: Schema.String;
    readonly reason: Schema.Union<readonly [
        Schema.TaggedStruct<"Invalid", {
            readonly line: Schema.optionalKey<Schema.Int>;
        }>,
        Schema.TaggedStruct<"UnknownTool", {
            readonly line: Schema.optionalKey<Schema.Int>;
            readonly tool: Schema.String;
        }>,
        Schema.TaggedStruct<"Threw", {
            readonly line: Schema.optionalKey<Schema.Int>;
        }>,
        Schema.TaggedStruct<"LimitExceeded", {
            readonly limit: Schema.String;
        }>,
        Schema.TaggedStruct<"Unavailable", {}>
    ]>;
    readonly logs: Schema.$Array<Schema.String>;
    readonly calls: Schema.$Array<Schema.Struct<{
        readonly line: Schema.optionalKey<Schema.Int>;
        readonly tool: Schema.String;
        readonly params: Schema.String;
        readonly outcome: Schema.String;
        readonly message: Schema.optionalKey<Schema.String>;
        readonly changes: Schema.optionalKey<Schema.Literals<readonly [
            "remain",
            "undone",
            "partlyUndone",
            "undoFailed",
            "inDoubt"
        ]>>;
        readonly idempotencyKeys: Schema.optionalKey<Schema.$Array<Schema.String>>;
        readonly returned: Schema.optionalKey<Schema.String>;
    }>>;
}>, import("effect/Cause").YieldableError>;
export class CodeError extends CodeError_base {
}
export {};
}
declare module "released:@toolscope/code/CodeMode" {
import { Fanout, type FanoutError, type PlanError, Tool } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import type * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import { CodeError } from "released:@toolscope/code/CodeError";
export interface Limits {
    readonly time?: Duration.Input;
    readonly memory?: number;
    readonly stack?: number;
    readonly source?: number;
    readonly output?: number;
    readonly logs?: number;
    readonly calls?: number;
}
export interface Options {
    readonly sandbox?: Limits;
    readonly declarations?: number;
    readonly totalTimeout?: Duration.Input;
    readonly author?: "model" | "application";
}
export const Result: Schema.Struct<{
    readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly logs: Schema.optionalKey<Schema.$Array<Schema.String>>;
    readonly calls: Schema.optionalKey<Schema.$Array<Schema.Struct<{
        readonly line: Schema.optionalKey<Schema.Int>;
        readonly tool: Schema.String;
        readonly params: Schema.String;
        readonly outcome: Schema.String;
        readonly message: Schema.optionalKey<Schema.String>;
        readonly changes: Schema.optionalKey<Schema.Literals<readonly [
            "remain",
            "undone",
            "partlyUndone",
            "undoFailed",
            "inDoubt"
        ]>>;
        readonly idempotencyKeys: Schema.optionalKey<Schema.$Array<Schema.String>>;
        readonly returned: Schema.optionalKey<Schema.String>;
    }>>>;
}>;
export type Result = typeof Result.Type;
export type Services<T> = T extends Tool.Tool<any, any, any, any, infer R> ? R : never;
export const tool: <T extends Tool.Base>(tools: ReadonlyArray<T>, options?: Options) => Tool.Tool<"run_code", {
    readonly code: string;
}, Result, CodeError, Services<T>>;
export const run: <T extends Tool.Base>(code: string, tools: ReadonlyArray<T>, { author, sandbox, ...options }?: Omit<Options, "declarations"> & Fanout.Options) => Effect.Effect<Result, CodeError | FanoutError.FanoutError<CodeError> | PlanError.PlanError, Services<T>>;
export const check: (code: string, tools: ReadonlyArray<Tool.Base>, options?: Pick<Options, "sandbox">) => Effect.Effect<void, CodeError>;
}
declare module "released:@toolscope/code" {
export * as CodeError from "released:@toolscope/code/CodeError";
export * as CodeMode from "released:@toolscope/code/CodeMode";
}
declare module "released:@toolscope/code/promise" {
import type { Duration, Json } from "released:@toolscope/core/Format";
import type { HiddenFields, Variance } from "released:@toolscope/core/internal/shared/plainTool";
export interface SandboxLimits {
    readonly time?: Duration;
    readonly memory?: number;
    readonly stack?: number;
    readonly source?: number;
    readonly output?: number;
    readonly logs?: number;
    readonly calls?: number;
}
export interface CodeOptions {
    readonly sandbox?: SandboxLimits;
    readonly declarations?: number;
    readonly totalTimeout?: Duration;
    readonly author?: "model" | "application";
}
export interface CodeCall {
    readonly line?: number;
    readonly tool: string;
    readonly params: string;
    readonly outcome: string;
    readonly message?: string;
    readonly changes?: "remain" | "undone" | "partlyUndone" | "undoFailed" | "inDoubt";
    readonly idempotencyKeys?: ReadonlyArray<string>;
    readonly returned?: string;
}
export interface CodeResult {
    readonly value?: Json;
    readonly logs?: ReadonlyArray<string>;
    readonly calls?: ReadonlyArray<CodeCall>;
}
export interface PromiseTool<out Name extends string = string, in I = never, out A = unknown> extends HiddenFields {
    readonly "~@toolscope/core/Tool": Variance<I, A>;
    readonly name: Name;
    readonly description: string;
}
export const codeTool: (tools: ReadonlyArray<PromiseTool>, options?: CodeOptions) => PromiseTool<"run_code", {
    readonly code: string;
}, CodeResult>;
}
