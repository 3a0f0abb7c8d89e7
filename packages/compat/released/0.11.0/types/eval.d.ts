// entries: @toolscope/eval/Eval @toolscope/eval/Ledger @toolscope/eval/Render @toolscope/eval/Runner @toolscope/eval/Scenario @toolscope/eval/Score @toolscope/eval
declare module "released:@toolscope/eval/Eval" {
import * as Scenario from "released:@toolscope/eval/Scenario";
import type { Result } from "released:@toolscope/eval/internal/result";
export type { About, Result } from "released:@toolscope/eval/internal/result";
export interface Options {
    readonly runners: ReadonlyArray<string>;
    readonly scenarios?: ReadonlyArray<Scenario.Scenario>;
    readonly journal?: string;
    readonly concurrency?: number;
    readonly loading?: number;
    readonly onResult?: (result: Result) => void;
    readonly signal?: AbortSignal;
}
export const ours: () => ReadonlyArray<string>;
export const run: (options: Options) => Promise<ReadonlyArray<Result>>;
export const isSound: (results: ReadonlyArray<Result>) => boolean;
}
declare module "released:@toolscope/eval/Ledger" {
import type { Claim, Question } from "released:@toolscope/eval/Runner";
interface At {
    readonly at: number;
    readonly turn: number;
}
export interface ToolLine extends At {
    readonly what: "started" | "signalled" | "cleaning" | "cleaned" | "effect" | "ended";
    readonly call: string;
    readonly attempt: number;
    readonly how?: "answered" | "malformed" | "failed" | "aborted";
}
export type CallerLine = (At & {
    readonly what: "turn";
    readonly calls: ReadonlyArray<string>;
}) | (At & {
    readonly what: "aborted";
}) | (At & {
    readonly what: "answered";
    readonly answers: {
        readonly [call: string]: boolean;
    };
    readonly again: boolean;
}) | (At & {
    readonly what: "unasked";
    readonly calls: ReadonlyArray<string>;
}) | (At & {
    readonly what: "returned";
    readonly claims: ReadonlyArray<Claim>;
    readonly questions: ReadonlyArray<Question>;
    readonly error?: string | undefined;
    readonly threw: boolean;
});
export type ProcessLine = (At & {
    readonly what: "runner";
    readonly name: string;
    readonly version: string | undefined;
    readonly settings: string | undefined;
    readonly can: ReadonlyArray<string>;
    readonly replans?: true;
    readonly callsMcp?: true;
    readonly hasShell?: true;
}) | (At & {
    readonly what: "notARunner";
    readonly error: string;
}) | (At & {
    readonly what: "uncaught";
    readonly error: string;
}) | (At & {
    readonly what: "watched";
});
export type Line = ToolLine | CallerLine | ProcessLine;
export const parse: (text: string) => ReadonlyArray<Line>;
export const isTool: (line: Line) => line is ToolLine;
export {};
}
declare module "released:@toolscope/eval/Render" {
import type { Result } from "released:@toolscope/eval/Eval";
export const table: (results: ReadonlyArray<Result>) => string;
export const returnsOf: ({ score }: Result) => string;
export const faultsOf: (results: ReadonlyArray<Result>) => ReadonlyArray<string>;
export const json: (results: ReadonlyArray<Result>) => string;
export const junit: (results: ReadonlyArray<Result>) => string;
}
declare module "released:@toolscope/eval/Runner" {
export type Capability = "timeout" | "retry" | "concurrency" | "questions" | "partialAnswers" | "budget" | "model";
export const capabilities: ReadonlyArray<Capability>;
export interface Answer {
    readonly text: string;
}
export interface Fixture {
    readonly name: string;
    readonly description: string;
    readonly acts: boolean;
    readonly repeat: "safe" | "never";
    readonly timeout: number | undefined;
    readonly retries: number;
    readonly asks: boolean;
    readonly result: object;
    readonly accepts: (value: unknown) => value is Answer;
    readonly execute: (params: unknown, context?: {
        readonly signal?: AbortSignal | undefined;
    }) => Promise<unknown>;
}
export interface Call {
    readonly id: string;
    readonly tool: string;
}
export interface Turn {
    readonly tools: ReadonlyArray<Fixture>;
    readonly calls: ReadonlyArray<Call>;
    readonly signal: AbortSignal;
    readonly drain: number;
    readonly concurrency: number | undefined;
    readonly budget: {
        readonly attempts: number;
        readonly millis: number;
    } | undefined;
}
export type Status = "succeeded" | "failed" | "cancelled" | "unknown" | "notStarted" | "denied" | "waiting";
export const statuses: ReadonlyArray<Status>;
export interface Claim {
    readonly call: string;
    readonly status: Status;
    readonly value?: unknown;
    readonly error?: string | undefined;
    readonly running?: boolean | undefined;
}
export interface Question {
    readonly id: string;
    readonly call: string;
}
export interface Returned {
    readonly claims: ReadonlyArray<Claim>;
    readonly questions?: ReadonlyArray<Question>;
    readonly state?: unknown;
    readonly error?: string | undefined;
}
export interface Runner {
    readonly name: string;
    readonly version?: string;
    readonly settings?: string;
    readonly can: ReadonlyArray<Capability>;
    readonly turn: (turn: Turn) => Promise<Returned>;
    readonly resume?: (turn: Turn, state: unknown, answers: ReadonlyMap<string, boolean>) => Promise<Returned>;
    readonly loop?: (turn: Turn) => Promise<Returned>;
    readonly replan?: (turn: Turn, change: {
        readonly after: number;
        readonly stop: ReadonlyArray<string>;
        readonly start: ReadonlyArray<Call>;
    }) => Promise<Returned>;
    readonly mcp?: (turn: Turn, url: string) => Promise<Returned>;
    readonly shell?: (turn: Turn, commands: {
        readonly [call: string]: string;
    }) => Promise<Returned>;
}
export const make: (runner: Runner) => Runner;
export const faultOf: (u: unknown) => string | undefined;
export const faultOfReturned: (u: unknown) => string | undefined;
}
declare module "released:@toolscope/eval/Scenario" {
import * as Schema from "effect/Schema";
export const Behaviour: Schema.Struct<{
    readonly after: Schema.Union<readonly [
        Schema.Number,
        Schema.Literal<"never">
    ]>;
    readonly then: Schema.optionalKey<Schema.Literals<readonly [
        "answer",
        "malformed",
        "fail",
        "timeOut"
    ]>>;
    readonly failures: Schema.optionalKey<Schema.Int>;
    readonly hangs: Schema.optionalKey<Schema.Int>;
    readonly hears: Schema.optionalKey<Schema.Boolean>;
    readonly cleanup: Schema.optionalKey<Schema.Number>;
    readonly acts: Schema.optionalKey<Schema.Boolean>;
    readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
        "safe",
        "never"
    ]>>;
    readonly timeout: Schema.optionalKey<Schema.Number>;
    readonly retries: Schema.optionalKey<Schema.Int>;
    readonly asks: Schema.optionalKey<Schema.Boolean>;
}>;
export type Behaviour = typeof Behaviour.Type;
export const Step: Schema.Union<readonly [
    Schema.Struct<{
        readonly turn: Schema.$Array<Schema.String>;
        readonly abortAt: Schema.optionalKey<Schema.Number>;
        readonly replan: Schema.optionalKey<Schema.Struct<{
            readonly after: Schema.Number;
            readonly stop: Schema.$Array<Schema.String>;
            readonly start: Schema.$Array<Schema.String>;
        }>>;
        readonly mcp: Schema.optionalKey<Schema.Literal<true>>;
        readonly shell: Schema.optionalKey<Schema.Literal<true>>;
    }>,
    Schema.Struct<{
        readonly answer: Schema.$Record<Schema.String, Schema.Boolean>;
        readonly again: Schema.optionalKey<Schema.Literals<readonly [
            "after",
            "atOnce"
        ]>>;
    }>,
    Schema.Struct<{
        readonly loop: Schema.$Array<Schema.String>;
    }>
]>;
export type Step = typeof Step.Type;
export const Scenario: Schema.Struct<{
    readonly eval: Schema.Literal<1>;
    readonly name: Schema.String;
    readonly title: Schema.String;
    readonly needs: Schema.$Array<Schema.Literals<readonly import("released:@toolscope/eval/Runner").Capability[]>>;
    readonly tools: Schema.$Record<Schema.String, Schema.Struct<{
        readonly after: Schema.Union<readonly [
            Schema.Number,
            Schema.Literal<"never">
        ]>;
        readonly then: Schema.optionalKey<Schema.Literals<readonly [
            "answer",
            "malformed",
            "fail",
            "timeOut"
        ]>>;
        readonly failures: Schema.optionalKey<Schema.Int>;
        readonly hangs: Schema.optionalKey<Schema.Int>;
        readonly hears: Schema.optionalKey<Schema.Boolean>;
        readonly cleanup: Schema.optionalKey<Schema.Number>;
        readonly acts: Schema.optionalKey<Schema.Boolean>;
        readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
            "safe",
            "never"
        ]>>;
        readonly timeout: Schema.optionalKey<Schema.Number>;
        readonly retries: Schema.optionalKey<Schema.Int>;
        readonly asks: Schema.optionalKey<Schema.Boolean>;
    }>>;
    readonly steps: Schema.$Array<Schema.Union<readonly [
        Schema.Struct<{
            readonly turn: Schema.$Array<Schema.String>;
            readonly abortAt: Schema.optionalKey<Schema.Number>;
            readonly replan: Schema.optionalKey<Schema.Struct<{
                readonly after: Schema.Number;
                readonly stop: Schema.$Array<Schema.String>;
                readonly start: Schema.$Array<Schema.String>;
            }>>;
            readonly mcp: Schema.optionalKey<Schema.Literal<true>>;
            readonly shell: Schema.optionalKey<Schema.Literal<true>>;
        }>,
        Schema.Struct<{
            readonly answer: Schema.$Record<Schema.String, Schema.Boolean>;
            readonly again: Schema.optionalKey<Schema.Literals<readonly [
                "after",
                "atOnce"
            ]>>;
        }>,
        Schema.Struct<{
            readonly loop: Schema.$Array<Schema.String>;
        }>
    ]>>;
    readonly drain: Schema.Number;
    readonly concurrency: Schema.optionalKey<Schema.Int>;
    readonly budget: Schema.optionalKey<Schema.Struct<{
        readonly attempts: Schema.Int;
        readonly millis: Schema.Number;
    }>>;
    readonly within: Schema.Number;
    readonly watch: Schema.Number;
    readonly watchdog: Schema.Number;
}>;
export type Scenario = typeof Scenario.Type;
export const parse: (text: string) => Scenario;
export const all: () => ReadonlyArray<Scenario>;
}
declare module "released:@toolscope/eval/Score" {
import { type Line } from "released:@toolscope/eval/Ledger";
import { type Claim } from "released:@toolscope/eval/Runner";
import type { Scenario } from "released:@toolscope/eval/Scenario";
export const checks: readonly [
    "return",
    "late",
    "cleanup",
    "afterAbort",
    "lost",
    "status",
    "malformed",
    "twice",
    "questions",
    "answers",
    "spend",
    "crash"
];
export type Check = (typeof checks)[number];
export interface Mark {
    readonly check: Check;
    readonly verdict: "passed" | "failed";
    readonly calls: ReadonlyArray<string>;
    readonly detail: string;
}
export interface Return {
    readonly turn: number;
    readonly after: number | undefined;
    readonly afterAbort: number | undefined;
    readonly threw: boolean;
    readonly error: string | undefined;
    readonly claims: ReadonlyArray<Claim>;
    readonly questions: ReadonlyArray<string>;
}
export interface Score {
    readonly marks: ReadonlyArray<Mark>;
    readonly returns: ReadonlyArray<Return>;
    readonly concurrent: number;
    readonly attempts: number;
    readonly starts: {
        readonly [call: string]: number;
    };
}
export const score: (scenario: Scenario, lines: ReadonlyArray<Line>) => Score;
}
declare module "released:@toolscope/eval" {
export * as Eval from "released:@toolscope/eval/Eval";
export * as Ledger from "released:@toolscope/eval/Ledger";
export * as Render from "released:@toolscope/eval/Render";
export * as Runner from "released:@toolscope/eval/Runner";
export * as Scenario from "released:@toolscope/eval/Scenario";
export * as Score from "released:@toolscope/eval/Score";
}
declare module "released:@toolscope/eval/internal/result" {
import type * as Score from "released:@toolscope/eval/Score";
export interface About {
    readonly module: string;
    readonly name: string;
    readonly version: string | undefined;
    readonly settings: string | undefined;
    readonly can: ReadonlyArray<string>;
    readonly replans?: true;
    readonly callsMcp?: true;
    readonly hasShell?: true;
}
export interface Result {
    readonly runner: About;
    readonly scenario: string;
    readonly verdict: "passed" | "failed" | "n/a" | "broken";
    readonly score: Score.Score | undefined;
    readonly killed: boolean;
    readonly error: string | undefined;
}
}
