// entries: @toolscope/core/AtomicError @toolscope/core/Attempt @toolscope/core/Authorize @toolscope/core/Budget @toolscope/core/CallError @toolscope/core/Commit @toolscope/core/Contract @toolscope/core/Decision @toolscope/core/ExactJson @toolscope/core/Excerpt @toolscope/core/Fanout @toolscope/core/FanoutError @toolscope/core/Format @toolscope/core/Inbox @toolscope/core/InboxError @toolscope/core/Journal @toolscope/core/Judgement @toolscope/core/Log @toolscope/core/Outcome @toolscope/core/Plan @toolscope/core/PlanDocument @toolscope/core/PlanError @toolscope/core/Quarantine @toolscope/core/Question @toolscope/core/QuestionError @toolscope/core/Questions @toolscope/core/Refusal @toolscope/core/Report @toolscope/core/Session @toolscope/core/SessionError @toolscope/core/Snapshot @toolscope/core/StrictSchema @toolscope/core/Telemetry @toolscope/core/TextFile @toolscope/core/Tool @toolscope/core/Toolset @toolscope/core @toolscope/core/promise
declare module "released:@toolscope/core/AtomicError" {
import type * as Format from "released:@toolscope/core/Format";
export type Change = Format.Change;
const AtomicError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "AtomicError";
} & Readonly<A>;
export class AtomicError<out E> extends AtomicError_base<{
    readonly reason: E;
    readonly undone: ReadonlyArray<Change>;
    readonly remaining: ReadonlyArray<Change>;
}> {
    constructor(fields: Pick<AtomicError<E>, "reason" | "undone" | "remaining">);
    get message(): string;
}
export type Of<E> = [
    E
] extends [
    never
] ? never : AtomicError<E extends AtomicError<infer Inner> ? Inner : E>;
export {};
}
declare module "released:@toolscope/core/Attempt" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type { Amounts } from "released:@toolscope/core/Budget";
import type { Progress, StopReason } from "released:@toolscope/core/Format";
export type { Progress } from "released:@toolscope/core/Format";
export interface Attempt {
    readonly runId: string;
    readonly epoch: number;
    readonly call: string;
    readonly attempt: number;
    readonly idempotencyKey: string;
    readonly requestId: string;
    readonly stopping: () => StopReason | undefined;
    readonly onStop: (listener: (reason: StopReason) => void) => () => void;
    readonly reached: () => boolean;
    readonly timedOut: () => boolean;
    readonly onBound: (kill: () => void) => void;
    readonly spend: (amounts: Amounts) => void;
    readonly progress: (progress: Progress | {
        readonly output: string;
    }) => void;
}
export const Current: Context.Reference<Attempt | undefined>;
export const current: Effect.Effect<Attempt>;
export const stopped: Effect.Effect<StopReason>;
export const spend: (amounts: Amounts) => Effect.Effect<void>;
export const progress: (progress: Progress | {
    readonly output: string;
}) => Effect.Effect<void>;
export const tryPromise: <A, E>(options: {
    readonly try: (signal: AbortSignal) => PromiseLike<A>;
    readonly catch: (error: unknown) => E;
}) => Effect.Effect<A, E>;
}
declare module "released:@toolscope/core/Authorize" {
import * as Layer from "effect/Layer";
import { type Rule } from "released:@toolscope/core/internal/tool/rules";
export type { Authorization, CallToAuthorize as Call } from "released:@toolscope/core/Format";
export type { Rule } from "released:@toolscope/core/internal/tool/rules";
export const required: Rule<never, unknown>;
export const layer: <R = never>(rule: Rule<R>) => Layer.Layer<never, never, R>;
}
declare module "released:@toolscope/core/Budget" {
import type * as Duration from "effect/Duration";
import type * as Format from "released:@toolscope/core/Format";
export { Entry } from "released:@toolscope/core/internal/data/formats/budgetEntry";
export type { Amounts, Shortage, Usage } from "released:@toolscope/core/Format";
export interface Budget extends Format.Budget<Duration.Input> {
}
}
declare module "released:@toolscope/core/CallError" {
const TypeId = "~@toolscope/core/CallError";
const TimedOut_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "TimedOut";
} & import("effect/Pipeable").Pipeable;
export class TimedOut extends TimedOut_base<{
    readonly millis: number;
}> {
    get message(): string;
}
const MalformedResult_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "MalformedResult";
} & import("effect/Pipeable").Pipeable;
export class MalformedResult extends MalformedResult_base<{
    readonly issues: ReadonlyArray<{
        readonly pointer: string;
        readonly message: string;
    }>;
}> {
    get message(): string;
}
const Threw_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Threw";
} & import("effect/Pipeable").Pipeable;
export class Threw extends Threw_base<{
    readonly defect: unknown;
}> {
    get message(): string;
}
const Defect_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Defect";
} & import("effect/Pipeable").Pipeable;
export class Defect extends Defect_base<{
    readonly defect: unknown;
}> {
    get message(): string;
}
const Rejected_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Rejected";
} & import("effect/Pipeable").Pipeable;
export class Rejected extends Rejected_base<{
    readonly error: unknown;
}> {
    get message(): string;
}
const Interrupted_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Interrupted";
} & import("effect/Pipeable").Pipeable;
export class Interrupted extends Interrupted_base {
    get message(): string;
}
const RetryDied_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "RetryDied";
} & import("effect/Pipeable").Pipeable;
export class RetryDied extends RetryDied_base<{
    readonly defect: unknown;
    readonly error: unknown;
}> {
    get message(): string;
}
const JournalRefused_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "JournalRefused";
} & import("effect/Pipeable").Pipeable;
export class JournalRefused extends JournalRefused_base<{
    readonly cause: string;
}> {
    get message(): string;
}
const ContractViolation_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "ContractViolation";
} & import("effect/Pipeable").Pipeable;
export class ContractViolation extends ContractViolation_base<{
    readonly rule: keyof typeof violations;
}> {
    get message(): string;
}
const violations: {
    readonly readsOnly: "it committed an effect, but the contract says effect \"none\": correct the contract";
    readonly commitsAtStart: "it committed an effect at the gate, but the contract says commit \"atStart\": set commit to \"marked\"";
    readonly undoIsMissing: "the contract says compensate \"atCommit\", but this commit has no compensate: add one";
    readonly hasEnded: "it committed or asked after its attempt had ended: wait for everything that the handler starts, and do neither in a finalizer";
    readonly asks: "it asked a question, but may already have acted: set commit to \"marked\", or ask before the call";
    readonly asksAtGate: "it asked a question inside the gate: ask before it commits";
    readonly commitsAtGate: "it nested one commit inside another: finish the first commit before starting the second";
    readonly commitsInComposite: "it committed an effect, but a tool made of tools acts only through its tools: make the effect a tool, and list it";
    readonly commitsInAtomic: "it committed an effect inside an atomic scope, which undoes only calls: make the effect a tool, or commit outside the scope";
    readonly anotherPath: "it took a different path on replay, so this commit would get another commit's result: if a lookup decides which commits run, wrap it in a step or a commit";
};
const Overloaded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Overloaded";
} & import("effect/Pipeable").Pipeable;
export class Overloaded extends Overloaded_base<{
    readonly waiting: number;
}> {
    get message(): string;
}
const RepeatRefused_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "RepeatRefused";
} & import("effect/Pipeable").Pipeable;
export class RepeatRefused extends RepeatRefused_base<{
    readonly key: string;
    readonly at: number;
    readonly hasHappened: boolean;
    readonly why?: string;
}> {
    get message(): string;
}
const WriteBlocked_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "WriteBlocked";
} & import("effect/Pipeable").Pipeable;
export class WriteBlocked extends WriteBlocked_base<{
    readonly call: string;
    readonly tool: string;
    readonly leftBehind?: string;
}> {
    get message(): string;
}
const Denied_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Denied";
} & import("effect/Pipeable").Pipeable;
export class Denied extends Denied_base<{
    readonly expired: boolean;
    readonly by?: string;
    readonly why?: string;
}> {
    get message(): string;
}
const NotRepeated_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "NotRepeated";
} & import("effect/Pipeable").Pipeable;
export class NotRepeated extends NotRepeated_base<{
    readonly key: string;
    readonly isKeyTooOld?: true;
}> {
    get message(): string;
}
const ProcessEnded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "ProcessEnded";
} & import("effect/Pipeable").Pipeable;
export class ProcessEnded extends ProcessEnded_base {
    get message(): string;
}
const NotReached_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "NotReached";
} & import("effect/Pipeable").Pipeable;
export class NotReached extends NotReached_base<{
    readonly why: string;
    readonly retryAfterMillis?: number;
    readonly error?: unknown;
}> {
    get message(): string;
}
const InnerFailed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "InnerFailed";
} & import("effect/Pipeable").Pipeable;
export class InnerFailed extends InnerFailed_base<{
    readonly why: string;
    readonly faults?: ReadonlyArray<{
        readonly _tag: string;
        readonly pointer: string;
        readonly message: string;
    }>;
}> {
    get message(): string;
}
export type Reason = TimedOut | MalformedResult | Threw | Defect | Rejected | Interrupted | RetryDied | JournalRefused | ContractViolation | Overloaded | WriteBlocked | RepeatRefused | Denied | NotRepeated | ProcessEnded | NotReached | InnerFailed;
const CallError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "CallError";
} & Readonly<A>;
export class CallError extends CallError_base<{
    readonly reason: Reason;
}> {
    constructor(fields: {
        readonly reason: Reason;
    });
    get [TypeId](): typeof TypeId;
    get message(): string;
}
export const isCallError: (u: unknown) => u is CallError;
export const isHeldBack: (error: unknown) => boolean;
export const retryAfterMillis: (error: unknown) => number;
export {};
}
declare module "released:@toolscope/core/Commit" {
import * as Effect from "effect/Effect";
import type { Done } from "released:@toolscope/core/Contract";
import { type CommitOptions } from "released:@toolscope/core/internal/tool/running";
export type { CommitOptions as Options } from "released:@toolscope/core/internal/tool/running";
export const run: <A, E, R, RUndo = never, RProbe = never>(effect: Effect.Effect<A, E, R> | ((key: string) => Effect.Effect<A, E, R>), options?: CommitOptions<A, RUndo, RProbe>) => Effect.Effect<A, E, R | NoInfer<RUndo> | NoInfer<RProbe>>;
export const requestIdOf: (key: string) => string;
export type { Done };
}
declare module "released:@toolscope/core/Contract" {
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Option from "effect/Option";
import * as Schema from "effect/Schema";
import type { ContractData, FailureMeaning } from "released:@toolscope/core/Format";
export type { FailureMeaning } from "released:@toolscope/core/Format";
export interface Done<out A = unknown, out P = unknown> {
    readonly key: string;
    readonly requestId: string;
    readonly params: P;
    readonly value: Option.Option<A>;
    readonly sentAt?: number;
}
export type Compensate = (done: Done) => Effect.Effect<unknown, unknown>;
export type Probe = (done: Done) => Effect.Effect<boolean, unknown>;
interface Common {
    readonly resource?: string | ((params: any) => string | undefined);
    readonly openWorld?: boolean;
    readonly asserted: "operator" | "hint" | "default";
    readonly composite?: true;
}
export interface Reading extends Common {
    readonly effect: "none";
}
export interface Acting extends Common {
    readonly effect: "additive" | "mutating" | "destructive";
    readonly repeat: "natural" | "keyed" | "never";
    readonly key?: string | false;
    readonly commit: "atStart" | "marked";
    readonly failure: FailureMeaning;
    readonly interruption: "anywhere" | "beforeCommit" | "never";
    readonly compensate?: Compensate | "atCommit";
    readonly probe?: Probe;
    readonly isAnswer?: (error: any) => boolean;
    readonly identity?: ReadonlyArray<string> | ((params: any, owner: string | undefined) => string);
    readonly once?: boolean;
    readonly holdRepeats?: boolean;
    readonly landsWithin?: Duration.Input;
    readonly keyLasts?: Duration.Input;
    readonly probeSeesAll?: boolean;
    readonly mergeTries?: boolean;
    readonly checkWith?: ReadonlyArray<string>;
}
export type Contract = Reading | Acting;
export const make: (fields: (Partial<Omit<Reading, "effect">> & {
    readonly effect: "none";
}) | (Partial<Omit<Acting, "effect">> & {
    readonly effect: Acting["effect"];
})) => Contract;
export const readOnly: Contract;
export const idempotent: Contract;
export const compensable: (options: {
    readonly compensate: Compensate | "atCommit";
    readonly probe?: Probe;
    readonly repeat?: Acting["repeat"];
    readonly failure?: FailureMeaning;
}) => Contract;
export const irreversible: Contract;
export const once: (identity: NonNullable<Acting["identity"]>, more?: Partial<Omit<Acting, "identity" | "once">>) => Contract;
export const request: (more?: Partial<Acting>) => Contract;
export const command: (more?: Partial<Acting>) => Contract;
export const unknown: Contract;
export const actsAtStart: (contract: Contract) => boolean;
export const mayHaveActed: (contract: Contract, error: unknown) => boolean;
export const isPlainRefusal: (error: unknown) => boolean;
export const mayRepeat: (contract: Contract, acted: boolean) => boolean;
export const canRetry: (contract: Contract) => boolean;
export const canOverlap: (contract: Contract) => boolean;
export const canUndo: (contract: Contract) => boolean;
export const contradiction: (contract: Contract) => string | undefined;
export const Data: Schema.Struct<{
    readonly effect: Schema.Literals<readonly [
        "none",
        "additive",
        "mutating",
        "destructive"
    ]>;
    readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
        "natural",
        "keyed",
        "never"
    ]>>;
    readonly key: Schema.optionalKey<Schema.Union<readonly [
        Schema.String,
        Schema.Literal<false>
    ]>>;
    readonly commit: Schema.optionalKey<Schema.Literals<readonly [
        "atStart",
        "marked"
    ]>>;
    readonly failure: Schema.optionalKey<Schema.Union<readonly [
        Schema.Literals<readonly [
            "nothing",
            "maybe"
        ]>,
        Schema.$Record<Schema.String, Schema.Literals<readonly [
            "nothing",
            "maybe"
        ]>>
    ]>>;
    readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
        "anywhere",
        "beforeCommit",
        "never"
    ]>>;
    readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
        "custom",
        "atCommit"
    ]>>;
    readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
    readonly resource: Schema.optionalKey<Schema.String>;
    readonly openWorld: Schema.optionalKey<Schema.Boolean>;
    readonly asserted: Schema.Literals<readonly [
        "operator",
        "hint",
        "default"
    ]>;
    readonly composite: Schema.optionalKey<Schema.Literal<true>>;
}>;
export type Data = ContractData;
export const toData: (contract: Contract) => Data;
export const Operator: Schema.Union<readonly [
    Schema.Literals<readonly [
        "readOnly",
        "idempotent",
        "irreversible",
        "request",
        "command"
    ]>,
    Schema.Struct<{
        readonly kind: Schema.optionalKey<Schema.Literals<readonly [
            "request",
            "command"
        ]>>;
        readonly effect: Schema.optionalKey<Schema.Literals<readonly [
            "none",
            "additive",
            "mutating",
            "destructive"
        ]>>;
        readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
            "natural",
            "keyed",
            "never"
        ]>>;
        readonly failure: Schema.optionalKey<Schema.Union<readonly [
            Schema.Literals<readonly [
                "nothing",
                "maybe"
            ]>,
            Schema.$Record<Schema.String, Schema.Literals<readonly [
                "nothing",
                "maybe"
            ]>>
        ]>>;
        readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
            "anywhere",
            "beforeCommit",
            "never"
        ]>>;
        readonly resource: Schema.optionalKey<Schema.String>;
        readonly openWorld: Schema.optionalKey<Schema.Boolean>;
    }>
]>;
export const fromOperator: (operator: typeof Operator.Type) => Contract;
}
declare module "released:@toolscope/core/Decision" {
export { canStartMore, decidedBy, decision, endOf, isAbandoned, isActive, isAsking, isClosed, isCounted, isDiscarded, isIdle, isLost, isProvisional, isQuiet, isSuspended, live, make, open, phase, restore, scopesOf, snapshot, sortEvents, startsPerInstant, step, undoing, undoneBy, used, verdict } from "released:@toolscope/core/internal/decision/decision";
export { key, wholeKey } from "released:@toolscope/core/internal/decision/legacy/keys";
export type { Acted, Commands, Decision, Event, Holds, Phase, Policy, Program, ProgramNode, Snapshot, State } from "released:@toolscope/core/internal/decision/decision";
}
declare module "released:@toolscope/core/ExactJson" {
export type Value = null | boolean | number | bigint | string | ReadonlyArray<Value> | {
    readonly [key: string]: Value;
};
export const numberOf: (literal: string) => number | bigint;
export const parse: (text: string) => Value;
export const stringify: (value: unknown, indent?: number) => string;
export type Path = ReadonlyArray<string | number>;
export const map: (value: unknown, replace: (leaf: unknown, path: () => Path) => unknown) => unknown;
export const toJson: (value: unknown) => unknown;
export const toNumber: (integer: bigint) => number | undefined;
export const roundedIn: (value: unknown) => ReadonlyArray<string>;
}
declare module "released:@toolscope/core/Excerpt" {
export interface Limits {
    readonly call: number;
    readonly turn: number;
}
export const defaultLimits: Limits;
export const toolName = "toolscope_read_more";
export interface Excerpt {
    readonly value: unknown;
    readonly texts: {
        readonly [id: string]: string;
    };
}
export const lengthOf: (value: unknown) => number;
export const shareOf: (lengths: ReadonlyArray<number>, total: number) => number;
export const make: (value: unknown, most: number, id: string) => Excerpt;
export const read: (text: string, from: number, most: number, id: string) => string;
}
declare module "released:@toolscope/core/Fanout" {
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import type * as Types from "effect/Types";
import type * as AtomicError from "released:@toolscope/core/AtomicError";
import type * as CallError from "released:@toolscope/core/CallError";
import type { FanoutError } from "released:@toolscope/core/FanoutError";
import type { Journal } from "released:@toolscope/core/Journal";
import * as Plan from "released:@toolscope/core/Plan";
import type { PlanError } from "released:@toolscope/core/PlanError";
import type { QuestionError } from "released:@toolscope/core/QuestionError";
import type { Questions } from "released:@toolscope/core/Questions";
import type { Report } from "released:@toolscope/core/Report";
import type { Tool } from "released:@toolscope/core/Tool";
import { type StopsCalls } from "released:@toolscope/core/internal/engine/stopCall";
import type { SnapshotError } from "released:@toolscope/core/internal/legacy/errors";
import type { Snapshot } from "released:@toolscope/core/internal/legacy/format";
import type { ResumeOptions } from "released:@toolscope/core/internal/legacy/options";
import type { RunOptions } from "released:@toolscope/core/internal/plan/limits";
export type { StopsCalls } from "released:@toolscope/core/internal/engine/stopCall";
export type { ResumeOptions } from "released:@toolscope/core/internal/legacy/options";
export type { RunOptions as Options } from "released:@toolscope/core/internal/plan/limits";
export interface Handle<out A, out E> extends Questions, Partial<StopsCalls> {
    readonly runId: string;
    readonly result: Effect.Effect<A, FanoutError<E>>;
    readonly value: Effect.Effect<A, FanoutError<E>>;
    readonly report: Effect.Effect<Report>;
    readonly stop: (reason?: string) => Effect.Effect<Report>;
    readonly journal: Journal;
}
export const run: <A, E, R, O, RRule = never>(plan: Plan.Plan<A, E, R, O>, options?: RunOptions<RRule>) => Effect.Effect<A, FanoutError<E> | PlanError, R | Types.NoInfer<RRule>>;
export const start: <A, E, R, O, RRule = never>(plan: Plan.Plan<A, E, R, O>, options?: RunOptions<RRule>) => Effect.Effect<Handle<A, E> & StopsCalls, PlanError, R | Types.NoInfer<RRule> | Scope.Scope>;
export const unwrap: <A, E, R>(self: Effect.Effect<A, E, R>) => Effect.Effect<A, E | ErrorOfCalls<E>, R>;
export type ErrorOfCalls<E> = E extends FanoutError<infer Declared> ? Declared : E extends AtomicError.AtomicError<infer Own> ? Own | ErrorOfCalls<Own> : never;
export const reportOf: (errorOrCause: unknown) => Report | undefined;
export const reasonOf: (error: unknown) => CallError.Reason | undefined;
export const call: <Name extends string, I, A, E, R, RRule = never>(tool: Tool<Name, I, A, E, R>, ...[params, options]: {} extends I ? [
    params?: NoInfer<I>,
    options?: Plan.CallOptions<E> & RunOptions<RRule>
] : [
    params: NoInfer<I>,
    options?: Plan.CallOptions<E> & RunOptions<RRule>
]) => Effect.Effect<A, E | FanoutError<E> | PlanError, R | Types.NoInfer<RRule>>;
export interface AtomicOptions {
    readonly undo?: Duration.Input;
}
export const atomic: <A, E, R>(effect: Effect.Effect<A, E, R>, options?: AtomicOptions) => Effect.Effect<A, AtomicError.Of<E>, Exclude<R, Scope.Scope>>;
export const resume: <A, E, R, O>(plan: Plan.Plan<A, E, R, O>, snapshot: Snapshot, options?: ResumeOptions) => Effect.Effect<A, FanoutError<E> | PlanError | SnapshotError | QuestionError, R>;
export const startFrom: <A, E, R, O>(plan: Plan.Plan<A, E, R, O>, snapshot: Snapshot, options?: ResumeOptions) => Effect.Effect<Handle<A, E>, PlanError | SnapshotError | QuestionError, R | Scope.Scope>;
}
declare module "released:@toolscope/core/FanoutError" {
import type { Shortage } from "released:@toolscope/core/Budget";
import { type CallError } from "released:@toolscope/core/CallError";
import type { Snapshot } from "released:@toolscope/core/internal/legacy/format";
import type { Question } from "released:@toolscope/core/Question";
import type { Reason as QuestionReason } from "released:@toolscope/core/QuestionError";
import { type Report, type StopReason } from "released:@toolscope/core/Report";
export interface FailedCall<out E> {
    readonly id: string;
    readonly error: E | CallError | undefined;
}
const EssentialFailed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "EssentialFailed";
} & import("effect/Pipeable").Pipeable;
export class EssentialFailed<E> extends EssentialFailed_base<{
    readonly calls: ReadonlyArray<FailedCall<E>>;
}> {
}
const QuorumFailed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "QuorumFailed";
} & import("effect/Pipeable").Pipeable;
export class QuorumFailed<E> extends QuorumFailed_base<{
    readonly calls: ReadonlyArray<FailedCall<E>>;
}> {
}
const AllFailed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "AllFailed";
} & import("effect/Pipeable").Pipeable;
export class AllFailed<E> extends AllFailed_base<{
    readonly calls: ReadonlyArray<FailedCall<E>>;
}> {
}
const DeadlineExceeded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "DeadlineExceeded";
} & import("effect/Pipeable").Pipeable;
export class DeadlineExceeded<E> extends DeadlineExceeded_base<{
    readonly calls: ReadonlyArray<FailedCall<E>>;
}> {
}
const Stopped_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Stopped";
} & import("effect/Pipeable").Pipeable;
export class Stopped<E> extends Stopped_base<{
    readonly calls: ReadonlyArray<FailedCall<E>>;
    readonly by: StopReason;
}> {
}
const BudgetExceeded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "BudgetExceeded";
} & import("effect/Pipeable").Pipeable;
export class BudgetExceeded<E> extends BudgetExceeded_base<{
    readonly calls: ReadonlyArray<FailedCall<E>>;
    readonly shortage: Shortage;
}> {
}
const Suspended_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Suspended";
} & import("effect/Pipeable").Pipeable;
export class Suspended<E> extends Suspended_base<{
    readonly calls: ReadonlyArray<FailedCall<E>>;
    readonly questions: ReadonlyArray<Question>;
    readonly snapshot?: Snapshot;
    readonly refused?: ReadonlyArray<QuestionReason>;
}> {
    readonly snapshot: Snapshot;
    readonly refused: ReadonlyArray<QuestionReason>;
}
export type Reason<E> = EssentialFailed<E> | QuorumFailed<E> | AllFailed<E> | DeadlineExceeded<E> | Stopped<E> | BudgetExceeded<E> | Suspended<E>;
const FanoutError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "FanoutError";
} & Readonly<A>;
export class FanoutError<E> extends FanoutError_base<{
    readonly reason: Reason<E>;
    readonly report: Report;
}> {
    constructor(fields: {
        readonly reason: Reason<E>;
        readonly report: Report;
    }, agree?: {
        readonly thrown: unknown;
    });
    get message(): string;
    readonly advice?: string;
}
export {};
}
declare module "released:@toolscope/core/Format" {
export type * from "released:@toolscope/core/internal/data/formats/formats";
export type { RunEvent } from "released:@toolscope/core/internal/data/formats/runEvent";
export type * from "released:@toolscope/core/internal/data/formats/inboxFormat";
export type * from "released:@toolscope/core/internal/data/formats/authorizeFormat";
}
declare module "released:@toolscope/core/Inbox" {
import * as Effect from "effect/Effect";
import type { InboxEntry, InboxPage, InboxQuery } from "released:@toolscope/core/Format";
import { InboxError } from "released:@toolscope/core/InboxError";
import { type Options } from "released:@toolscope/core/internal/inbox/worker";
import type { Log, LogError } from "released:@toolscope/core/Log";
import * as Tool from "released:@toolscope/core/Tool";
export type { InboxEntry as Entry, InboxPage as Page, InboxQuery as Query } from "released:@toolscope/core/Format";
export type { Options } from "released:@toolscope/core/internal/inbox/worker";
export const list: (log: Log, query?: InboxQuery) => Effect.Effect<InboxPage, InboxError | LogError>;
export const get: (log: Log, id: string, options?: Pick<InboxQuery, "prefix" | "session">) => Effect.Effect<InboxEntry, InboxError | LogError>;
export const close: (log: Log, id: string, as: "happened" | "notHappened" | "kept", options?: Pick<InboxQuery, "prefix" | "session"> & {
    readonly by?: string | undefined;
    readonly note?: string | undefined;
}) => Effect.Effect<InboxEntry, InboxError | LogError>;
export const retry: (log: Log, id: string, options?: Pick<InboxQuery, "prefix" | "session"> & {
    readonly by?: string | undefined;
}) => Effect.Effect<InboxEntry, InboxError | LogError>;
export const release: (log: Log, tool: string, identity: string | number | {
    readonly [parameter: string]: unknown;
}, options?: {
    readonly by?: string | undefined;
    readonly note?: string | undefined;
    readonly requestId?: string;
}) => Effect.Effect<boolean, InboxError | LogError>;
type Needs<T> = T extends Tool.Tool<string, never, unknown, unknown, infer R> ? R : never;
export const work: <T extends Tool.Any, R = never>(log: Log, tools: ReadonlyArray<T>, options?: Options<R> & Pick<InboxQuery, "prefix" | "session">) => Effect.Effect<never, InboxError, R | Needs<T>>;
}
declare module "released:@toolscope/core/InboxError" {
import type { InboxClosing } from "released:@toolscope/core/Format";
const UnknownEntry_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "UnknownEntry";
} & import("effect/Pipeable").Pipeable;
export class UnknownEntry extends UnknownEntry_base<{
    readonly id: string;
}> {
    get message(): string;
}
const AlreadyClosed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "AlreadyClosed";
} & import("effect/Pipeable").Pipeable;
export class AlreadyClosed extends AlreadyClosed_base<{
    readonly id: string;
    readonly closed: InboxClosing;
}> {
    get message(): string;
}
const EntryBusy_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "EntryBusy";
} & import("effect/Pipeable").Pipeable;
export class EntryBusy extends EntryBusy_base<{
    readonly id: string;
}> {
    get message(): string;
}
const BadRequest_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "BadRequest";
} & import("effect/Pipeable").Pipeable;
export class BadRequest extends BadRequest_base<{
    readonly why: string;
}> {
    get message(): string;
}
const NoIndex_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "NoIndex";
} & import("effect/Pipeable").Pipeable;
export class NoIndex extends NoIndex_base {
    get message(): string;
}
export type Reason = UnknownEntry | AlreadyClosed | EntryBusy | BadRequest | NoIndex;
const InboxError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "InboxError";
} & Readonly<A>;
export class InboxError extends InboxError_base<{
    readonly reason: Reason;
}> {
    get message(): string;
}
export {};
}
declare module "released:@toolscope/core/Journal" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type * as Schema from "effect/Schema";
import type * as Scope from "effect/Scope";
import * as Stream from "effect/Stream";
import type { RunEvent } from "released:@toolscope/core/Format";
const JournalError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "JournalError";
} & Readonly<A>;
export class JournalError extends JournalError_base<{
    readonly reason: {
        readonly _tag: "Refused";
        readonly cause: unknown;
    };
}> {
    get message(): string;
}
export interface Dropped extends Pick<RunEvent, "toolscope" | "session" | "run" | "epoch" | "seq" | "time"> {
    readonly type: "journal.dropped";
    readonly count: number;
}
export type Event = RunEvent | Dropped;
export const Event: Schema.Union<readonly [
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.opened">;
    } & {
        readonly plan: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly contracts: Schema.$Record<Schema.String, Schema.Struct<{
            readonly effect: Schema.Literals<readonly [
                "none",
                "additive",
                "mutating",
                "destructive"
            ]>;
            readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
                "natural",
                "keyed",
                "never"
            ]>>;
            readonly key: Schema.optionalKey<Schema.Union<readonly [
                Schema.String,
                Schema.Literal<false>
            ]>>;
            readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                "atStart",
                "marked"
            ]>>;
            readonly failure: Schema.optionalKey<Schema.Union<readonly [
                Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>,
                Schema.$Record<Schema.String, Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>>
            ]>>;
            readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
                "anywhere",
                "beforeCommit",
                "never"
            ]>>;
            readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                "custom",
                "atCommit"
            ]>>;
            readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
            readonly resource: Schema.optionalKey<Schema.String>;
            readonly openWorld: Schema.optionalKey<Schema.Boolean>;
            readonly asserted: Schema.Literals<readonly [
                "operator",
                "hint",
                "default"
            ]>;
            readonly composite: Schema.optionalKey<Schema.Literal<true>>;
        }>>;
        readonly limits: Schema.Struct<{
            readonly drain: Schema.Number;
            readonly undo: Schema.Number;
            readonly concurrency: Schema.Int;
            readonly timeout: Schema.Number;
        }>;
        readonly budget: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Struct<{
            readonly limit: Schema.Number;
            readonly used: Schema.Number;
            readonly reserved: Schema.Number;
        }>>>;
        readonly inside: Schema.optionalKey<Schema.Struct<{
            readonly run: Schema.String;
            readonly call: Schema.String;
            readonly attempt: Schema.Int;
        }>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.resumed">;
    } & {
        readonly tools: Schema.optionalKey<Schema.$Record<Schema.String, Schema.String>>;
        readonly contracts: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Struct<{
            readonly effect: Schema.Literals<readonly [
                "none",
                "additive",
                "mutating",
                "destructive"
            ]>;
            readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
                "natural",
                "keyed",
                "never"
            ]>>;
            readonly key: Schema.optionalKey<Schema.Union<readonly [
                Schema.String,
                Schema.Literal<false>
            ]>>;
            readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                "atStart",
                "marked"
            ]>>;
            readonly failure: Schema.optionalKey<Schema.Union<readonly [
                Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>,
                Schema.$Record<Schema.String, Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>>
            ]>>;
            readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
                "anywhere",
                "beforeCommit",
                "never"
            ]>>;
            readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                "custom",
                "atCommit"
            ]>>;
            readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
            readonly resource: Schema.optionalKey<Schema.String>;
            readonly openWorld: Schema.optionalKey<Schema.Boolean>;
            readonly asserted: Schema.Literals<readonly [
                "operator",
                "hint",
                "default"
            ]>;
            readonly composite: Schema.optionalKey<Schema.Literal<true>>;
        }>>>;
        readonly inside: Schema.optionalKey<Schema.Struct<{
            readonly run: Schema.String;
            readonly call: Schema.String;
            readonly attempt: Schema.Int;
        }>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.abandoned">;
    } & {
        readonly reason: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"call.queued">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"call.settled">;
    } & {
        readonly call: Schema.String;
        readonly outcome: Schema.String;
        readonly verdict: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.started">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.refused">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly reason: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.ended">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly result: Schema.Literals<readonly [
            "success",
            "failure",
            "malformed",
            "noAnswer",
            "timeout",
            "stopped",
            "notReached",
            "refused"
        ]>;
        readonly error: Schema.optionalKey<Schema.String>;
        readonly early: Schema.optionalKey<Schema.Struct<{
            readonly startedAt: Schema.Number;
            readonly endedAt: Schema.optionalKey<Schema.Number>;
        }>>;
        readonly endUnseen: Schema.optionalKey<Schema.Literal<true>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.leftBehind">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly early: Schema.optionalKey<Schema.Struct<{
            readonly startedAt: Schema.Number;
            readonly endedAt: Schema.optionalKey<Schema.Number>;
        }>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.paused">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"attempt.progress">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly done: Schema.Number;
        readonly total: Schema.optionalKey<Schema.Number>;
        readonly message: Schema.optionalKey<Schema.String>;
        readonly output: Schema.optionalKey<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.intended">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.refused">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly key: Schema.String;
        readonly reason: Schema.Literals<readonly [
            "stop",
            "journal",
            "contract",
            "failure",
            "probe"
        ]>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.committed">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.unknown">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.probed">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
        readonly happened: Schema.Literals<readonly [
            "yes",
            "no",
            "unknown"
        ]>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.compensating">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.compensated">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"effect.compensationFailed">;
    } & {
        readonly call: Schema.String;
        readonly key: Schema.String;
        readonly error: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"question.asked">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly question: Schema.String;
        readonly kind: Schema.Literals<readonly [
            "question",
            "approval"
        ]>;
        readonly prompt: Schema.String;
        readonly schema: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly params: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly effectiveParams: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly expiresAt: Schema.optionalKey<Schema.Number>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"question.answered">;
    } & {
        readonly call: Schema.String;
        readonly question: Schema.String;
        readonly reply: Schema.Literals<readonly [
            "answer",
            "denied",
            "expired"
        ]>;
        readonly answer: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly editedParams: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly reason: Schema.optionalKey<Schema.String>;
        readonly by: Schema.optionalKey<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"question.withdrawn">;
    } & {
        readonly call: Schema.String;
        readonly question: Schema.String;
        readonly reason: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"call.suspended">;
    } & {
        readonly call: Schema.String;
        readonly questions: Schema.$Array<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"budget.reserved">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly amounts: Schema.$Record<Schema.String, Schema.Number>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"budget.settled">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly amounts: Schema.$Record<Schema.String, Schema.Number>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"policy.decided">;
    } & {
        readonly node: Schema.String;
        readonly policy: Schema.Literals<readonly [
            "all",
            "advisory",
            "quorum",
            "firstSuccess",
            "settled",
            "atomic",
            "deadline"
        ]>;
        readonly decision: Schema.String;
        readonly decidedBy: Schema.Union<readonly [
            Schema.$Array<Schema.String>,
            Schema.Literals<readonly [
                "deadline",
                "grace",
                "stop"
            ]>
        ]>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"stop.requested">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.optionalKey<Schema.Int>;
        readonly source: Schema.Literals<readonly [
            "policy",
            "sibling",
            "grace",
            "deadline",
            "timeout",
            "budget",
            "replan",
            "parent",
            "user",
            "suspend"
        ]>;
        readonly origin: Schema.optionalKey<Schema.String>;
        readonly reason: Schema.String;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"stop.delivered">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"stop.observed">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"response.late">;
    } & {
        readonly call: Schema.String;
        readonly attempt: Schema.Int;
        readonly answer: Schema.Literals<readonly [
            "success",
            "failure",
            "noAnswer"
        ]>;
        readonly undo: Schema.optionalKey<Schema.Literal<true>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.discarded">;
    } & {
        readonly scope: Schema.String;
        readonly reason: Schema.String;
        readonly undo: Schema.Number;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.drained">;
    } & {
        readonly drained: Schema.Boolean;
        readonly millis: Schema.Number;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"fanout.closed">;
    } & {
        readonly report: Schema.Struct<{
            readonly toolscope: Schema.Literal<1>;
            readonly runId: Schema.String;
            readonly status: Schema.Literals<readonly [
                "succeeded",
                "failed",
                "suspended",
                "interrupted",
                "refused"
            ]>;
            readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
            readonly reason: Schema.optionalKey<Schema.Struct<{
                readonly _tag: Schema.String;
                readonly calls: Schema.$Array<Schema.String>;
            }>>;
            readonly faults: Schema.optionalKey<Schema.$Array<Schema.Struct<{
                readonly pointer: Schema.String;
                readonly _tag: Schema.String;
                readonly message: Schema.String;
            }>>>;
            readonly calls: Schema.$Array<Schema.Struct<{
                id: Schema.String;
                tool: Schema.String;
                contract: Schema.Struct<{
                    readonly effect: Schema.Literals<readonly [
                        "none",
                        "additive",
                        "mutating",
                        "destructive"
                    ]>;
                    readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
                        "natural",
                        "keyed",
                        "never"
                    ]>>;
                    readonly key: Schema.optionalKey<Schema.Union<readonly [
                        Schema.String,
                        Schema.Literal<false>
                    ]>>;
                    readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                        "atStart",
                        "marked"
                    ]>>;
                    readonly failure: Schema.optionalKey<Schema.Union<readonly [
                        Schema.Literals<readonly [
                            "nothing",
                            "maybe"
                        ]>,
                        Schema.$Record<Schema.String, Schema.Literals<readonly [
                            "nothing",
                            "maybe"
                        ]>>
                    ]>>;
                    readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
                        "anywhere",
                        "beforeCommit",
                        "never"
                    ]>>;
                    readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                        "custom",
                        "atCommit"
                    ]>>;
                    readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
                    readonly resource: Schema.optionalKey<Schema.String>;
                    readonly openWorld: Schema.optionalKey<Schema.Boolean>;
                    readonly asserted: Schema.Literals<readonly [
                        "operator",
                        "hint",
                        "default"
                    ]>;
                    readonly composite: Schema.optionalKey<Schema.Literal<true>>;
                }>;
                outcome: Schema.Literals<readonly [
                    "Succeeded",
                    "Failed",
                    "Cancelled",
                    "Unknown",
                    "Skipped",
                    "Denied",
                    "Suspended"
                ]>;
                verdict: Schema.Literals<readonly [
                    "succeeded",
                    "failed",
                    "none"
                ]>;
                used: Schema.Boolean;
                value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                error: Schema.optionalKey<Schema.Struct<{
                    readonly _tag: Schema.String;
                    readonly message: Schema.String;
                    readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                }>>;
                editedParams: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                denial: Schema.optionalKey<Schema.String>;
                shared: Schema.optionalKey<Schema.Literal<true>>;
                attempts: Schema.Int;
                effects: Schema.$Array<Schema.Struct<{
                    readonly key: Schema.String;
                    readonly state: Schema.Literals<readonly [
                        "committed",
                        "compensated",
                        "compensationFailed",
                        "unknown"
                    ]>;
                    readonly unexplained: Schema.optionalKey<Schema.Literal<true>>;
                    readonly refused: Schema.optionalKey<Schema.Literal<true>>;
                    readonly error: Schema.optionalKey<Schema.String>;
                }>>;
                stoppedBy: Schema.optionalKey<Schema.Struct<{
                    readonly source: Schema.Literals<readonly [
                        "policy",
                        "sibling",
                        "grace",
                        "deadline",
                        "timeout",
                        "budget",
                        "replan",
                        "parent",
                        "user",
                        "suspend"
                    ]>;
                    readonly call: Schema.optionalKey<Schema.String>;
                    readonly reason: Schema.String;
                }>>;
                leftBehind: Schema.Boolean;
                endUnseen: Schema.optionalKey<Schema.Literal<true>>;
                afterStop: Schema.optionalKey<Schema.Struct<{
                    readonly _tag: Schema.String;
                    readonly message: Schema.String;
                    readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                }>>;
                cleanup: Schema.optionalKey<Schema.String>;
                output: Schema.optionalKey<Schema.String>;
                late: Schema.optionalKey<Schema.$Array<Schema.Int>>;
                budget: Schema.optionalKey<Schema.Struct<{
                    readonly name: Schema.String;
                    readonly limit: Schema.Number;
                    readonly used: Schema.Number;
                    readonly asked: Schema.Number;
                }>>;
                startedAt: Schema.optionalKey<Schema.Number>;
                settledAt: Schema.Number;
                calls: Schema.optionalKey<Schema.$Array<Schema.suspend<Schema.Codec<import("released:@toolscope/core/Format").InnerCallReport, import("released:@toolscope/core/Format").InnerCallReport, never, never>>>>;
            }>>;
            readonly nodes: Schema.$Array<Schema.Struct<{
                readonly node: Schema.String;
                readonly policy: Schema.Literals<readonly [
                    "all",
                    "advisory",
                    "quorum",
                    "firstSuccess",
                    "settled",
                    "atomic",
                    "deadline"
                ]>;
                readonly decision: Schema.Literals<readonly [
                    "succeeded",
                    "failed",
                    "some",
                    "none",
                    "stopped",
                    "skipped",
                    "suspended"
                ]>;
                readonly decidedBy: Schema.Union<readonly [
                    Schema.$Array<Schema.String>,
                    Schema.Literals<readonly [
                        "deadline",
                        "grace",
                        "stop"
                    ]>
                ]>;
                readonly error: Schema.optionalKey<Schema.Struct<{
                    readonly _tag: Schema.String;
                    readonly message: Schema.String;
                    readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                }>>;
            }>>;
            readonly drained: Schema.Boolean;
            readonly drainMillis: Schema.Number;
            readonly budget: Schema.$Record<Schema.String, Schema.Struct<{
                readonly limit: Schema.Number;
                readonly used: Schema.Number;
                readonly reserved: Schema.Number;
            }>>;
            readonly questions: Schema.$Array<Schema.Struct<{
                readonly id: Schema.String;
                readonly runId: Schema.String;
                readonly call: Schema.String;
                readonly tool: Schema.String;
                readonly kind: Schema.Literals<readonly [
                    "question",
                    "approval"
                ]>;
                readonly prompt: Schema.String;
                readonly schema: Schema.Codec<Schema.Json, Schema.Json, never, never>;
                readonly params: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                readonly effectiveParams: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                readonly warning: Schema.optionalKey<Schema.String>;
                readonly approver: Schema.optionalKey<Schema.Literal<"reviewer">>;
                readonly state: Schema.Literals<readonly [
                    "open",
                    "answered",
                    "denied",
                    "expired",
                    "withdrawn"
                ]>;
                readonly askedAt: Schema.Number;
                readonly expiresAt: Schema.optionalKey<Schema.Number>;
                readonly by: Schema.optionalKey<Schema.String>;
                readonly answer: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                readonly reason: Schema.optionalKey<Schema.String>;
            }>>;
            readonly journalRefused: Schema.optionalKey<Schema.String>;
        }>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"session.opened">;
    } & {
        readonly program: Schema.optionalKey<Schema.Literal<true>>;
        readonly fromLog: Schema.optionalKey<Schema.Literal<true>>;
        readonly budget: Schema.$Record<Schema.String, Schema.Struct<{
            readonly limit: Schema.Number;
            readonly used: Schema.Number;
            readonly reserved: Schema.Number;
        }>>;
        readonly limits: Schema.Struct<{
            readonly concurrency: Schema.optionalKey<Schema.Int>;
            readonly tools: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Int>>;
            readonly resources: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Int>>;
            readonly loop: Schema.optionalKey<Schema.Int>;
            readonly retryRatio: Schema.optionalKey<Schema.Number>;
        }>;
        readonly inside: Schema.optionalKey<Schema.Struct<{
            readonly run: Schema.String;
            readonly call: Schema.String;
            readonly attempt: Schema.Int;
        }>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"session.replanned">;
    } & {
        readonly reason: Schema.String;
        readonly despite: Schema.$Array<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"session.overridden">;
    } & {
        readonly leftBehind: Schema.$Array<Schema.String>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"session.failuresForgotten">;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"session.closed">;
    } & {
        readonly cohorts: Schema.Int;
        readonly budget: Schema.$Record<Schema.String, Schema.Struct<{
            readonly limit: Schema.Number;
            readonly used: Schema.Number;
            readonly reserved: Schema.Number;
        }>>;
    }>,
    Schema.Struct<{
        readonly toolscope: Schema.Literal<1>;
        readonly session: Schema.String;
        readonly run: Schema.String;
        readonly epoch: Schema.Int;
        readonly seq: Schema.Int;
        readonly time: Schema.Number;
        readonly type: Schema.Literal<"journal.dropped">;
    } & {
        readonly count: Schema.Int;
    }>
]>;
export type Draft = Event extends infer E ? (E extends Event ? {
    -readonly [K in keyof E]: E[K];
} : never) : never;
export interface Store {
    readonly write: (event: Event) => void;
    readonly flush: Effect.Effect<void, JournalError>;
}
export interface Journal {
    readonly write: (draft: Draft) => void;
    readonly show: (draft: Draft) => void;
    readonly flush: Effect.Effect<void, JournalError>;
    readonly listen: (listener: (event: Event) => void) => () => void;
    readonly observe: (options?: {
        readonly capacity?: number;
    }) => Effect.Effect<Stream.Stream<Event>, never, Scope.Scope>;
}
export const make: (store: Store) => Journal;
export interface Memory extends Journal {
    readonly events: ReadonlyArray<Event>;
}
export const memory: () => Memory;
export const Current: Context.Reference<Journal | undefined>;
export {};
}
declare module "released:@toolscope/core/Judgement" {
import type * as Format from "released:@toolscope/core/Format";
export type Changes = "none" | "undone" | "remain" | "partlyUndone" | "undoFailed" | "inDoubt";
export interface Judgement {
    readonly stands: boolean;
    readonly changes: Changes;
    readonly remaining: ReadonlyArray<string>;
    readonly check: ReadonlyArray<string>;
    readonly isRefused?: boolean;
    readonly isFromEarlierAttempt: boolean;
    readonly mayStillAct: boolean;
    readonly error: string | undefined;
    readonly denial: string | undefined;
    readonly editedParams: Format.Json | undefined;
}
export const of: (call: Format.CallReport, questions?: ReadonlyArray<Format.Question>) => Judgement;
export const linesInside: (call: Format.CallReport, questions?: ReadonlyArray<Format.Question>) => ReadonlyArray<string>;
export const isProgram: (call: Pick<Format.CallReport, "contract" | "tool">) => boolean;
export const logsOf: (call: Format.CallReport) => ReadonlyArray<string>;
export const forModel: <C extends Format.CallReport>(call: C) => C;
export const ofFault: <F extends Format.Fault>(fault: F, author: "model" | "application") => F;
}
declare module "released:@toolscope/core/Log" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type { Json } from "effect/Schema";
const Replaced_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Replaced";
} & import("effect/Pipeable").Pipeable;
export class Replaced extends Replaced_base<{
    readonly session: string;
}> {
    get message(): string;
}
const Unavailable_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Unavailable";
} & import("effect/Pipeable").Pipeable;
export class Unavailable extends Unavailable_base<{
    readonly cause: unknown;
}> {
    get message(): string;
}
const Full_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Full";
} & import("effect/Pipeable").Pipeable;
export class Full extends Full_base<{
    readonly cause: unknown;
}> {
    get message(): string;
}
const NewerSchema_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "NewerSchema";
} & import("effect/Pipeable").Pipeable;
export class NewerSchema extends NewerSchema_base<{
    readonly found: number;
    readonly supported: number;
    readonly session?: string;
}> {
    get message(): string;
}
const Unreadable_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Unreadable";
} & import("effect/Pipeable").Pipeable;
export class Unreadable extends Unreadable_base<{
    readonly session: string;
    readonly row: string;
    readonly why: string;
}> {
    get message(): string;
}
const InvalidId_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "InvalidId";
} & import("effect/Pipeable").Pipeable;
export class InvalidId extends InvalidId_base<{
    readonly session: string;
    readonly why: string;
}> {
    get message(): string;
}
const TooLarge_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "TooLarge";
} & import("effect/Pipeable").Pipeable;
export class TooLarge extends TooLarge_base<{
    readonly limit: "message" | "files" | "answer";
    readonly size: number;
    readonly max: number;
}> {
    get message(): string;
}
const Refused_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Refused";
} & import("effect/Pipeable").Pipeable;
export class Refused extends Refused_base<{
    readonly session: string;
    readonly why: string;
    readonly retryAfter?: number;
}> {
    get message(): string;
}
export type Reason = Replaced | Unavailable | Full | NewerSchema | Unreadable | InvalidId | TooLarge | Refused;
const LogError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "LogError";
} & Readonly<A>;
export class LogError extends LogError_base<{
    readonly reason: Reason;
}> {
    get message(): string;
}
export interface Mail {
    readonly question: string;
    readonly askedAt: number;
    readonly reply: {
        readonly answer: Json;
        readonly by?: string;
    } | {
        readonly denied: string;
        readonly by?: string;
    };
}
export interface Opened {
    readonly ticks: ReadonlyArray<Json>;
    readonly append: (tick: Json) => void;
    readonly flush: Effect.Effect<void, LogError>;
    readonly mail: Effect.Effect<ReadonlyArray<Mail>, LogError>;
    readonly drop: (mail: Mail, isUsed: boolean) => Effect.Effect<void, LogError>;
}
export interface Gap {
    readonly from: number;
    readonly to: number;
}
export interface Load<A> {
    (session: string): Effect.Effect<A, LogError>;
    readonly without?: (session: string, gap: Gap) => Effect.Effect<A, LogError>;
}
export interface Log {
    readonly open: Load<Opened>;
    readonly read: Load<ReadonlyArray<Json>>;
    readonly post: (session: string, mail: Mail) => Effect.Effect<boolean, LogError>;
    readonly mail?: (session: string) => Effect.Effect<ReadonlyArray<Mail>, LogError>;
}
export const memory: () => Log;
const Current_base: Context.ServiceClass<Current, "@toolscope/core/Log", Log>;
export class Current extends Current_base {
}
export const layerMemory: Layer.Layer<Current>;
export {};
}
declare module "released:@toolscope/core/Outcome" {
import type { CallError } from "released:@toolscope/core/CallError";
export interface Succeeded<out A> {
    readonly _tag: "Succeeded";
    readonly value: A;
}
export interface Failed<out E> {
    readonly _tag: "Failed";
    readonly error: E | CallError;
}
export interface Cancelled<out E> {
    readonly _tag: "Cancelled";
    readonly error?: E | CallError;
}
export interface Unknown<out E> {
    readonly _tag: "Unknown";
    readonly error?: E | CallError;
}
export interface Skipped {
    readonly _tag: "Skipped";
}
export interface Denied {
    readonly _tag: "Denied";
    readonly by?: string;
    readonly why?: string;
}
export interface Suspended {
    readonly _tag: "Suspended";
}
export type Outcome<A, E = never> = Succeeded<A> | Failed<E> | Cancelled<E> | Unknown<E> | Skipped | Denied | Suspended;
export const succeeded: <A>(value: A) => Outcome<A>;
export const failed: <E>(error: E | CallError) => Outcome<never, E>;
export const cancelled: <E = never>(error?: E | CallError) => Outcome<never, E>;
export const unknown: <E = never>(error?: E | CallError) => Outcome<never, E>;
export const skipped: Outcome<never>;
export const denied: ({ by, why }?: {
    readonly by?: string;
    readonly why?: string;
}) => Outcome<never>;
export const suspended: Outcome<never>;
}
declare module "released:@toolscope/core/Plan" {
import type * as Duration from "effect/Duration";
import type * as Effect from "effect/Effect";
import type { Equivalence } from "effect/Equivalence";
import type * as Option from "effect/Option";
import { type Pipeable } from "effect/Pipeable";
import type * as Schema from "effect/Schema";
import type { Contract } from "released:@toolscope/core/Contract";
import { type Place } from "released:@toolscope/core/internal/plan/node";
import type { Outcome } from "released:@toolscope/core/Outcome";
import * as Tool from "released:@toolscope/core/Tool";
const TypeId = "~@toolscope/core/Plan";
const AdvisoryTypeId = "~@toolscope/core/Plan/Advisory";
interface Variance<out A, out E, out R, out O> {
    readonly _A: () => A;
    readonly _E: () => E;
    readonly _R: () => R;
    readonly _O: () => O;
}
export interface Plan<out A, out E = never, out R = never, out O = unknown> extends Pipeable {
    readonly [TypeId]: Variance<A, E, R, O>;
}
export interface Advisory<out A, out E = never, out R = never, out O = unknown> {
    readonly [AdvisoryTypeId]: Variance<A, E, R, O>;
}
export type Any = Plan<unknown, unknown, unknown>;
type AnyAdvisory = Advisory<unknown, unknown, unknown>;
export type Value<P> = P extends Plan<infer A, any, any, any> ? A : P extends Advisory<infer A, any, any, any> ? Option.Option<A> : never;
export type Error<P> = P extends Plan<any, infer E, any, any> ? E : never;
export type Services<P> = P extends Plan<any, any, infer R, any> ? R : P extends Advisory<any, any, infer R, any> ? R : never;
export type Outcomes<P> = P extends Plan<any, any, any, infer O> ? O : P extends Advisory<any, any, any, infer O> ? O : never;
type Children<P> = {
    readonly [id: string]: P;
} | ReadonlyArray<P>;
type Values<C> = {
    readonly [K in keyof C]: Value<C[K]>;
};
type OutcomesOf<C> = {
    readonly [K in keyof C]: Outcomes<C[K]>;
};
type Members<C> = C extends ReadonlyArray<infer P> ? P : C[keyof C];
type SomeValues<C> = C extends ReadonlyArray<infer P> ? ReadonlyArray<Value<P>> : {
    readonly [K in keyof C]?: Value<C[K]>;
};
export const isPlan: (u: unknown) => u is Any;
export interface CallOptions<E> {
    readonly timeout?: Duration.Input;
    readonly totalTimeout?: Duration.Input;
    readonly retry?: Tool.Retry<E>;
    readonly idempotencyKey?: string;
}
export const call: <Name extends string, I, A, E, R>(tool: Tool.Tool<Name, I, A, E, R>, ...given: {} extends I ? [
    params?: NoInfer<I>,
    options?: CallOptions<E>
] : [
    params: NoInfer<I>,
    options?: CallOptions<E>
]) => Plan<A, E, R, Outcome<A, E>>;
export const effect: <A, E, R>(self: Effect.Effect<A, E, R>, contract: Contract, options?: CallOptions<E> & {
    readonly name?: string;
    readonly success?: Schema.ConstraintCodec<A, any>;
    readonly failure?: Schema.ConstraintCodec<E, any>;
}) => Plan<A, E, R, Outcome<A, E>>;
export const all: <const C extends Children<Any | AnyAdvisory>>(children: C) => Plan<Values<C>, Error<Members<C>>, Services<Members<C>>, OutcomesOf<C>>;
export const advisory: {
    (options?: {
        readonly grace?: Duration.Input;
    }): <A, E, R, O>(self: Plan<A, E, R, O>) => Advisory<A, E, R, O>;
    <A, E, R, O>(self: Plan<A, E, R, O>, options?: {
        readonly grace?: Duration.Input;
    }): Advisory<A, E, R, O>;
};
export const quorum: <const C extends Children<Any>>(n: number, children: C, options?: {
    readonly agree?: true | Equivalence<Value<Members<C>>>;
    readonly surplus?: "keep" | "undo";
}) => Plan<SomeValues<C>, Error<Members<C>>, Services<Members<C>>, OutcomesOf<C>>;
export const firstSuccess: <const C extends Children<Any>>(children: C, options?: {
    readonly stagger?: Duration.Input | "infinity";
}) => Plan<Value<Members<C>>, Error<Members<C>>, Services<Members<C>>, OutcomesOf<C>>;
export const settled: <A, E, R, O>(self: Plan<A, E, R, O>) => Plan<O, never, R, O>;
export const atomic: <A, E, R, O>(self: Plan<A, E, R, O>) => Plan<A, E, R, O>;
export const deadline: {
    (duration: Duration.Input): <A, E, R, O>(self: Plan<A, E, R, O>) => Plan<A, E, R, O>;
    <A, E, R, O>(self: Plan<A, E, R, O>, duration: Duration.Input): Plan<A, E, R, O>;
};
export type { Place };
export const places: (plan: Any, parts?: ReadonlyArray<Any>) => ReadonlyArray<Place>;
}
declare module "released:@toolscope/core/PlanDocument" {
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import * as Plan from "released:@toolscope/core/Plan";
import { PlanError } from "released:@toolscope/core/PlanError";
import type * as Tool from "released:@toolscope/core/Tool";
import { type Settings } from "released:@toolscope/core/internal/plan/limits";
export type { Settings } from "released:@toolscope/core/internal/plan/limits";
export interface Decoded<R> {
    readonly plan: Plan.Plan<unknown, unknown, R>;
    readonly settings: Settings;
}
export interface Options {
    readonly author?: "application" | "model";
    readonly rules?: 1 | 2;
    readonly unlimited?: boolean;
}
export interface SchemaOptions extends Options {
    readonly form?: "full" | "inline" | "compact";
    readonly strict?: boolean;
}
export const limits: {
    readonly [Limit in "bytes" | "depth" | "calls" | "nodes"]: number;
};
export const jsonSchema: () => object;
export const jsonSchemaOf: (tools: ReadonlyArray<Tool.Any>, { author, form, strict }?: SchemaOptions) => object;
export const fromStrict: (document: unknown, tools: ReadonlyArray<Tool.Any>) => unknown;
export const description: string;
export const descriptionOf: (tool: Tool.Any) => string;
export const expand: <D>(document: D) => D;
export const decode: <T extends Tool.Any>(document: unknown, tools: ReadonlyArray<T>, options?: Options) => Effect.Effect<Decoded<T extends Tool.Tool<any, any, any, any, infer R> ? R : never>, PlanError>;
export const parse: <T extends Tool.Any>(text: string, tools: ReadonlyArray<T>, options?: Options) => ReturnType<typeof decode<T>>;
export const millisOf: (text: string) => number | undefined;
export const encode: (plan: Plan.Any, settings?: Settings) => Effect.Effect<Schema.Json, PlanError>;
}
declare module "released:@toolscope/core/PlanError" {
import type * as Format from "released:@toolscope/core/Format";
export type FaultTag = "BadJson" | "BadShape" | "BadVersion" | "UnknownTool" | "BadParameters" | "BadId" | "DuplicateId" | "BadQuorum" | "Empty" | "BadDuration" | "BadSetting" | "Misplaced" | "RetryForbidden" | "OverlapForbidden" | "UndoForbidden" | "BadContract" | "BadCost" | "OverBudget" | "DuplicateTool" | "Unsupported";
export interface Fault extends Format.Fault {
    readonly _tag: FaultTag;
}
const PlanError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "PlanError";
} & Readonly<A>;
export class PlanError extends PlanError_base<{
    readonly faults: ReadonlyArray<Fault>;
}> {
    get message(): string;
}
export {};
}
declare module "released:@toolscope/core/Quarantine" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type { LeftBehind } from "released:@toolscope/core/Format";
export type { LeftBehind } from "released:@toolscope/core/Format";
export interface Quarantine {
    readonly count: () => number;
    readonly list: () => ReadonlyArray<LeftBehind>;
    readonly awaitEmpty: (which?: (member: LeftBehind) => boolean) => Effect.Effect<void>;
}
export const make: () => Quarantine;
export const Current: Context.Reference<Quarantine>;
}
declare module "released:@toolscope/core/Question" {
import * as Effect from "effect/Effect";
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import { Denied } from "released:@toolscope/core/CallError";
import type { Question } from "released:@toolscope/core/Format";
import { type QuestionOptions } from "released:@toolscope/core/internal/tool/running";
import { MalformedAnswer } from "released:@toolscope/core/QuestionError";
import type { AnySchema, Value } from "released:@toolscope/core/internal/data/json/codec";
export type { Question } from "released:@toolscope/core/Format";
export type { QuestionOptions as Options } from "released:@toolscope/core/internal/tool/running";
export const Json: Schema.Struct<{
    readonly id: Schema.String;
    readonly runId: Schema.String;
    readonly call: Schema.String;
    readonly tool: Schema.String;
    readonly kind: Schema.Literals<readonly [
        "question",
        "approval"
    ]>;
    readonly prompt: Schema.String;
    readonly schema: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    readonly params: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly effectiveParams: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly warning: Schema.optionalKey<Schema.String>;
    readonly approver: Schema.optionalKey<Schema.Literal<"reviewer">>;
    readonly state: Schema.Literals<readonly [
        "open",
        "answered",
        "denied",
        "expired",
        "withdrawn"
    ]>;
    readonly askedAt: Schema.Number;
    readonly expiresAt: Schema.optionalKey<Schema.Number>;
    readonly by: Schema.optionalKey<Schema.String>;
    readonly answer: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly reason: Schema.optionalKey<Schema.String>;
}>;
export const ask: <S extends AnySchema>(options: QuestionOptions<S>) => Effect.Effect<Value<S>>;
export const askResult: <S extends AnySchema>(options: QuestionOptions<S>) => Effect.Effect<Result.Result<Value<S>, Denied>>;
export const checkAnswer: (question: Question, answer: unknown, { bySchema }?: {
    readonly bySchema?: boolean;
}) => MalformedAnswer | undefined;
export const maskSecrets: (jsonSchema: object, value: Schema.Json) => Schema.Json;
}
declare module "released:@toolscope/core/QuestionError" {
export { ResumeFirst } from "released:@toolscope/core/internal/legacy/resumeFirst";
const UnknownQuestion_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "UnknownQuestion";
} & import("effect/Pipeable").Pipeable;
export class UnknownQuestion extends UnknownQuestion_base<{
    readonly id: string;
    readonly open: ReadonlyArray<string>;
}> {
    get message(): string;
}
const MalformedAnswer_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "MalformedAnswer";
} & import("effect/Pipeable").Pipeable;
export class MalformedAnswer extends MalformedAnswer_base<{
    readonly id: string;
    readonly issues: ReadonlyArray<{
        readonly pointer: string;
        readonly message: string;
    }>;
}> {
    get message(): string;
}
const AlreadyAnswered_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "AlreadyAnswered";
} & import("effect/Pipeable").Pipeable;
export class AlreadyAnswered extends AlreadyAnswered_base<{
    readonly id: string;
    readonly by?: string;
}> {
    get message(): string;
}
const Withdrawn_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Withdrawn";
} & import("effect/Pipeable").Pipeable;
export class Withdrawn extends Withdrawn_base<{
    readonly id: string;
    readonly why: string;
}> {
    get message(): string;
}
const ForReviewer_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "ForReviewer";
} & import("effect/Pipeable").Pipeable;
export class ForReviewer extends ForReviewer_base<{
    readonly id: string;
}> {
    get message(): string;
}
export type Reason = UnknownQuestion | MalformedAnswer | AlreadyAnswered | Withdrawn | ForReviewer;
const QuestionError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "QuestionError";
} & Readonly<A>;
export class QuestionError extends QuestionError_base<{
    readonly reason: Reason;
}> {
    get message(): string;
}
}
declare module "released:@toolscope/core/Questions" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type * as Scope from "effect/Scope";
import type * as Stream from "effect/Stream";
import type { Question } from "released:@toolscope/core/Question";
import type { QuestionError } from "released:@toolscope/core/QuestionError";
export interface Answers {
    readonly answer: (id: string, answer: unknown, options?: {
        readonly by?: string;
    }) => Effect.Effect<void, QuestionError>;
    readonly deny: (id: string, options?: {
        readonly by?: string;
        readonly reason?: string;
    }) => Effect.Effect<void, QuestionError>;
}
export interface Questions extends Answers {
    readonly questions: () => ReadonlyArray<Question>;
    readonly questionStream: Effect.Effect<Stream.Stream<Question>, never, Scope.Scope>;
    readonly onQuestion: <X, Y, R>(asked: (question: Question) => Effect.Effect<X, Y, R>) => Effect.Effect<void, never, R | Scope.Scope>;
}
export interface Policy {
    readonly whenOnlyQuestionsRemain: "suspend" | "wait";
    readonly asked: ((question: Question, answers: Answers) => Effect.Effect<unknown, unknown>) | undefined;
    readonly asksRepeats?: boolean;
}
export const Current: Context.Reference<Policy | undefined>;
export const suspend: Layer.Layer<never>;
export const deferred: Layer.Layer<never>;
export const answering: <E, R>(asked: (question: Question, answers: Answers) => Effect.Effect<unknown, E, R>) => Layer.Layer<never, never, R>;
export type Desk = Questions;
}
declare module "released:@toolscope/core/Refusal" {
export { Refusal } from "released:@toolscope/core/internal/data/refusal";
}
declare module "released:@toolscope/core/Report" {
import type * as Schema from "effect/Schema";
import type { CallError } from "released:@toolscope/core/CallError";
import * as Contract from "released:@toolscope/core/Contract";
import type * as Format from "released:@toolscope/core/Format";
import type { Outcome } from "released:@toolscope/core/Outcome";
export type { EffectReport, NodeReport, StopReason } from "released:@toolscope/core/Format";
export interface CallReport<out A = unknown, out E = unknown> extends Omit<Format.CallReport, "contract" | "outcome" | "value" | "error" | "afterStop" | "calls"> {
    readonly contract: Contract.Contract;
    readonly outcome: Outcome<A, E>;
    readonly afterStop?: E | CallError;
    readonly calls?: ReadonlyArray<InnerCallReport>;
}
export interface InnerCallReport extends CallReport {
    readonly runId: string;
}
export interface Report extends Omit<Format.Report, "toolscope" | "status" | "value" | "faults" | "calls"> {
    readonly status: "succeeded" | "failed" | "suspended" | "interrupted";
    readonly value?: unknown;
    readonly calls: ReadonlyArray<CallReport>;
}
export type Json = Format.Report;
export const Json: Schema.Struct<{
    readonly toolscope: Schema.Literal<1>;
    readonly runId: Schema.String;
    readonly status: Schema.Literals<readonly [
        "succeeded",
        "failed",
        "suspended",
        "interrupted",
        "refused"
    ]>;
    readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly reason: Schema.optionalKey<Schema.Struct<{
        readonly _tag: Schema.String;
        readonly calls: Schema.$Array<Schema.String>;
    }>>;
    readonly faults: Schema.optionalKey<Schema.$Array<Schema.Struct<{
        readonly pointer: Schema.String;
        readonly _tag: Schema.String;
        readonly message: Schema.String;
    }>>>;
    readonly calls: Schema.$Array<Schema.Struct<{
        id: Schema.String;
        tool: Schema.String;
        contract: Schema.Struct<{
            readonly effect: Schema.Literals<readonly [
                "none",
                "additive",
                "mutating",
                "destructive"
            ]>;
            readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
                "natural",
                "keyed",
                "never"
            ]>>;
            readonly key: Schema.optionalKey<Schema.Union<readonly [
                Schema.String,
                Schema.Literal<false>
            ]>>;
            readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                "atStart",
                "marked"
            ]>>;
            readonly failure: Schema.optionalKey<Schema.Union<readonly [
                Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>,
                Schema.$Record<Schema.String, Schema.Literals<readonly [
                    "nothing",
                    "maybe"
                ]>>
            ]>>;
            readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
                "anywhere",
                "beforeCommit",
                "never"
            ]>>;
            readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                "custom",
                "atCommit"
            ]>>;
            readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
            readonly resource: Schema.optionalKey<Schema.String>;
            readonly openWorld: Schema.optionalKey<Schema.Boolean>;
            readonly asserted: Schema.Literals<readonly [
                "operator",
                "hint",
                "default"
            ]>;
            readonly composite: Schema.optionalKey<Schema.Literal<true>>;
        }>;
        outcome: Schema.Literals<readonly [
            "Succeeded",
            "Failed",
            "Cancelled",
            "Unknown",
            "Skipped",
            "Denied",
            "Suspended"
        ]>;
        verdict: Schema.Literals<readonly [
            "succeeded",
            "failed",
            "none"
        ]>;
        used: Schema.Boolean;
        value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        error: Schema.optionalKey<Schema.Struct<{
            readonly _tag: Schema.String;
            readonly message: Schema.String;
            readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        }>>;
        editedParams: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        denial: Schema.optionalKey<Schema.String>;
        shared: Schema.optionalKey<Schema.Literal<true>>;
        attempts: Schema.Int;
        effects: Schema.$Array<Schema.Struct<{
            readonly key: Schema.String;
            readonly state: Schema.Literals<readonly [
                "committed",
                "compensated",
                "compensationFailed",
                "unknown"
            ]>;
            readonly unexplained: Schema.optionalKey<Schema.Literal<true>>;
            readonly refused: Schema.optionalKey<Schema.Literal<true>>;
            readonly error: Schema.optionalKey<Schema.String>;
        }>>;
        stoppedBy: Schema.optionalKey<Schema.Struct<{
            readonly source: Schema.Literals<readonly [
                "policy",
                "sibling",
                "grace",
                "deadline",
                "timeout",
                "budget",
                "replan",
                "parent",
                "user",
                "suspend"
            ]>;
            readonly call: Schema.optionalKey<Schema.String>;
            readonly reason: Schema.String;
        }>>;
        leftBehind: Schema.Boolean;
        endUnseen: Schema.optionalKey<Schema.Literal<true>>;
        afterStop: Schema.optionalKey<Schema.Struct<{
            readonly _tag: Schema.String;
            readonly message: Schema.String;
            readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        }>>;
        cleanup: Schema.optionalKey<Schema.String>;
        output: Schema.optionalKey<Schema.String>;
        late: Schema.optionalKey<Schema.$Array<Schema.Int>>;
        budget: Schema.optionalKey<Schema.Struct<{
            readonly name: Schema.String;
            readonly limit: Schema.Number;
            readonly used: Schema.Number;
            readonly asked: Schema.Number;
        }>>;
        startedAt: Schema.optionalKey<Schema.Number>;
        settledAt: Schema.Number;
        calls: Schema.optionalKey<Schema.$Array<Schema.suspend<Schema.Codec<Format.InnerCallReport, Format.InnerCallReport, never, never>>>>;
    }>>;
    readonly nodes: Schema.$Array<Schema.Struct<{
        readonly node: Schema.String;
        readonly policy: Schema.Literals<readonly [
            "all",
            "advisory",
            "quorum",
            "firstSuccess",
            "settled",
            "atomic",
            "deadline"
        ]>;
        readonly decision: Schema.Literals<readonly [
            "succeeded",
            "failed",
            "some",
            "none",
            "stopped",
            "skipped",
            "suspended"
        ]>;
        readonly decidedBy: Schema.Union<readonly [
            Schema.$Array<Schema.String>,
            Schema.Literals<readonly [
                "deadline",
                "grace",
                "stop"
            ]>
        ]>;
        readonly error: Schema.optionalKey<Schema.Struct<{
            readonly _tag: Schema.String;
            readonly message: Schema.String;
            readonly details: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        }>>;
    }>>;
    readonly drained: Schema.Boolean;
    readonly drainMillis: Schema.Number;
    readonly budget: Schema.$Record<Schema.String, Schema.Struct<{
        readonly limit: Schema.Number;
        readonly used: Schema.Number;
        readonly reserved: Schema.Number;
    }>>;
    readonly questions: Schema.$Array<Schema.Struct<{
        readonly id: Schema.String;
        readonly runId: Schema.String;
        readonly call: Schema.String;
        readonly tool: Schema.String;
        readonly kind: Schema.Literals<readonly [
            "question",
            "approval"
        ]>;
        readonly prompt: Schema.String;
        readonly schema: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly params: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly effectiveParams: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly warning: Schema.optionalKey<Schema.String>;
        readonly approver: Schema.optionalKey<Schema.Literal<"reviewer">>;
        readonly state: Schema.Literals<readonly [
            "open",
            "answered",
            "denied",
            "expired",
            "withdrawn"
        ]>;
        readonly askedAt: Schema.Number;
        readonly expiresAt: Schema.optionalKey<Schema.Number>;
        readonly by: Schema.optionalKey<Schema.String>;
        readonly answer: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly reason: Schema.optionalKey<Schema.String>;
    }>>;
    readonly journalRefused: Schema.optionalKey<Schema.String>;
}>;
export interface Encoders {
    readonly value: (value: unknown) => unknown;
    readonly error: (error: unknown) => unknown;
}
export const callToJson: (call: CallReport) => Json["calls"][number];
export const toJson: (report: Report) => Json;
export const deciderOf: <Call extends Pick<CallReport, "id" | "settledAt">>(report: {
    readonly reason?: Json["reason"] | undefined;
    readonly calls: ReadonlyArray<Call>;
}) => Call | undefined;
export const refused: (runId: string, faults: ReadonlyArray<Format.Fault>) => Json;
export const canonical: (report: Report) => object;
}
declare module "released:@toolscope/core/Session" {
import * as Context from "effect/Context";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type * as Schema from "effect/Schema";
import type * as Scope from "effect/Scope";
import type { Event } from "released:@toolscope/core/Journal";
import type { Current as CurrentLog, Log, LogError } from "released:@toolscope/core/Log";
import type * as Plan from "released:@toolscope/core/Plan";
import type { PlanError } from "released:@toolscope/core/PlanError";
import type { Question } from "released:@toolscope/core/Question";
import type { QuestionError } from "released:@toolscope/core/QuestionError";
import type { Diverged, Suspended } from "released:@toolscope/core/SessionError";
import type { StopsCalls } from "released:@toolscope/core/internal/engine/stopCall";
import { type Status } from "released:@toolscope/core/internal/log/encode";
import type { ResumableOptions } from "released:@toolscope/core/internal/job/types";
import type { Options, ProgramOptions, Session, StoredRun } from "released:@toolscope/core/internal/session/types";
export type { Status } from "released:@toolscope/core/internal/log/encode";
export type { ResumableOptions } from "released:@toolscope/core/internal/job/types";
export type { Begun, Bookmark, FanoutOptions, Message, Options, ProgramOptions, Session, SessionResume, Settled, StoredRun } from "released:@toolscope/core/internal/session/types";
const Current_base: Context.ServiceClass<Current, "@toolscope/core/Session", Session>;
export class Current extends Current_base {
}
export const make: (options?: Options) => Effect.Effect<Session & StopsCalls, PlanError, Scope.Scope>;
export const layer: (options?: Options) => Layer.Layer<Current, PlanError>;
export const run: {
    (options: ProgramOptions & {
        readonly log: Log;
    }): <A, E, R>(program: Effect.Effect<A, E, R>) => Effect.Effect<A, E | Suspended | Diverged | LogError, R>;
    (options: ProgramOptions): <A, E, R>(program: Effect.Effect<A, E, R>) => Effect.Effect<A, E | Suspended | Diverged | LogError, R | CurrentLog>;
    <A, E, R>(program: Effect.Effect<A, E, R>, options: ProgramOptions): Effect.Effect<A, E | Suspended | Diverged | LogError, R>;
};
export const resumable: {
    (id: string, options?: ResumableOptions): <A, E, R>(program: Effect.Effect<A, E, R>) => Effect.Effect<A, E | Suspended | Diverged | LogError, R | CurrentLog>;
    <A, E, R>(program: Effect.Effect<A, E, R>, id: string, options?: ResumableOptions): Effect.Effect<A, E | Suspended | Diverged | LogError, R | CurrentLog>;
};
export const step: <A, E, R>(name: string, effect: Effect.Effect<A, E, R>, options: {
    readonly success: Schema.ConstraintCodec<A, any>;
    readonly failure?: Schema.ConstraintCodec<E, any>;
}) => Effect.Effect<A, E, R>;
export const pause: <R = never>(duration: Duration.Input, options?: {
    readonly until?: Effect.Effect<unknown, never, R>;
}) => Effect.Effect<boolean, never, R>;
export const busy: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>;
export const answer: (log: Log, id: string, question: string, answer: Schema.Json, options?: {
    readonly by?: string;
}) => Effect.Effect<void, QuestionError | LogError>;
export const deny: (log: Log, id: string, question: string, { reason, ...by }?: {
    readonly by?: string;
    readonly reason?: string;
}) => Effect.Effect<void, QuestionError | LogError>;
export const send: (log: Log, id: string, message: Schema.Json) => Effect.Effect<number, LogError>;
export const runs: (log: Log, id: string) => Effect.Effect<ReadonlyArray<StoredRun>, LogError>;
export const status: (log: Log, id: string) => Effect.Effect<Status, LogError>;
export const rules: (log: Log, id: string) => Effect.Effect<1 | 2, LogError>;
export const beginsWith: (log: Log, id: string, plan: Plan.Any) => Effect.Effect<boolean, LogError>;
export const journal: (log: Log, id: string) => Effect.Effect<ReadonlyArray<Event>, LogError>;
export const questions: (log: Log, id: string) => Effect.Effect<ReadonlyArray<Question>, LogError>;
}
declare module "released:@toolscope/core/SessionError" {
import type { Shortage } from "released:@toolscope/core/Budget";
import type { LeftBehind } from "released:@toolscope/core/Quarantine";
import type { Question } from "released:@toolscope/core/Question";
const Busy_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Busy";
} & import("effect/Pipeable").Pipeable;
export class Busy extends Busy_base<{
    readonly runId: string;
}> {
    get message(): string;
}
const Stopping_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Stopping";
} & import("effect/Pipeable").Pipeable;
export class Stopping extends Stopping_base<{
    readonly runId: string;
}> {
    get message(): string;
}
const InsideHandler_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "InsideHandler";
} & import("effect/Pipeable").Pipeable;
export class InsideHandler extends InsideHandler_base {
    get message(): string;
}
const OutsideProgram_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "OutsideProgram";
} & import("effect/Pipeable").Pipeable;
export class OutsideProgram extends OutsideProgram_base<{
    readonly session: string;
}> {
    get message(): string;
}
const Closed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Closed";
} & import("effect/Pipeable").Pipeable;
export class Closed extends Closed_base {
    get message(): string;
}
const Superseded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Superseded";
} & import("effect/Pipeable").Pipeable;
export class Superseded extends Superseded_base<{
    readonly by: "replan" | "cancel";
}> {
    get message(): string;
}
const NotDrained_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "NotDrained";
} & import("effect/Pipeable").Pipeable;
export class NotDrained extends NotDrained_base<{
    readonly leftBehind: ReadonlyArray<LeftBehind>;
}> {
    get message(): string;
}
const LoopDetected_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "LoopDetected";
} & import("effect/Pipeable").Pipeable;
export class LoopDetected extends LoopDetected_base<{
    readonly calls: ReadonlyArray<{
        readonly id: string;
        readonly tool: string;
        readonly times: number;
        readonly error: string;
    }>;
}> {
    get message(): string;
}
const BudgetExceeded_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "BudgetExceeded";
} & import("effect/Pipeable").Pipeable;
export class BudgetExceeded extends BudgetExceeded_base<Shortage> {
    get message(): string;
}
export type Reason = Busy | Stopping | InsideHandler | OutsideProgram | Closed | Superseded | NotDrained | LoopDetected | BudgetExceeded;
const SessionError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "SessionError";
} & Readonly<A>;
export class SessionError extends SessionError_base<{
    readonly reason: Reason;
}> {
    get message(): string;
}
const Suspended_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "Suspended";
} & Readonly<A>;
export class Suspended extends Suspended_base<{
    readonly session: string;
    readonly questions: ReadonlyArray<Question>;
}> {
    get message(): string;
}
const Diverged_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "Diverged";
} & Readonly<A>;
export class Diverged extends Diverged_base<{
    readonly run: string;
    readonly why: string;
}> {
    get message(): string;
}
export {};
}
declare module "released:@toolscope/core/Snapshot" {
export { type Claim, Claims, verify } from "released:@toolscope/core/internal/legacy/accept";
export { decode } from "released:@toolscope/core/internal/legacy/decode";
export { AlreadyClaimed, BadSignature, BadSnapshot, OtherPlan, type Reason, SnapshotError } from "released:@toolscope/core/internal/legacy/errors";
export { type Call, type Fanout, Json, type Snapshot } from "released:@toolscope/core/internal/legacy/format";
export { obstaclesOf } from "released:@toolscope/core/internal/legacy/obstacles";
export { Key, sign } from "released:@toolscope/core/internal/legacy/sign";
export { suspensionOf } from "released:@toolscope/core/internal/legacy/suspensionOf";
}
declare module "released:@toolscope/core/StrictSchema" {
export { make, type StrictSchema } from "released:@toolscope/core/internal/plan/forms/strict";
}
declare module "released:@toolscope/core/Telemetry" {
import * as Context from "effect/Context";
export const RecordContent: Context.Reference<boolean>;
export interface CallSpan {
    readonly operation?: string;
    readonly name?: string;
    readonly attributes?: Readonly<Record<string, unknown>>;
}
export const DescribeCall: Context.Reference<((call: string) => CallSpan) | undefined>;
}
declare module "released:@toolscope/core/TextFile" {
import * as ExactJson from "released:@toolscope/core/ExactJson";
export type Encoding = "utf-8" | "utf-16le" | "utf-16be";
export const encodingOf: (bytes: Uint8Array) => Encoding;
export const decode: (bytes: Uint8Array) => string;
export interface JsonOptions {
    readonly maxDepth?: number;
    readonly json5?: (literal: string) => unknown;
}
export const parseJson: (text: string, options?: JsonOptions) => ExactJson.Value;
}
declare module "released:@toolscope/core/Tool" {
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type { Pipeable } from "effect/Pipeable";
import type * as Schedule from "effect/Schedule";
import type * as Schema from "effect/Schema";
import type * as Scope from "effect/Scope";
import type * as Types from "effect/Types";
import type { Amounts } from "released:@toolscope/core/Budget";
import type { CallError, NotReached } from "released:@toolscope/core/CallError";
import type { Contract, Done } from "released:@toolscope/core/Contract";
import type { AnySchema, Input, Value } from "released:@toolscope/core/internal/data/json/codec";
import { type Nothing, TypeId } from "released:@toolscope/core/internal/tool/build";
import { type HandlerError } from "released:@toolscope/core/internal/tool/composite";
import { type PromiseCommit, type PromiseCommitOptions, type PromiseContext, type PromiseDone } from "released:@toolscope/core/internal/tool/promise";
import type { Refusal } from "released:@toolscope/core/Refusal";
export type { AnySchema, Input, Value } from "released:@toolscope/core/internal/data/json/codec";
export type Retry<E> = number | Schedule.Schedule<unknown, E | CallError>;
export type ModelOutput = string | ReadonlyArray<{
    readonly type: "text";
    readonly text: string;
} | {
    readonly type: "file";
    readonly mediaType: string;
    readonly data: string | Uint8Array | URL;
    readonly fileName?: string | undefined;
}>;
export interface Handler<in out Name extends string> {
    readonly _: (_: Name) => Name;
}
export interface Base {
    readonly [TypeId]: unknown;
    readonly name: string;
    readonly description: string;
}
export interface Tool<out Name extends string, in I, out A, out E, out R> extends Pipeable {
    readonly [TypeId]: {
        readonly _I: (_: I) => void;
        readonly _A: () => A;
        readonly _E: () => E;
        readonly _R: () => R;
    };
    readonly name: Name;
    readonly description: string;
    readonly contract: Contract;
    readonly parameters: AnySchema;
    readonly success: AnySchema;
    readonly failure: Schema.ConstraintCodec<E, any>;
    readonly timeout: Duration.Input | undefined;
    readonly totalTimeout: Duration.Input | undefined;
    readonly retry: Retry<never> | undefined;
    readonly cost: Amounts | ((params: never) => Amounts) | undefined;
    readonly approval: Approval<never> | undefined;
    readonly approvalExpires?: Duration.Input | undefined;
    readonly approver?: "reviewer" | undefined;
    readonly toModelOutput: ((value: never) => ModelOutput) | undefined;
    readonly wholeInPrograms?: boolean | undefined;
    readonly tools?: ReadonlyArray<Any>;
    readonly answers: "value" | "encoded";
    readonly drives: "effect" | "promise";
    readonly handler: Effect.Effect<(params: never) => Effect.Effect<A, E, R>, never, R>;
}
export interface Any extends Tool<string, never, unknown, unknown, unknown> {
}
export type List<R = never> = ReadonlyArray<Tool<string, any, unknown, unknown, R>>;
export interface Definition<Name extends string, I, V, A, E, RUndo = never> extends Tool<Name, I, A, E, Handler<Name> | RUndo> {
    readonly toLayer: <R>(handler: (params: V) => Effect.Effect<A, E | Refusal, R>) => Layer.Layer<Handler<Name>, never, R>;
}
export type Approval<P> = "always" | "never" | "byContract" | ((params: P, contract: Contract) => boolean);
export type Cost<P extends AnySchema> = Amounts | ((params: Value<P>) => Amounts);
export interface Options<P extends AnySchema, S extends AnySchema, F extends Schema.ConstraintCodec<any, any>> {
    readonly description?: string;
    readonly parameters?: P;
    readonly success?: S;
    readonly failure?: F;
    readonly contract: Contract;
    readonly timeout?: Duration.Input;
    readonly totalTimeout?: Duration.Input;
    readonly retry?: Retry<F["Type"]>;
    readonly cost?: Cost<P>;
    readonly approval?: Approval<Value<P>>;
    readonly approvalExpires?: Duration.Input;
    readonly approver?: "reviewer";
    readonly toModelOutput?: (value: Value<S>) => ModelOutput;
    readonly wholeInPrograms?: boolean;
}
export interface UndoOptions<P, RCompensate = never, RProbe = never> {
    readonly compensate?: (done: Done<unknown, P>) => Effect.Effect<unknown, unknown, RCompensate>;
    readonly probe?: (done: Done<unknown, P>) => Effect.Effect<boolean, unknown, RProbe>;
}
export type UndoServices<RCompensate, RProbe> = Exclude<Types.NoInfer<RCompensate | RProbe>, Scope.Scope>;
interface DeclaredInFailure {
    readonly "declare this error in the option `failure`, or catch it in the handler": never;
}
export const make: {
    <const Name extends string, R, P extends AnySchema = typeof Nothing, A = unknown, F extends Schema.ConstraintCodec<any, any> = typeof Schema.Never, RCompensate = never, RProbe = never>(name: Name, options: Options<P, Schema.ConstraintCodec<A, any>, F> & UndoOptions<Value<P>, RCompensate, RProbe> & {
        readonly handler: (params: Value<P>) => Effect.Effect<A, F["Type"] | Refusal, R>;
    }): Tool<Name, Input<P>, A, F["Type"], R | UndoServices<RCompensate, RProbe>>;
    <const Name extends string, P extends AnySchema = typeof Nothing, S extends AnySchema = typeof Schema.Unknown, F extends Schema.ConstraintCodec<any, any> = typeof Schema.Never, RCompensate = never, RProbe = never>(name: Name, options: Options<P, S, F> & UndoOptions<Value<P>, RCompensate, RProbe>): Definition<Name, Input<P>, Value<P>, Value<S>, F["Type"], UndoServices<RCompensate, RProbe>>;
    <const Name extends string, R, P extends AnySchema = typeof Nothing, A = unknown, F extends Schema.ConstraintCodec<any, any> = typeof Schema.Never, RCompensate = never, RProbe = never>(name: Name, options: Options<P, Schema.ConstraintCodec<A, any>, F> & UndoOptions<Value<P>, RCompensate, RProbe> & {
        readonly handler: (params: Value<P>) => Effect.Effect<NoInfer<A>, F["Type"] | DeclaredInFailure, R>;
    }): Tool<Name, Input<P>, A, F["Type"], R | UndoServices<RCompensate, RProbe>>;
};
export type { PromiseContext, PromiseCommit, PromiseCommitOptions, PromiseDone };
export const fromPromise: <const Name extends string, P extends AnySchema = typeof Nothing, S extends AnySchema = typeof Schema.Unknown, F extends Schema.ConstraintCodec<any, any> = typeof Schema.Never, RCompensate = never, RProbe = never>(name: Name, options: Options<P, S, F> & {
    readonly compensate?: (done: Done<unknown, Value<P>>) => Effect.Effect<unknown, unknown, RCompensate> | PromiseLike<unknown>;
    readonly probe?: (done: Done<unknown, Value<P>>) => Effect.Effect<boolean, unknown, RProbe> | PromiseLike<boolean>;
    readonly execute: (params: Value<P>, context: PromiseContext) => PromiseLike<unknown> | AsyncGenerator<unknown, unknown>;
    readonly catch?: (rejection: unknown) => F["Type"] | Refusal;
}) => Tool<Name, Input<P>, Value<S>, F["Type"], UndoServices<RCompensate, RProbe>>;
export interface CompositeOptions<P extends AnySchema, S extends AnySchema, F extends Schema.ConstraintCodec<any, any>> extends Omit<Options<P, S, F>, "contract" | "timeout" | "approval"> {
    readonly tools: ReadonlyArray<Any>;
    readonly timeout?: Duration.Input;
    readonly approval?: Approval<Value<P>>;
}
export const composite: {
    <const Name extends string, P extends AnySchema = typeof Nothing, S extends AnySchema = typeof Schema.Unknown>(name: Name, options: CompositeOptions<P, S, typeof Schema.Never> & {
        readonly execute: (params: Value<P>, context: PromiseContext) => PromiseLike<unknown>;
    }): Tool<Name, Input<P>, Value<S>, never, never>;
    <const Name extends string, R, P extends AnySchema = typeof Nothing, A = unknown, F extends Schema.ConstraintCodec<any, any> = typeof Schema.Never>(name: Name, options: CompositeOptions<P, Schema.ConstraintCodec<A, any>, F> & {
        readonly handler: (params: Value<P>) => Effect.Effect<A, HandlerError<F["Type"] | Refusal>, R>;
    }): Tool<Name, Input<P>, A, F["Type"], R>;
};
export const isComposite: <T extends Any>(tool: T) => tool is T & {
    readonly tools: ReadonlyArray<Any>;
};
export type Guard = <A, E, R>(reach: Effect.Effect<A, E, R>, params: unknown) => Effect.Effect<A, E | NotReached, R>;
export const guarded: {
    <T extends Any>(self: T, watcher: Guard): T;
    (watcher: Guard): <T extends Any>(self: T) => T;
};
export const isTool: (u: unknown) => u is Any;
export const parametersJsonSchema: (tool: Any, options?: {
    readonly strict?: boolean;
}) => object | undefined;
export const parametersFromStrict: (tool: Any, params: unknown) => unknown;
}
declare module "released:@toolscope/core/Toolset" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type * as Tool from "released:@toolscope/core/Tool";
const Toolset_base: Context.ServiceClass<Toolset, "@toolscope/core/Toolset", readonly Tool.Any[]>;
export class Toolset extends Toolset_base {
}
export const layer: <E, R>(tools: Effect.Effect<ReadonlyArray<Tool.Any>, E, R>) => Layer.Layer<Toolset, E, Exclude<R, import("effect/Scope").Scope>>;
export {};
}
declare module "released:@toolscope/core" {
export * as AtomicError from "released:@toolscope/core/AtomicError";
export * as Attempt from "released:@toolscope/core/Attempt";
export * as Authorize from "released:@toolscope/core/Authorize";
export * as Budget from "released:@toolscope/core/Budget";
export * as CallError from "released:@toolscope/core/CallError";
export * as Commit from "released:@toolscope/core/Commit";
export * as Contract from "released:@toolscope/core/Contract";
export * as Decision from "released:@toolscope/core/Decision";
export * as ExactJson from "released:@toolscope/core/ExactJson";
export * as Excerpt from "released:@toolscope/core/Excerpt";
export * as Fanout from "released:@toolscope/core/Fanout";
export * as FanoutError from "released:@toolscope/core/FanoutError";
export type * as Format from "released:@toolscope/core/Format";
export * as Inbox from "released:@toolscope/core/Inbox";
export * as InboxError from "released:@toolscope/core/InboxError";
export * as Journal from "released:@toolscope/core/Journal";
export * as Judgement from "released:@toolscope/core/Judgement";
export * as Log from "released:@toolscope/core/Log";
export * as Outcome from "released:@toolscope/core/Outcome";
export * as Plan from "released:@toolscope/core/Plan";
export * as PlanDocument from "released:@toolscope/core/PlanDocument";
export * as PlanError from "released:@toolscope/core/PlanError";
export * as Quarantine from "released:@toolscope/core/Quarantine";
export * as Question from "released:@toolscope/core/Question";
export * as QuestionError from "released:@toolscope/core/QuestionError";
export * as Questions from "released:@toolscope/core/Questions";
export { Refusal } from "released:@toolscope/core/Refusal";
export * as Report from "released:@toolscope/core/Report";
export * as Session from "released:@toolscope/core/Session";
export * as SessionError from "released:@toolscope/core/SessionError";
export * as Snapshot from "released:@toolscope/core/Snapshot";
export * as StrictSchema from "released:@toolscope/core/StrictSchema";
export * as Telemetry from "released:@toolscope/core/Telemetry";
export * as TextFile from "released:@toolscope/core/TextFile";
export * as Tool from "released:@toolscope/core/Tool";
export * as Toolset from "released:@toolscope/core/Toolset";
}
declare module "released:@toolscope/core/promise" {
export * from "released:@toolscope/promise";
}
declare module "released:@toolscope/core/internal/shared/chats" {
import * as Effect from "effect/Effect";
import type { Json } from "effect/Schema";
import type { Log, LogError, Mail } from "released:@toolscope/core/Log";
import type { MailName } from "released:@toolscope/core/internal/log/peek";
import type { ReadMany } from "released:@toolscope/core/internal/log/inbox/records";
import type { Message } from "released:@toolscope/core/internal/log/mailbox";
export { Shelf } from "released:@toolscope/core/internal/data/boundedCache";
export { chatOf, controlOf, keeperOfService, ownerIn, readControl, serviceOfKeeper } from "released:@toolscope/core/internal/log/chats/chatControl";
export { endStalls, noteStall } from "released:@toolscope/core/internal/inbox/stalls";
export { baseFormat, currentFormat, newerSession, readFormat } from "released:@toolscope/core/internal/log/format";
export { lastSent, RerunForMail, sendAfter, takenBefore } from "released:@toolscope/core/internal/log/mailbox";
export * from "released:@toolscope/core/internal/log/chats/workRows";
export { type Glance, GlanceKey } from "released:@toolscope/core/internal/log/glance";
export { type MailName, type Peek, PeekKey } from "released:@toolscope/core/internal/log/peek";
export { shortcutsOf, withShortcuts } from "released:@toolscope/core/internal/log/shortcuts";
export { ReleaseKey } from "released:@toolscope/core/internal/log/release";
export { storeWithNext } from "released:@toolscope/core/internal/job/storeWithNext";
export { Remade } from "released:@toolscope/core/internal/job/inbox/lateWork";
type Store = Log & Required<Pick<Log, "mail">> & {
    readonly drop: (session: string, mail: Mail) => Effect.Effect<void, LogError>;
    readonly remove: (session: string) => Effect.Effect<void, LogError>;
};
export const eventPageOf: (chat: string, page: number) => string;
export const claimsOf: (session: string) => string;
export const requestsOf: (service: string) => string;
export const backgroundSessionOf: (chat: string, call: number) => string;
export const listOf: (service: string, owner: string) => string;
export const defaultService = "Chat";
export const record: (name: string, value?: unknown) => Mail;
export const listEntryOf: (chat: string, value?: unknown) => Mail;
export const titleEntryOf: (chat: string, title?: string) => Mail;
export const deleted: Mail;
export const drained: Mail;
export const backgroundSessionsIn: (chat: string, control: ReadonlyArray<Mail>) => ReadonlyArray<string>;
export const unfinishedCallsIn: (chat: string, control: ReadonlyArray<Mail>) => ReadonlyArray<string>;
export const allMessages: (log: Log, chat: string) => Effect.Effect<ReadonlyArray<Message>, LogError>;
export const isChat: (log: Pick<Store, "mail">, session: string) => Effect.Effect<boolean, LogError, never>;
export const removeChat: (log: Store, service: string, chat: string) => Effect.Effect<void, LogError, never>;
type Named = (names: ReadonlyArray<MailName>) => Effect.Effect<ReadonlyArray<Mail>, LogError>;
export const readNamed: (log: {
    readonly mail: Store["mail"] & {
        readonly named?: Named;
    };
}, names: ReadonlyArray<MailName>) => ReturnType<Named>;
export const readsMany: ({ mail }: Pick<Store, "mail">) => boolean;
export const readMany: <const Sessions extends ReadonlyArray<string>>(log: {
    readonly mail: Store["mail"] & {
        readonly many?: ReadMany;
    };
}, sessions: Sessions) => Effect.Effect<{
    readonly [K in keyof Sessions]: ReadonlyArray<Mail>;
}, LogError>;
export const packedName = "event packed";
export interface Packer {
    readonly isAllowed: () => boolean;
    readonly pack: (page: string, packed: Json) => Effect.Effect<unknown, LogError>;
}
export const PackKey: unique symbol;
type PostAll = (session: string, mail: ReadonlyArray<Mail>) => Effect.Effect<boolean, LogError>;
export const postAllOf: ({ post }: {
    readonly post: Log["post"] & {
        readonly all?: PostAll;
    };
}) => PostAll | undefined;
}
declare module "released:@toolscope/core/internal/shared/guard" {
import type { LeftBehind } from "released:@toolscope/core/Format";
import { type InTurn, type OverlappingTurn } from "released:@toolscope/core/internal/engine/agents/turn";
export { Watcher as Guard, type Guarded, guardKey, responseKey } from "released:@toolscope/core/internal/duplicates/watcher";
export { type InTurn, turnKey } from "released:@toolscope/core/internal/engine/agents/turn";
export { asStarter } from "released:@toolscope/core/internal/tool/roles";
export { closeInInbox } from "released:@toolscope/core/internal/duplicates/wording";
export const startingBeside: (beside: ReadonlyArray<LeftBehind>, overlap?: OverlappingTurn) => InTurn;
export type { Response as ModelResponse } from "released:@toolscope/core/internal/duplicates/looks";
}
declare module "released:@toolscope/core/internal/shared/inbox" {
export { isHeldBack } from "released:@toolscope/core/internal/inbox/current";
export { recordCutOff } from "released:@toolscope/core/internal/inbox/cutOff";
export { hasOutlivedScope, hasStayedInVain } from "released:@toolscope/core/internal/inbox/finals";
export { unlistedCalls } from "released:@toolscope/core/internal/inbox/innerCalls";
export { blocksQuietly, keeperOf, openLooseEnds, readEntries, readSession } from "released:@toolscope/core/internal/inbox/rows";
export { byPosition, scanning } from "released:@toolscope/core/internal/inbox/search";
export { isStuckJob, oneForEachWrite } from "released:@toolscope/core/internal/inbox/unfinished";
export { limitsOf, makeRounds, type Rounds, start as startWorker } from "released:@toolscope/core/internal/inbox/worker";
export { type Index, IndexKey, namesOfKeeper, never, type Position, type Range, type Row } from "released:@toolscope/core/internal/log/inbox/inboxIndex";
export { givenUpIn } from "released:@toolscope/core/internal/log/inbox/givenUp";
export { mailboxOf, mailboxSuffix } from "released:@toolscope/core/internal/log/inbox/records";
export { watchTicks } from "released:@toolscope/core/internal/log/inbox/signs";
export { marksIn, type OpenScope, openScopeMark, reviewHash, type WriteIndex, type WriteRow, WritesKey } from "released:@toolscope/core/internal/log/duplicates/writeIndex";
export { mayWarn, revised, type Revision, tryRevisions } from "released:@toolscope/core/internal/job/read/currentQuestions";
export { Keeper } from "released:@toolscope/core/internal/job/inbox/lateWork";
export { requestIdOf } from "released:@toolscope/core/internal/data/requestId";
export { type ClaimingCall, describeIdentity, type Holder, type Identity, listClaimingCalls } from "released:@toolscope/core/internal/inbox/holders";
export { listLinked } from "released:@toolscope/core/internal/inbox/links";
export { findMailbox, type IdentityState, type IdentityValues, listClaimed, readIdentity, releaseIdentity, settleClaims, stateOf } from "released:@toolscope/core/internal/inbox/identities";
export { claimsMark, claimsSuffix } from "released:@toolscope/core/internal/log/duplicates/claimRecords";
export { findMistakeInMaxCrashes } from "released:@toolscope/core/internal/job/crashes/limit";
}
declare module "released:@toolscope/core/internal/shared/plainTool" {
export type HiddenFields = Readonly<Record<"answers" | "approval" | "contract" | "cost" | "drives" | "failure" | "handler" | "parameters" | "pipe" | "retry" | "success" | "timeout" | "toModelOutput" | "totalTimeout", never>>;
export interface Variance<in I, out A> {
    readonly input: (_: I) => void;
    readonly value: A;
    readonly _I: (_: I) => void;
    readonly _A: () => A;
    readonly _E: () => never;
    readonly _R: () => never;
}
}
declare module "released:@toolscope/core/internal/shared/quotas" {
import type { Log, LogError } from "released:@toolscope/core/Log";
import { type QuotaRows as Rows, QuotasKey } from "released:@toolscope/core/internal/log/quotaRows";
export { capOf, fits, type QuotaRow, QuotasKey, type Share } from "released:@toolscope/core/internal/log/quotaRows";
export type QuotaRows = Rows<LogError>;
export const quotaRowsOf: (log: Log & {
    readonly [QuotasKey]?: QuotaRows;
}) => QuotaRows | undefined;
}
declare module "released:@toolscope/core/internal/shared/sweep" {
import * as Context from "effect/Context";
export { messageOf } from "released:@toolscope/core/internal/data/json/json";
export { landsWithin } from "released:@toolscope/core/internal/duplicates/writes";
export { Harness, perProcess, type Site, type SiteCall } from "released:@toolscope/core/internal/run/harness";
export { findOtherSpelling } from "released:@toolscope/core/internal/tool/otherSpelling";
export const SweepRun: Context.Reference<object | undefined>;
export { argumentsKey, askAtResult, countOperations, maxInlineSteps } from "released:@toolscope/core/internal/data/effectPrivate";
}
declare module "released:@toolscope/core/internal/tool/rules" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type { Contract } from "released:@toolscope/core/Contract";
import type { Authorization, CallToAuthorize } from "released:@toolscope/core/Format";
export type Rule<R = never, Message = CallToAuthorize["messages"][number]> = (call: CallToAuthorize<Message>) => Authorization | PromiseLike<Authorization> | Effect.Effect<Authorization, unknown, R>;
type Services = Context.Context<never>;
export const withRule: (services: Services, rule: Rule) => Services;
export const rulesIn: (services: Services, around?: ReadonlyArray<Rule>) => ReadonlyArray<Rule>;
export const exempt: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>;
export const approvalBy: (rule: Rule<never, any>) => (() => boolean);
export const ruleBehind: (approval: unknown) => Rule | undefined;
type Covers = (tool: string, hasWaited: boolean) => boolean;
export const onlyFor: <F extends object>(covers: Covers, rule: F) => F;
export const covers: (rule: Rule, ...call: Parameters<Covers>) => boolean;
export const asStored: (rule: Rule) => Rule;
export const isStored: (rule: Rule) => boolean;
export const asOwn: <T extends object>(tool: T) => T;
export const isOwn: (tool: object) => boolean;
export interface Delegate {
    readonly tool: {
        readonly name: string;
        readonly contract: Contract;
        readonly approval?: unknown;
    };
    readonly decode: (params: unknown) => unknown;
}
export const delegating: <T extends object>(tool: T, delegate: Delegate) => T;
export const delegateOf: (tool: object) => Delegate | undefined;
export const placesOfCalls: WeakMap<object, {
    readonly path: string;
    readonly key: string | undefined;
}>;
export const amended: <Message>(call: CallToAuthorize, fields: Partial<CallToAuthorize<Message>>) => CallToAuthorize<Message>;
export const Messages: Context.Reference<Effect.Effect<CallToAuthorize["messages"], unknown>>;
export const OnApproval: Context.Reference<(() => void) | undefined>;
export interface Principal {
    readonly userIn: (services: Services) => CallToAuthorize["user"];
    readonly refresh: Effect.Effect<void, unknown>;
    readonly renewed: (services: Services) => Services;
    readonly allowedBy: (tool: string) => Effect.Effect<{
        readonly by?: string;
    } | undefined>;
}
export const Principal: Context.Reference<Principal | undefined>;
export {};
}
declare module "released:@toolscope/core/internal/data/formats/budgetEntry" {
import * as Schema from "effect/Schema";
export const Entry: Schema.Struct<{
    readonly limit: Schema.Number;
    readonly used: Schema.Number;
    readonly reserved: Schema.Number;
}>;
}
declare module "released:@toolscope/core/internal/tool/running" {
import * as Context from "effect/Context";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Result from "effect/Result";
import type * as Schema from "effect/Schema";
import { type Attempt } from "released:@toolscope/core/Attempt";
import { CallError, type Denied } from "released:@toolscope/core/CallError";
import type { Done } from "released:@toolscope/core/Contract";
import type { StopReason } from "released:@toolscope/core/Format";
import type { AnySchema } from "released:@toolscope/core/internal/data/json/codec";
import { type Parking } from "released:@toolscope/core/internal/tool/parking";
export interface CommitOptions<A, RUndo = never, RProbe = never> {
    readonly success?: Schema.ConstraintCodec<A, any>;
    readonly compensate?: (done: Done<A>) => Effect.Effect<unknown, unknown, RUndo>;
    readonly probe?: (done: Done<A>) => Effect.Effect<boolean, unknown, RProbe>;
    readonly timeout?: Duration.Input;
}
export interface QuestionOptions<S extends AnySchema> {
    readonly prompt: string;
    readonly schema: S;
    readonly expires?: Duration.Input;
    readonly mayHaveActed?: boolean;
    readonly mayRestart?: boolean;
}
export type Forward = (key: string, services: Context.Context<never>) => Effect.Effect<unknown, unknown>;
export type Services = Context.Context<never>;
export interface Running extends Attempt {
    readonly signal: {
        readonly reason: StopReason | undefined;
        readonly abort: AbortSignal;
    };
    guards: number;
    readonly reach: () => void;
    readonly refuseOldKey: () => CallError | undefined;
    mayHoldGuard?: boolean;
    readonly parking: (keepsPermits: boolean) => Parking | undefined;
    readonly owner: Parking["owner"];
    readonly isStored: boolean;
    readonly mayPass: () => boolean;
    readonly services: Services;
    readonly servicesOver: (change: (ofRun: Services) => Services) => Services;
    readonly commit: (forward: Forward, options: CommitOptions<any, any, any>) => Effect.Effect<any, any>;
    readonly ask: (options: QuestionOptions<any>) => Effect.Effect<Result.Result<unknown, Denied>>;
}
export const running: Effect.Effect<Running>;
export const withDefaults: (defaults: Services) => ((own: Services) => Services);
export const currentParking: Effect.Effect<Parking>;
type AnyEffect = Effect.Effect<unknown, unknown, unknown>;
export type Handle = ((params: never) => AnyEffect) & {
    readonly isGuard?: true;
};
type Guard = (reach: AnyEffect, params: unknown) => AnyEffect;
export const guarded: (handle: Handle, watcher: Guard) => Handle;
export {};
}
declare module "released:@toolscope/core/internal/decision/decision" {
import { isIdle } from "released:@toolscope/core/internal/decision/idle";
import { State } from "released:@toolscope/core/internal/decision/state";
import type { Commands, Decision, Event, Phase, Program } from "released:@toolscope/core/internal/decision/types";
export { sortEvents } from "released:@toolscope/core/internal/decision/eventOrder";
export { isIdle, isQuiet, isAsking } from "released:@toolscope/core/internal/decision/idle";
export { endOf, isClosed } from "released:@toolscope/core/internal/decision/state";
export type { Acted, Commands, Decision, Event, Holds, Phase, Policy, Program, ProgramNode } from "released:@toolscope/core/internal/decision/types";
export const make: (program: Program) => State;
export type Snapshot = ReturnType<typeof countsOf> & {
    readonly memory: Int32Array;
};
const countsOf: (state: State) => {
    asking: number;
    hasStuck: boolean;
    instant: number;
    isAbandoned: boolean;
    live: number;
    queueHead: number;
    queueSize: number;
    undoable: number;
    undoing: number;
};
export const snapshot: (state: State) => Snapshot;
export const restore: (state: State, { memory, ...counts }: Snapshot) => void;
export const open: (state: State, commands: Commands, starts?: boolean) => void;
export const step: (state: State, events: Array<Event>, commands: Commands) => void;
export const startsPerInstant = 1000;
export const canStartMore: (state: State) => boolean;
export const isDiscarded: (state: State, scope: number) => boolean;
export const isProvisional: (state: State, call: number) => boolean;
export const isSuspended: typeof isIdle;
export const isLost: typeof isDiscarded;
export const isAbandoned: (state: State) => boolean;
export const undoing: (state: State) => ReadonlyArray<number>;
export const undoneBy: (state: State, scope: number) => ReadonlyArray<number>;
export const scopesOf: (state: State, node: number) => ReadonlyArray<number>;
export const decision: (state: State, node: number) => Decision | undefined;
export const isActive: (state: State, node: number) => boolean;
export const phase: (state: State, call: number) => Phase;
export const live: (state: State) => number;
export const verdict: (state: State, call: number) => "succeeded" | "failed" | "none";
export const decidedBy: (state: State, node: number) => ReadonlyArray<number> | "deadline" | "grace" | "stop";
export const isCounted: (state: State, node: number) => boolean;
export const used: (state: State, call: number) => boolean;
export type { State };
}
declare module "released:@toolscope/core/internal/decision/legacy/keys" {
import type { State } from "released:@toolscope/core/internal/decision/state";
export const key: (_state: State) => string;
export const wholeKey: (_state: State) => string;
}
declare module "released:@toolscope/core/internal/engine/stopCall" {
import * as Effect from "effect/Effect";
import type { CallSpec } from "released:@toolscope/core/internal/plan/node";
import type { LiveRun } from "released:@toolscope/core/internal/engine/liveRun";
export interface StopsCalls {
    readonly stopCall: (path: string, reason?: string) => Effect.Effect<boolean>;
}
export const stoppedByUser = "the user stopped this call";
export const requestCallStop: (live: LiveRun, spec: CallSpec, reason: string, name?: string, isOwn?: true) => Effect.Effect<boolean>;
export const stopCallAt: (top: LiveRun, path: string, reason: string, runId?: string, isOwn?: true) => Effect.Effect<boolean>;
export const offerStops: (live: LiveRun) => void;
export const makeStopCall: (findRun: (path: string) => LiveRun | undefined) => StopsCalls["stopCall"];
}
declare module "released:@toolscope/core/internal/legacy/errors" {
import * as Effect from "effect/Effect";
const BadSnapshot_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "BadSnapshot";
} & import("effect/Pipeable").Pipeable;
export class BadSnapshot extends BadSnapshot_base<{
    readonly cause: string;
}> {
    get message(): string;
}
const BadSignature_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "BadSignature";
} & import("effect/Pipeable").Pipeable;
export class BadSignature extends BadSignature_base<{
    readonly snapshot: string;
}> {
    get message(): string;
}
const OtherPlan_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "OtherPlan";
} & import("effect/Pipeable").Pipeable;
export class OtherPlan extends OtherPlan_base<{
    readonly differences: ReadonlyArray<string>;
}> {
    get message(): string;
}
const AlreadyClaimed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "AlreadyClaimed";
} & import("effect/Pipeable").Pipeable;
export class AlreadyClaimed extends AlreadyClaimed_base<{
    readonly snapshot: string;
    readonly by: string | undefined;
}> {
    get message(): string;
}
export type Reason = BadSnapshot | BadSignature | OtherPlan | AlreadyClaimed;
const SnapshotError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "SnapshotError";
} & Readonly<A>;
export class SnapshotError extends SnapshotError_base<{
    readonly reason: Reason;
}> {
    get message(): string;
}
export const refuse: (reason: Reason) => Effect.Effect<never, SnapshotError>;
export {};
}
declare module "released:@toolscope/core/internal/legacy/format" {
import * as Schema from "effect/Schema";
const Stop: Schema.Struct<{
    readonly source: Schema.String;
    readonly call: Schema.optionalKey<Schema.String>;
    readonly reason: Schema.String;
}>;
const CallJson: Schema.Struct<{
    readonly id: Schema.String;
    readonly contract: Schema.Struct<{
        readonly effect: Schema.Literals<readonly [
            "none",
            "additive",
            "mutating",
            "destructive"
        ]>;
        readonly repeat: Schema.optionalKey<Schema.Literals<readonly [
            "natural",
            "keyed",
            "never"
        ]>>;
        readonly key: Schema.optionalKey<Schema.Union<readonly [
            Schema.String,
            Schema.Literal<false>
        ]>>;
        readonly commit: Schema.optionalKey<Schema.Literals<readonly [
            "atStart",
            "marked"
        ]>>;
        readonly failure: Schema.optionalKey<Schema.Union<readonly [
            Schema.Literals<readonly [
                "nothing",
                "maybe"
            ]>,
            Schema.$Record<Schema.String, Schema.Literals<readonly [
                "nothing",
                "maybe"
            ]>>
        ]>>;
        readonly interruption: Schema.optionalKey<Schema.Literals<readonly [
            "anywhere",
            "beforeCommit",
            "never"
        ]>>;
        readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
            "custom",
            "atCommit"
        ]>>;
        readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
        readonly resource: Schema.optionalKey<Schema.String>;
        readonly openWorld: Schema.optionalKey<Schema.Boolean>;
        readonly asserted: Schema.Literals<readonly [
            "operator",
            "hint",
            "default"
        ]>;
        readonly composite: Schema.optionalKey<Schema.Literal<true>>;
    }>;
    readonly attempts: Schema.Int;
    readonly retries: Schema.Int;
    readonly state: Schema.Literals<readonly [
        "idle",
        "waiting",
        "over",
        "settled"
    ]>;
    readonly approved: Schema.Boolean;
    readonly approvalPrompt: Schema.optionalKey<Schema.String>;
    readonly edit: Schema.optionalKey<Schema.Struct<{
        readonly json: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly shown: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly cost: Schema.$Record<Schema.String, Schema.Number>;
        readonly resource: Schema.optionalKey<Schema.String>;
        readonly hasLimit: Schema.optionalKey<Schema.Literal<true>>;
    }>>;
    readonly end: Schema.optionalKey<Schema.Union<readonly [
        Schema.Struct<{
            readonly end: Schema.Literal<"success">;
            readonly json: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        }>,
        Schema.Struct<{
            readonly end: Schema.Literals<readonly [
                "failure",
                "malformed",
                "noAnswer",
                "notReached",
                "refused"
            ]>;
            readonly error: Schema.optionalKey<Schema.Union<readonly [
                Schema.Struct<{
                    readonly of: Schema.Literal<"tool">;
                    readonly error: Schema.Codec<Schema.Json, Schema.Json, never, never>;
                }>,
                Schema.Struct<{
                    readonly of: Schema.Literal<"json">;
                    readonly error: Schema.Codec<Schema.Json, Schema.Json, never, never>;
                }>,
                Schema.Struct<{
                    readonly of: Schema.Literal<"toolscope">;
                    readonly tag: Schema.String;
                    readonly fields: Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>;
                }>,
                Schema.Struct<{
                    readonly of: Schema.Literal<"other">;
                    readonly tag: Schema.String;
                    readonly message: Schema.String;
                }>,
                Schema.Struct<{
                    readonly of: Schema.Literal<"log">;
                    readonly error: Schema.Codec<Schema.Json, Schema.Json, never, never>;
                }>
            ]>>;
        }>
    ]>>;
    readonly lastError: Schema.optionalKey<Schema.Union<readonly [
        Schema.Struct<{
            readonly of: Schema.Literal<"tool">;
            readonly error: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        }>,
        Schema.Struct<{
            readonly of: Schema.Literal<"json">;
            readonly error: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        }>,
        Schema.Struct<{
            readonly of: Schema.Literal<"toolscope">;
            readonly tag: Schema.String;
            readonly fields: Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        }>,
        Schema.Struct<{
            readonly of: Schema.Literal<"other">;
            readonly tag: Schema.String;
            readonly message: Schema.String;
        }>,
        Schema.Struct<{
            readonly of: Schema.Literal<"log">;
            readonly error: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        }>
    ]>>;
    readonly stoppedBy: Schema.optionalKey<Schema.Struct<{
        readonly source: Schema.String;
        readonly call: Schema.optionalKey<Schema.String>;
        readonly reason: Schema.String;
    }>>;
    readonly shortage: Schema.optionalKey<Schema.Struct<{
        readonly name: Schema.String;
        readonly limit: Schema.Number;
        readonly used: Schema.Number;
        readonly asked: Schema.Number;
    }>>;
    readonly cleanup: Schema.optionalKey<Schema.String>;
    readonly late: Schema.$Array<Schema.Int>;
    readonly leftBehind: Schema.Boolean;
    readonly startedAt: Schema.optionalKey<Schema.Number>;
    readonly settledAt: Schema.optionalKey<Schema.Number>;
    readonly effects: Schema.$Array<Schema.Struct<{
        readonly ordinal: Schema.Int;
        readonly key: Schema.String;
        readonly state: Schema.Literals<readonly [
            "absent",
            "committed",
            "compensated",
            "compensationFailed",
            "unknown"
        ]>;
        readonly order: Schema.Int;
        readonly answered: Schema.Boolean;
        readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly error: Schema.optionalKey<Schema.String>;
        readonly undo: Schema.Boolean;
        readonly adopted: Schema.Boolean;
    }>>;
    readonly replies: Schema.$Array<Schema.Struct<{
        readonly ordinal: Schema.Int;
        readonly prompt: Schema.String;
        readonly answer: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly denied: Schema.optionalKey<Schema.Struct<{
            readonly by: Schema.optionalKey<Schema.String>;
            readonly reason: Schema.optionalKey<Schema.String>;
            readonly expired: Schema.Boolean;
        }>>;
    }>>;
    readonly open: Schema.$Array<Schema.String>;
    readonly nested: Schema.$Array<Schema.NullOr<Schema.suspend<Schema.Codec<Fanout, Fanout, never, never>>>>;
}>;
const EventJson: Schema.Struct<{
    readonly window: Schema.optionalKey<Schema.Int>;
    readonly calls: Schema.optionalKey<Schema.$Array<Schema.Int>>;
    readonly type: Schema.String;
    readonly node: Schema.Int;
    readonly result: Schema.optionalKey<Schema.String>;
    readonly acted: Schema.optionalKey<Schema.String>;
}>;
const OpeningJson: Schema.Struct<{
    readonly rules: Schema.Literals<readonly [
        1,
        2
    ]>;
    readonly keys: Schema.String;
    readonly questionIds: Schema.String;
    readonly lines: Schema.optionalKey<Schema.$Array<Schema.Struct<{
        readonly resource: Schema.String;
        readonly readers: Schema.$Array<Schema.Int>;
        readonly writers: Schema.$Array<Schema.Int>;
    }>>>;
    readonly ruled: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Literal<true>>>;
    readonly approveFirst: Schema.optionalKey<Schema.Literal<true>>;
}>;
export interface Fanout {
    readonly plan: Schema.Json;
    readonly steps: ReadonlyArray<ReadonlyArray<typeof EventJson.Type>>;
    readonly calls: ReadonlyArray<Call>;
    readonly deadlines: ReadonlyArray<{
        readonly node: number;
        readonly left: number;
    }>;
    readonly used: {
        readonly [name: string]: number;
    };
    readonly stoppedBy?: typeof Stop.Type;
    readonly opening?: typeof OpeningJson.Type;
    readonly obstacles?: ReadonlyArray<string>;
}
export interface Call extends Schema.Schema.Type<Schema.Struct<Omit<typeof CallJson.fields, "nested">>> {
    readonly nested: ReadonlyArray<Fanout | null>;
}
export const Json: Schema.Struct<{
    readonly toolscope: Schema.Literal<1>;
    readonly snapshot: Schema.String;
    readonly runId: Schema.String;
    readonly takenAt: Schema.Number;
    readonly settings: Schema.Struct<{
        readonly drain: Schema.Number;
        readonly undo: Schema.Number;
        readonly concurrency: Schema.Int;
        readonly timeout: Schema.optionalKey<Schema.Number>;
        readonly approval: Schema.optionalKey<Schema.Literals<readonly [
            "always",
            "never",
            "byContract"
        ]>>;
        readonly approvalExpires: Schema.optionalKey<Schema.Number>;
        readonly budget: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Number>>;
    }>;
    readonly fanout: Schema.Codec<Fanout, Fanout, never, never>;
    readonly questions: Schema.$Array<Schema.Struct<{
        readonly id: Schema.String;
        readonly runId: Schema.String;
        readonly call: Schema.String;
        readonly tool: Schema.String;
        readonly kind: Schema.Literals<readonly [
            "question",
            "approval"
        ]>;
        readonly prompt: Schema.String;
        readonly schema: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly params: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly effectiveParams: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly warning: Schema.optionalKey<Schema.String>;
        readonly approver: Schema.optionalKey<Schema.Literal<"reviewer">>;
        readonly state: Schema.Literals<readonly [
            "open",
            "answered",
            "denied",
            "expired",
            "withdrawn"
        ]>;
        readonly askedAt: Schema.Number;
        readonly expiresAt: Schema.optionalKey<Schema.Number>;
        readonly by: Schema.optionalKey<Schema.String>;
        readonly answer: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly reason: Schema.optionalKey<Schema.String>;
    }>>;
    readonly signature: Schema.optionalKey<Schema.String>;
}>;
export type Snapshot = typeof Json.Type;
export {};
}
declare module "released:@toolscope/core/internal/legacy/options" {
import type { RunOptions } from "released:@toolscope/core/internal/plan/limits";
export interface Replies {
    readonly answers?: {
        readonly [id: string]: unknown;
    };
    readonly deny?: ReadonlyArray<string>;
    readonly by?: string;
}
export interface ResumeOptions extends Omit<RunOptions, "runId">, Replies {
}
}
declare module "released:@toolscope/core/internal/plan/limits" {
import type * as Duration from "effect/Duration";
import type { Budget } from "released:@toolscope/core/Budget";
import type { Approval } from "released:@toolscope/core/Tool";
import type { Rule } from "released:@toolscope/core/internal/tool/rules";
import { type Faults } from "released:@toolscope/core/internal/plan/faults";
import type { PermitLimits } from "released:@toolscope/core/internal/plan/permits";
export interface Limits {
    readonly drain: number;
    readonly undo: number;
    readonly concurrency: number;
    readonly timeout: number;
    readonly budget: ReadonlyMap<string, number> | undefined;
}
export interface Settings {
    readonly drain?: Duration.Input;
    readonly undo?: Duration.Input;
    readonly concurrency?: number;
    readonly budget?: Budget;
}
export interface RunOptions<R = never> extends Settings {
    readonly timeout?: Duration.Input;
    readonly runId?: string;
    readonly approval?: Approval<unknown>;
    readonly authorize?: Rule<R>;
    readonly approvalExpires?: Duration.Input;
    readonly approveFirst?: boolean;
    readonly final?: boolean;
    readonly limits?: PermitLimits;
    readonly signal?: AbortSignal;
}
export const defaults: {
    drain: number;
    undo: number;
    timeout: number;
    concurrency: number;
};
export const limitsOf: (options: RunOptions, faults: Faults) => Limits;
}
declare module "released:@toolscope/core/internal/data/formats/formats" {
export type Json = string | number | boolean | null | ReadonlyArray<Json> | {
    readonly [key: string]: Json;
};
export type Duration = number | `${number} ${DurationUnit}`;
export type DurationUnit = "milli" | "millis" | "second" | "seconds" | "minute" | "minutes" | "hour" | "hours" | "day" | "days";
export type Amounts = {
    readonly [cost: string]: number;
};
export type Budget<out D = Duration> = {
    readonly calls?: number;
    readonly attempts?: number;
    readonly cohorts?: number;
    readonly wallClock?: D;
    readonly costs?: Amounts;
};
export type Usage = {
    readonly [name: string]: {
        readonly limit: number;
        readonly used: number;
        readonly reserved: number;
    };
};
export type Shortage = {
    readonly name: string;
    readonly limit: number;
    readonly used: number;
    readonly asked: number;
};
export type FailureMeaning = "nothing" | "maybe" | {
    readonly [tag: string]: "nothing" | "maybe";
};
export type ContractData = {
    readonly effect: "none" | "additive" | "mutating" | "destructive";
    readonly repeat?: "natural" | "keyed" | "never";
    readonly key?: string | false;
    readonly commit?: "atStart" | "marked";
    readonly failure?: FailureMeaning;
    readonly interruption?: "anywhere" | "beforeCommit" | "never";
    readonly compensate?: "custom" | "atCommit";
    readonly probe?: "custom";
    readonly resource?: string;
    readonly openWorld?: boolean;
    readonly asserted: "operator" | "hint" | "default";
    readonly composite?: true;
};
export type Progress = {
    readonly done: number;
    readonly total?: number;
    readonly message?: string;
    readonly output?: string;
};
export type StopReason = {
    readonly source: "policy" | "sibling" | "grace" | "deadline" | "timeout" | "budget" | "replan" | "parent" | "user" | "suspend";
    readonly call?: string;
    readonly reason: string;
};
export type Failure = {
    readonly _tag: string;
    readonly message: string;
    readonly details?: Json;
};
export type EffectReport = {
    readonly key: string;
    readonly state: "committed" | "compensated" | "compensationFailed" | "unknown";
    readonly refused?: true;
    readonly unexplained?: true;
    readonly error?: string;
};
export type Change = EffectReport & {
    readonly runId: string;
    readonly call: string;
    readonly tool: string;
    readonly leftBehind: boolean;
};
export type CallReport = {
    readonly id: string;
    readonly tool: string;
    readonly contract: ContractData;
    readonly outcome: "Succeeded" | "Failed" | "Cancelled" | "Unknown" | "Skipped" | "Denied" | "Suspended";
    readonly verdict: "succeeded" | "failed" | "none";
    readonly used: boolean;
    readonly value?: Json;
    readonly error?: Failure;
    readonly editedParams?: Json;
    readonly denial?: string;
    readonly shared?: true;
    readonly attempts: number;
    readonly effects: ReadonlyArray<EffectReport>;
    readonly stoppedBy?: StopReason;
    readonly leftBehind: boolean;
    readonly endUnseen?: true;
    readonly afterStop?: Failure;
    readonly cleanup?: string;
    readonly output?: string;
    readonly late?: ReadonlyArray<number>;
    readonly budget?: Shortage;
    readonly startedAt?: number;
    readonly settledAt: number;
    readonly calls?: ReadonlyArray<InnerCallReport>;
};
export type InnerCallReport = CallReport & {
    readonly runId: string;
};
export type NodeReport = {
    readonly node: string;
    readonly policy: "all" | "advisory" | "quorum" | "firstSuccess" | "settled" | "atomic" | "deadline";
    readonly decision: "succeeded" | "failed" | "some" | "none" | "stopped" | "skipped" | "suspended";
    readonly decidedBy: ReadonlyArray<string> | "deadline" | "grace" | "stop";
    readonly error?: Failure;
};
export type Fault = {
    readonly pointer: string;
    readonly _tag: string;
    readonly message: string;
};
export type Report = {
    readonly toolscope: 1;
    readonly runId: string;
    readonly status: "succeeded" | "failed" | "suspended" | "interrupted" | "refused";
    readonly value?: Json;
    readonly reason?: {
        readonly _tag: string;
        readonly calls: ReadonlyArray<string>;
    };
    readonly faults?: ReadonlyArray<Fault>;
    readonly calls: ReadonlyArray<CallReport>;
    readonly nodes: ReadonlyArray<NodeReport>;
    readonly drained: boolean;
    readonly drainMillis: number;
    readonly budget: Usage;
    readonly questions: ReadonlyArray<Question>;
    readonly journalRefused?: string;
};
export type Question = {
    readonly id: string;
    readonly runId: string;
    readonly call: string;
    readonly tool: string;
    readonly kind: "question" | "approval";
    readonly prompt: string;
    readonly schema: Json;
    readonly params?: Json;
    readonly effectiveParams?: Json;
    readonly approver?: "reviewer";
    readonly warning?: string;
    readonly state: "open" | "answered" | "denied" | "expired" | "withdrawn";
    readonly askedAt: number;
    readonly expiresAt?: number;
    readonly by?: string;
    readonly answer?: Json;
    readonly reason?: string;
};
export type LeftBehind = {
    readonly id: string;
    readonly runId: string;
    readonly call: string;
    readonly tool: string;
    readonly attempt: number;
    readonly undo?: true;
    readonly mayAct: boolean;
    readonly endUnseen?: true;
    readonly since: number;
};
}
declare module "released:@toolscope/core/internal/data/formats/runEvent" {
import type { Amounts, ContractData, Json, NodeReport, Progress, Question, Report, StopReason, Usage } from "released:@toolscope/core/internal/data/formats/formats";
type Common = {
    readonly toolscope: 1;
    readonly session: string;
    readonly run: string;
    readonly epoch: number;
    readonly seq: number;
    readonly time: number;
};
type OfCall = {
    readonly call: string;
};
type OfAttempt = OfCall & {
    readonly attempt: number;
};
type MaybeEarly = {
    readonly early?: {
        readonly startedAt: number;
        readonly endedAt?: number;
    };
};
type OfEffect = OfCall & {
    readonly key: string;
};
type Inside = {
    readonly inside?: {
        readonly run: string;
        readonly call: string;
        readonly attempt: number;
    };
};
type Fields = {
    readonly "fanout.opened": Inside & {
        readonly plan: Json;
        readonly contracts: {
            readonly [tool: string]: ContractData;
        };
        readonly limits: {
            readonly drain: number;
            readonly undo: number;
            readonly concurrency: number;
            readonly timeout: number;
        };
        readonly budget?: Usage;
    };
    readonly "fanout.resumed": Inside & {
        readonly tools?: {
            readonly [call: string]: string;
        };
        readonly contracts?: {
            readonly [tool: string]: ContractData;
        };
    };
    readonly "fanout.abandoned": {
        readonly reason: string;
    };
    readonly "fanout.discarded": {
        readonly scope: string;
        readonly reason: string;
        readonly undo: number;
    };
    readonly "fanout.drained": {
        readonly drained: boolean;
        readonly millis: number;
    };
    readonly "fanout.closed": {
        readonly report: Report;
    };
    readonly "call.queued": OfAttempt;
    readonly "call.suspended": OfCall & {
        readonly questions: ReadonlyArray<string>;
    };
    readonly "call.settled": OfCall & {
        readonly outcome: string;
        readonly verdict: string;
    };
    readonly "attempt.started": OfAttempt & {
        readonly key: string;
    };
    readonly "attempt.refused": OfAttempt & {
        readonly reason: string;
    };
    readonly "attempt.ended": OfAttempt & MaybeEarly & {
        readonly result: "success" | "failure" | "malformed" | "noAnswer" | "timeout" | "stopped" | "notReached" | "refused";
        readonly error?: string;
        readonly endUnseen?: true;
    };
    readonly "attempt.leftBehind": OfAttempt & MaybeEarly;
    readonly "attempt.paused": OfAttempt;
    readonly "attempt.progress": OfAttempt & Progress;
    readonly "effect.intended": OfAttempt & {
        readonly key: string;
    };
    readonly "effect.refused": OfAttempt & {
        readonly key: string;
        readonly reason: "stop" | "journal" | "contract" | "failure" | "probe";
    };
    readonly "effect.committed": OfEffect;
    readonly "effect.unknown": OfEffect;
    readonly "effect.probed": OfEffect & {
        readonly happened: "yes" | "no" | "unknown";
    };
    readonly "effect.compensating": OfEffect;
    readonly "effect.compensated": OfEffect;
    readonly "effect.compensationFailed": OfEffect & {
        readonly error: string;
    };
    readonly "question.asked": OfAttempt & Pick<Question, "kind" | "prompt" | "schema" | "params" | "effectiveParams" | "expiresAt"> & {
        readonly question: string;
    };
    readonly "question.answered": OfCall & {
        readonly question: string;
        readonly reply: "answer" | "denied" | "expired";
        readonly answer?: Json;
        readonly editedParams?: Json;
        readonly reason?: string;
        readonly by?: string;
    };
    readonly "question.withdrawn": OfCall & {
        readonly question: string;
        readonly reason: string;
    };
    readonly "budget.reserved": OfAttempt & {
        readonly amounts: Amounts;
    };
    readonly "budget.settled": OfAttempt & {
        readonly amounts: Amounts;
    };
    readonly "policy.decided": Pick<NodeReport, "node" | "policy" | "decidedBy"> & {
        readonly decision: string;
    };
    readonly "stop.requested": OfCall & {
        readonly attempt?: number;
        readonly source: StopReason["source"];
        readonly origin?: string;
        readonly reason: string;
    };
    readonly "stop.delivered": OfAttempt;
    readonly "stop.observed": OfAttempt;
    readonly "response.late": OfAttempt & {
        readonly answer: "success" | "failure" | "noAnswer";
        readonly undo?: true;
    };
    readonly "session.opened": Inside & {
        readonly program?: true;
        readonly fromLog?: true;
        readonly budget: Usage;
        readonly limits: {
            readonly concurrency?: number;
            readonly tools?: {
                readonly [tool: string]: number;
            };
            readonly resources?: {
                readonly [resource: string]: number;
            };
            readonly loop?: number;
            readonly retryRatio?: number;
        };
    };
    readonly "session.replanned": {
        readonly reason: string;
        readonly despite: ReadonlyArray<string>;
    };
    readonly "session.overridden": {
        readonly leftBehind: ReadonlyArray<string>;
    };
    readonly "session.failuresForgotten": unknown;
    readonly "session.closed": {
        readonly cohorts: number;
        readonly budget: Usage;
    };
};
export type RunEvent = {
    [T in keyof Fields]: Common & {
        readonly type: T;
    } & Fields[T];
}[keyof Fields];
export {};
}
declare module "released:@toolscope/core/internal/data/formats/inboxFormat" {
import type { Json, Question } from "released:@toolscope/core/internal/data/formats/formats";
export type InboxKind = "approval" | "question" | "doubt" | "undo" | "error" | "stalled";
export type InboxClosing = {
    readonly as: "happened" | "notHappened" | "kept" | "undone" | "answered" | "denied" | "expired" | "withdrawn";
    readonly at?: number;
    readonly by?: string;
    readonly through?: "probe" | "undo" | "lateAnswer" | "repeat";
    readonly note?: string;
};
export type InboxEntry = {
    readonly id: string;
    readonly kind: InboxKind;
    readonly session: string;
    readonly user?: string;
    readonly runId: string;
    readonly call: string;
    readonly tool: string;
    readonly params: Json;
    readonly at: number;
    readonly owner: "runtime" | "person" | "nobody";
    readonly refused?: true;
    readonly unexplained?: true;
    readonly review?: "unfinished" | "doubled";
    readonly released?: {
        readonly at: number;
        readonly by?: string;
        readonly note?: string;
    };
    readonly why?: string;
    readonly canRetry?: boolean;
    readonly key?: string;
    readonly requestId?: string;
    readonly error?: string;
    readonly approvedBy?: string;
    readonly repeatedAfter?: string;
    readonly keeps?: ReadonlyArray<{
        readonly runId: string;
        readonly call: string;
        readonly tool: string;
        readonly key: string;
    }>;
    readonly tries?: ReadonlyArray<{
        readonly at: number;
        readonly error?: string;
    }>;
    readonly nextTry?: number;
    readonly question?: Question;
    readonly closed?: InboxClosing;
};
export type InboxQuery = {
    readonly kinds?: ReadonlyArray<InboxKind> | undefined;
    readonly unexplained?: boolean | undefined;
    readonly review?: boolean | undefined;
    readonly closed?: boolean | undefined;
    readonly owner?: "runtime" | "person" | undefined;
    readonly session?: string | undefined;
    readonly prefix?: string | undefined;
    readonly tool?: string | undefined;
    readonly text?: string | undefined;
    readonly since?: number | undefined;
    readonly before?: number | undefined;
    readonly limit?: number | undefined;
    readonly after?: string | undefined;
};
export type InboxPage = {
    readonly items: ReadonlyArray<InboxEntry>;
    readonly next: string | null;
};
}
declare module "released:@toolscope/core/internal/data/formats/authorizeFormat" {
import type { ContractData, Json, Question } from "released:@toolscope/core/internal/data/formats/formats";
export interface PlannedCall {
    readonly tool: string;
    readonly params: unknown;
    readonly contract: ContractData;
}
export interface CallToAuthorize<Message = {
    readonly role: string;
    readonly content: unknown;
}> extends PlannedCall {
    readonly around: ReadonlyArray<PlannedCall>;
    readonly beside: ReadonlyArray<PlannedCall>;
    readonly approval: Question | undefined;
    readonly messages: ReadonlyArray<Message>;
    readonly user: {
        readonly id: string | undefined;
        readonly context: Json | undefined;
    } | undefined;
}
export type Authorization = "allow" | "deny" | "ask" | {
    readonly decision: "allow" | "deny" | "ask";
    readonly reason?: string | undefined;
    readonly approver?: "reviewer" | undefined;
};
}
declare module "released:@toolscope/core/internal/inbox/worker" {
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Result from "effect/Result";
import type * as Scope from "effect/Scope";
import type { InboxEntry } from "released:@toolscope/core/Format";
import type { Log } from "released:@toolscope/core/Log";
import type * as Tool from "released:@toolscope/core/Tool";
import type { Index, Tally } from "released:@toolscope/core/internal/log/inbox/inboxIndex";
import { type Tending } from "released:@toolscope/core/internal/inbox/tend";
export interface Options<R = never> {
    readonly probeFor?: Duration.Input | undefined;
    readonly undoFor?: Duration.Input | undefined;
    readonly waitFor?: Duration.Input | undefined;
    readonly review?: boolean | undefined;
    readonly heldBack?: boolean | undefined;
    readonly onPerson?: ((entry: InboxEntry) => Effect.Effect<unknown, unknown, R>) | undefined;
}
export interface Worker<R> extends Options<R> {
    readonly log: Log;
    readonly tools: Effect.Effect<ReadonlyArray<Tool.Any>, unknown, R>;
    readonly keeper: string;
    readonly prefix?: string | undefined;
    readonly family?: Tending["family"];
    readonly servicesOf?: Tending["servicesOf"];
    readonly index?: Index | undefined;
    readonly onNews?: (entry: InboxEntry) => Effect.Effect<unknown, unknown>;
}
export const limitsOf: (options: Options<unknown>) => Result.Result<Pick<Tending, "probeFor" | "undoFor" | "waitFor">, {
    readonly option: string;
    readonly message: string;
}>;
export interface Rounds {
    readonly name: (session: string) => void;
    readonly round: (how: "quick" | "whole") => Effect.Effect<void>;
    readonly measure: (tallies: ReadonlyArray<Tally>, now: number) => Effect.Effect<void>;
    readonly needsRounds: Effect.Effect<boolean>;
    readonly idle: Effect.Effect<void>;
    readonly lastRound: Effect.Effect<void>;
}
export const makeRounds: <R>(worker: Worker<R>) => Effect.Effect<Rounds, never, R | Scope.Scope>;
export const start: <R>(worker: Worker<R>) => Effect.Effect<(session: string) => void, never, R | Scope.Scope>;
}
declare module "released:@toolscope/core/internal/plan/node" {
import type * as Duration from "effect/Duration";
import type { Equivalence } from "effect/Equivalence";
import type { Amounts } from "released:@toolscope/core/Budget";
import * as Contract from "released:@toolscope/core/Contract";
import type { Policy, ProgramNode } from "released:@toolscope/core/internal/decision/decision";
import type { Change } from "released:@toolscope/core/Format";
import type * as Tool from "released:@toolscope/core/Tool";
import type { Encoded } from "released:@toolscope/core/internal/data/json/codec";
import type { Rules } from "released:@toolscope/core/internal/data/formats/rulesVersion";
import type { Repeat } from "released:@toolscope/core/internal/plan/duplicateDecision";
export interface CallOptions {
    readonly timeout?: Duration.Input;
    readonly totalTimeout?: Duration.Input;
    readonly retry?: Tool.Retry<never>;
    readonly idempotencyKey?: string;
    readonly isStep?: true;
}
export interface CallNode {
    readonly policy: "call";
    readonly tool: Tool.Any;
    readonly params: unknown;
    readonly encoded: boolean;
    readonly inline: boolean;
    readonly options: CallOptions;
}
export interface Group {
    readonly children: ReadonlyArray<Node>;
    readonly ids: ReadonlyArray<string> | undefined;
    readonly wrong?: string;
}
export type Node = CallNode | ({
    readonly policy: "all";
} & Group) | (Group & {
    readonly policy: "quorum";
    readonly quorum: number;
    readonly agree?: true | Equivalence<never> | "custom";
    readonly surplus?: "keep" | "undo";
}) | (Group & {
    readonly policy: "firstSuccess";
    readonly stagger?: Duration.Input | "infinity";
}) | {
    readonly policy: "advisory";
    readonly node: Node;
    readonly grace?: Duration.Input;
} | {
    readonly policy: "settled";
    readonly node: Node;
} | {
    readonly policy: "atomic";
    readonly node: Node;
} | {
    readonly policy: "deadline";
    readonly node: Node;
    readonly deadline: Duration.Input;
} | {
    readonly policy: "faulty";
    readonly wrong?: string;
};
export const childrenOf: (node: Node) => ReadonlyArray<Node>;
export const idOf: ({ ids }: Group, child: number) => string;
export const pathOf: (node: Node, path: string, child: number) => string;
export const keyBelow: {
    readonly call: undefined;
    readonly faulty: undefined;
    readonly all: "all";
    readonly quorum: "of";
    readonly firstSuccess: "firstSuccess";
    readonly advisory: "advisory";
    readonly settled: "settled";
    readonly atomic: "atomic";
    readonly deadline: "of";
};
export const tokensOf: (node: Node, child: number) => string;
export interface Place {
    readonly node: string;
    readonly id: string;
    readonly policy: Policy;
    readonly tool?: Tool.Any;
    readonly part?: number;
    readonly isPart: boolean;
}
export const outline: (root: Node, parts: ReadonlyArray<Node>) => ReadonlyArray<Place>;
export interface CompiledNode extends ProgramNode {
    readonly node: Node;
    readonly level: Level;
    readonly offset: number;
    readonly millis: number;
    readonly decodes: boolean;
    readonly terms: Terms | undefined;
}
export interface Level {
    readonly parent: number;
    readonly node: Node | undefined;
    readonly children: ReadonlyArray<Node>;
    readonly pointer: string;
    readonly path: string;
    readonly isEssential: boolean;
}
export interface Terms {
    readonly timeout: number | undefined;
    readonly totalTimeout: number | undefined;
    readonly resource: string | undefined;
    readonly cost: Amounts;
}
export interface Edit extends Encoded {
    readonly cost: Amounts;
    readonly resource?: string;
    readonly hasLimit?: true;
}
export interface Revision {
    readonly params: unknown;
    readonly edit?: Edit;
    readonly terms?: Terms;
}
export class Compiled {
    readonly nodes: Array<CompiledNode>;
    readonly typical: Array<CallSpec>;
    readonly checked: Array<unknown>;
    revisions: Map<number, Revision> | undefined;
    repeats: Map<number, Repeat> | undefined;
    private list;
    constructor(size: number);
    revise(index: number, revision: Revision): void;
    callAt(index: number): CallSpec | undefined;
    calls(): ReadonlyArray<CallSpec>;
    pointerAt(index: number): string;
    pathAt(index: number): string;
}
export class CallSpec {
    readonly node: CallNode;
    readonly index: number;
    private readonly plan;
    private readonly series;
    private knownId;
    constructor(plan: Compiled, index: number);
    get id(): string;
    get pointer(): string;
    get terms(): Terms;
    get isEssential(): boolean;
    get repeat(): Repeat | undefined;
    get edit(): Edit | undefined;
    get params(): unknown;
    get paramsJson(): unknown;
    get plannedJson(): unknown;
    get tool(): Tool.Any;
    get contract(): Contract.Contract;
    get retry(): Tool.Retry<never> | undefined;
    get idempotencyKey(): string | undefined;
}
export const contractNameOf: (call: CallSpec) => string;
export const contractsOf: ({ typical }: Compiled) => Readonly<Record<string, Contract.Data>>;
export const namesOf: ({ typical }: Compiled) => Readonly<Record<string, string>>;
export interface Identity {
    readonly place: string;
    readonly id: string;
    readonly keys: string;
    readonly questionIds: string;
    readonly renewed?: RenewedKeys;
    readonly repeats?: Readonly<Record<number, Repeat>>;
}
export type RenewedKeys = Readonly<Record<string, number>>;
export type Reservations = ReadonlyArray<readonly [
    call: number,
    amounts: Amounts
]>;
export interface Opening extends Identity {
    readonly rules: Rules;
    readonly top: string;
    readonly epoch: number;
    readonly session?: {
        readonly id: string;
        readonly epoch: number;
        readonly request?: number;
    };
    readonly isStep?: true;
    readonly isAtomic?: true;
    readonly topic?: string;
    readonly final?: {
        readonly places: ReadonlyArray<string>;
        readonly changes: ReadonlyArray<Pick<Change, "call" | "key" | "runId" | "tool">>;
    };
    readonly reach?: "same" | "otherServices" | "otherTools";
    readonly pause?: number;
    readonly concurrency: number;
    readonly timeout: number;
    readonly drain: number;
    readonly undo: number;
    readonly budget?: ReadonlyArray<readonly [
        name: string,
        limit: number
    ]>;
    readonly budgetSince?: number;
    readonly reserved?: Reservations;
    readonly approvals: ReadonlyMap<number, string>;
    readonly approveFirst?: true;
    readonly ruled?: Readonly<Record<number, true>>;
    readonly isShared: boolean;
    readonly lines?: ReadonlyArray<{
        readonly resource: string;
        readonly readers: ReadonlyArray<number>;
        readonly writers: ReadonlyArray<number>;
    }>;
}
export const keyOf: (run: Identity, spec: CallSpec, ordinal: number) => string;
export const ownKeyOf: ({ keys, renewed }: Identity, { id, idempotencyKey }: CallSpec, ordinal: number) => string;
export const placeInside: ({ place }: Pick<Identity, "place">, { id }: Pick<CallSpec, "id">) => string;
export const isAtOrInside: (place: string, run: string) => boolean;
export class ByCaller {
    private readonly ids;
    add(place: string, id: string): void;
    get(run: Identity, call: CallSpec): ReadonlyArray<string>;
}
export const callerIn: ({ place, top }: Opening) => Readonly<{
    place: string;
    call: string;
    tries: number;
    isSession: boolean;
}> | undefined;
}
declare module "released:@toolscope/core/internal/data/json/codec" {
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import * as AST from "effect/SchemaAST";
import type { StandardSchemaV1 } from "effect/StandardSchema";
export type AnySchema = Schema.ConstraintCodec<any, any> | StandardSchemaV1<any, any>;
export type Input<S> = S extends Schema.ConstraintCodec<infer T, any> ? T : S extends StandardSchemaV1<infer I, any> ? I : never;
export type Value<S> = S extends Schema.ConstraintCodec<infer T, any> ? T : S extends StandardSchemaV1<any, infer O> ? O : never;
export interface Issue {
    readonly pointer: string;
    readonly key: PropertyKey | undefined;
    readonly message: string;
}
export const issuesOf: (error: Schema.SchemaError) => ReadonlyArray<Issue>;
export type Checked<A> = Result.Result<A, ReadonlyArray<Pick<Issue, "pointer" | "message">>>;
export interface Codec {
    readonly isOneWay: boolean;
    readonly decode: (encoded: unknown) => Checked<unknown>;
    readonly decodeExactly: (encoded: unknown) => Checked<unknown>;
    readonly encode: (value: unknown) => Checked<unknown>;
    readonly jsonSchema: () => object | undefined;
    readonly mask: Mask;
    readonly expand?: () => void;
}
export interface Encoded {
    readonly json: unknown;
    readonly shown?: unknown;
}
export const shownOf: ({ json, shown }: Encoded) => unknown;
export const encodedBy: (mask: Mask, json: unknown) => Encoded;
export const defectIn: (checked: Checked<unknown>) => string | undefined;
export const isEffectSchema: (schema: object) => schema is Schema.ConstraintCodec<unknown>;
const cached: (schema: Schema.ConstraintCodec<unknown> | StandardSchemaV1) => Codec;
export const orThrow: typeof cached;
export const of: typeof orThrow;
export const restore: (schema: AnySchema, json: unknown) => Checked<unknown>;
export type Mask = (json: unknown) => unknown;
export const revealsSecrets: (schema: AST.AST) => boolean;
export const partsOf: (codec: AST.AST) => ReadonlySet<AST.AST> | "endless";
export {};
}
declare module "released:@toolscope/core/internal/legacy/resumeFirst" {
const ResumeFirst_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "ResumeFirst";
} & import("effect/Pipeable").Pipeable;
export class ResumeFirst extends ResumeFirst_base<{
    readonly id: string;
}> {
    get message(): string;
}
export {};
}
declare module "released:@toolscope/core/internal/data/refusal" {
const TypeId = "~@toolscope/core/Refusal";
const Refusal_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "Refusal";
} & Readonly<A>;
export class Refusal extends Refusal_base<{
    readonly message: string;
    readonly cause?: unknown;
}> {
    constructor(message: string, options?: {
        readonly cause?: unknown;
    });
    get [TypeId](): string;
}
export const isOwnRefusal: (u: unknown) => boolean;
export const isRefusal: (u: unknown) => u is Refusal;
export const asPassedOn: (refusal: Refusal) => Refusal;
export {};
}
declare module "released:@toolscope/core/internal/log/encode" {
import type { Json } from "effect/Schema";
import type { Amounts } from "released:@toolscope/core/Budget";
import type { InboxEntry } from "released:@toolscope/core/Format";
import { type Rules } from "released:@toolscope/core/internal/data/formats/rulesVersion";
import { type CallSpec, type Compiled, contractsOf, namesOf, type Opening } from "released:@toolscope/core/internal/plan/node";
import type { Event, Instant, Note } from "released:@toolscope/core/internal/run/event";
import type { Compared } from "released:@toolscope/core/internal/run/facts";
import type { Run } from "released:@toolscope/core/internal/run/runState";
import type { Mark } from "released:@toolscope/core/internal/log/duplicates/writeIndex";
export interface Turn {
    readonly of: string;
    readonly after: ReadonlyArray<string>;
    readonly run?: string;
}
export interface Part extends Compared {
    readonly run: string;
    readonly events: ReadonlyArray<Json>;
    readonly starts: ReadonlyArray<number>;
    readonly checks?: ReadonlyArray<number>;
    readonly opened?: Json;
    readonly turn?: Turn;
}
export interface Input {
    readonly kind: "messages" | "refusal" | "part";
    readonly place: string;
    readonly value: Json;
}
export type Status = "open" | "succeeded" | "failed" | "interrupted" | "died";
export interface Tick {
    readonly seq: number;
    readonly time: number;
    readonly age: number;
    readonly parts: ReadonlyArray<Part>;
    readonly turn?: Turn;
    readonly input?: Input;
    readonly salt?: string;
    readonly rules?: Rules;
    readonly job?: JobRecord;
    readonly isUnowned?: true;
    readonly isResumed?: true;
    readonly keeper?: string;
    readonly user?: string;
    readonly marks?: ReadonlyArray<Mark>;
    readonly adopted?: ReadonlyArray<string>;
    readonly givenUp?: InboxEntry;
    readonly waits?: ReadonlyArray<Wait>;
    readonly end?: Exclude<Status, "open">;
}
export interface Wait {
    readonly place: string;
    readonly job: string;
    readonly from: number;
    readonly to: number;
}
export interface JobRecord {
    readonly owner?: string;
    readonly isPlain?: true;
}
export type PastPart = Part & Instant & {
    readonly owner: number;
};
export type PastTurn = Turn & Pick<Instant, "age">;
export const partsByRun: (ticks: ReadonlyArray<Tick>) => ReadonlyMap<string, ReadonlyArray<PastPart>>;
export const highestOrder: (ticks: ReadonlyArray<Tick>) => number;
interface Costs {
    readonly charged: ReadonlyArray<Amounts>;
    readonly reserved: ReadonlyMap<number, Amounts>;
}
export const costsIn: (parts: ReadonlyArray<Part>) => Costs;
export const encodePart: (run: Run, events: ReadonlyArray<Event | Note>, { checks, starts }?: Pick<Part, "checks" | "starts">, isFirst?: boolean) => Part;
export interface Opened {
    readonly plan: Json;
    readonly shown: Json;
    readonly hidden: ReadonlyMap<number, Json>;
    readonly contracts: ReturnType<typeof contractsOf>;
    readonly names: ReturnType<typeof namesOf>;
    readonly opening: Opening;
}
export const decodeOpening: (opened: Json) => Opened;
export const topIn: (opened: Json) => string;
export const contractsOfOpening: (opened: Json) => Opened["contracts"];
export const isSamePlan: (compiled: Compiled, plan: Json) => boolean;
export const decodeEvent: (json: Json, compiled: Compiled) => Event | Note;
export const rejectedIn: (compiled: Compiled, parts: ReadonlyArray<Part>) => CallSpec | undefined;
export const rulesIn: (ticks: ReadonlyArray<unknown>) => Rules;
export {};
}
declare module "released:@toolscope/core/internal/job/types" {
import type * as Duration from "effect/Duration";
import type * as Schema from "effect/Schema";
import type { Log } from "released:@toolscope/core/Log";
import type { Json } from "released:@toolscope/core/Report";
import type * as Tool from "released:@toolscope/core/Tool";
export interface ProgramOptions {
    readonly id: string;
    readonly log?: Log;
    readonly owner?: string;
    readonly onInterrupt?: "stop" | "handOver" | (() => "stop" | "handOver");
    readonly ifRunning?: "takeOver" | "wait";
    readonly stop?: boolean;
    readonly drain?: Duration.Input;
    readonly tools?: ReadonlyArray<Tool.Any>;
    readonly maxCrashes?: number;
}
export interface ResumableOptions extends Pick<ProgramOptions, "drain" | "tools" | "maxCrashes"> {
    readonly owner?: string;
}
export interface StoredRun {
    readonly state: "ended" | "suspended" | "unfinished";
    readonly startedAt: number;
    readonly plan: Schema.Json;
    readonly report: Json;
}
}
declare module "released:@toolscope/core/internal/session/types" {
import type * as Effect from "effect/Effect";
import type * as Schema from "effect/Schema";
import type * as Scope from "effect/Scope";
import type * as Stream from "effect/Stream";
import type * as Types from "effect/Types";
import type { Budget, Usage } from "released:@toolscope/core/Budget";
import type { FanoutError } from "released:@toolscope/core/FanoutError";
import type { Journal } from "released:@toolscope/core/Journal";
import type * as Plan from "released:@toolscope/core/Plan";
import type { PlanError } from "released:@toolscope/core/PlanError";
import type { Quarantine } from "released:@toolscope/core/Quarantine";
import type { QuestionError } from "released:@toolscope/core/QuestionError";
import type { Questions } from "released:@toolscope/core/Questions";
import type { CallReport, Report } from "released:@toolscope/core/Report";
import type { SessionError } from "released:@toolscope/core/SessionError";
import type * as Tool from "released:@toolscope/core/Tool";
import type { SnapshotError } from "released:@toolscope/core/internal/legacy/errors";
import type { Snapshot } from "released:@toolscope/core/internal/legacy/format";
import type { Replies } from "released:@toolscope/core/internal/legacy/options";
import type { Message } from "released:@toolscope/core/internal/log/mailbox";
import type { RunOptions, Settings } from "released:@toolscope/core/internal/plan/limits";
import type { PermitLimits } from "released:@toolscope/core/internal/plan/permits";
export { type ProgramOptions, type StoredRun } from "released:@toolscope/core/internal/job/types";
export type { Message } from "released:@toolscope/core/internal/log/mailbox";
import type { StopsCalls } from "released:@toolscope/core/internal/engine/stopCall";
export interface Options {
    readonly id?: string;
    readonly budget?: Budget;
    readonly limits?: PermitLimits;
    readonly tools?: ReadonlyArray<Tool.Any>;
    readonly loop?: number;
    readonly retryRatio?: number;
    readonly keep?: number;
}
export interface FanoutOptions<R = never> extends Settings, Pick<RunOptions<R>, "timeout" | "approval" | "approvalExpires" | "approveFirst" | "authorize"> {
    readonly despite?: ReadonlyArray<string>;
    readonly stopFor?: (message: Schema.Json) => string | undefined;
}
export interface Begun {
    readonly plan: Schema.Json;
    readonly giveUp: (reason: string) => Effect.Effect<unknown, FanoutError<unknown> | PlanError | SessionError>;
}
export interface Bookmark<A> {
    readonly value: A | undefined;
    readonly move: (value: () => A) => void;
}
export interface Settled {
    readonly runId: string;
    readonly epoch: number;
    readonly call: CallReport;
}
export interface Session extends Questions, Partial<StopsCalls> {
    readonly id: string;
    readonly epoch: () => number;
    readonly journal: Journal;
    readonly quarantine: Quarantine;
    readonly usage: () => Usage;
    readonly fanout: <A, E, R, O, RRule = never>(plan: Plan.Plan<A, E, R, O>, options?: FanoutOptions<RRule>) => Effect.Effect<A, FanoutError<E> | PlanError | SessionError, R | Types.NoInfer<RRule>>;
    readonly replan: <A, E, R, O, RRule = never>(plan: Plan.Plan<A, E, R, O>, options?: FanoutOptions<RRule> & {
        readonly reason?: string;
    }) => Effect.Effect<A, FanoutError<E> | PlanError | SessionError, R | Types.NoInfer<RRule>>;
    readonly resume: <A, E, R, O>(plan: Plan.Plan<A, E, R, O>, snapshot: Snapshot, options?: SessionResume) => Effect.Effect<A, FanoutError<E> | PlanError | SessionError | SnapshotError | QuestionError, R>;
    readonly cancel: (reason?: string) => Effect.Effect<void>;
    readonly drained: Effect.Effect<void>;
    readonly forgetFailures: Effect.Effect<void>;
    readonly receive: Effect.Effect<ReadonlyArray<Message>>;
    readonly waiting: Effect.Effect<ReadonlyArray<Message>>;
    readonly once: <A, E, R>(part: Effect.Effect<A, E, R>, options: {
        readonly success: Schema.ConstraintCodec<A, any>;
    }) => Effect.Effect<A, E, Exclude<R, Scope.Scope>>;
    readonly bookmark: <A>(key: symbol) => Effect.Effect<Bookmark<A>>;
    readonly begun: (plan?: Plan.Any, tools?: ReadonlyArray<Tool.Any>) => Begun | undefined;
    readonly outcomes: Effect.Effect<Stream.Stream<Settled>, never, Scope.Scope>;
    readonly reports: () => ReadonlyArray<Report>;
}
export interface SessionResume extends FanoutOptions, Replies {
}
}
declare module "released:@toolscope/core/internal/legacy/accept" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import { type SnapshotError } from "released:@toolscope/core/internal/legacy/errors";
import type { Snapshot } from "released:@toolscope/core/internal/legacy/format";
export const verify: (snapshot: Snapshot) => Effect.Effect<void, SnapshotError>;
export type Claim = (snapshot: Snapshot) => Effect.Effect<void, SnapshotError>;
export const Claims: Context.Reference<Claim>;
}
declare module "released:@toolscope/core/internal/legacy/decode" {
import * as Effect from "effect/Effect";
import { type SnapshotError } from "released:@toolscope/core/internal/legacy/errors";
import { type Snapshot } from "released:@toolscope/core/internal/legacy/format";
export const decode: (json: unknown) => Effect.Effect<Snapshot, SnapshotError>;
}
declare module "released:@toolscope/core/internal/legacy/obstacles" {
import type { Snapshot } from "released:@toolscope/core/internal/legacy/format";
export const obstaclesOf: ({ fanout }: Snapshot) => ReadonlyArray<string>;
}
declare module "released:@toolscope/core/internal/legacy/sign" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Redacted from "effect/Redacted";
import type { Snapshot } from "released:@toolscope/core/internal/legacy/format";
export const Key: Context.Reference<Redacted.Redacted | undefined>;
export const sign: (snapshot: Snapshot) => Effect.Effect<Snapshot>;
export const signatureOf: ({ signature: _, ...rest }: Snapshot, key: Redacted.Redacted) => Effect.Effect<string>;
}
declare module "released:@toolscope/core/internal/legacy/suspensionOf" {
import type { Suspended } from "released:@toolscope/core/FanoutError";
import type { Report } from "released:@toolscope/core/Report";
export const byReport: WeakMap<Report, Suspended<unknown>>;
export const suspensionOf: (report: Report) => Suspended<unknown> | undefined;
}
declare module "released:@toolscope/core/internal/plan/forms/strict" {
import type * as Tool from "released:@toolscope/core/Tool";
export interface StrictSchema {
    readonly plan: object;
    readonly parameters: (tool: string) => object | undefined;
    readonly readPlan: (json: unknown) => unknown;
    readonly readParameters: (tool: string, json: unknown) => unknown;
}
export const make: (tools: ReadonlyArray<Tool.Any>) => StrictSchema;
}
declare module "released:@toolscope/core/internal/tool/build" {
import type { Effect } from "effect/Effect";
import * as Schema from "effect/Schema";
import { type Attachment } from "released:@toolscope/core/internal/data/attachment";
import { type LostSafeguard } from "released:@toolscope/core/internal/data/options/unknownOptions";
import { withUndo } from "released:@toolscope/core/internal/tool/undoOptions";
export const TypeId = "~@toolscope/core/Tool";
export const Nothing: Schema.Struct<{}>;
const fields: readonly [
    "description",
    "parameters",
    "success",
    "failure",
    "timeout",
    "totalTimeout",
    "retry",
    "cost",
    "approval",
    "approvalExpires",
    "approver",
    "toModelOutput",
    "wholeInPrograms"
];
type Field = (typeof fields)[number];
type Options = Parameters<typeof withUndo>[1] & Readonly<Partial<Record<Field, unknown>>>;
interface Core {
    readonly handler: Effect<unknown, never, unknown>;
    readonly answers: "value" | "encoded";
    readonly drives: "effect" | "promise";
}
export const findOwnField: (tool: object) => LostSafeguard | undefined;
export const build: (name: string, options: Options, core: Core) => object;
export const copyOf: <T extends object>(tool: T, fields: object) => T;
export const guards: Attachment<object, ReadonlyArray<unknown>>;
export const guardsOf: ({ handler }: Core) => ReadonlyArray<unknown>;
export {};
}
declare module "released:@toolscope/core/internal/tool/composite" {
import * as Cause from "effect/Cause";
import * as Contract from "released:@toolscope/core/Contract";
interface Listed {
    readonly name: string;
    readonly contract: Contract.Contract;
    readonly tools?: ReadonlyArray<Listed> | undefined;
}
export const contractOf: (tools: ReadonlyArray<Listed>) => Contract.Contract;
export const toolsInside: <T extends {
    readonly tools?: ReadonlyArray<T> | undefined;
}>(tools: ReadonlyArray<T>) => ReadonlyArray<T>;
export const directlyListed: <T extends Listed>(tools: ReadonlyArray<T>) => ReadonlyMap<string, T>;
export const ofAgents: <T extends Listed>(tools: ReadonlyArray<T>) => ReadonlyArray<T>;
export const byName: <T extends Listed>(tools: ReadonlyArray<T>) => ReadonlyMap<string, T>;
export interface RequestError {
    readonly _tag: "FanoutError" | "PlanError" | "SessionError" | "CallError" | "AgentFailure";
}
export type HandlerError<E> = E | RequestError | {
    readonly _tag: "AtomicError";
    readonly reason: E | RequestError;
};
export const withOwnErrors: ({ reasons }: Cause.Cause<unknown>) => Cause.Cause<unknown>;
export {};
}
declare module "released:@toolscope/core/internal/tool/promise" {
import type * as Context from "effect/Context";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Result from "effect/Result";
import type { Attempt } from "released:@toolscope/core/Attempt";
import { type Denied } from "released:@toolscope/core/CallError";
import type { Done } from "released:@toolscope/core/Contract";
import type { AnySchema, Value } from "released:@toolscope/core/internal/data/json/codec";
import { type QuestionOptions } from "released:@toolscope/core/internal/tool/running";
export interface PromiseContext extends Omit<Attempt, "stopping" | "onStop" | "reached" | "timedOut"> {
    readonly signal: AbortSignal;
    readonly commit: PromiseCommit;
    readonly ask: PromiseAsk["ask"];
    readonly askResult: PromiseAsk["askResult"];
    readonly services: Context.Context<never>;
    readonly isStored: boolean;
}
export const promiseHandler: (execute: (params: never, context: PromiseContext) => PromiseLike<unknown>, onRejected?: (rejection: unknown) => unknown) => (params: never) => Effect.Effect<unknown, unknown>;
export interface PromiseDone<out A = unknown> {
    readonly key: string;
    readonly requestId: string;
    readonly params: unknown;
    readonly value?: A;
    readonly sentAt?: number;
}
export interface PromiseCommitOptions<in A> {
    readonly compensate?: (done: PromiseDone<A>) => unknown;
    readonly probe?: (done: PromiseDone<A>) => boolean | PromiseLike<boolean>;
    readonly timeout?: Duration.Input;
}
export type PromiseCommit = <A>(effect: (key: string, services: Context.Context<never>) => A | PromiseLike<A>, options?: PromiseCommitOptions<A>) => Promise<A>;
export const plainDone: (done: Done) => PromiseDone<never>;
interface PromiseAsk {
    readonly ask: <S extends AnySchema>(options: QuestionOptions<S>) => Promise<Value<S>>;
    readonly askResult: <S extends AnySchema>(options: QuestionOptions<S>) => Promise<Result.Result<Value<S>, Denied>>;
}
export {};
}
declare module "released:@toolscope/core/internal/log/peek" {
import type * as Effect from "effect/Effect";
import type { LogError } from "released:@toolscope/core/Log";
export type MailName = readonly [
    session: string,
    question: string
];
export type Peek = (names: ReadonlyArray<MailName>) => Effect.Effect<ReadonlyArray<MailName>, LogError>;
export const PeekKey: unique symbol;
}
declare module "released:@toolscope/core/internal/log/inbox/records" {
import type { Clock } from "effect/Clock";
import * as Effect from "effect/Effect";
import type * as Fiber from "effect/Fiber";
import type { InboxClosing, InboxEntry } from "released:@toolscope/core/Format";
import type { Log, LogError, Mail } from "released:@toolscope/core/Log";
export interface Claim {
    readonly to: "probe" | "undo" | "wait" | "tell" | "close";
    readonly at: number;
    readonly tool?: string;
    readonly resource?: string;
}
export interface Stall {
    readonly at: number;
    readonly keeper: string;
    readonly tool: string;
    readonly why: string;
    readonly error: string;
    readonly canRetry: boolean;
}
export interface Stuck {
    readonly at: number;
    readonly cause: "replay" | "crashes";
    readonly error: string;
    readonly keeper: string;
    readonly progress: number;
}
export interface Heir {
    readonly session: string;
    readonly salt: string;
    readonly place: string;
}
interface Values {
    readonly closed: InboxClosing;
    readonly needed: null;
    readonly claim: Claim;
    readonly stalled: Stall;
    readonly stuck: Stuck;
    readonly unstuck: null;
    readonly try: {
        readonly ticks: number;
    };
    readonly tried: null;
    readonly advanced: null;
    readonly crowded: null;
    readonly repeated: {
        readonly read: string;
    };
    readonly allowed: null;
    readonly done: {
        readonly error?: string;
        readonly next?: number;
    };
    readonly passed: {
        readonly at: number;
        readonly why: string;
        readonly isFinal?: true;
    };
    readonly retry: {
        readonly at: number;
        readonly by?: string;
        readonly claims: number;
    };
    readonly told: null | "ofEarlierTry";
    readonly failed: string;
    readonly followed: {
        readonly session: string;
        readonly id: string;
        readonly isMerged: boolean;
    };
    readonly raised: null;
    readonly covered: null;
    readonly heir: Heir;
    readonly freed: NonNullable<InboxEntry["released"]>;
    readonly member: {
        readonly session: string;
    };
    readonly held: {
        readonly of: string;
        readonly until: number;
    };
    readonly released: {
        readonly at: number;
    };
    readonly cutOff: {
        readonly seq: number;
        readonly at: number;
    };
}
export const mailboxSuffix = "#toolscope-inbox";
export const mailboxOf: (session: string) => string;
export const lease = 15000;
export const write: <K extends keyof Values>(log: Log, session: string, [kind, subject, number]: readonly [
    kind: K,
    subject: string,
    number?: number | string
], value: Values[K]) => Effect.Effect<boolean, LogError>;
export const close: (log: Log, session: string, id: string, closing: InboxClosing) => Effect.Effect<boolean, LogError>;
export const closeAsNeeded: (log: Log, { id, session }: Pick<InboxEntry, "id" | "session">, { at, through }: Required<Pick<InboxClosing, "at" | "through">>) => Effect.Effect<boolean, LogError>;
export const hold: ({ clock, log, session }: {
    readonly clock: Clock;
    readonly log: Log;
    readonly session: string;
}, subject: string, of: string, fiber: Fiber.Fiber<unknown, unknown>) => void;
export class Records {
    private readonly byKind;
    private readonly runningHere;
    constructor(mail: ReadonlyArray<Mail>, runningHere?: Iterable<string>);
    get<K extends keyof Values>(kind: K, subject: string, number?: number | string): Values[K] | undefined;
    all<K extends keyof Values>(kind: K, subject: string): ReadonlyArray<Values[K]>;
    series<K extends "claim" | "retry" | "stalled" | "try">(kind: K, subject: string): ReadonlyArray<Values[K]>;
    closingOf(id: string): InboxClosing | undefined;
    findNeeded(id: string): InboxClosing | undefined;
    private heldUntil;
    isHeld(subject: string, now: number): boolean;
    has(kind: keyof Values): boolean;
    quietSince(holders: ReadonlyArray<string>, at: number, wasLeftBehind: boolean, now: number): number;
    claimedUntil(id: string): number;
    isClaimed(id: string, now: number): boolean;
    isClosing(now: number): boolean;
    isUndoing(tool: string, resource: string | undefined, now: number): boolean;
}
export const readMailbox: (log: Log, name: string) => Effect.Effect<ReadonlyArray<Mail>, LogError>;
export const readRecords: (log: Log, session: string) => Effect.Effect<Records, LogError>;
export type ReadMany = (sessions: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<ReadonlyArray<Mail>>, LogError>;
export const readManyRecords: (log: Log, sessions: ReadonlyArray<string>) => Effect.Effect<ReadonlyMap<string, Records>, LogError>;
export {};
}
declare module "released:@toolscope/core/internal/log/mailbox" {
import * as Clock from "effect/Clock";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Latch from "effect/Latch";
import type { Json } from "effect/Schema";
import type { Log, LogError, Mail, Opened } from "released:@toolscope/core/Log";
import type { Tick } from "released:@toolscope/core/internal/log/encode";
import { type Peek, PeekKey } from "released:@toolscope/core/internal/log/peek";
export interface Message {
    readonly number: number;
    readonly content: Json;
}
export const messageIn: ({ question, reply }: Mail) => ReadonlyArray<Message>;
export const lastIn: (ticks: ReadonlyArray<Json | Tick>) => number;
export const takenBefore: (stored: ReadonlyArray<Json | Tick>, place?: string) => ReadonlyArray<Message>;
export const lastSent: (log: Log & {
    readonly [PeekKey]?: Peek;
}, id: string) => Effect.Effect<number, LogError>;
export const sendAfter: (log: Log, id: string, last: number, content: Json, post?: Log["post"]) => Effect.Effect<number, LogError>;
export const send: (log: Log, id: string, content: Json) => Effect.Effect<number, LogError>;
export const RerunForMail: Context.Reference<string | undefined>;
export class Mailbox {
    private last;
    private readonly undropped;
    private readonly log;
    private readonly guarded;
    private readonly hasMail;
    private readonly clock;
    private readonly isRerun;
    private hasLooked;
    private recent;
    constructor(log: Opened, last: number, mail: ReadonlyArray<Mail>, guarded: Mailbox["guarded"], hasMail: Latch.Latch, clock: Clock.Clock, isRerun?: boolean);
    isIgnored(mail: ReadonlyArray<Mail>): boolean;
    outdate(): void;
    readonly waiting: Effect.Effect<ReadonlyArray<Message>>;
    readonly take: Effect.Effect<ReadonlyArray<Message>>;
    readonly news: Effect.Effect<void>;
    drop(message: Message): Effect.Effect<void>;
}
export interface Running {
    readonly hasEnded: Latch.Latch;
    readonly hasMail: Latch.Latch;
    onReply?: (() => void) | undefined;
}
export const runningIn: (log: Log, id: string) => Running | undefined;
export const inTurn: <A, E, R>(log: Log, id: string, waits: boolean, code: (running: Running) => Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>;
}
declare module "released:@toolscope/core/internal/data/boundedCache" {
export class Shelf<A> {
    private readonly entries;
    private readonly maxSize;
    private size;
    constructor(maxSize: number);
    get(id: string): A | undefined;
    remove(id: string): void;
    put(id: string, value: A, size: number): void;
}
}
declare module "released:@toolscope/core/internal/log/chats/chatControl" {
import * as Effect from "effect/Effect";
import type { Log, LogError, Mail } from "released:@toolscope/core/Log";
export const controlOf: (chat: string) => string;
export const chatOf: (session: string) => string;
export const maxId = 200;
export const readControl: (log: Required<Pick<Log, "mail">>, session: string) => Effect.Effect<ReadonlyArray<Mail>, LogError>;
export const ownerIn: (control: ReadonlyArray<Mail>) => string | undefined;
export const keeperOfService: (service: string) => string;
export const serviceOfKeeper: (keeper: string) => string | undefined;
}
declare module "released:@toolscope/core/internal/inbox/stalls" {
import * as Effect from "effect/Effect";
import type { Log, LogError, Mail } from "released:@toolscope/core/Log";
import { type Row } from "released:@toolscope/core/internal/log/inbox/inboxIndex";
import { Records, type Stall } from "released:@toolscope/core/internal/log/inbox/records";
export const noteStall: (log: Log, session: string, stall: Omit<Stall, "at">) => Effect.Effect<void, LogError, never>;
export const endStalls: (log: Log, session: string, stored: readonly Mail[]) => Effect.Effect<void, LogError, never>;
export const stallItems: (session: string, records: Records, freeAt: (id: string) => number) => ReadonlyArray<Row & {
    readonly untold?: string;
}>;
}
declare module "released:@toolscope/core/internal/log/format" {
import * as Effect from "effect/Effect";
import { LogError, type Opened } from "released:@toolscope/core/Log";
export const baseFormat = 2;
export const currentFormat = 4;
export const givenUpFormat = 4;
export const readFormat: (tick: unknown) => number;
export const newerSession: (session: string, found: number) => LogError;
export const namingFormat: (opened: Opened) => Opened;
export const checkFormat: (session: string, ticks: ReadonlyArray<unknown>) => Effect.Effect<void, LogError>;
}
declare module "released:@toolscope/core/internal/log/chats/workRows" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type { LogError, Mail } from "released:@toolscope/core/Log";
import type { Tally } from "released:@toolscope/core/internal/log/inbox/inboxIndex";
type Stored<A> = Effect.Effect<A, LogError>;
export const workLease = 12000;
export interface WorkRow {
    readonly session: string;
    readonly holder: string | null;
    readonly wanted: number;
    readonly served: number;
    readonly crashes: number;
    readonly failures: number;
}
export interface Look {
    readonly due: ReadonlyArray<WorkRow>;
    readonly overdue: number;
    readonly next: ReadonlyArray<{
        readonly holder: string | null;
        readonly dueIn: number;
    }>;
    readonly hasOldRequests: boolean;
    readonly inbox?: {
        readonly dueIn: number;
        readonly tallies: ReadonlyArray<Tally>;
    };
}
export interface WorkRequest {
    readonly session: string;
    readonly takes: boolean;
    readonly dueIn: number;
}
export interface WorkRows {
    readonly request: (request: WorkRequest) => Stored<WorkRow>;
    readonly admit?: (request: WorkRequest, mail: Mail) => Stored<WorkRow | undefined>;
    readonly read: (session: string) => Stored<WorkRow | undefined>;
    readonly take: (session: string, from?: string, spared?: number) => Stored<WorkRow | undefined>;
    readonly renew: (sessions: ReadonlyArray<string>) => Stored<unknown>;
    readonly postpone: (sessions: ReadonlyArray<string>, dueIn: number) => Stored<unknown>;
    readonly forgive: (session: string) => Stored<unknown>;
    readonly finish: (taken: WorkRow) => Stored<boolean>;
    readonly release: (taken: WorkRow, dueIn: number) => Stored<WorkRow | undefined>;
    readonly expire: (gone: ReadonlyArray<string>, grace: number) => Stored<unknown>;
    readonly look: (now: number) => Stored<Look>;
}
export const WorkKey: unique symbol;
export type OpenWorkRows = (service: string, holder: string) => WorkRows;
export type LogWaits = Set<{
    readonly since: number;
}>;
export const LogWaits: Context.Reference<LogWaits | undefined>;
export const awaitingLog: <A, E>(operation: Effect.Effect<A, E>) => Effect.Effect<A, E>;
export const rowMailboxOf: (service: string) => string;
export {};
}
declare module "released:@toolscope/core/internal/log/glance" {
import * as Effect from "effect/Effect";
import * as Fiber from "effect/Fiber";
import type { Json } from "effect/Schema";
import { type Log, LogError, type Mail, type Opened } from "released:@toolscope/core/Log";
export interface Glanced {
    readonly ticks: ReadonlyArray<Json>;
    readonly hasMail: boolean;
}
export type Glance = (session: string) => Effect.Effect<Glanced, LogError>;
export const GlanceKey: unique symbol;
export const glanceOf: ({ open, read }: Log) => Glance | undefined;
type Fork = <A, E>(effect: Effect.Effect<A, E>) => Fiber.Fiber<A, E>;
export class LateOwner implements Opened {
    readonly ticks: ReadonlyArray<Json>;
    readonly flush: Opened["flush"];
    readonly mail: Opened["mail"];
    mustRepeat: boolean;
    private readonly log;
    private readonly session;
    private readonly fork;
    private readonly early;
    private taking;
    private owned;
    constructor(log: Log, session: string, ticks: ReadonlyArray<Json>, fork: Fork);
    append(tick: Json): void;
    drop(mail: Mail, isUsed: boolean): Effect.Effect<void, LogError>;
    private asOwner;
    private takeOver;
    private adopt;
    private isSameJob;
    private isUnchanged;
    private failAsReplaced;
}
export {};
}
declare module "released:@toolscope/core/internal/log/shortcuts" {
export const withShortcuts: <Method extends object, Shortcuts extends object>(method: Method, shortcuts: Shortcuts) => Method & Shortcuts;
export const shortcutsOf: <Method extends object>(method: Method) => Partial<Method>;
}
declare module "released:@toolscope/core/internal/log/release" {
import * as Effect from "effect/Effect";
import type { Log } from "released:@toolscope/core/Log";
export const ReleaseKey: unique symbol;
export const release: (log: Log, session: string) => Effect.Effect<void>;
}
declare module "released:@toolscope/core/internal/job/storeWithNext" {
import * as Effect from "effect/Effect";
import type { LogError } from "released:@toolscope/core/Log";
export const storeWithNext: Effect.Effect<Effect.Effect<void, LogError>>;
}
declare module "released:@toolscope/core/internal/job/inbox/lateWork" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type * as Fiber from "effect/Fiber";
import type { InboxClosing } from "released:@toolscope/core/Format";
import type { Log, LogError } from "released:@toolscope/core/Log";
import type { Claims, LateWorkHost } from "released:@toolscope/core/internal/engine/job/jobHost";
import type { Part, Tick } from "released:@toolscope/core/internal/log/encode";
import { type Records } from "released:@toolscope/core/internal/log/inbox/records";
import type { CallSpec } from "released:@toolscope/core/internal/plan/node";
import type { Doubt } from "released:@toolscope/core/internal/plan/duplicateDecision";
import { type Change } from "released:@toolscope/core/internal/run/looseEnds";
import type { Reading } from "released:@toolscope/core/internal/job/replay/bookmarks";
import { Loans } from "released:@toolscope/core/internal/job/duplicates/loans";
import { Marks } from "released:@toolscope/core/internal/job/duplicates/marks";
export const Keeper: Context.Reference<{
    readonly session: string;
    readonly name: string;
    readonly head?: string | undefined;
    readonly user?: string | undefined;
} | undefined>;
export const Remade: Context.Reference<Context.Context<never>>;
export const incidental: RegExp;
export class LateWork implements LateWorkHost {
    readonly keeper: Pick<Tick, "keeper" | "user">;
    readonly marks: Marks;
    readonly loans: Loans;
    private readonly place;
    private readonly services;
    private readonly ofFamily;
    private readonly undosLeft;
    private readonly hadUndosLeft;
    readonly records: Effect.Effect<Records, LogError>;
    constructor(log: Log, session: string, reading: Reading, fiber: Fiber.Fiber<unknown, unknown>, guarded: <A>(effect: Effect.Effect<A, LogError>) => Effect.Effect<A, LogError>);
    claimsOf(mailbox: string): Claims;
    warnIfUnheard(doubts: ReadonlyArray<Doubt>, services: Context.Context<never>): void;
    appended(parts: ReadonlyArray<Part>): void;
    hasOtherServices(services: Context.Context<never>): boolean;
    beforeWrite({ terms, tool }: CallSpec): Effect.Effect<void> | undefined;
    hold(place: string, call: number, fiber: Fiber.Fiber<unknown, unknown>): void;
    close(change: Change, as: InboxClosing["as"], through: NonNullable<InboxClosing["through"]>): void;
}
}
declare module "released:@toolscope/core/internal/engine/agents/turn" {
import * as Deferred from "effect/Deferred";
import type * as Fiber from "effect/Fiber";
import type { LeftBehind } from "released:@toolscope/core/Format";
import type { Pool } from "released:@toolscope/core/internal/admission/pool";
import type { CallSpec } from "released:@toolscope/core/internal/plan/node";
import type { CallFacts } from "released:@toolscope/core/internal/run/facts";
import type { Run } from "released:@toolscope/core/internal/run/runState";
export const turnKey: unique symbol;
export interface Turn {
    readonly beside: ReadonlyArray<LeftBehind>;
    readonly isSingle: (path: string) => boolean;
    readonly overlap?: OverlappingTurn | undefined;
}
export interface Unread<Live = unknown> {
    readonly turn: OverlappingTurn<Live>;
    readonly paths: ReadonlySet<string>;
    readonly passed?: ReadonlySet<string> | undefined;
    readonly essential?: string | undefined;
}
export class OverlappingTurn<Live = unknown> {
    readonly concurrency: number;
    readonly unread: ReadonlyArray<Unread<Live>>;
    readonly later: Set<OverlappingTurn<Live>>;
    readonly stopped: Set<string>;
    run: Live | undefined;
    pool: Pool | undefined;
    constructor(concurrency: number, unread: ReadonlyArray<Unread<Live>>);
}
export interface InTurn {
    readonly [turnKey]?: Turn;
}
export const orderingServer: (turn: Turn | undefined, { id, terms, tool }: CallSpec) => string | undefined;
export const mayWrite: (spec: CallSpec) => boolean;
export interface Origin {
    readonly place: string;
    readonly session: string | undefined;
    readonly history: CallFacts["history"];
    readonly mayWrite: boolean;
    readonly cancellingServer: string | undefined;
    readonly quietAt: number;
    readonly ended: Deferred.Deferred<void>;
}
interface Source extends Pick<Origin, "session"> {
    readonly run: Run;
    readonly call: CallFacts;
    readonly fiber: Fiber.Fiber<unknown, unknown>;
    readonly stoppedAt: number;
    readonly unseenAt: string | undefined;
}
export const describeMember: (member: LeftBehind, source: Source) => void;
export const readOrigin: (member: LeftBehind) => Origin;
export {};
}
declare module "released:@toolscope/core/internal/duplicates/watcher" {
import type * as Effect from "effect/Effect";
import type { Contract } from "released:@toolscope/core/Contract";
import type { CallFacts } from "released:@toolscope/core/internal/run/facts";
import { type Words } from "released:@toolscope/core/internal/data/wording/storedWords";
import type { Response } from "released:@toolscope/core/internal/duplicates/looks";
import { Memory } from "released:@toolscope/core/internal/duplicates/memory";
import { type Write } from "released:@toolscope/core/internal/duplicates/writes";
export const guardKey: unique symbol;
export const responseKey: unique symbol;
export interface Guarded {
    readonly [responseKey]?: Response;
    readonly [guardKey]?: Watcher;
}
export interface Settings {
    readonly holds: boolean | "always" | "ask" | "message";
    readonly asks?: (hasCallback: boolean) => boolean;
    readonly countsRequests?: true;
    readonly ignores?: Contract;
    readonly notices?: "writes" | "stated" | "none";
    readonly storeTurn?: StoreTurn;
    readonly hasPlannedKeys?: true;
    readonly isLogUnseen?: boolean;
    readonly howToStore?: string;
    readonly onlyLost?: "model" | "retry";
}
export type StoreTurn = <A, E, R>(fanout: Effect.Effect<A, E, R>, ifCutOff: Effect.Effect<A, E>) => Effect.Effect<A, E, R>;
export interface Watch {
    readonly root: Watcher;
    readonly holds: boolean;
}
export const wholeWatcher: (watch: Watch | undefined) => Watcher | undefined;
export const watchOf: (own: Watcher | undefined, around: Watch | undefined) => Watch | undefined;
export class Watcher {
    memory: Memory;
    readonly settings: Settings;
    readonly options: Guarded;
    hasPast: boolean;
    consents: Map<string, ReadonlyArray<string>> | undefined;
    private readonly answers;
    private readonly notices;
    private readonly nextSteps;
    constructor(settings: Settings, memory?: Memory);
    hear(number?: number): void;
    markLastMessage(): number;
    closeDoubt(key: string, as: "happened" | "notHappened", now?: number): boolean;
    noticeOf(runId: string, call: string, words?: Words): string | undefined;
    optionsFor(response: Response): Guarded;
    noteNextStep(runId: string, call: string, step: string): void;
    advise<C extends {
        readonly id: string;
    }>(runId: string, call: C): C;
    count(runId: string, call: CallFacts, memory: Memory, write: Write | undefined): void;
    private ofAnswer;
}
}
declare module "released:@toolscope/core/internal/tool/roles" {
export const roleKey: unique symbol;
export type Role = "builtIn" | "model";
export const withRole: <T extends object>(tool: T, role: Role) => T;
export const roleOf: (tool: object) => Role | undefined;
export const withTopic: <T extends object>(tool: T, topic: string | undefined) => T;
export const topicOf: (tool: object) => string | undefined;
export const asNote: <T extends object>(tool: T) => T;
export const isNote: (tool: object) => boolean;
export const runInPlace: WeakSet<object>;
export const asStarter: <T extends object>(starter: T, started: object) => T;
export const standsFor: <T extends object>(tool: T) => T;
}
declare module "released:@toolscope/core/internal/duplicates/wording" {
import { CallError } from "released:@toolscope/core/CallError";
import type { Mention } from "released:@toolscope/core/internal/plan/duplicateDecision";
import type { Match } from "released:@toolscope/core/internal/duplicates/matches";
import { type Ways } from "released:@toolscope/core/internal/duplicates/nextStep";
import type { Subject } from "released:@toolscope/core/internal/duplicates/sameness";
export interface Findings {
    readonly matches: ReadonlyArray<Match>;
    readonly others: ReadonlyArray<Pick<Match, "doubt" | "write">>;
    readonly succeeded: ReadonlyArray<number>;
}
export const mentionsOf: (subject: Subject, { matches, others, succeeded }: Findings) => ReadonlyArray<Mention>;
export const adviseDeveloper: (subject: Subject, holding: ReadonlyArray<Match>) => string;
export const refusalOf: (subject: Subject, holding: ReadonlyArray<Match>, ways: Ways) => CallError;
export const repeatedWrite: (times: number) => string;
export const repeatedWriteIn05: (times: number) => string;
export const repeatedRead: (times: number) => string;
export const lostAnswerHeld: ({ spec }: Subject) => string;
export const lostAnswerRepeated: ({ spec }: Subject, by: "model" | "retry") => string;
export const closeInInbox = "closeDoubt: with a log, close the entry in the inbox: inboxOf(log).close(id, as)";
export const blockEndsWithJob: (tool: string) => string;
export const logIsUnseen: (tool: string) => string;
}
declare module "released:@toolscope/core/internal/duplicates/looks" {
import { type Doubt } from "released:@toolscope/core/internal/plan/duplicateDecision";
import type { Write } from "released:@toolscope/core/internal/duplicates/writes";
export interface Response {
    readonly model: unknown;
    readonly turn: unknown;
    readonly mayForget?: boolean;
    readonly offered?: ReadonlyMap<string, unknown>;
}
export interface Invitation {
    readonly doubt: Doubt;
    readonly write: Write;
    readonly reads: ReadonlyArray<string>;
    readonly after: number;
}
export interface Look extends Response {
    readonly read: string;
    readonly at: number;
}
export const maxWait = 60000;
export class Looks {
    private readonly invitations;
    private readonly taken;
    private begun;
    get isEmpty(): boolean;
    invite(invitation: Invitation): void;
    invitedBy(read: string): ReadonlyArray<Invitation>;
    hasBegun(call: object): boolean;
    begin(call: object, look: Look, doubts: ReadonlyArray<Doubt>): void;
    succeed(call: object): void;
    find(doubt: Doubt, { model, turn }: Response): Look | undefined;
    useUp(doubts: ReadonlyArray<Doubt>): void;
    forget(): void;
}
}
declare module "released:@toolscope/core/internal/inbox/current" {
import * as Effect from "effect/Effect";
import type { Log, LogError } from "released:@toolscope/core/Log";
import { type Row } from "released:@toolscope/core/internal/log/inbox/inboxIndex";
export const mayBeNeeded = "a final call that needs this write is running, or may have happened";
export const isHeldBack: ({ why }: Row["entry"]) => boolean;
export const awaitsPerson: (entry: Row["entry"]) => boolean;
export const currentRow: (log: Log, row: Row) => Effect.Effect<Row, LogError, never>;
}
declare module "released:@toolscope/core/internal/inbox/cutOff" {
import * as Effect from "effect/Effect";
import type { Log, LogError } from "released:@toolscope/core/Log";
import { type Records } from "released:@toolscope/core/internal/log/inbox/records";
import type { KnownEffect } from "released:@toolscope/core/internal/run/effects";
import { type History, type LooseEnd, type StoredCall } from "released:@toolscope/core/internal/inbox/changes";
export const recordCutOff: (log: Log) => Effect.Effect<void, LogError, never>;
export const inFlight: (stored: StoredCall) => ReadonlyArray<KnownEffect>;
export const cutOffIn: (session: string, history: History, records: Records) => ReadonlyArray<LooseEnd>;
}
declare module "released:@toolscope/core/internal/inbox/finals" {
import type { InboxEntry } from "released:@toolscope/core/Format";
import { type Opening } from "released:@toolscope/core/internal/plan/node";
import { type History, type LooseEnd, type StoredCall, type StoredRun } from "released:@toolscope/core/internal/inbox/changes";
export const findFinal: (inner: StoredCall) => StoredRun | undefined;
export const listKept: (looseEnd: LooseEnd) => NonNullable<Opening["final"]>["changes"] | undefined;
export const raiseIfKeeping: (looseEnd: LooseEnd) => LooseEnd;
export const listCalls: (history: History, isChosen?: (place: string) => boolean) => ReadonlyArray<StoredCall>;
export const listKeptCalls: (history: History, { run }: StoredRun) => ReadonlyArray<StoredCall>;
export const strand: (history: History, final: StoredRun, at: number, stranded: string) => ReadonlyArray<LooseEnd>;
export const hasStayedInVain: ({ error, kind }: InboxEntry) => boolean;
export type Need = "needed" | "undecided" | "unneeded";
export const callsInside: (history: History, { run }: StoredRun) => ReadonlyArray<StoredCall>;
export const mailboxesOf: (calls: ReadonlyArray<StoredCall>) => ReadonlyArray<string>;
export const listFinalsAfter: (history: History, write: StoredCall) => ReadonlyArray<string>;
export const mayBeLate: (history: History, looseEnd: LooseEnd) => boolean;
export const mayBecomeLate: (history: History, looseEnd: LooseEnd) => boolean;
export const scopeWasUndone = "; its probe found nothing at first, so its scope was undone";
export const hasOutlivedScope: ({ error, kind }: InboxEntry) => boolean;
export const findStranded: (history: History, items: ReadonlyArray<{
    readonly looseEnd?: LooseEnd;
    readonly entry: InboxEntry;
}>) => ReadonlyArray<LooseEnd>;
}
declare module "released:@toolscope/core/internal/inbox/innerCalls" {
import * as Effect from "effect/Effect";
import type { CallReport } from "released:@toolscope/core/Format";
import type { Log, LogError } from "released:@toolscope/core/Log";
export const unlistedCalls: (log: Log, session: string, tool: string | undefined) => Effect.Effect<ReadonlyArray<Pick<CallReport, "id" | "outcome" | "tool">>, LogError>;
}
declare module "released:@toolscope/core/internal/inbox/rows" {
import * as Effect from "effect/Effect";
import type { InboxEntry } from "released:@toolscope/core/Format";
import type { Log, LogError } from "released:@toolscope/core/Log";
import { type Row } from "released:@toolscope/core/internal/log/inbox/inboxIndex";
import { type Heir, type Records } from "released:@toolscope/core/internal/log/inbox/records";
import { History, type LooseEnd, type StoredCall } from "released:@toolscope/core/internal/inbox/changes";
import { type Unfinished } from "released:@toolscope/core/internal/inbox/unfinished";
export const firstPause = 1000;
export interface Item extends Row {
    readonly looseEnd?: LooseEnd;
    readonly unfinished?: Unfinished;
    readonly untold?: string;
}
export interface Reading {
    readonly history: History;
    readonly records: Records;
    readonly items: ReadonlyArray<Item>;
}
export const aboutCall: (session: string, stored: StoredCall) => Pick<InboxEntry, "call" | "params" | "runId" | "session" | "tool">;
export const holdersOf: (session: string, inner: StoredCall) => ReadonlyArray<string>;
export const listHeirs: (session: string, records: Records, write: StoredCall) => ReadonlyArray<Heir>;
export const heirNews = "heirs";
export const keeperOf: (log: Log, session: string) => Effect.Effect<string, LogError>;
export const readSession: (log: Log, session: string) => Effect.Effect<Reading, LogError>;
export const readEntries: (log: Log, session: string) => Effect.Effect<Reading, LogError>;
export const openLooseEnds: (log: Log, session: string) => Effect.Effect<ReadonlyArray<InboxEntry>, LogError>;
export const blocksQuietly: ({ entry, looseEnd }: Item) => boolean;
export const completed: ({ isBeforeFinal: _, ...entry }: Row["entry"]) => InboxEntry;
export const entryAt: ({ entry: stored, expiresAt, personAt, state }: Row, now: number) => InboxEntry;
}
declare module "released:@toolscope/core/internal/inbox/search" {
import * as Effect from "effect/Effect";
import type { InboxEntry, InboxKind, InboxPage, InboxQuery } from "released:@toolscope/core/Format";
import { InboxError } from "released:@toolscope/core/InboxError";
import type { Log, LogError } from "released:@toolscope/core/Log";
import { type Index, type Position, type Range, type Searchable } from "released:@toolscope/core/internal/log/inbox/inboxIndex";
export const kinds: ReadonlyArray<InboxKind>;
export const byPosition: ({ entry: a }: {
    readonly entry: Position;
}, { entry: b }: {
    readonly entry: Position;
}) => number;
export const scanning: (log: Log, sessions: Effect.Effect<ReadonlyArray<string>, LogError>) => Index;
export const indexOf: (log: Searchable) => Index | undefined;
export const freshIndex: (log: Log, session: string | undefined) => Effect.Effect<Index, InboxError | LogError>;
export const withCurrentWarnings: (log: Log, entries: readonly InboxEntry[]) => Effect.Effect<readonly InboxEntry[], LogError, never>;
export const collect: (index: Index, range: Range, from: Position | undefined, count: number, passes: (entry: InboxEntry) => boolean) => Effect.Effect<InboxEntry[], LogError, never>;
export const list: (log: Log, query: InboxQuery) => Effect.Effect<InboxPage, InboxError | LogError, never>;
export type Within = Pick<InboxQuery, "prefix" | "session">;
export const get: (log: Log, id: string, args_2: Within) => Effect.Effect<InboxEntry, InboxError | LogError, never>;
}
declare module "released:@toolscope/core/internal/inbox/unfinished" {
import type { InboxEntry } from "released:@toolscope/core/Format";
import type { Tick } from "released:@toolscope/core/internal/log/encode";
import { type Row } from "released:@toolscope/core/internal/log/inbox/inboxIndex";
import type { Records } from "released:@toolscope/core/internal/log/inbox/records";
import type { History, LooseEnd, StoredCall } from "released:@toolscope/core/internal/inbox/changes";
import { type Listed, type Stake } from "released:@toolscope/core/internal/inbox/stakes";
export const nobodyContinued = "nobody continued its job";
export const defaultWaitMillis = 600000;
export const unfinishedIdPrefix = "5a6a";
export interface Unfinished {
    readonly last: Tick;
    readonly stakes: ReadonlyArray<Stake>;
}
interface Session {
    readonly session: string;
    readonly ticks: ReadonlyArray<Tick>;
    readonly history: History;
    readonly records: Records;
    readonly items: ReadonlyArray<Row & Listed>;
    readonly about: (call: StoredCall) => Pick<InboxEntry, "call" | "params" | "runId" | "session" | "tool">;
    readonly freeAt: (id: string) => number;
}
type Item = Row & {
    readonly unfinished?: Unfinished;
    readonly untold?: string;
};
export const unfinishedItems: (of: Session) => ReadonlyArray<Item>;
export const isStuckJob: ({ review, runId }: InboxEntry) => boolean;
export const oneForEachWrite: (entry: InboxEntry) => ReadonlyArray<InboxEntry>;
export const dateByClosing: (looseEnd: LooseEnd, last: Tick | undefined) => LooseEnd;
export {};
}
declare module "released:@toolscope/core/internal/log/inbox/inboxIndex" {
import type * as Effect from "effect/Effect";
import type { InboxEntry, InboxKind } from "released:@toolscope/core/Format";
import type { Log, LogError } from "released:@toolscope/core/Log";
export interface Row {
    readonly entry: InboxEntry & {
        readonly isBeforeFinal?: true;
    };
    readonly state: "open" | "error" | "unexplained" | "closed" | "review" | "reviewed";
    readonly personAt: number;
    readonly expiresAt: number;
    readonly due: number;
    readonly keeper: string;
}
export const never: number;
export const overdueAfter = 60000;
export const isForLater: ({ entry }: Row, now: number) => boolean;
export const namesOfKeeper: (keeper: string) => readonly [
    ordinary: string,
    review: string
];
export const forReview: <R extends Row>(row: R, review: NonNullable<InboxEntry["review"]>) => R;
export interface Range {
    readonly states?: ReadonlyArray<Row["state"]> | undefined;
    readonly kinds?: ReadonlyArray<InboxKind> | undefined;
    readonly id?: string | undefined;
    readonly prefix?: string | undefined;
    readonly since?: number | undefined;
    readonly before?: number | undefined;
}
export type Position = Pick<InboxEntry, "at" | "id">;
export interface Tally {
    readonly kind: InboxKind;
    readonly count: number;
    readonly oldest: number;
}
export interface Index {
    readonly refresh: (how: "all" | "some") => Effect.Effect<boolean, LogError>;
    readonly rows: (range: Range, after: Position | undefined, limit: number) => Effect.Effect<ReadonlyArray<Row>, LogError>;
    readonly due: (keeper: string, prefix: string, now: number) => Effect.Effect<ReadonlyArray<string>, LogError>;
    readonly tally: (now: number) => Effect.Effect<ReadonlyArray<Tally>, LogError>;
}
export const IndexKey: unique symbol;
export interface Searchable extends Log {
    readonly [IndexKey]?: Index | Effect.Effect<ReadonlyArray<string>, LogError>;
}
}
declare module "released:@toolscope/core/internal/log/inbox/givenUp" {
import type { InboxEntry } from "released:@toolscope/core/Format";
export const givenUpIn: (ticks: ReadonlyArray<unknown>) => InboxEntry | undefined;
}
declare module "released:@toolscope/core/internal/log/inbox/signs" {
import type { Event, Note } from "released:@toolscope/core/internal/run/event";
import { type Part, type Tick } from "released:@toolscope/core/internal/log/encode";
export const eventsOf: ({ events }: Part) => ReadonlyArray<Event | Note>;
export const takesEarlierWrite: (event: Event | Note) => boolean;
export const mayLeaveLooseEnd: (event: Event | Note) => boolean;
export const watchTicks: (before: ReadonlyArray<unknown>) => ((tick: unknown) => boolean);
export const excerptOf: (ticks: ReadonlyArray<Tick>, before: ReadonlyArray<Tick>) => ReadonlyArray<Tick>;
export class UndosLeft {
    private readonly orders;
    private hasStray;
    constructor(ticks: ReadonlyArray<Tick>);
    add(parts: ReadonlyArray<Part>): void;
    get mayExist(): boolean;
}
}
declare module "released:@toolscope/core/internal/log/duplicates/writeIndex" {
import * as Effect from "effect/Effect";
export type State = "running" | "troubled" | "done";
export type Mark = {
    readonly op: "start";
    readonly call: string;
    readonly hash: string;
    readonly change?: string;
} | {
    readonly op: "troubled" | "done" | "forget";
    readonly call: string;
} | {
    readonly op: "undo";
    readonly change: string;
};
export const openScopeMark = "scope";
export const doubledMark = "doubled";
export const reviewHash = "review 1";
export interface OpenScope {
    readonly session: string;
    readonly seq: number;
    readonly isOverdue: boolean;
    readonly onMissed: () => void;
}
export interface WriteRow {
    readonly session: string;
    readonly call: string;
    readonly state: State;
    readonly seq: number;
}
export interface Kept {
    readonly hashes: ReadonlyArray<string>;
    readonly since: number;
}
export interface WriteIndex<E> {
    readonly open: (hashes: ReadonlyArray<string>, except: string, kept?: Kept) => Effect.Effect<ReadonlyArray<WriteRow>, E>;
    readonly since: (hashes: ReadonlyArray<string>, time: number) => Effect.Effect<ReadonlyArray<WriteRow>, E>;
    readonly set: (row: WriteRow, state: State) => Effect.Effect<void, E>;
    readonly showScope: (scope: OpenScope) => () => void;
    readonly deserted?: Effect.Effect<ReadonlyArray<WriteRow>, E>;
    readonly life?: {
        readonly show: (session: string) => () => void;
        readonly silent: Effect.Effect<ReadonlyArray<WriteRow>, E>;
    };
}
export const WritesKey: unique symbol;
export const writeIndexOf: <E>(log: {
    readonly read: (session: string) => Effect.Effect<unknown, E>;
    readonly [WritesKey]?: WriteIndex<E>;
}) => WriteIndex<E> | undefined;
export const marksIn: (tick: unknown) => ReadonlyArray<Mark>;
export const memoryIndex: () => WriteIndex<never> & {
    readonly add: (session: string, tick: unknown) => void;
};
}
declare module "released:@toolscope/core/internal/job/read/currentQuestions" {
import * as Effect from "effect/Effect";
import type { Log, LogError } from "released:@toolscope/core/Log";
import type { Question } from "released:@toolscope/core/Question";
import { Suspended } from "released:@toolscope/core/SessionError";
import type { Mention } from "released:@toolscope/core/internal/plan/duplicateDecision";
import { type Words } from "released:@toolscope/core/internal/duplicates/mentions";
type EntryName = NonNullable<Mention["entry"]>;
export interface Revision {
    readonly question: Question;
    readonly words: Words | undefined;
    readonly isFinal: boolean;
    readonly entries: ReadonlyArray<EntryName>;
}
export const mayWarn: ({ kind, prompt }: {
    readonly kind: string;
    readonly prompt: string;
}) => boolean;
export const revised: <Q extends Words>(asked: Q, revision: Revision | undefined) => Q;
export const readCurrentQuestions: (log: Log, session: string) => Effect.Effect<ReadonlyArray<Question>, LogError>;
export const tryRevisions: (log: Log, session: string) => Effect.Effect<ReadonlyMap<string, Revision>>;
export const withCurrentWarnings: (log: Log, suspended: Suspended) => Effect.Effect<Suspended>;
export {};
}
declare module "released:@toolscope/core/internal/data/requestId" {
export const requestIdOf: (key: string) => string;
type Keyed = {
    readonly idempotencyKey: string;
} | {
    readonly key: string;
};
export const withRequestId: <A extends Keyed>(keyed: A) => A & {
    readonly requestId: string;
};
export {};
}
declare module "released:@toolscope/core/internal/inbox/holders" {
import * as Effect from "effect/Effect";
import type { InboxEntry } from "released:@toolscope/core/Format";
import type { Log, LogError } from "released:@toolscope/core/Log";
import type { Release, Remains } from "released:@toolscope/core/internal/log/duplicates/claimRecords";
import type { ClaimState } from "released:@toolscope/core/internal/duplicates/once";
import { stateOf } from "released:@toolscope/core/internal/inbox/identities";
import { type Reading } from "released:@toolscope/core/internal/inbox/rows";
export interface ClaimingCall extends Pick<InboxEntry, "call" | "params" | "runId" | "tool"> {
    readonly mailbox: string;
    readonly earlier: number;
    readonly entries: ReadonlyArray<string>;
}
export interface Holder extends Partial<Remains> {
    readonly state: ClaimState;
    readonly session: string;
    readonly call?: ClaimingCall;
    readonly open: ReadonlyArray<InboxEntry>;
}
export interface Identity {
    readonly mailbox: string;
    readonly state: ReturnType<typeof stateOf>;
    readonly holders: ReadonlyArray<Holder>;
    readonly releases: ReadonlyArray<Release>;
    readonly mark: string;
}
export const listClaimingCalls: (session: string, reading: Reading) => ReadonlyArray<ClaimingCall>;
export const describeIdentity: (log: Log, mailbox: string) => Effect.Effect<Identity, LogError, never>;
}
declare module "released:@toolscope/core/internal/inbox/links" {
import * as Effect from "effect/Effect";
import type { InboxEntry } from "released:@toolscope/core/Format";
import type { InboxError } from "released:@toolscope/core/InboxError";
import type { Log, LogError } from "released:@toolscope/core/Log";
type Entries = Effect.Effect<ReadonlyArray<InboxEntry>, InboxError | LogError>;
export const listLinked: (log: Log, entry: InboxEntry) => Entries;
export {};
}
declare module "released:@toolscope/core/internal/inbox/identities" {
import * as Effect from "effect/Effect";
import { InboxError } from "released:@toolscope/core/InboxError";
import type { Log, LogError } from "released:@toolscope/core/Log";
import { type End, type Release, type Remains } from "released:@toolscope/core/internal/log/duplicates/claimRecords";
import type { Claim, Standing } from "released:@toolscope/core/internal/duplicates/once";
import { History } from "released:@toolscope/core/internal/inbox/changes";
export type IdentityValues = string | number | {
    readonly [parameter: string]: unknown;
};
export const findMailbox: (tool: string, identity: IdentityValues) => Effect.Effect<string, InboxError>;
export interface Holding extends Standing {
    readonly end: End | undefined;
}
export interface IdentityState {
    readonly holders: ReadonlyArray<Holding>;
    readonly releases: ReadonlyArray<Release>;
    readonly next: number;
}
export const readIdentity: (log: Log, mailbox: string) => Effect.Effect<IdentityState, LogError, never>;
export const stateOf: ({ holders, next }: IdentityState) => "running" | "happened" | "doubt" | "free" | "unclaimed";
export const markOf: (identity: IdentityState) => string;
export interface Releasing {
    readonly by?: string | undefined;
    readonly note?: string | undefined;
    readonly seen?: string | undefined;
    readonly requestId?: string | undefined;
    readonly values?: IdentityValues;
}
export const releaseIdentity: (log: Log, mailbox: string, args_2: Releasing) => Effect.Effect<boolean, InboxError | LogError, never>;
export const listClaimed: (ticks: ReadonlyArray<unknown>) => ReadonlyArray<{
    readonly place: string;
    readonly index: number;
    readonly mailbox: string;
}>;
export const remainsOf: (history: History, { index, place, session }: Claim) => Remains;
export const settleClaims: (log: Log, session: string) => Effect.Effect<void, LogError, never>;
}
declare module "released:@toolscope/core/internal/log/duplicates/claimRecords" {
import * as Effect from "effect/Effect";
import { type Log, LogError } from "released:@toolscope/core/Log";
import type { Claim, ClaimState } from "released:@toolscope/core/internal/duplicates/once";
export const claimsSuffix = "#toolscope-once";
export const NoClaimsKey: unique symbol;
export const claimsMark = "once";
export const claimsMailbox: (tool: string, identity: string) => string;
export interface Release {
    readonly at: number;
    readonly by?: string;
    readonly note?: string;
}
export interface Remains {
    readonly at: number;
    readonly requestIds: ReadonlyArray<string>;
}
export type Entry = {
    readonly claim: Claim;
} | {
    readonly release: Release;
};
export interface End {
    readonly end: ClaimState;
    readonly remains?: Remains;
    readonly isPartial?: true;
}
export interface ClaimRecords {
    readonly entries: ReadonlyArray<Entry>;
    readonly ends: ReadonlyMap<number, End>;
}
export const postEntry: (log: Log, mailbox: string, number: number, entry: Entry) => Effect.Effect<boolean, LogError>;
export const postEnd: (log: Log, mailbox: string, number: number, end: End) => Effect.Effect<boolean, LogError>;
export const readClaimRecords: (log: Log, mailbox: string) => Effect.Effect<ClaimRecords, LogError, never>;
}
declare module "released:@toolscope/core/internal/job/crashes/limit" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type { Log, LogError } from "released:@toolscope/core/Log";
import type { Diverged } from "released:@toolscope/core/SessionError";
import type { Reading } from "released:@toolscope/core/internal/job/replay/bookmarks";
import { type Seat } from "released:@toolscope/core/internal/job/crashes/room";
export const findMistakeInMaxCrashes: (value: unknown) => string | undefined;
class Try implements Seat {
    readonly around: Try | undefined;
    patience: number | undefined;
    private readonly log;
    private readonly session;
    private number;
    private phase;
    private isCrowded;
    private hasNestedProgress;
    constructor(log: Log, session: string, number: number, around: Try | undefined, patience: number | undefined);
    begin(ticks: number): Effect.Effect<void, LogError>;
    readonly crowd: Effect.Effect<void>;
    progressed(session: string): void;
    readonly end: Effect.Effect<void>;
    private advance;
    private acceptCompany;
    private note;
}
export const CurrentTry: Context.Reference<Try | undefined>;
export const limitCrashes: <A, E, R>(args_0: {
    readonly id: string;
    readonly log: Log;
    readonly maxCrashes: number;
}, seen: Reading | undefined, start: (seen?: Reading) => Effect.Effect<A, E, R>) => Effect.Effect<A, E | Diverged | LogError, R>;
export {};
}
declare module "released:@toolscope/core/internal/log/quotaRows" {
import * as Effect from "effect/Effect";
export interface Share {
    readonly id: string;
    readonly unit: string;
    readonly limit: number;
    readonly amount: number;
}
export interface QuotaRow {
    readonly id: string;
    readonly unit: string;
    readonly used: number;
    readonly reserved: number;
    readonly age: number;
}
export interface QuotaRows<E> {
    readonly prepare: Effect.Effect<void, E>;
    readonly reserve: (hold: string, shares: ReadonlyArray<Share>) => Effect.Effect<boolean, E>;
    readonly settle: (hold: string, share: Share, cost: number) => Effect.Effect<void, E>;
    readonly read: (ids: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<QuotaRow>, E>;
}
export const QuotasKey: unique symbol;
export const capOf: ({ limit }: Share) => number;
export const fits: (taken: number, share: Share) => boolean;
export const memoryQuotas: () => QuotaRows<never>;
}
declare module "released:@toolscope/core/internal/data/json/json" {
import * as Cause from "effect/Cause";
import type { Json } from "effect/Schema";
export const sanitize: (u: unknown) => Json;
export const shownByToJson: (u: unknown) => Json | undefined;
export const sanitizeWhole: (u: unknown) => Json;
export const sanitizeResult: (u: unknown, onBytes: Walk["onBytes"]) => Json;
export const sanitizeError: (u: unknown, isEncoded?: boolean) => Json;
export const sanitizeForReplay: (u: unknown) => Json;
export const sanitizeWholeError: (u: unknown, isEncoded?: boolean) => Json;
export const withoutClient: (u: unknown) => unknown;
export const withoutClients: (u: unknown, seen?: Map<object, unknown>) => unknown;
export const declaredForms: import("released:@toolscope/core/internal/data/attachment").Attachment<object, (part: any) => object>;
export const asDeclared: (error: unknown, encode: (error: unknown) => unknown) => unknown;
interface Walk {
    readonly isShown?: true;
    hasHidden?: true;
    readonly isError?: true;
    readonly isStoredError?: true;
    readonly keepsData?: true;
    isUndeclared?: boolean | undefined;
    fanouts?: Set<Error>;
    left: number;
    readonly onBytes?: ((bytes: ArrayBuffer | ArrayBufferView) => Json) | undefined;
}
export const error: (e: unknown, encode: (error: unknown) => unknown) => {
    readonly _tag: string;
    readonly message: string;
    readonly details?: Json;
};
export const thrown: (value: Json) => unknown;
export const describeError: (e: unknown) => string;
export const describeCause: (cause: Cause.Cause<unknown>) => string;
export const messageOf: (e: unknown) => string | undefined;
export const text: (u: unknown, key: string) => string | undefined;
export const canonical: (value: unknown) => unknown;
export const comparable: (u: unknown, copies: WeakMap<object, unknown>) => unknown;
export const isSame: (live: Json, stored: Json) => boolean;
export const isPlain: (u: unknown) => boolean;
export const show: (u: unknown) => string;
export const fromPath: (path: ReadonlyArray<PropertyKey>) => string;
export const defined: <T extends object>(fields: T) => {
    [K in keyof T]?: Exclude<T[K], undefined>;
};
export const without: (record: {
    readonly [key: string]: unknown;
}, omitted: string) => {
    [key: string]: unknown;
};
export const isRecord: (u: unknown) => u is {
    readonly [key: string]: unknown;
};
export {};
}
declare module "released:@toolscope/core/internal/duplicates/writes" {
import * as Contract from "released:@toolscope/core/Contract";
import { type CallSpec } from "released:@toolscope/core/internal/plan/node";
import type { Doubt, Repeat } from "released:@toolscope/core/internal/plan/duplicateDecision";
import { type KnownEffect } from "released:@toolscope/core/internal/run/effects";
import { type CallFacts } from "released:@toolscope/core/internal/run/facts";
import type { Run } from "released:@toolscope/core/internal/run/runState";
export interface OwnChange {
    readonly ordinal: number;
    readonly key: string;
    readonly order: number;
    readonly kind?: Doubt["kind"];
}
export interface Undo {
    readonly key: string;
    readonly order: number;
    readonly hasSucceeded: boolean;
}
export interface Write {
    readonly session?: string;
    readonly place: string;
    readonly index: number;
    readonly inside: string;
    readonly tool: string;
    readonly params: string;
    readonly contract: Contract.Data;
    readonly key: string;
    readonly at: number;
    readonly endedAt: number;
    readonly seen?: readonly [
        opened: number,
        ended: number
    ];
    readonly heard?: number;
    readonly deniedAfter?: number;
    readonly stoppedAfter?: number;
    readonly restarts?: number;
    readonly isKnown: boolean;
    readonly end: "open" | "succeeded" | "failed" | "refused";
    readonly changes: ReadonlyArray<OwnChange>;
    readonly undos: ReadonlyArray<Undo>;
    readonly leftBehind: boolean;
    readonly error?: "exitCode" | "refusal" | "plain";
    readonly repeat?: Repeat;
}
export const isWrite: ({ contract, node }: CallSpec) => boolean;
export const isBackgroundStart: (value: unknown) => boolean;
export const isRemembered: (call: CallFacts) => boolean;
export const isTroubled: ({ effects, end, history }: CallFacts) => boolean;
export const landsWithin: (contract: Contract.Contract, byDefault?: number) => number;
export const isInside: (inner: Write, { inside, session }: Pick<Write, "inside" | "session">) => boolean;
export const paramsOf: ({ paramsJson }: Pick<CallSpec, "paramsJson">) => string;
export const undoOf: ({ isUndoing, key, order, state }: KnownEffect) => Undo | undefined;
export const writeOf: (session: string | undefined, run: Run, call: CallFacts) => Write;
export const isHeldBy: (contract: Contract.Contract) => boolean;
}
declare module "released:@toolscope/core/internal/run/harness" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type { Contract, Done } from "released:@toolscope/core/Contract";
import type { CallSpec } from "released:@toolscope/core/internal/plan/node";
import type { Run } from "released:@toolscope/core/internal/run/runState";
export interface SiteCall {
    readonly run: object;
    readonly tool: string;
    readonly contract: Contract;
    readonly params: unknown;
    readonly isStep: boolean;
    readonly isModel: boolean;
    readonly limit: number;
    readonly hasOwner: boolean;
    readonly spec: CallSpec;
}
export type Site = {
    readonly kind: "handler" | "commit";
    readonly key: string;
    readonly call: SiteCall;
} | {
    readonly kind: "undo" | "probe";
    readonly key: string;
    readonly call?: undefined;
};
export interface Harness {
    readonly around: <A, E, R>(site: Site, begin: () => Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>;
    readonly onDeath: (release: () => void) => void;
    readonly spare: (contract: Contract) => void;
    readonly refuse: (why: string) => void;
    readonly takeLog?: () => object | undefined;
    readonly onUnusedName: () => void;
}
export const Harness: Context.Reference<Harness | undefined>;
export const perProcess: <A extends object>(make: () => A) => ((harness: Harness | undefined) => A);
export const siteCallOf: (run: Run, spec: CallSpec, drain: number, party?: {
    readonly user: unknown;
    readonly jobOwner: unknown;
}) => SiteCall;
type Remedy<A, R> = (done: Done) => Effect.Effect<A, unknown, R>;
export const harnessed: <A, R>(kind: "undo" | "probe", remedy: Remedy<A, R>) => Remedy<A, R>;
export {};
}
declare module "released:@toolscope/core/internal/tool/otherSpelling" {
import { valuesOfIdentity } from "released:@toolscope/core/internal/tool/once";
export const findOtherSpelling: (...[tool, call]: Parameters<typeof valuesOfIdentity>) => object | undefined;
}
declare module "released:@toolscope/core/internal/data/effectPrivate" {
import * as Effect from "effect/Effect";
import type * as Fiber from "effect/Fiber";
import type * as AST from "effect/SchemaAST";
export const unsupportedEffect: (parts: string, missing: string) => Error;
type AnyFiber = Fiber.Fiber<unknown, unknown>;
export const argumentsKey = "~effect/Effect/args";
export const checkFiberInternals: (fiber: AnyFiber) => void;
export const getStack: (fiber: AnyFiber) => Array<unknown>;
export const insertInRegion: (fiber: AnyFiber, start: unknown, step: Effect.Effect<unknown>) => void;
export const findRoot: (fiber: AnyFiber) => AnyFiber;
export const countObservers: (fiber: AnyFiber) => number;
export const countOperations: (fiber: AnyFiber) => number;
export const maxInlineSteps = 32;
export const askAtResult: (fiber: AnyFiber, nth: number) => void;
export const newTimeSlice: (fiber: AnyFiber) => void;
export const supervisorKey = "effect/Supervisor";
interface Representation {
    readonly id: string;
    readonly payload: {
        readonly label?: string;
    } | null;
}
export const representationOf: ({ annotations }: AST.AST) => Representation | undefined;
export const isSecret: (ast: AST.AST) => boolean;
export const innermostTransactionKey = "effect/sql/CurrentTransactionService";
export const isTransactionKey: (key: string) => boolean;
export {};
}
declare module "released:@toolscope/core/internal/tool/parking" {
import * as Context from "effect/Context";
import type * as Effect from "effect/Effect";
export interface Bottleneck {
    readonly owner: object;
    readonly size: number;
}
export interface Parking {
    readonly attempt: object;
    readonly owner: string;
    readonly run: object;
    readonly permits: string;
    readonly concurrency: number;
    readonly bottleneck: Bottleneck;
    readonly park: (line: string) => Effect.Effect<void>;
    readonly unpark: (onDelay: () => void) => Effect.Effect<void>;
}
export const holdingNothing: <G extends object>(guard: G) => G;
export const holdsNothing: (guard: object) => boolean;
type ListLines = (params: unknown) => ReadonlyArray<string>;
export const parkingIn: <G extends object>(lines: ListLines, guard: G) => G;
export const listLines: (guard: object, params: unknown) => ReadonlyArray<string>;
export const JobOwner: Context.Reference<string | undefined>;
export {};
}
declare module "released:@toolscope/core/internal/decision/idle" {
import { type State } from "released:@toolscope/core/internal/decision/state";
import type { Commands } from "released:@toolscope/core/internal/decision/types";
export const isIdle: (state: State, root: number) => boolean;
export const isQuiet: (state: State, isResting: (call: number) => boolean) => boolean;
export const isAsking: (state: State) => boolean;
export const isPaused: (state: State, deadline: number) => boolean;
export const pauseDeadlines: (state: State, commands: Commands, changed: ReadonlyArray<number>) => void;
}
declare module "released:@toolscope/core/internal/decision/state" {
import type { Commands, Decision, Phase, Program } from "released:@toolscope/core/internal/decision/types";
export const inactive = 0;
export const active = 1;
export const succeeded = 2;
export const failed = 3;
export const some = 4;
export const none = 5;
export const stopped = 6;
export const skipped = 7;
export const byGrace = 2;
export const phaseQueued = 1;
export const phaseRunning = 2;
export const phaseStopping = 3;
export const phaseBackoff = 4;
export const phaseEnded = 5;
export const phaseWaiting = 7;
export const phaseReturning = 8;
export const phaseLeaving = 9;
export const clean = 0;
export const undoable = 1;
export const stuck = 2;
export const beingUndone = 3;
class Memory {
    readonly memory: Int32Array;
    private readonly nodes;
    private used;
    constructor(nodes: number);
    protected perNode(): Int32Array;
}
export class State extends Memory {
    static readonly decisions: ReadonlyArray<Decision | undefined>;
    static readonly phases: ReadonlyArray<Phase>;
    static readonly causes: readonly [
        "children",
        "deadline",
        "grace",
        "stop"
    ];
    readonly program: Program;
    readonly status: Int32Array<ArrayBufferLike>;
    readonly by: Int32Array<ArrayBufferLike>;
    readonly counted: Int32Array<ArrayBufferLike>;
    readonly decidedAt: Int32Array<ArrayBufferLike>;
    readonly phase: Int32Array<ArrayBufferLike>;
    readonly good: Int32Array<ArrayBufferLike>;
    readonly bad: Int32Array<ArrayBufferLike>;
    readonly other: Int32Array<ArrayBufferLike>;
    readonly graces: Int32Array<ArrayBufferLike>;
    readonly successors: Int32Array<ArrayBufferLike>;
    readonly effect: Int32Array<ArrayBufferLike>;
    readonly liveBelow: Int32Array<ArrayBufferLike>;
    readonly undoableBelow: Int32Array<ArrayBufferLike>;
    readonly undoingBelow: Int32Array<ArrayBufferLike>;
    readonly stuckBelow: Int32Array<ArrayBufferLike>;
    readonly agreesWith: Int32Array<ArrayBufferLike>;
    readonly groupSize: Int32Array<ArrayBufferLike>;
    readonly nextGroup: Int32Array<ArrayBufferLike>;
    readonly ungrouped: Map<number, number[]>;
    readonly queue: Int32Array<ArrayBufferLike>;
    queueHead: number;
    queueSize: number;
    readonly held: Int32Array<ArrayBufferLike>;
    readonly dirty: Int32Array<ArrayBufferLike>;
    readonly isDirty: Int32Array<ArrayBufferLike>;
    dirtySize: number;
    readonly changed: Array<number>;
    live: number;
    instant: number;
    deadline: number;
    undoing: number;
    undoable: number;
    hasStuck: boolean;
    asking: number;
    isAbandoned: boolean;
    readonly scope: Int32Array;
    readonly scopes: ReadonlyArray<number>;
    readonly hasDeadline: boolean;
    readonly essential: Int32Array;
    constructor(program: Program);
}
export const endOf: (state: State, node: number) => number;
export const isDecided: (state: State, node: number) => boolean;
export const isClosed: (state: State) => boolean;
export const enqueue: (state: State, call: number) => void;
export const dequeue: (state: State) => number;
export const leaveQueue: (state: State, call: number) => void;
export const markDirty: (state: State, node: number) => void;
export const takeDirty: (state: State) => number;
export const countLive: (state: State, call: number, by: 1 | -1, asking: boolean) => void;
export const countAsking: (state: State, by: 1 | -1) => void;
export const setEffect: (state: State, call: number, effect: number) => void;
export const countUndoing: (state: State, scope: number, by: 1 | -1) => void;
export const activate: (state: State, commands: Commands, root: number) => void;
export const activateNext: (state: State, commands: Commands, race: number) => void;
export const settle: (state: State, commands: Commands, node: number, status: number, by: number) => void;
export const giveVerdict: (state: State, call: number, status: number, by?: number) => void;
export const endCall: (state: State, commands: Commands, call: number, cause: number) => void;
export const applyDeadline: (state: State, commands: Commands, deadline: number) => void;
export const ownerStopsCall = -2;
export const stopOne: (state: State, commands: Commands, call: number) => void;
export const isStoppedAlone: (state: State, call: number) => boolean;
export const stopAll: (state: State, commands: Commands, isAbandoned: boolean) => void;
export const causeOf: (state: State, node: number, status: number) => number;
export {};
}
declare module "released:@toolscope/core/internal/decision/types" {
export type Policy = "call" | "all" | "advisory" | "quorum" | "firstSuccess" | "settled" | "atomic" | "deadline";
export interface ProgramNode {
    readonly policy: Policy;
    readonly parent: number;
    readonly children: ReadonlyArray<number>;
    readonly size: number;
    readonly need: number;
    readonly agree: boolean;
    readonly undoSurplus: boolean;
    readonly stagger: "none" | "timed" | "infinite";
}
export interface Program {
    readonly nodes: ReadonlyArray<ProgramNode>;
    readonly concurrency: number;
    readonly agrees: (quorum: number, a: number, b: number) => boolean | undefined;
    readonly holds?: Holds | undefined;
}
export interface Holds {
    readonly isHeld: (call: number) => boolean;
    readonly waitsForPeople: (call: number) => boolean;
    readonly changed: () => ReadonlyArray<number>;
}
export type Acted = "no" | "undoable" | "stuck";
export type Event = {
    readonly type: "ended" | "leftBehind";
    readonly node: number;
    readonly result: "success" | "failure" | "retry";
    readonly acted: Acted;
} | {
    readonly type: "gaveUp";
    readonly node: number;
} | {
    readonly type: "undone";
    readonly node: number;
    readonly result: "success" | "failure";
} | {
    readonly type: "asks" | "answered";
    readonly node: number;
} | {
    readonly type: "timeout" | "retryDue" | "grace" | "stagger" | "deadline";
    readonly node: number;
} | {
    readonly type: "stopCall";
    readonly node: number;
} | {
    readonly type: "stop" | "abandoned";
    readonly node: 0;
};
export interface Commands {
    activated(node: number): void;
    queued(call: number): void;
    arm(timer: "grace" | "stagger", node: number): void;
    decided(node: number): void;
    stop(call: number, cause: number): void;
    drop(call: number, cause: number): void;
    undo(scope: number): void;
    start(call: number): void;
    resume(call: number): void;
    pause(deadline: number): void;
    proceed(deadline: number): void;
}
export type Decision = "succeeded" | "failed" | "some" | "none" | "stopped" | "skipped";
export type Phase = "inactive" | "queued" | "running" | "stopping" | "backoff" | "ended" | "skipped" | "waiting" | "returning" | "leaving";
}
declare module "released:@toolscope/core/internal/decision/eventOrder" {
import type { Event } from "released:@toolscope/core/internal/decision/types";
export const isEnd: (event: Event) => boolean;
export const isStop: (event: Event) => boolean;
export const sortEvents: (events: Array<Event>) => void;
}
declare module "released:@toolscope/core/internal/engine/liveRun" {
import type * as Cause from "effect/Cause";
import { Clock } from "effect/Clock";
import * as Context from "effect/Context";
import type * as Effect from "effect/Effect";
import type * as Fiber from "effect/Fiber";
import type { StackFrame } from "effect/References";
import type { Scope } from "effect/Scope";
import type { Acted } from "released:@toolscope/core/internal/decision/decision";
import * as Journal from "released:@toolscope/core/Journal";
import * as Quarantine from "released:@toolscope/core/Quarantine";
import type { Reason as QuestionReason } from "released:@toolscope/core/QuestionError";
import * as Questions from "released:@toolscope/core/Questions";
import type { StopReason } from "released:@toolscope/core/Report";
import type { Approval } from "released:@toolscope/core/Tool";
import { Account } from "released:@toolscope/core/internal/admission/account";
import { Admission, Member, type Pace } from "released:@toolscope/core/internal/admission/admission";
import type { Pool } from "released:@toolscope/core/internal/admission/pool";
import type { SnapshotError } from "released:@toolscope/core/internal/legacy/errors";
import type { LostSafeguard } from "released:@toolscope/core/internal/data/options/unknownOptions";
import type { Response } from "released:@toolscope/core/internal/duplicates/looks";
import type { Limits, RunOptions } from "released:@toolscope/core/internal/plan/limits";
import { type CallSpec, type Compiled, type Identity, type Opening } from "released:@toolscope/core/internal/plan/node";
import type { Permits } from "released:@toolscope/core/internal/plan/permits";
import { type Watcher, type Guarded, type Watch } from "released:@toolscope/core/internal/duplicates/watcher";
import type { KnownEffect } from "released:@toolscope/core/internal/run/effects";
import { type Recorder } from "released:@toolscope/core/internal/report/recorder";
import type { Event, Instant, Note } from "released:@toolscope/core/internal/run/event";
import { type CallFacts } from "released:@toolscope/core/internal/run/facts";
import type { Retries } from "released:@toolscope/core/internal/run/retrySchedule";
import type { Run } from "released:@toolscope/core/internal/run/runState";
import type { Telemetry } from "released:@toolscope/core/internal/telemetry/spans";
import { Principal, type Rule } from "released:@toolscope/core/internal/tool/rules";
import type { Running } from "released:@toolscope/core/internal/tool/running";
import type { Answering } from "released:@toolscope/core/internal/engine/questions/answering";
import { type Attempt, type Waits } from "released:@toolscope/core/internal/engine/attempts/attempt";
import { CallHooks } from "released:@toolscope/core/internal/engine/agents/callHooks";
import { Board } from "released:@toolscope/core/internal/engine/questions/board";
import type { EarlierContracts } from "released:@toolscope/core/internal/engine/job/earlierContracts";
import { type Adoptable, type Ahead, type HeadStartOptions } from "released:@toolscope/core/internal/engine/agents/headStartHooks";
import type { HasRequests } from "released:@toolscope/core/internal/engine/agents/limits/requests";
import { Lineage } from "released:@toolscope/core/internal/engine/fibers/lineage";
import type { JobHost } from "released:@toolscope/core/internal/engine/job/jobHost";
import type { Closed, Owner, RunState } from "released:@toolscope/core/internal/engine/runLifecycle";
import type { BoundUndo, Undoing } from "released:@toolscope/core/internal/engine/undo/undoing";
import { type InContext } from "released:@toolscope/core/internal/engine/fibers/asyncContext";
import { type InTurn, type Turn } from "released:@toolscope/core/internal/engine/agents/turn";
export interface SessionContext {
    readonly id: string;
    readonly journal: Journal.Journal;
    readonly quarantine: Quarantine.Quarantine;
    readonly admission: Admission;
    readonly account: Account | undefined;
    readonly pace: Pace | undefined;
    readonly board: Board;
    readonly caller: Caller | undefined;
}
export interface Placement extends SessionContext {
    readonly sharedSafeguards?: ReadonlyArray<LostSafeguard>;
    readonly epoch: number;
    readonly runId: string;
    readonly place: string;
    readonly session?: NonNullable<Opening["session"]>;
    readonly pause?: number;
    readonly onSettled?: ((run: Run, call: CallFacts) => void) | undefined;
}
export interface Request {
    readonly fiber: Fiber.Fiber<unknown, unknown>;
    readonly engine: Engine;
    readonly placement: Placement | undefined;
    readonly caller: Caller | undefined;
    readonly options: RunOptions & Resuming & Guarded & InTurn & HeadStartOptions<Caller>;
    readonly hasHandle: boolean;
}
export interface Resuming {
    readonly resumption?: Resumption;
}
export interface Resumption {
    readonly elapsed: number;
    readonly refused: ReadonlyArray<QuestionReason>;
    readonly opening: (fresh: Opening, compiled: Compiled) => Opening;
    readonly admit: (live: LiveRun) => Effect.Effect<void, SnapshotError>;
    readonly begin: (live: LiveRun) => void;
}
export interface Caller extends Running {
    readonly live: LiveRun;
    readonly own: Attempt;
    readonly scope: Scope;
    readonly inCommit: string;
    runs: number;
    sessions: number;
    questions: number;
}
export interface Engine extends HasRequests {
    readonly clock: Clock;
    readonly age: () => number;
    readonly running: () => number;
    readonly instant: () => Instant;
    readonly job: JobHost<LiveRun> | undefined;
    readonly nextOrder: () => number;
    readonly firstOrder: number;
    readonly later: (task: () => void) => void;
    readonly after: (millis: number, then: () => void, of?: LiveRun) => void;
    readonly limit: (of: {
        readonly isOver: boolean;
    }, at: number, then: () => void) => void;
    readonly answered: (caller: Caller) => void;
    readonly hasNews: (live: LiveRun) => void;
    readonly hasChanged: (live: LiveRun) => void;
    readonly begin: (live: LiveRun) => void;
    readonly opened: () => void;
    readonly closed: () => void;
}
export class RunContext {
    readonly id: string;
    readonly epoch: number;
    readonly journal: Journal.Journal;
    readonly hasHandle: boolean;
    readonly quarantine: Quarantine.Quarantine;
    readonly account: Account | undefined;
    readonly ownAccount: Account | undefined;
    readonly pace: Pace | undefined;
    readonly pools: ReadonlyArray<Pool>;
    onSettled: Placement["onSettled"];
    readonly guard: Watcher | undefined;
    readonly watch: Watch | undefined;
    readonly headStart: Ahead | undefined;
    readonly headStarts: ReadonlyMap<string, Adoptable<Caller>> | undefined;
    readonly top: string;
    readonly services: Context.Context<never>;
    readonly limits: Limits;
    readonly approval: Approval<never> | undefined;
    readonly approvalExpires: number;
    readonly approveFirst: boolean;
    readonly response: Response | undefined;
    readonly statesTimeout: boolean;
    readonly rules: ReadonlyArray<Rule>;
    readonly principal: Principal | undefined;
    readonly mayBeRuled: boolean;
    readonly questions: Questions.Policy | undefined;
    readonly resumption: Resumption | undefined;
    readonly isLimited: boolean;
    readonly asOwner: InContext;
    readonly lineage: Lineage;
    readonly turn: Turn | undefined;
    readonly hooks: CallHooks | undefined;
    readonly beside: ReadonlyArray<Quarantine.LeftBehind>;
    readonly canAsk: boolean;
    readonly pause: number | undefined;
    private readonly isAlone;
    private knownAdmission;
    private knownBoard;
    private isClosed;
    constructor(request: Request, { id, place }: Identity, { nodes, typical }: Compiled, limits: Limits, pools: ReadonlyArray<Pool>, permits?: Permits, budgetSince?: number);
    fork<A, E>(effect: Effect.Effect<A, E>, services?: Context.Context<never>, options?: Effect.RunOptions): Fiber.Fiber<A, E>;
    get admission(): Admission;
    get board(): Board;
    get hasQuestions(): boolean;
    close(): void;
}
type StillRunning = ReadonlySet<Attempt | Undoing>;
export class LiveRun {
    readonly engine: Engine;
    readonly run: Run;
    readonly context: RunContext;
    readonly recorder: Recorder;
    readonly telemetry: Telemetry | undefined;
    readonly caller: Caller | undefined;
    readonly member: Member | undefined;
    readonly number: number;
    readonly attempts: Array<Attempt | undefined>;
    private readonly inside;
    readonly waits: Map<number, Waits>;
    readonly leftBehind: Set<Attempt | Undoing>;
    readonly leftByChildren: Map<number, readonly StillRunning[]>;
    readonly undos: Map<number, BoundUndo>;
    readonly undoings: Set<Undoing>;
    readonly lateUndos: Array<{
        readonly node: number;
        readonly fiber: Fiber.Fiber<unknown, unknown> | undefined;
    }>;
    readonly bounds: {
        drain: number;
        readonly undo: number;
        undoBy: number;
    };
    readonly asleep: Set<number>;
    readonly orphans: Set<number>;
    onUndo: ((effect: KnownEffect) => void) | undefined;
    allowed: Set<number> | undefined;
    checks: Map<number, Fiber.Fiber<unknown>> | undefined;
    failedAt: Map<string, StackFrame> | undefined;
    readonly retries: Map<number, Retries>;
    state: RunState;
    inCaller: "busy" | "idle" | "paused" | "held";
    pending: Array<Event>;
    deferred: Array<Event>;
    readonly afterTick: Array<() => void>;
    stopAsked: StopReason | undefined;
    owner: Owner | undefined;
    answering: Answering | undefined;
    readers: number;
    earlier: EarlierContracts | undefined;
    wasClosed: boolean;
    detaching: Fiber.Fiber<void> | undefined;
    constructor(engine: Engine, run: Run, context: RunContext, recorder: Recorder, caller: Caller | undefined, telemetry: Telemetry | undefined);
    push(event: Event): void;
    pushEnd(attempt: Attempt | undefined, event: Event): void;
    takePending(): Array<Event>;
    note(note: Note): void;
    requestStop(reason: StopReason): void;
    abandon(reason: StopReason): void;
    private get outlastsJob();
    get stopping(): StopReason | undefined;
    stoppingIn({ signal: { reason } }: Attempt): StopReason | undefined;
    isFenceOpen({ phase, signal }: Attempt): boolean;
    mayPass(attempt: Attempt): boolean;
    isPutOff(attempt: Attempt): boolean;
    get phase(): RunState["_tag"];
    get result(): Closed | undefined;
    get isOver(): boolean;
    callOf({ spec }: Attempt): CallFacts;
    actedOf(index: number): Acted;
    waitsOf(call: number): Waits;
    get hasDrained(): boolean;
    leftInside(call: number): ReadonlyArray<Attempt | Undoing>;
    noteDrained(): void;
    get whenOnlyQuestionsRemain(): Questions.Policy["whenOnlyQuestionsRemain"];
    get isWaitedFor(): boolean;
    get hasReader(): boolean;
    warn({ id: call, tool }: CallSpec, message: string, cause?: Cause.Cause<unknown>): void;
    keepInQuarantine({ id: call, index, tool }: CallSpec, what: Pick<Quarantine.LeftBehind, "attempt" | "mayAct" | "undo" | "endUnseen">, fiber: Fiber.Fiber<unknown, unknown>, unseenAt?: string): void;
    childrenOf(attempt: Attempt): ReadonlySet<LiveRun>;
    isAlone(attempt: Attempt): boolean;
    get children(): ReadonlyArray<LiveRun>;
    addChild(attempt: Attempt, child: LiveRun): void;
    removeChild(attempt: Attempt, child: LiveRun): void;
}
export const placeOfAttempt: (caller: Caller | undefined) => string;
export const callerOf: (fiber: Fiber.Fiber<unknown, unknown>) => Caller | undefined;
export {};
}
declare module "released:@toolscope/core/internal/plan/faults" {
import type { Fault, FaultTag } from "released:@toolscope/core/PlanError";
export class Faults {
    readonly all: Array<Fault>;
    add(pointer: string, _tag: FaultTag, message: string): undefined;
    millis(pointer: string, input: unknown, ifAbsent: number, prefix?: string): number;
    whole(pointer: string, value: number, least: number, name?: string): boolean;
    approval(pointer: string, rule: unknown): void;
    wholeOrInfinite(pointer: string, value: number, least: number, name?: string): void;
    optionNames(where: string, options: object, known: ReadonlyArray<string>): void;
}
export const atOnce: <A>(result: A) => A;
export const mustBe: (what: string, rule: string, got: unknown) => string;
export const duplicateTool: (name: string) => string;
export const toMillis: (input: unknown) => number | undefined;
export const notADuration: (input: unknown) => string;
export const warnOfUnreadTimeout: (where: string, timeout: unknown) => void;
}
declare module "released:@toolscope/core/internal/plan/permits" {
import { type Faults } from "released:@toolscope/core/internal/plan/faults";
export const sessionPermit = "session";
export const toolPermit: (name: string) => string;
export const resourcePermit: (name: string) => string;
export interface PermitLimits {
    readonly concurrency?: number;
    readonly tools?: {
        readonly [tool: string]: number;
    };
    readonly resources?: {
        readonly [resource: string]: number;
    };
    readonly waiting?: number;
}
export interface Names {
    readonly tools: ReadonlySet<string>;
    readonly resources: ReadonlySet<string> | undefined;
    readonly isSession?: boolean;
}
export interface Permits {
    readonly permits: ReadonlyMap<string, number> | undefined;
    readonly waiting: number;
}
export const permitsOf: (limits: PermitLimits | undefined, faults: Faults, names?: Names) => Permits;
}
declare module "released:@toolscope/core/internal/inbox/tend" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import type { InboxEntry } from "released:@toolscope/core/Format";
import type { Log, LogError } from "released:@toolscope/core/Log";
import type * as Tool from "released:@toolscope/core/Tool";
export interface Tending {
    readonly log: Log;
    readonly tools: Effect.Effect<ReadonlyArray<Tool.Any>, unknown>;
    readonly servicesOf?: ((session: string, place: string) => Effect.Effect<Context.Context<never>, unknown, Scope.Scope>) | undefined;
    readonly probeFor: number;
    readonly undoFor: number;
    readonly waitFor: number;
    readonly tell: (entry: InboxEntry) => Effect.Effect<unknown, unknown>;
    readonly family?: Family | undefined;
    readonly isEnding: () => boolean;
    readonly lastNews: Set<string>;
}
export interface Family {
    readonly headOf: (session: string) => string;
    readonly membersOf: (head: string) => Effect.Effect<ReadonlyArray<string>, LogError>;
}
export const tend: (tending: Tending, session: string) => Effect.Effect<boolean, LogError, never>;
}
declare module "released:@toolscope/core/internal/data/formats/rulesVersion" {
export type Rules = 1 | 2;
export const currentRules: Rules;
}
declare module "released:@toolscope/core/internal/plan/duplicateDecision" {
export interface Doubt {
    readonly session?: string;
    readonly place: string;
    readonly tool: string;
    readonly key: string;
    readonly restarts?: number;
    readonly kind: "doubt" | "happened" | "undo" | "unexplained" | "unseen";
    readonly at: number;
}
export interface Lender {
    readonly session: string;
    readonly call: string;
}
export interface Repeat {
    readonly then: "run" | "check" | "ask";
    readonly doubts: ReadonlyArray<Doubt>;
    readonly heard: number;
    readonly isAllowed?: true;
    readonly keys?: Readonly<Record<number, string>>;
    readonly since?: number;
    readonly once?: {
        readonly mailbox: string;
        readonly hasBorrowed?: true;
        readonly isShared?: true;
        readonly lender?: Lender;
    };
    readonly of?: ReadonlyArray<string>;
}
export interface Mention {
    readonly as: "match" | "success" | "other";
    readonly subject: string;
    readonly fate: string;
    readonly entry?: {
        readonly session: string;
        readonly id: string;
    };
}
export const nameOf: ({ key, place, restarts }: Pick<Doubt, "key" | "place"> & {
    readonly restarts?: number | undefined;
}) => string;
}
declare module "released:@toolscope/core/internal/run/event" {
import type { Amounts, Shortage } from "released:@toolscope/core/Budget";
import type * as Contract from "released:@toolscope/core/Contract";
import type { Acted } from "released:@toolscope/core/internal/decision/decision";
import type { StopReason } from "released:@toolscope/core/Format";
import type { Question } from "released:@toolscope/core/Question";
import type { Encoded } from "released:@toolscope/core/internal/data/json/codec";
import type { Edit } from "released:@toolscope/core/internal/plan/node";
import type { Mention, Repeat } from "released:@toolscope/core/internal/plan/duplicateDecision";
import type { AttemptEnd } from "released:@toolscope/core/internal/run/outcomeRules";
export interface Instant {
    readonly time: number;
    readonly age: number;
}
export type Refusal = "stop" | "journal" | "budget" | "overloaded" | "denied" | "blocked";
export type EffectState = "running" | "absent" | "committed" | "unknown" | "compensated" | "compensationFailed";
export interface EffectFact {
    readonly ordinal: number;
    readonly key: string;
    readonly order: number;
    readonly state: EffectState;
    readonly value?: unknown;
    readonly hasValue: boolean;
    readonly error?: string;
    readonly origin?: string;
    readonly isLeftover?: true;
    readonly isUndoneLate?: true;
    readonly keyedBy?: string;
    readonly isOnce?: true;
    readonly hasFixedKey?: true;
    readonly isRefused?: boolean;
    readonly isUnexplained?: boolean;
}
export type Fate = "inDoubt" | "refused" | "unexplained" | "unclear" | "unseen" | "lostRead" | "stopped";
export type Fates = Readonly<Record<number, Fate>>;
export interface Early {
    readonly startedAt: number;
    readonly endedAt?: number;
}
export interface Over {
    readonly type: "ended" | "leftBehind";
    readonly node: number;
    readonly attempt: number;
    readonly end: AttemptEnd;
    readonly result: "success" | "failure" | "retry";
    readonly acted: Acted;
    readonly effect?: EffectFact;
    readonly probed?: ProbeAnswer;
    readonly fates?: Fates;
    readonly heard?: number;
    readonly answers?: ReadonlyArray<number>;
    readonly delay?: number;
    readonly refusal?: Refusal;
    readonly shortage?: Shortage;
    readonly cleanup?: string;
    readonly output?: string;
    readonly charged?: Amounts;
    readonly tally?: Amounts;
    readonly early?: Early;
    readonly endUnseen?: true;
    readonly inside?: ReadonlyArray<EffectFact>;
    readonly isOrphan?: true;
}
export interface CommitFailure {
    readonly error: unknown;
    readonly isDefect: boolean;
}
export type ProbeAnswer = "yes" | "no" | "unknown";
export type Reply = ({
    readonly _tag: "answer";
    readonly by?: string;
    readonly edit?: Edit;
} & Encoded) | {
    readonly _tag: "denied";
    readonly by?: string;
    readonly reason?: string;
    readonly expired: boolean;
};
export interface StopCall {
    readonly type: "stopCall";
    readonly node: number;
    readonly reason: string;
    readonly heard?: number;
    readonly name?: string;
    readonly isOwn?: true;
}
export type Event = Over | {
    readonly type: "backoff";
    readonly node: number;
    readonly delay: number;
} | {
    readonly type: "gaveUp";
    readonly node: number;
    readonly end?: AttemptEnd;
    readonly shortage?: Shortage;
} | {
    readonly type: "undone";
    readonly node: number;
    readonly result: "success" | "failure";
} | {
    readonly type: "asks" | "answered";
    readonly node: number;
} | {
    readonly type: "parks" | "parksWithCost" | "unparks";
    readonly node: number;
    readonly window?: number;
    readonly calls?: ReadonlyArray<number>;
} | {
    readonly type: "yields";
    readonly node: number;
} | {
    readonly type: "timeout";
    readonly node: number;
    readonly isTotal?: true;
    readonly millis?: number;
} | {
    readonly type: "retryDue" | "grace" | "stagger" | "deadline";
    readonly node: number;
} | StopCall | {
    readonly type: "stop";
    readonly node: 0;
    readonly reason: StopReason;
} | {
    readonly type: "abandoned";
    readonly node: 0;
    readonly reason: StopReason;
    readonly byProgram?: true;
} | {
    readonly type: "passed";
    readonly node: number;
} | {
    readonly type: "granted";
    readonly node: number;
    readonly reserved?: Amounts;
};
export type Note = CallNote | RunNote;
export type CallNote = {
    readonly type: "intended";
    readonly node: number;
    readonly attempt: number;
    readonly effect: EffectFact;
} | {
    readonly type: "effect";
    readonly node: number;
    readonly attempt: number;
    readonly order: number;
    readonly state: Exclude<EffectState, "running">;
    readonly value?: unknown;
    readonly error?: string;
    readonly why?: EffectRefusal;
    readonly probed?: ProbeAnswer;
    readonly failure?: CommitFailure;
} | {
    readonly type: "effectRefused";
    readonly node: number;
    readonly attempt: number;
    readonly key: string;
    readonly why: EffectRefusal;
} | {
    readonly type: "compensating";
    readonly node: number;
    readonly order: number;
} | {
    readonly type: "undoingOrphan";
    readonly node: number;
    readonly effect?: EffectFact;
} | {
    readonly type: "question";
    readonly node: number;
    readonly attempt: number;
    readonly ordinal: number;
    readonly question: Question;
    readonly mentions?: ReadonlyArray<Mention>;
} | {
    readonly type: "reply";
    readonly node: number;
    readonly question: string;
    readonly reply: Reply;
} | {
    readonly type: "withdrawn";
    readonly node: number;
    readonly question: string;
    readonly reason: string;
    readonly isStale?: true;
} | {
    readonly type: "childClosed";
    readonly node: number;
    readonly effects: ReadonlyArray<EffectFact>;
    readonly place?: string;
    readonly hasLeftBehind: boolean;
    readonly endUnseen?: true;
} | {
    readonly type: "late";
    readonly node: number;
    readonly attempt: number;
    readonly answer: "success" | "failure" | "noAnswer";
    readonly isUndo?: true;
    readonly isAfterReport?: true;
} | {
    readonly type: "stopObserved";
    readonly node: number;
    readonly attempt: number;
} | {
    readonly type: "cleanupFailed";
    readonly node: number;
    readonly cleanup: string;
} | {
    readonly type: "strayed";
    readonly node: number;
    readonly isUndo?: true;
} | {
    readonly type: "notBegun";
    readonly node: number;
} | {
    readonly type: "proceeds";
    readonly node: number;
};
export interface Discarded {
    readonly type: "discarded";
    readonly scope: string;
    readonly depth: number;
    readonly reason: string;
    readonly undo: number;
}
export type RunNote = {
    readonly type: "drained";
} | {
    readonly type: "received";
} | {
    readonly type: "kept";
} | Discarded | {
    readonly type: "approvalsAdded";
    readonly prompts: ReadonlyArray<readonly [
        node: number,
        prompt: string
    ]>;
} | {
    readonly type: "repeat";
    readonly call: number;
    readonly repeat: Repeat;
} | {
    readonly type: "cleared";
    readonly call: number;
} | {
    readonly type: "contractsChanged";
    readonly contracts: Readonly<Record<string, Contract.Data>>;
    readonly isShared?: true;
};
export type EffectRefusal = "stop" | "journal" | "contract" | "failure" | "probe";
}
declare module "released:@toolscope/core/internal/run/facts" {
import type { Json } from "effect/Schema";
import type { Amounts, Shortage } from "released:@toolscope/core/Budget";
import type { Acted } from "released:@toolscope/core/internal/decision/decision";
import type { Question, StopReason } from "released:@toolscope/core/Format";
import type { CallSpec, Compiled } from "released:@toolscope/core/internal/plan/node";
import { Adopted, type KnownEffect } from "released:@toolscope/core/internal/run/effects";
import type { CallNote, CommitFailure, Discarded, EffectFact, Event, Fates, Instant, Over, Reply } from "released:@toolscope/core/internal/run/event";
import { type AttemptEnd, type Conclusion } from "released:@toolscope/core/internal/run/outcomeRules";
export interface Stop {
    readonly reason: StopReason;
    readonly timeout?: number;
}
export interface Answered {
    readonly prompt: string;
    readonly reply: Reply;
}
class Tables {
    readonly ordinals: Map<number, number>;
    readonly unended: Set<number>;
    readonly questions: Map<string, Question>;
    readonly answered: Map<number, Answered>;
    readonly failures: Map<number, CommitFailure>;
    readonly notBegun: Set<number>;
    readonly sentAt: Map<number, number>;
}
class History {
    own: Array<KnownEffect>;
    inside: Adopted | undefined;
    last: {
        readonly end: AttemptEnd;
        readonly error: unknown;
        readonly stop: Stop | undefined;
    } | undefined;
    fates: Fates | undefined;
    isJudged: boolean;
    heard: number | undefined;
    deniedAfter: number | undefined;
    stoppedAfter: number | undefined;
    restarts: number | undefined;
    endedAt: number | undefined;
    shortage: Shortage | undefined;
    leftBehind: boolean;
    endUnseen: boolean;
    late: ReadonlyArray<number>;
    cleanup: string | undefined;
    output: string | undefined;
    orphans: number;
    repeats: number | undefined;
    orphan: "notBegun" | "undoing" | undefined;
    elapsed: number | undefined;
    tables: Tables;
    get unended(): ReadonlySet<number>;
    get questions(): ReadonlyMap<string, Question>;
    get answered(): ReadonlyMap<number, Answered>;
    get failures(): ReadonlyMap<number, CommitFailure>;
    get notBegun(): ReadonlySet<number>;
    get adopted(): ReadonlyArray<KnownEffect>;
}
export class CallFacts {
    readonly spec: CallSpec;
    attempts: number;
    isRunning: boolean;
    end: AttemptEnd | undefined;
    stop: Stop | undefined;
    startedAt: Instant | undefined;
    settledAt: Instant | undefined;
    reported: ReadonlyArray<KnownEffect> | undefined;
    private concluded;
    private more;
    constructor(spec: CallSpec);
    get history(): Readonly<History>;
    get writable(): History;
    private get tables();
    get effects(): ReadonlyArray<KnownEffect>;
    get effectsForCaller(): ReadonlyArray<KnownEffect>;
    get leftovers(): ReadonlyArray<KnownEffect>;
    get hasBrokenOff(): boolean;
    get openQuestions(): ReadonlyArray<Question>;
    get approval(): Question | undefined;
    get conclusion(): Conclusion | undefined;
    settle(now: Instant): void;
    endAttempt(event: Over): void;
    private judge;
    retry({ end, isOrphan }: Over): void;
    giveUp({ end, shortage }: Extract<Event, {
        readonly type: "gaveUp";
    }>): void;
    note(note: CallNote): void;
    private addCleanup;
    private intend;
    private learn;
    private adopt;
    private positionOf;
    ownEffect(ordinal: number): KnownEffect | undefined;
    reliesOnKeySince(ordinal: number): number | undefined;
    sending(ordinal: number, { time }: Instant): void;
    effectOf(order: number): KnownEffect | undefined;
    changeEffect(order: number, change: (effect: KnownEffect) => KnownEffect): void;
    get tries(): number;
    get lastError(): unknown;
}
export class Calls {
    private readonly plan;
    private readonly unpacked;
    private readonly packed;
    constructor(plan: Compiled);
    get(index: number): CallFacts | undefined;
    values(): ReadonlyArray<CallFacts>;
    queuedAttempt(index: number): number;
    valueAt(index: number): unknown;
    pack({ end, history, settledAt, spec: { index }, startedAt, stop }: CallFacts): void;
    private unpack;
}
export const actedOf: (effects: ReadonlyArray<EffectFact>, canUndo: (effect: EffectFact) => boolean, mayStillAct: boolean) => Acted;
export const withImplicit: (own: ReadonlyArray<KnownEffect>, effect: EffectFact) => Array<KnownEffect>;
export const asSeen: (effect: KnownEffect) => KnownEffect;
export const asUndoneLate: <E extends EffectFact>(effect: E) => E;
export interface Compared {
    readonly agreed?: ReadonlyArray<readonly [
        child: number,
        earlier: number
    ]>;
    readonly agreeErrors?: ReadonlyArray<readonly [
        quorum: number,
        error: Json,
        child: number
    ]>;
}
export class Agreements {
    readonly errors: Map<number, unknown>;
    private fresh;
    private stored;
    judge(quorum: number, earlier: number, child: number, compare: () => boolean): boolean | undefined;
    take(): Compared | undefined;
    replay<A>({ agreed, agreeErrors }: Compared, apply: () => A): A;
}
export interface Due {
    readonly type: "grace" | "stagger" | "deadline" | "retryDue";
    readonly node: number;
    readonly at: number;
    readonly left?: number;
}
export class Commands {
    readonly stops: Array<number>;
    readonly drops: Array<number>;
    readonly withdrawals: Array<CallFacts>;
    readonly settled: Array<CallFacts>;
    readonly undos: Array<number>;
    readonly timers: Array<Due>;
    readonly approvals: Array<number>;
    readonly checks: Array<number>;
    readonly requests: Array<number>;
    readonly starts: Array<number>;
    readonly resumes: Array<number>;
}
export interface Trace {
    readonly queued: (node: number, attempt: number) => void;
    readonly started: (call: CallFacts, reserved: Amounts | undefined) => void;
    readonly over: (event: Over, call: CallFacts, attempt: number) => void;
    readonly abandoned: (reason: StopReason) => void;
    readonly discarded: (note: Discarded) => void;
    readonly decided: (node: number) => void;
    readonly stopRequested: (call: CallFacts, reason?: StopReason) => void;
    readonly effect: (call: CallFacts, effect: EffectFact) => void;
    readonly settled: (call: CallFacts) => void;
    readonly note: (note: CallNote, call: CallFacts) => void;
}
export interface Screen {
    readonly holds: (call: CallFacts) => boolean;
    readonly started: (call: CallFacts) => void;
    readonly paused: (call: CallFacts) => void;
    readonly over: (call: CallFacts) => void;
}
export {};
}
declare module "released:@toolscope/core/internal/run/runState" {
import type * as Contract from "released:@toolscope/core/Contract";
import * as Decision from "released:@toolscope/core/internal/decision/decision";
import type { StopReason } from "released:@toolscope/core/Format";
import { type Steps } from "released:@toolscope/core/internal/legacy/steps";
import type { CallSpec, Compiled, Opening } from "released:@toolscope/core/internal/plan/node";
import type { Discarded, Event, Instant, Note } from "released:@toolscope/core/internal/run/event";
import { Agreements, type CallFacts, Calls, Commands, type Due, type Screen, type Trace } from "released:@toolscope/core/internal/run/facts";
import { Lines } from "released:@toolscope/core/internal/run/lines";
export class Run {
    readonly opening: Opening;
    readonly compiled: Compiled;
    readonly core: Decision.State;
    readonly calls: Calls;
    readonly lines: Lines | undefined;
    private readonly approveFirst;
    private parked;
    private readonly program;
    private readonly addedApprovals;
    private cleared;
    private passing;
    readonly due: Map<number, Due>;
    trace: Trace | undefined;
    screen: Partial<Screen> | undefined;
    checking: Set<number> | undefined;
    steps: Steps | undefined;
    readonly agreements: Agreements;
    stopped: StopReason | undefined;
    isLeftByJob: boolean;
    private decidedAt;
    concludedAt: number;
    now: Instant;
    withLeftovers: ReadonlyArray<CallFacts>;
    readonly leftBehind: Set<CallFacts>;
    isDrained: boolean;
    endUnseen: boolean;
    isReceived: boolean;
    verdict: "kept" | Discarded | undefined;
    isShared: boolean;
    readonly laterContracts: Array<Readonly<Record<string, Contract.Data>>>;
    private readonly reasons;
    private callStops;
    private readonly provisional;
    private readonly changed;
    private over;
    private commands;
    constructor(compiled: Compiled, opening: Opening);
    private holds;
    needsApproval(call: number): boolean;
    needsCheck(call: number): boolean;
    isCleared(call: number): boolean;
    get id(): string;
    open(now: Instant, events?: Array<Event>): Commands;
    apply(events: Array<Event>, now: Instant): Commands;
    private take;
    private concludeCallStops;
    private park;
    note(note: Note, now: Instant): ReadonlyArray<CallFacts>;
    private addApproval;
    private edit;
    get isClosed(): boolean;
    get drainMillis(): number;
    promptOf(call: number): string | undefined;
    get toRecall(): ReadonlyArray<number>;
    timeoutOf({ terms, tool }: CallSpec): number;
    private readonly elapsedOf;
    private readonly agrees;
    private readonly listener;
    private arm;
    private proceed;
    private pass;
    get awaitsApprovals(): boolean;
    private request;
    private begin;
    private reasonFor;
    private record;
    private recordAsks;
    private recordTimeout;
    private recordOver;
    private markOver;
    private tellEffect;
    private conclude;
    private settleOver;
    private review;
    private tellEffects;
    private settle;
}
}
declare module "released:@toolscope/core/internal/data/attachment" {
export interface Attachment<Key extends object, Value> {
    readonly get: (key: Key) => Value | undefined;
    readonly attach: (key: Key, value: Value) => void;
}
export const attachment: <Key extends object, Value>() => Attachment<Key, Value>;
}
declare module "released:@toolscope/core/internal/data/options/unknownOptions" {
export interface LostSafeguard {
    readonly key: string;
    readonly message: string;
    readonly mayBeOwn: boolean;
}
export const listLostSafeguards: (where: string, options: object | undefined, known: ReadonlyArray<string>, prefix?: string) => ReadonlyArray<LostSafeguard>;
export const findLostSafeguard: (...given: Parameters<typeof listLostSafeguards>) => LostSafeguard | undefined;
export const checkOptionNames: (...given: Parameters<typeof findLostSafeguard>) => void;
}
declare module "released:@toolscope/core/internal/tool/undoOptions" {
import type { Contract, Done } from "released:@toolscope/core/Contract";
interface Options {
    readonly contract: Contract;
    readonly compensate?: (done: Done<unknown, never>) => unknown;
    readonly probe?: (done: Done<unknown, never>) => unknown;
}
export const withUndo: (name: string, options: Options) => Contract;
export {};
}
declare module "released:@toolscope/core/internal/engine/job/jobHost" {
import type * as Context from "effect/Context";
import type * as Effect from "effect/Effect";
import type * as Fiber from "effect/Fiber";
import type { Json } from "effect/Schema";
import type { Scope } from "effect/Scope";
import type { CallError } from "released:@toolscope/core/CallError";
import type { InboxClosing } from "released:@toolscope/core/Format";
import type { Log, LogError } from "released:@toolscope/core/Log";
import type * as Tool from "released:@toolscope/core/Tool";
import type { encodePart, Input, isSamePlan, Opened, Part, PastPart, PastTurn, Status } from "released:@toolscope/core/internal/log/encode";
import type { warnOfEnd, warnOfValue } from "released:@toolscope/core/internal/log/lostTypes";
import type { Mailbox } from "released:@toolscope/core/internal/log/mailbox";
import type { Heir, Records } from "released:@toolscope/core/internal/log/inbox/records";
import type { CallSpec, Identity } from "released:@toolscope/core/internal/plan/node";
import type { Doubt } from "released:@toolscope/core/internal/plan/duplicateDecision";
import type { Source } from "released:@toolscope/core/internal/duplicates/matches";
import type { Claim, ClaimedCall, Contender, Standing } from "released:@toolscope/core/internal/duplicates/once";
import type { Subject } from "released:@toolscope/core/internal/duplicates/sameness";
import type { Write } from "released:@toolscope/core/internal/duplicates/writes";
import type { Instant } from "released:@toolscope/core/internal/run/event";
import type { CallFacts } from "released:@toolscope/core/internal/run/facts";
import type { Change } from "released:@toolscope/core/internal/run/looseEnds";
import type { AttemptEnd } from "released:@toolscope/core/internal/run/outcomeRules";
import type { Run } from "released:@toolscope/core/internal/run/runState";
import type { Attempt } from "released:@toolscope/core/internal/engine/attempts/attempt";
import type { ReplayOrder } from "released:@toolscope/core/internal/engine/job/replayOrder";
import type { PendingUpdates } from "released:@toolscope/core/internal/engine/inbox/pendingUpdates";
export interface Past {
    turnsOf(ownerPlace: string): ReadonlyArray<PastTurn>;
    readonly of: (place: string) => ReadonlyArray<PastPart> | undefined;
    readonly finalAfter: (place: string) => string | undefined;
    readonly openingOf: (place: string) => Opened | undefined;
    readonly inputs: ReadonlyMap<string, Json>;
    readonly placesInside: (run: Identity, call: CallSpec) => ReadonlyArray<string>;
    readonly tools: ReadonlyMap<string, Tool.Any>;
    readonly inside: (run: Identity, call: CallSpec, options?: {
        readonly withSchemas: boolean;
    }) => ReadonlyArray<Run>;
    readonly toolOf: (inner: Run, name: string) => Tool.Any | undefined;
    readonly cutOffInside: (run: Identity, call: CallSpec) => CutOff;
    readonly placesOf: (top: string) => ReadonlyArray<string>;
}
export interface CutOff {
    readonly hasUndo: boolean;
    readonly keys: ReadonlySet<string>;
}
export interface Acted<Live> {
    readonly live: Live;
    readonly spec: CallSpec;
    readonly key: string;
    readonly undo: () => Effect.Effect<unknown, unknown, Scope>;
}
export interface Late {
    readonly orders: ReadonlyArray<number>;
    isDue: boolean;
    readonly fiber: Fiber.Fiber<void>;
}
export interface MarksHost {
    readonly user: string | undefined;
    readonly conversation: string | undefined;
    readonly jobOwner: string | undefined;
    readonly started: (run: Run, call: CallFacts, identity: string | undefined) => void;
    readonly over: (run: Run, call: CallFacts) => void;
    readonly keep: (run: Run, call: CallFacts, identity: string | undefined) => void;
    readonly suspended: (run: Run, call: CallFacts) => void;
    readonly undoing: (key: string) => void;
    readonly claiming: () => void;
    readonly memo: (hash: string) => void;
    readonly isShared: (subject: Subject) => boolean;
    readonly elsewhere: (subject: Subject, now: number, which: "alike" | "all") => Effect.Effect<ReadonlyArray<Source>, LogError>;
}
export interface Look {
    readonly next: number;
    readonly standings: ReadonlyArray<Standing>;
}
export interface Claims {
    readonly take: (number: number, claim: Claim) => Effect.Effect<boolean, LogError>;
    readonly look: (own: Contender["claim"]) => Effect.Effect<Look, LogError>;
    readonly recentLook: () => Look | undefined;
    readonly holderOf: (own: ClaimedCall) => Effect.Effect<"own" | "others" | "nobody", LogError>;
}
export interface LateWorkHost {
    readonly marks: MarksHost;
    readonly claimsOf: (mailbox: string) => Claims;
    readonly loans: {
        confirm(log: Log, places: ReadonlyArray<string>, heir: Heir): Effect.Effect<boolean, LogError> | undefined;
    };
    readonly warnIfUnheard: (doubts: ReadonlyArray<Doubt>, services: Context.Context<never>) => void;
    readonly hasOtherServices: (services: Context.Context<never>) => boolean;
    readonly beforeWrite: (spec: CallSpec) => Effect.Effect<void> | undefined;
    readonly hold: (place: string, call: number, fiber: Fiber.Fiber<unknown, unknown>) => void;
    readonly close: (change: Change, as: InboxClosing["as"], through: NonNullable<InboxClosing["through"]>) => void;
    readonly records: Effect.Effect<Records, LogError>;
}
export interface Durability<Live> {
    readonly encodePart: typeof encodePart;
    readonly isSamePlan: typeof isSamePlan;
    readonly warnOfEnd: typeof warnOfEnd;
    readonly warnOfValue: typeof warnOfValue;
    readonly recover: (live: Live, past: ReadonlyArray<PastPart>) => void;
    readonly claimOnce: (live: Live, attempt: Attempt, mayStart: Effect.Effect<void, CallError>) => Effect.Effect<void, CallError>;
    readonly linkFailedTry: (live: Live, call: CallFacts, write: Write) => Effect.Effect<void> | undefined;
}
export interface JobHost<Live extends {
    readonly caller: unknown;
}> {
    readonly durability: Durability<Live>;
    readonly begun: (live: Live) => void;
    readonly lateWork: LateWorkHost;
    readonly isReplayable: boolean;
    readonly outage: {
        opened(live: Live): void;
        closed(live: Live): void;
        end(): void;
        isLeftOpen(live: Live, call: number, end: AttemptEnd | "timeout"): boolean;
    };
    readonly stops: {
        opened(live: Live): void;
        closed(live: Live): void;
    };
    readonly overtaken: {
        readonly add: (acted: Acted<Live>) => void;
        readonly ended: Effect.Effect<unknown>;
        readonly keep: (late: Omit<Late, "fiber">, fiber: Late["fiber"], owner: {
            readonly isHalted: boolean;
        }) => void;
        readonly earlier: (effects: ReadonlyArray<{
            readonly order: number;
        }>) => ReadonlyArray<Late>;
    };
    readonly append: (parts: ReadonlyArray<Part>, now: Instant) => void;
    readonly flush: Effect.Effect<void, LogError>;
    storesWithNext: boolean;
    readonly refreshAge: (millis: number) => void;
    readonly isAway: (since: number) => boolean;
    readonly mailbox: Mailbox;
    readonly lookForReplies: (then: () => void) => void;
    readonly isHalted: boolean;
    readonly hasEnded: boolean;
    readonly status: Status;
    readonly whileBusy: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>;
    readonly pendingUpdates: PendingUpdates;
    readonly isEnding: boolean;
    readonly isHandingOver: boolean;
    readonly isRehearsal: boolean;
    admits(place: string): boolean;
    readonly isWindingDown: boolean;
    readonly postpone: (end: () => void) => void;
    readonly changed: () => void;
    readonly isInterrupted: boolean;
    readonly isResumable: boolean;
    leave(why: string): void;
    readonly isStopping: boolean;
    readonly interruptIfStopped: (fiber: Fiber.Fiber<unknown, unknown>) => void;
    readonly past: Past;
    readonly home: {
        readonly log: Log;
        readonly id: string;
    };
    readonly writes: () => ReadonlyArray<Write>;
    readonly salt: string;
    readonly turnsOf: (caller: Live["caller"]) => ReplayOrder;
    readonly readAge: (mayDecide: boolean) => number | undefined;
    readonly waited: (place: string, job: string, since: number) => void;
    readonly keep: (caller: Live["caller"], input: Input) => Effect.Effect<void>;
    readonly isBusy: (isStuck?: (live: Live, call: number) => boolean) => boolean;
    readonly isQuiet: boolean;
    readonly diverged: (run: string, why: string, place?: string) => void;
    readonly outdated: {
        readonly offer: (place: string) => boolean;
    };
    readonly opened: (live: Live) => void;
    readonly closed: (live: Live) => void;
    readonly idle: () => void;
}
}
declare module "released:@toolscope/core/internal/run/looseEnds" {
import type { Doubt } from "released:@toolscope/core/internal/plan/duplicateDecision";
import type { KnownEffect } from "released:@toolscope/core/internal/run/effects";
import { type CallFacts } from "released:@toolscope/core/internal/run/facts";
export type LooseKind = "doubt" | "undo" | "error";
export const kindOf: ({ history }: Pick<CallFacts, "history">, { isUndoing, ordinal, state }: KnownEffect, mustGo?: boolean) => LooseKind | undefined;
export interface Change {
    readonly place: string;
    readonly tool: string;
    readonly key: string;
    readonly restarts?: number | undefined;
}
export const digest: (...texts: ReadonlyArray<string | number>) => string;
export const entryId: (session: string, { key, place, restarts, tool }: Change, kind: LooseKind) => string;
export const entryOf: (doubt: Doubt) => string;
export const callId: (session: string, place: string, node: number) => string;
export const looseEndsOf: (call: Pick<CallFacts, "history">) => ReadonlyArray<{
    readonly key: string;
    readonly kind: LooseKind;
}>;
}
declare module "released:@toolscope/core/internal/job/replay/bookmarks" {
import * as Effect from "effect/Effect";
import type { Json } from "effect/Schema";
import type { Amounts } from "released:@toolscope/core/Budget";
import type { Gap, Log, LogError, Opened } from "released:@toolscope/core/Log";
import type { Question } from "released:@toolscope/core/Question";
import { type Tick } from "released:@toolscope/core/internal/log/encode";
import type { Write } from "released:@toolscope/core/internal/duplicates/writes";
import { type Asked } from "released:@toolscope/core/internal/job/read/storedQuestions";
interface Totals {
    readonly order: number;
    readonly lastMessage: number;
    readonly hasUndosLeft: boolean;
    readonly questions: ReadonlyArray<Asked & {
        readonly top: string;
    }>;
    readonly writes: ReadonlyArray<Write>;
    readonly excerpt: ReadonlyArray<Tick>;
    readonly charged: Amounts;
    readonly size: number;
}
export interface Mark extends Totals {
    readonly own: string;
    readonly key: symbol;
    readonly value: unknown;
    readonly part: string;
    readonly gap: Gap;
    readonly proof: string;
}
export const hasBookmark: (log: Log, id: string) => boolean;
export const forgetBookmark: (log: Log, id: string) => void;
export class Reading {
    readonly ticks: ReadonlyArray<Tick>;
    readonly mark: Mark | undefined;
    private readonly log;
    private readonly id;
    private known;
    constructor(log: Log, id: string, ticks: ReadonlyArray<Json>, mark?: Mark);
    private get skipped();
    private get tail();
    get length(): number;
    get order(): number;
    get lastMessage(): number;
    get questions(): Totals["questions"];
    get excerpt(): Totals["excerpt"];
    get writes(): Totals["writes"];
    set(made: Pick<Mark, "key" | "own" | "part" | "value">): void;
    forget(): void;
}
export const openAtBookmark: (log: Log, id: string) => Effect.Effect<readonly [
    Opened,
    Reading
], LogError>;
export const readAtBookmark: (log: Log, id: string) => Effect.Effect<Reading, LogError>;
export const readQuestions: (log: Log, id: string) => Effect.Effect<ReadonlyArray<Question>, LogError>;
export {};
}
declare module "released:@toolscope/core/internal/job/duplicates/loans" {
import * as Effect from "effect/Effect";
import type { Log, LogError } from "released:@toolscope/core/Log";
import type { Part } from "released:@toolscope/core/internal/log/encode";
import { type Heir } from "released:@toolscope/core/internal/log/inbox/records";
import type { Lender } from "released:@toolscope/core/internal/plan/duplicateDecision";
export interface Loan extends Lender {
    readonly mailbox: string;
    readonly place: string;
}
export class Loans {
    readonly all: Array<Loan>;
    constructor(ticks: ReadonlyArray<{
        readonly parts: ReadonlyArray<Part>;
    }>);
    add(parts: ReadonlyArray<Part>): void;
    confirm(log: Log, places: ReadonlyArray<string>, heir: Heir): Effect.Effect<boolean, LogError> | undefined;
}
}
declare module "released:@toolscope/core/internal/job/duplicates/marks" {
import * as Effect from "effect/Effect";
import type { Log, LogError } from "released:@toolscope/core/Log";
import type { MarksHost } from "released:@toolscope/core/internal/engine/job/jobHost";
import type { Tick } from "released:@toolscope/core/internal/log/encode";
import { type Mark } from "released:@toolscope/core/internal/log/duplicates/writeIndex";
import { type Source } from "released:@toolscope/core/internal/duplicates/matches";
import type { Subject } from "released:@toolscope/core/internal/duplicates/sameness";
import type { CallFacts } from "released:@toolscope/core/internal/run/facts";
import type { Run } from "released:@toolscope/core/internal/run/runState";
export interface Target {
    readonly tool: string;
    readonly resource: string | undefined;
    readonly identity: string | undefined;
    readonly params: string | undefined;
}
export const hashesOf: ({ identity, params, resource, tool }: Target) => ReadonlyArray<string>;
export interface Party {
    readonly user: string | undefined;
    readonly jobOwner: string | undefined;
    readonly conversation: string | undefined;
    readonly isTurn: boolean;
}
export class Marks implements MarksHost {
    readonly user: string | undefined;
    readonly conversation: string | undefined;
    readonly isTurn: boolean;
    readonly jobOwner: string | undefined;
    private readonly log;
    private readonly session;
    private readonly index;
    private readonly lookUps;
    private pending;
    private readonly running;
    private stopShowing;
    constructor(log: Log, session: string, { conversation, isTurn, jobOwner, user }: Party);
    private shared;
    started({ opening }: Run, { spec }: CallFacts, identity: string | undefined): void;
    over(run: Run, facts: CallFacts): void;
    keep({ opening }: Run, { end, spec }: CallFacts, identity: string | undefined): void;
    private sent;
    private kept;
    suspended(run: Run, { openQuestions, spec: { index } }: CallFacts): void;
    private left;
    undoing(key: string): void;
    memo(hash: string): void;
    claiming(): void;
    take(more: ReadonlyArray<Mark>): Pick<Tick, "marks"> | undefined;
    isShared({ identity }: Subject): boolean;
    elsewhere(subject: Subject, now: number, which: "alike" | "all"): Effect.Effect<ReadonlyArray<Source>, LogError>;
}
}
declare module "released:@toolscope/core/internal/admission/pool" {
import type { CallSpec, Compiled } from "released:@toolscope/core/internal/plan/node";
export class Pool {
    readonly name: string;
    readonly size: number;
    taken: number;
    constructor(name: string, size: number);
}
export const isPooled: ({ node, tool }: CallSpec) => boolean;
export const poolsOf: (inherited: ReadonlyArray<Pool>, place: string, { typical }: Compiled, concurrency: number) => ReadonlyArray<Pool>;
}
declare module "released:@toolscope/core/internal/data/wording/storedWords" {
import * as Context from "effect/Context";
export type Words = <A>(now: A, in05: A) => A;
export const todaysWords: Words;
export const Words: Context.Reference<Words>;
export const inWords: <C extends object>(call: C, words: Words) => C;
export const wordsOf: (call: object) => Words;
}
declare module "released:@toolscope/core/internal/duplicates/memory" {
import type { InboxClosing, LeftBehind } from "released:@toolscope/core/Format";
import { type Doubt } from "released:@toolscope/core/internal/plan/duplicateDecision";
import { Looks } from "released:@toolscope/core/internal/duplicates/looks";
import { type Undo, type Write } from "released:@toolscope/core/internal/duplicates/writes";
export const idOf: ({ index, place, session }: Pick<Write, "index" | "place" | "session">) => string;
export class Memory {
    heard: number;
    written: number;
    answeredUpTo: number;
    readonly closings: Map<string, InboxClosing>;
    readonly looks: Looks;
    private readonly writes;
    private readonly equal;
    private readonly denied;
    private readonly stopped;
    private readonly ownerOf;
    private readonly suspects;
    private readonly undos;
    private readonly answered;
    private readonly drops;
    private readonly replaced;
    private readonly refused;
    readonly abandoned: Set<LeftBehind>;
    constructor(writes?: Iterable<Write>, abandoned?: Set<LeftBehind>);
    note(write: Write): void;
    adopt(turns: ReadonlyArray<Memory>): void;
    private noteDenial;
    isDenied(tool: string, params: string): boolean;
    isStopped(tool: string, readParams: () => string): boolean;
    noteUndo(undo: Undo): void;
    drop(by: number, isDropped: (write: Write) => boolean): void;
    close(key: string, as: "happened" | "notHappened", at: number): boolean;
    get(id: string): Write | undefined;
    get all(): ReadonlyArray<Write>;
    hasSettled(doubt: Doubt): boolean;
    hasAnswerFor(key: string): boolean;
    isAllowed(doubts: ReadonlyArray<Doubt>): boolean;
    useUp(doubts: ReadonlyArray<Doubt>): void;
    equalTo(tool: string, params: string): ReadonlyArray<Write>;
    troubled(tool: string): ReadonlyArray<Write>;
    get inDoubt(): ReadonlyArray<Write>;
    doubtsOf(write: Write): ReadonlyArray<Doubt>;
    hasUndo({ changes }: Write): boolean;
    remains({ changes }: Write): boolean;
    private undoOf;
    private isDropped;
    private kindOf;
    private forgetOldest;
    private unlist;
}
}
declare module "released:@toolscope/core/internal/duplicates/matches" {
import { type Doubt } from "released:@toolscope/core/internal/plan/duplicateDecision";
import { type Memory } from "released:@toolscope/core/internal/duplicates/memory";
import { type Likeness, type Subject } from "released:@toolscope/core/internal/duplicates/sameness";
import { type Write } from "released:@toolscope/core/internal/duplicates/writes";
export const day = 86400000;
export interface Source {
    readonly memory: Memory;
    readonly owner: string | undefined;
    readonly only?: (write: Write) => boolean;
}
export interface Situation extends Subject {
    readonly sources: readonly [
        Source,
        ...Array<Source>
    ];
    readonly now: number;
    readonly isAlive: (write: Write) => boolean;
    readonly key: string;
    readonly storedTurn: string | undefined;
    readonly namesRequest: boolean;
    readonly chain: ReadonlyArray<string>;
    readonly repeated: ReadonlyArray<string>;
}
export interface Match {
    readonly doubt: Doubt;
    readonly write: Write;
    readonly source: Source;
    readonly likeness: Likeness;
    readonly outer?: Write;
    readonly isRuledOut?: true;
}
export const isRepeated: ({ repeated }: Situation, { place }: Write) => boolean;
export const standing: (memory: Memory, write: Write, now: number) => ReadonlyArray<Pick<Match, "doubt" | "isRuledOut">>;
export const matchesOf: (situation: Situation) => ReadonlyArray<Match>;
}
declare module "released:@toolscope/core/internal/duplicates/nextStep" {
import type { Acting } from "released:@toolscope/core/Contract";
export interface Ways {
    readonly reads: ReadonlyArray<string>;
    readonly canAsk: boolean;
    readonly messageAllows: boolean;
    readonly asksFirst?: boolean;
}
export const adviseAfterFailure: (contract: Acting, keepsKey: boolean, ways: Omit<Ways, "messageAllows">) => string;
export const adviseAfterRefusal: (ways: Omit<Ways, "canAsk">, hasHappened: boolean) => string;
}
declare module "released:@toolscope/core/internal/duplicates/sameness" {
import * as Result from "effect/Result";
import type * as Tool from "released:@toolscope/core/Tool";
import type { CallSpec } from "released:@toolscope/core/internal/plan/node";
import { type Write } from "released:@toolscope/core/internal/duplicates/writes";
export type Likeness = "equal" | "same" | "near";
export interface Subject {
    readonly spec: CallSpec;
    readonly owner: string | undefined;
    readonly params: string;
    readonly identity: string | undefined;
}
export const subjectOf: (spec: CallSpec, owner: string | undefined) => Result.Result<Subject, unknown>;
interface Decoded {
    readonly schema: WeakRef<Tool.Any["parameters"]>;
    readonly contract: WeakRef<Tool.Any["contract"]>;
    readonly params: Result.Result<unknown, unknown>;
    readonly identity: string | undefined;
}
export const otherJobOwner = "\0other job";
export const decodedBy: (tool: Tool.Any, write: Write, owner: string | undefined) => Decoded;
export const likenessOf: (subject: Subject, write: Write, owner: string | undefined) => Likeness | undefined;
export const isSameCall: (call: Pick<CallSpec, "params" | "paramsJson" | "tool">, earlier: CallSpec["paramsJson"], owner: string | undefined) => boolean;
export {};
}
declare module "released:@toolscope/core/internal/run/effects" {
import type { EffectFact, EffectState, Fate } from "released:@toolscope/core/internal/run/event";
export interface KnownEffect extends EffectFact {
    readonly before: EffectState;
    readonly isTold: boolean;
    readonly orderBefore?: number;
    readonly isUndoing?: boolean;
    readonly isProbed?: boolean;
    readonly isUnseen?: boolean;
    readonly cutOffIn?: number;
}
export const isUnexplained: (fate: Fate | undefined) => boolean;
export const hasActed: ({ state }: EffectFact) => boolean;
export class Adopted {
    private readonly byKey;
    private readonly byOrder;
    private readonly doubts;
    private readonly undone;
    get list(): ReadonlyArray<KnownEffect>;
    get hasDoubts(): boolean;
    get(order: number): KnownEffect | undefined;
    withKey(key: string): KnownEffect | undefined;
    set(effect: KnownEffect): void;
    add(effects: ReadonlyArray<EffectFact>, place: string | undefined): void;
    private dropDoubts;
    private unindex;
}
}
declare module "released:@toolscope/core/internal/inbox/changes" {
import * as Effect from "effect/Effect";
import type { Log, LogError } from "released:@toolscope/core/Log";
import { type Opened, type Part, type Tick } from "released:@toolscope/core/internal/log/encode";
import { type KnownEffect } from "released:@toolscope/core/internal/run/effects";
import type { Event, Instant, Note } from "released:@toolscope/core/internal/run/event";
import { type CallFacts } from "released:@toolscope/core/internal/run/facts";
import { type LooseKind } from "released:@toolscope/core/internal/run/looseEnds";
import type { Run } from "released:@toolscope/core/internal/run/runState";
export type Stored = Part & Instant & {
    readonly seq: number;
};
export interface StoredRun {
    readonly run: Run;
    readonly opened: Opened;
    readonly parts: ReadonlyArray<Stored>;
    readonly caller: (StoredCall & {
        readonly tries: number;
    }) | undefined;
    readonly nodeOf: (call: string) => number;
}
export interface StoredCall {
    readonly of: StoredRun;
    readonly call: CallFacts;
}
export interface LooseEnd extends StoredCall {
    readonly kind: LooseKind;
    readonly effect: KnownEffect;
    readonly since: Pick<Stored, "seq" | "time">;
    readonly at: number;
    readonly stranded?: string;
    readonly stayedFor?: StoredRun;
}
export class History {
    readonly parts: Map<string, Stored[]>;
    readonly user: string | undefined;
    readonly salt: string | undefined;
    private readonly runs;
    constructor(ticks: ReadonlyArray<Tick>);
    at(place: string): StoredRun;
}
export const readHistory: (log: Log, session: string) => Effect.Effect<History, LogError>;
export const chainOf: (inner: StoredCall) => ReadonlyArray<StoredCall>;
export const isOver: ({ call, of: { caller } }: StoredCall) => boolean;
export const effectsOf: (inner: StoredCall) => ReadonlyArray<KnownEffect>;
export const mustGo: (inner: StoredCall) => boolean;
type NodeEvent = Extract<Event | Note, {
    readonly node: number;
}>;
export const eventsOfCall: ({ call, of }: StoredCall) => ReadonlyArray<readonly [
    NodeEvent,
    Stored
]>;
export const looseEndsIn: (history: History) => ReadonlyArray<LooseEnd>;
export {};
}
declare module "released:@toolscope/core/internal/inbox/stakes" {
import type { InboxEntry } from "released:@toolscope/core/Format";
import type { KnownEffect } from "released:@toolscope/core/internal/run/effects";
import { type History, type LooseEnd, type StoredCall } from "released:@toolscope/core/internal/inbox/changes";
export interface Stake extends StoredCall {
    readonly effect: KnownEffect;
}
export interface Listed {
    readonly entry: InboxEntry;
    readonly looseEnd?: LooseEnd;
}
export const findStakes: (history: History, listed: ReadonlyArray<Listed>, adopted: ReadonlySet<string>) => ReadonlyArray<Stake>;
}
declare module "released:@toolscope/core/internal/duplicates/mentions" {
import type { InboxClosing, Question } from "released:@toolscope/core/Format";
import type { Mention } from "released:@toolscope/core/internal/plan/duplicateDecision";
export const settledFate = "has happened";
export const warningOf: (mentions: ReadonlyArray<Mention>) => string;
export const appendixOf: (mentions: ReadonlyArray<Mention>) => string;
export type Words = Pick<Question, "prompt" | "warning">;
export const revise: ({ prompt, warning }: Words, mentions: ReadonlyArray<Mention>, closingOf: (entry: NonNullable<Mention["entry"]>) => InboxClosing | undefined) => Words | undefined;
}
declare module "released:@toolscope/core/internal/duplicates/once" {
import type * as Contract from "released:@toolscope/core/Contract";
import type { Doubt } from "released:@toolscope/core/internal/plan/duplicateDecision";
import type { AttemptEnd } from "released:@toolscope/core/internal/run/outcomeRules";
import { type Memory } from "released:@toolscope/core/internal/duplicates/memory";
import type { Write } from "released:@toolscope/core/internal/duplicates/writes";
export interface UndoScope {
    readonly name: string;
    readonly place: string;
    readonly index?: number;
}
export interface Claim {
    readonly session: string;
    readonly salt: string;
    readonly place: string;
    readonly index: number;
    readonly owner: string;
    readonly hidden?: string;
    readonly scopes: ReadonlyArray<UndoScope>;
    readonly since: number;
}
export type ClaimState = "running" | "happened" | "doubt" | "undone" | "nothing";
export interface Found {
    readonly write: Write;
    readonly memory: Memory;
    readonly doubts: ReadonlyArray<Doubt>;
    readonly result: Extract<AttemptEnd, {
        readonly _tag: "success";
    }> | undefined;
    readonly openScopes: ReadonlyArray<string>;
    readonly mayBeRemoved?: boolean;
    readonly mayBeLate?: boolean;
    readonly mayBecomeLate?: boolean;
}
export interface Standing {
    readonly claim: Claim;
    readonly state: ClaimState;
    readonly found?: Found;
}
export type Known = Required<Standing>;
export interface Contender {
    readonly claim: Omit<Claim, "since">;
    readonly params: string;
    readonly contract: Contract.Data;
    readonly isEdited: boolean;
    readonly harmlessScopes: ReadonlySet<string>;
    readonly mayProbe: boolean;
    readonly probeSeesAll?: boolean;
    readonly keyLasts?: number;
    readonly now: number;
}
export type Obstacle = "open" | "doubt" | "happened" | "otherParams";
export type Ruling = {
    readonly _tag: "wait";
    readonly for: Standing;
} | {
    readonly _tag: "collide";
} | {
    readonly _tag: "share";
    readonly first: Known;
} | {
    readonly _tag: "refuse";
    readonly because: Obstacle;
    readonly holder: Standing;
} | {
    readonly _tag: "probe";
    readonly holders: ReadonlyArray<Known>;
} | {
    readonly _tag: "run";
    readonly lender?: Write;
    readonly answers: ReadonlyArray<Doubt>;
    readonly since?: number;
};
export type ClaimedCall = Pick<Claim, "index" | "place" | "salt" | "session">;
export const isSameCall: (a: ClaimedCall, b: ClaimedCall) => boolean;
export const decideOnce: (contender: Contender, standings: ReadonlyArray<Standing>) => Ruling;
}
declare module "released:@toolscope/core/internal/job/crashes/room" {
import * as Effect from "effect/Effect";
import type { Log } from "released:@toolscope/core/Log";
export interface Seat {
    readonly around: Seat | undefined;
    readonly patience: number | undefined;
    readonly crowd: Effect.Effect<void>;
}
export class Room {
    private readonly seated;
    private readonly queue;
    private readonly nested;
    private readonly loners;
    enter(seat: Seat): Effect.Effect<void>;
    leave(seat: Seat): void;
    changed(): void;
    private awaitTurn;
    private listDisturbed;
    private admit;
}
export const roomOf: (log: Log) => Room;
}
declare module "released:@toolscope/core/internal/tool/once" {
import * as Result from "effect/Result";
import type { Acting, Contract } from "released:@toolscope/core/Contract";
import { identityOf } from "released:@toolscope/core/internal/tool/identity";
export const isOnce: (contract: Contract) => boolean;
export const onceAsData = "{ \"effect\": \"destructive\", \"identity\": [\"order\"], \"once\": true }";
export const wrongPreset: (given: unknown) => string | undefined;
export const wrongOnce: (contract: Partial<Acting>) => string | undefined;
export const textOfValues: (values: object, names?: string[]) => Result.Result<string, string>;
export type Unclaimable = {
    readonly _tag: "empty" | "hidden";
    readonly name: string;
} | {
    readonly _tag: "needsOwner" | "masked";
} | {
    readonly _tag: "threw";
    readonly thrown: unknown;
};
export const valuesOfIdentity: (tool: Parameters<typeof identityOf>[0], call: Parameters<typeof identityOf>[1]) => Readonly<Record<string, unknown>>;
export const textOfCall: (...[tool, call, owner]: Parameters<typeof identityOf>) => Result.Result<string, Unclaimable>;
export const isMaskedByFunction: (contract: Contract, text: string) => boolean;
}
declare module "released:@toolscope/core/internal/admission/account" {
import type { Amounts, Shortage, Usage } from "released:@toolscope/core/Budget";
import type { CallSpec } from "released:@toolscope/core/internal/plan/node";
export class Account {
    private readonly limits;
    private readonly used;
    private readonly reserved;
    private readonly reservations;
    private keptCalls;
    private unrecorded;
    private readonly parent;
    readonly chain: ReadonlyArray<Account>;
    private readonly wallClock;
    readonly openedAt: number;
    constructor(limits: ReadonlyMap<string, number>, parent: Account | undefined, openedAt: number);
    reserve(amounts: Amounts, now: number): Shortage | undefined;
    settle(reserved: Amounts, used: Amounts, known?: Account): void;
    restore(amounts: Amounts, known: Account | undefined): void;
    chargeUnrecorded(amounts: Amounts): void;
    withUnrecorded(charged: Amounts): Amounts;
    limitsAnyOf(amounts: Amounts): boolean;
    keepCalls(by: 1 | -1): void;
    get callsLeft(): number;
    timeLeft(now: number): number;
    timeIsUp(now: number): Shortage | undefined;
    usage(now: number): Usage;
    private ownTimeLeft;
    private taken;
    private shortageOf;
    private change;
}
export const sum: (a: Amounts | undefined, b: Amounts) => Amounts;
export const amountsOf: ({ node, terms }: CallSpec, isFirst: boolean) => Amounts;
export const ceiling: (reserved: Amounts, said: ReadonlyMap<string, number> | undefined) => Amounts;
export const counted: ({ attempts, calls }: Amounts) => Amounts;
export const furtherAttempts = "further attempts of ";
export const describeShortage: ({ asked, limit, name, used }: Shortage) => string;
export const budgetExceeded: (shortage: Shortage) => string;
}
declare module "released:@toolscope/core/internal/admission/admission" {
import type { Amounts, Shortage } from "released:@toolscope/core/Budget";
import type { Fault } from "released:@toolscope/core/PlanError";
import type { CallSpec, Compiled, Reservations } from "released:@toolscope/core/internal/plan/node";
import { type Account } from "released:@toolscope/core/internal/admission/account";
import { type Pool } from "released:@toolscope/core/internal/admission/pool";
export interface Pace {
    readonly forCall: (spec: CallSpec) => Shortage | undefined;
    readonly forRetry: (spec: CallSpec) => Shortage | undefined;
}
type Permit = string | Pool;
interface Need {
    readonly key: string;
    readonly permits: ReadonlyArray<Permit>;
    readonly pool: Pool | undefined;
    readonly isEssential: boolean;
    readonly queue: Queue;
}
interface Ticket {
    readonly member: Member;
    readonly spec: CallSpec;
    phase: "queued" | "running" | "paused";
    readonly ownPermit: string | undefined;
    isKeeping: boolean;
    need: Need | undefined;
    order: number;
    reservation: Amounts | undefined;
    owed: Amounts | undefined;
    inside: Map<string, ReadonlyArray<Amounts>> | undefined;
    hasBegun: boolean;
    isFirstAttempt: boolean;
    isRepetition: boolean;
    isCounted: boolean;
}
class Queue {
    private readonly entries;
    private head;
    add(ticket: Ticket): void;
    get all(): ReadonlyArray<Ticket>;
    get first(): Ticket | undefined;
}
export class Member {
    readonly admission: Admission;
    readonly account: Account | undefined;
    readonly pace: Pace | undefined;
    readonly pools: ReadonlyArray<Pool>;
    readonly isTurn: boolean;
    readonly owner: unknown;
    private readonly caller;
    private readonly tickets;
    constructor({ account, admission, pace, pools, turn }: Pick<Member, "account" | "admission" | "pace" | "pools"> & {
        readonly turn?: unknown;
    }, owner: unknown, caller?: Member["caller"]);
    reserveEssential(compiled: Compiled, now: number, isNeeded?: (call: number) => boolean): ReadonlyArray<Fault>;
    reprice(spec: CallSpec, now: number): void;
    hold(spec: CallSpec, amounts: Amounts, known: Account | undefined): void;
    holdInside(call: number, place: string, reservations: ReadonlyArray<Amounts>): void;
    releaseInside(call: number, places: Iterable<string>): void;
    owedBy(call: number): Amounts | undefined;
    suspend(call: number, cost: Amounts | undefined): void;
    request(spec: CallSpec, isFirstAttempt: boolean, isRepetition?: boolean): void;
    pause(call: number): void;
    host(call: number): boolean;
    lacksOwnPermit(call: number): boolean;
    get keepersAround(): ReadonlyArray<Ticket>;
    isRunning(call: number): boolean;
    isQueued(call: number): boolean;
    reservationOf(call: number): Amounts | undefined;
    end(call: number, charged?: Amounts): void;
    close(): void;
}
interface Grant {
    readonly member: Member;
    readonly call: number;
    readonly reserved: Amounts | undefined;
}
export interface Refusal {
    readonly member: Member;
    readonly call: number;
    readonly shortage: Shortage | undefined;
    readonly waiting: number;
}
export class Admission {
    readonly hasLimits: boolean;
    private readonly limits;
    private readonly taken;
    private readonly longest;
    private readonly needs;
    private readonly queues;
    private readonly granted;
    private readonly nested;
    private fresh;
    private waiting;
    private order;
    private first;
    constructor(limits: ReadonlyMap<string, number> | undefined, longest: number);
    isLimited(spec: CallSpec, pools: ReadonlyArray<Pool>): boolean;
    ownPermitOf({ tool }: CallSpec): string | undefined;
    limitOf(spec: CallSpec): number;
    listCommandsAwaiting(resource: string): ReadonlyArray<Pick<Ticket, "member" | "spec">>;
    hasLimitOn(resource: string): boolean;
    borrow(pools: ReadonlyArray<Pool>): (() => void) | undefined;
    enqueue(ticket: Ticket): void;
    serve(now: number): Refusal | undefined;
    turnAway(): Refusal | undefined;
    takeGrants(): ReadonlyArray<Grant>;
    private endDeadlocks;
    private waitsForHosts;
    private refuse;
    private reserve;
    private permitsOf;
    private needOf;
    private left;
    private count;
    keep(ticket: Ticket): void;
    freeAll(ticket: Ticket): void;
    free(ticket: Ticket): void;
    private servable;
    private overtaking;
}
export const essentialCosts: (compiled: Compiled) => Reservations;
export {};
}
declare module "released:@toolscope/core/internal/report/recorder" {
import * as Effect from "effect/Effect";
import type { Json } from "effect/Schema";
import type { Progress } from "released:@toolscope/core/Attempt";
import type { Amounts } from "released:@toolscope/core/Budget";
import { CallError } from "released:@toolscope/core/CallError";
import { type Draft, type Journal } from "released:@toolscope/core/Journal";
import type { Report, StopReason } from "released:@toolscope/core/Report";
import type { Limits } from "released:@toolscope/core/internal/plan/limits";
import { type CallSpec, contractsOf } from "released:@toolscope/core/internal/plan/node";
import type { Discarded, EffectFact, Note, Over } from "released:@toolscope/core/internal/run/event";
import type { CallFacts, Trace } from "released:@toolscope/core/internal/run/facts";
import { type AttemptEnd } from "released:@toolscope/core/internal/run/outcomeRules";
import type { Run } from "released:@toolscope/core/internal/run/runState";
type Fields<D> = D extends Draft ? Omit<D, "toolscope" | "session" | "run" | "epoch" | "seq" | "time"> : never;
export interface Place {
    readonly runId: string;
    readonly call: string;
    readonly attempt: number;
}
export interface Source {
    readonly journal: Journal;
    readonly stored: Effect.Effect<void, unknown>;
    readonly session: string;
    readonly epoch: number;
    readonly now: () => number;
    readonly inside: Place | undefined;
    readonly isAsleep: (call: number) => boolean;
}
export const unread: Journal;
export const readable: (journal: Journal) => Journal;
export const insideOf: (caller: Place | undefined) => {
    inside?: never;
} | {
    inside: {
        run: string;
        call: string;
        attempt: number;
    };
};
export class Recorder implements Trace {
    refusal: string | undefined;
    private readonly source;
    private readonly run;
    private readonly writeLater;
    private readonly flushed;
    constructor(source: Source, run: Run);
    get isRead(): boolean;
    get kept(): Effect.Effect<void, CallError>;
    private get refused();
    private refuse;
    private append;
    private draft;
    private writeUsual;
    build(time: number, node: number, kind: number): Draft;
    private write;
    writeNow(fields: Fields<Draft>): void;
    private writeLazily;
    opened({ budget: _, ...limits }: Limits, budget: object | undefined, plan?: Json): void;
    resumed(contracts: ReturnType<typeof contractsOf> | undefined): void;
    suspended(questionsOf: (call: CallSpec) => ReadonlyArray<string>): void;
    abandoned({ reason }: StopReason): void;
    discarded({ reason, scope, undo }: Discarded): void;
    closed(drained: boolean, report: () => Report): void;
    queued(node: number, attempt: number): void;
    started(call: CallFacts, reserved: Amounts | undefined): void;
    over({ charged, early, end, isOrphan, endUnseen, probed, refusal, type }: Over, { spec, stop }: CallFacts, attempt: number): void;
    progress(call: string, attempt: number, progress: Progress): void;
    settled(call: CallFacts): void;
    stopRequested({ attempts: attempt, isRunning, spec: { id, index }, stop }: CallFacts, why?: StopReason): void;
    decided(node: number): void;
    effect({ spec: { id } }: CallFacts, { key, state }: EffectFact): void;
    note(note: Note, call: CallFacts): void;
    private effectNote;
}
export const attemptEnded: (call: string, attempt: number, end: AttemptEnd, stop: CallFacts["stop"]) => Extract<Fields<Draft>, {
    readonly type: "attempt.ended";
}>;
export {};
}
declare module "released:@toolscope/core/internal/run/retrySchedule" {
import * as Effect from "effect/Effect";
import { CallError } from "released:@toolscope/core/CallError";
import * as Contract from "released:@toolscope/core/Contract";
import type * as Tool from "released:@toolscope/core/Tool";
import type { AttemptEnd } from "released:@toolscope/core/internal/run/outcomeRules";
export type Delay = number | undefined;
export type Retries = (error: unknown, done: number) => Effect.Effect<Delay, CallError>;
export const make: (retry: Tool.Retry<never>) => Retries;
export const mayFollow: (contract: Contract.Contract, end: AttemptEnd, acted: boolean) => boolean;
}
declare module "released:@toolscope/core/internal/telemetry/spans" {
import type { Clock } from "effect/Clock";
import * as Context from "effect/Context";
import type * as Fiber from "effect/Fiber";
import * as Tracer from "effect/Tracer";
import type { Journal } from "released:@toolscope/core/Journal";
import type { Run } from "released:@toolscope/core/internal/run/runState";
interface Ahead {
    readonly headStart: object | undefined;
    readonly headStarts: ReadonlyMap<string, {
        readonly telemetry: Telemetry | undefined;
    }> | undefined;
}
export class Telemetry {
    private readonly run;
    private readonly clock;
    private readonly services;
    private readonly tracer;
    private readonly recordsContent;
    private readonly describe;
    private readonly ahead;
    private root;
    private readonly calls;
    private readonly attempts;
    private readonly queued;
    private readonly settled;
    private facts;
    private isBroken;
    constructor(fiber: Fiber.Fiber<unknown, unknown>, run: Run, clock: Clock, tracer: Tracer.Tracer, ahead: Ahead);
    around(journal: Journal): Journal;
    private observing;
    settleAhead(): void;
    within(call: string, services: Context.Context<never>): Context.Context<never>;
    private noteAhead;
    private note;
    private get now();
    private span;
    private open;
    private readFacts;
    private idOf;
    private isStep;
    private isTool;
    private openCall;
    private continueCall;
    private start;
    private startAttempt;
    private end;
    private say;
    private settle;
    private late;
}
export {};
}
declare module "released:@toolscope/core/internal/engine/questions/answering" {
import type { Question } from "released:@toolscope/core/Question";
import type { Listener } from "released:@toolscope/core/internal/engine/questions/board";
export class Answering implements Listener {
    private readonly context;
    private readonly ask;
    private readonly scheduleWake;
    private readonly asking;
    private readonly fibers;
    constructor(context: Answering["context"], ask: Answering["ask"], scheduleWake: () => void);
    get isAnybodyAsked(): boolean;
    asked(question: Question): void;
    closed(id: string): void;
    private answersOf;
    close(): void;
}
}
declare module "released:@toolscope/core/internal/engine/attempts/attempt" {
import type { Effect } from "effect/Effect";
import type * as Exit from "effect/Exit";
import type * as Fiber from "effect/Fiber";
import type { Progress } from "released:@toolscope/core/Attempt";
import type { Amounts } from "released:@toolscope/core/Budget";
import type { CallError } from "released:@toolscope/core/CallError";
import type { OutputSoFar } from "released:@toolscope/core/internal/data/output";
import type { SharedResult } from "released:@toolscope/core/internal/run/outcomeRules";
import type { StopReason } from "released:@toolscope/core/Report";
import type { CallSpec } from "released:@toolscope/core/internal/plan/node";
import type { UnseenEnd } from "released:@toolscope/core/internal/tool/unseenEnd";
import type { Early, EffectRefusal, ProbeAnswer } from "released:@toolscope/core/internal/run/event";
import type { Requests } from "released:@toolscope/core/internal/engine/agents/limits/requests";
export const suspension: StopReason;
class StopSignal {
    reason: StopReason | undefined;
    isTimeout: boolean;
    isAhead: boolean;
    private isTold;
    private controller;
    private listeners;
    close(reason: StopReason, isTimeout?: boolean): void;
    tell(): boolean;
    onStop(listener: (reason: StopReason) => void): () => void;
    get abort(): AbortSignal;
}
interface AtGate {
    commits: number;
    passing: number;
    hasPassed: boolean;
    undoneFor?: string;
    holdsUntil: number;
    holdsAtMost: number;
    uncommitted?: Array<() => void>;
    readonly pending: Map<number, (why: EffectRefusal) => void>;
}
export class Timeouts {
    silentAt: number;
    readonly totalAt: number;
    pausedAt: number | undefined;
    constructor(silentAt: number, totalAt: number);
}
export interface Answer {
    readonly exit: Exit.Exit<unknown, unknown>;
    cleanup?: string;
    probed?: ProbeAnswer;
}
type Begun = {
    readonly _tag: "running";
    readonly kept?: Exit.Exit<unknown>;
} | {
    readonly _tag: "answered" | "finished";
    readonly answer: Answer;
};
type State = {
    readonly _tag: "starting" | "ended";
} | Begun | {
    readonly _tag: "leftBehind";
    readonly handler: Begun;
};
export interface Waits {
    state: "no" | "waiting" | "returning";
    readonly open: Set<string>;
    held: Array<() => void>;
}
export interface OnceClaim {
    readonly mailbox: string;
    readonly shared: SharedResult | undefined;
    readonly waitsForSibling: boolean;
    readonly ruledOut: ReadonlyArray<number>;
    readonly confirm: () => Effect<void, CallError>;
}
export class Attempt {
    readonly spec: CallSpec;
    readonly number: number;
    readonly signal: StopSignal;
    private state;
    fiber: Fiber.Fiber<unknown, unknown> | undefined;
    guards: number;
    hasReached: boolean;
    parked: {
        onPermits?: () => void;
    } | undefined;
    requests: Requests | undefined;
    bound: {
        at: number;
        kill: (() => void) | undefined;
        isSpared?: boolean;
    } | undefined;
    timeouts: Timeouts | undefined;
    gate: AtGate | undefined;
    said: Map<string, number> | undefined;
    progress: Progress | undefined;
    output: OutputSoFar | undefined;
    tally: Amounts | undefined;
    early: Early | undefined;
    unseenEnd: UnseenEnd | undefined;
    once: OnceClaim | undefined;
    order: number | undefined;
    busy: number;
    onLess: (() => void) | undefined;
    constructor(spec: CallSpec, number: number);
    get phase(): State["_tag"];
    private get handler();
    get answer(): Answer | undefined;
    get boundAt(): number;
    get passing(): number;
    get isOver(): boolean;
    get isDone(): boolean;
    get hasEnded(): boolean;
    get canInterruptNow(): boolean;
    begin(): void;
    recordAnswer(exit: Exit.Exit<unknown, unknown>): Answer;
    finish(answer: Answer): void;
    private advance;
    end(): void;
    giveUp(): void;
    tellToStop(reason: StopReason): void;
}
export const isInterruptible: ({ contract, tool }: CallSpec) => boolean;
export {};
}
declare module "released:@toolscope/core/internal/engine/agents/callHooks" {
import * as Context from "effect/Context";
import type * as Effect from "effect/Effect";
export interface OpenRun {
    readonly stopCall: (path: string, reason: string, runId?: string) => Effect.Effect<boolean>;
}
export interface BegunAttempt {
    readonly run: string;
    readonly call: string;
    readonly attempt: number;
}
export interface CallHooks {
    readonly onOpen?: (run: OpenRun) => void;
    readonly onBegin?: (attempt: BegunAttempt) => void;
    readonly nameCall?: (path: string) => string | undefined;
}
export const CallHooks: Context.Reference<CallHooks | undefined>;
}
declare module "released:@toolscope/core/internal/engine/questions/board" {
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import * as Stream from "effect/Stream";
import type { Mail } from "released:@toolscope/core/Log";
import type { Question } from "released:@toolscope/core/Question";
import { QuestionError, type Reason } from "released:@toolscope/core/QuestionError";
import type { Answers } from "released:@toolscope/core/Questions";
import type { Checked } from "released:@toolscope/core/internal/data/json/codec";
import { type CallSpec, type Identity } from "released:@toolscope/core/internal/plan/node";
import type { Reply } from "released:@toolscope/core/internal/run/event";
export interface Source {
    readonly question: () => Question;
    readonly of: string;
    readonly run: string;
    readonly hasLeft: () => boolean;
}
export interface Asker {
    readonly needsReply?: boolean;
    readonly read: (answer: unknown) => Checked<{
        readonly reply: Reply;
        readonly value?: unknown;
    }>;
    readonly refused?: (why: string) => void;
    readonly replied: (reply: Reply, value: unknown) => void;
    readonly wake?: () => boolean;
}
export interface Listener {
    readonly asked: (question: Question) => void;
    readonly closed: (id: string) => void;
}
export class Board implements Answers {
    private readonly entries;
    private readonly byCaller;
    private readonly byTop;
    private readonly maybeOpen;
    private readonly hub;
    onReady: ((question: Question) => boolean) | undefined;
    onReply: ((question: Question, reply: Mail["reply"]) => Effect.Effect<boolean, QuestionError>) | undefined;
    hasReply: ((id: string) => boolean) | undefined;
    readonly listeners: Map<string, Listener>;
    ask(source: Source, asker: Asker): void;
    remember(question: Question, of: string, run: string): void;
    reclaim(id: string, hasLeft: Source["hasLeft"]): void;
    private put;
    sourceOf(id: string): Source | undefined;
    askerOf(id: string): Asker | undefined;
    get isEmpty(): boolean;
    isOpen(id: string): boolean;
    isStale(id: string, place: string): boolean;
    withdrawn(id: string, reason: string): void;
    expire(id: string, now: number): boolean;
    private close;
    suspend(of: string): void;
    list(of?: string): ReadonlyArray<Question>;
    listOpen(of?: string): ReadonlyArray<Question>;
    openOf(run: Identity, call: CallSpec): ReadonlyArray<string>;
    leftInside(parent: Identity, call: CallSpec): ReadonlyArray<string>;
    readonly answer: Answers["answer"];
    readonly deny: Answers["deny"];
    reply(id: string, mail: Mail["reply"], first?: Board["onReply"]): Effect.Effect<void, QuestionError>;
    readonly observe: Effect.Effect<Stream.Stream<Question, never, never>, never, Scope.Scope>;
    end(): void;
}
export class Hub<A> {
    private readonly queues;
    private isClosed;
    observe(before?: () => ReadonlyArray<A>): Effect.Effect<Stream.Stream<A>, never, Scope.Scope>;
    tell(message: () => A): void;
    end(): void;
}
export const refuse: (reason: Reason) => Effect.Effect<never, QuestionError>;
export const unknownAmong: (questions: ReadonlyArray<Question>, id: string) => Reason;
}
declare module "released:@toolscope/core/internal/engine/job/earlierContracts" {
import type { ContractData } from "released:@toolscope/core/Format";
export interface EarlierContracts {
    readonly ofCalls: ReadonlyMap<number, ContractData>;
    readonly ofEffects: ReadonlyMap<number, ContractData>;
    readonly unsafeKeys: Set<string>;
    readonly changedTo: Readonly<Record<string, ContractData>> | undefined;
}
}
declare module "released:@toolscope/core/internal/engine/agents/headStartHooks" {
import type * as Effect from "effect/Effect";
import type * as Exit from "effect/Exit";
import type { Progress } from "released:@toolscope/core/Attempt";
import type { Event } from "released:@toolscope/core/internal/run/event";
import type { Telemetry } from "released:@toolscope/core/internal/telemetry/spans";
import type { Attempt } from "released:@toolscope/core/internal/engine/attempts/attempt";
export type Timeout = Extract<Event, {
    readonly type: "timeout";
}>;
export interface Ahead {
    readonly isDropped: boolean;
    readonly hasBegun: (attempt: Attempt) => void;
    readonly progress: (progress: Progress) => void;
    readonly timedOut: (timeout: Timeout) => void;
    readonly giveUp: (what: string) => void;
    readonly hasEnded: (attempt: Attempt, exit: Exit.Exit<unknown, unknown>) => void;
}
type Handler = Effect.Effect<unknown, unknown>;
export interface Adoptable<Caller> {
    readonly telemetry: Telemetry | undefined;
    readonly fits: (caller: Caller) => boolean;
    readonly adopt: (caller: Caller, handler: Handler, leave: () => void) => Handler;
}
export const headStartKey: unique symbol;
export const headStartsKey: unique symbol;
export interface HeadStartOptions<Caller> {
    readonly [headStartKey]?: Ahead;
    readonly [headStartsKey]?: ReadonlyMap<string, Adoptable<Caller>>;
}
export {};
}
declare module "released:@toolscope/core/internal/engine/agents/limits/requests" {
import * as Effect from "effect/Effect";
export type RequestState = "waiting" | "running" | "unpaid";
export class Requests {
    readonly counts: Record<RequestState, number>;
    heldAge: number | undefined;
    private readonly held;
    get holdsTime(): boolean;
    get areAllQueued(): boolean;
    get areStuck(): boolean;
    hold(elapsed: () => void): void;
    release(): void;
}
export interface HasRequests {
    requests: Requests | undefined;
}
export const afterShortage: ({ requests }: HasRequests, elapsed: () => void) => void;
export const awaitShortage: (owner: HasRequests) => Effect.Effect<void>;
}
declare module "released:@toolscope/core/internal/engine/fibers/lineage" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type * as Fiber from "effect/Fiber";
type AnyFiber = Fiber.Fiber<unknown, unknown>;
export class Lineage {
    readonly blockedOn: Set<AnyFiber> | undefined;
    private readonly supervisor;
    constructor(parent: AnyFiber);
    fork<A, E, R>(effect: Effect.Effect<A, E, R>, services: Context.Context<R>, options?: Effect.RunOptions): Fiber.Fiber<A, E>;
}
export {};
}
declare module "released:@toolscope/core/internal/engine/runLifecycle" {
import type * as Exit from "effect/Exit";
import type { FanoutError } from "released:@toolscope/core/FanoutError";
import type { Report } from "released:@toolscope/core/Report";
export interface Owner {
    readonly succeeded: (() => void) | undefined;
    readonly closed: () => void;
}
export interface Closed {
    readonly report: () => Report;
    readonly exit: () => Exit.Exit<unknown, FanoutError<unknown>>;
}
export type RunState = {
    readonly _tag: "new" | "open" | "suspending";
} | {
    readonly _tag: "suspended" | "closed";
    readonly result: Closed;
};
}
declare module "released:@toolscope/core/internal/engine/undo/undoing" {
import type * as Effect from "effect/Effect";
import type * as Fiber from "effect/Fiber";
import type * as Option from "effect/Option";
import type { Scope } from "effect/Scope";
export type BoundUndo = (value: Option.Option<unknown>) => Effect.Effect<unknown, unknown, Scope>;
export interface Undoing {
    readonly isOver: boolean;
    readonly fiber: Fiber.Fiber<unknown, unknown> | undefined;
    readonly limit: (millis: number) => void;
    readonly leave: () => void;
}
}
declare module "released:@toolscope/core/internal/engine/fibers/asyncContext" {
export type InContext = <A>(run: () => A) => A;
export const captureAsyncContext: () => InContext;
}
declare module "released:@toolscope/core/internal/run/outcomeRules" {
import * as Cause from "effect/Cause";
import type * as Exit from "effect/Exit";
import { CallError } from "released:@toolscope/core/CallError";
import * as Contract from "released:@toolscope/core/Contract";
import * as Decision from "released:@toolscope/core/internal/decision/decision";
import * as Outcome from "released:@toolscope/core/Outcome";
import type { StopReason } from "released:@toolscope/core/Format";
import type * as Tool from "released:@toolscope/core/Tool";
import * as codec from "released:@toolscope/core/internal/data/json/codec";
import type { CallSpec, Compiled } from "released:@toolscope/core/internal/plan/node";
import { type ForModel } from "released:@toolscope/core/internal/tool/forModel";
type Success = {
    readonly _tag: "success";
    readonly value: unknown;
    readonly forModel?: ForModel;
    readonly isShared?: true;
} & codec.Encoded;
export class SharedResult {
    #private;
    constructor(end: Success);
    static endOf(answer: unknown): Success | undefined;
}
export type AttemptEnd = Success | {
    readonly _tag: "failure";
    readonly error: unknown;
    readonly isRefusal?: boolean;
} | {
    readonly _tag: "malformed";
    readonly error: CallError;
} | {
    readonly _tag: "noAnswer";
    readonly error?: CallError;
} | {
    readonly _tag: "notReached";
    readonly error?: CallError;
} | {
    readonly _tag: "refused";
    readonly error?: CallError;
};
export const ofExit: (tool: Tool.Any, exit: Exit.Exit<unknown, unknown>) => AttemptEnd;
export const withRefusalAsError: (reason: Cause.Reason<unknown>) => Cause.Reason<unknown>;
export const asReplayed: (tool: Tool.Any, end: AttemptEnd) => AttemptEnd;
export const mayHaveActed: (contract: Contract.Contract, end: AttemptEnd) => boolean;
export const ownError: (error: unknown) => unknown;
export interface History {
    readonly attempts: number;
    readonly acted: boolean;
    readonly inDoubt: boolean;
    readonly end: Exclude<AttemptEnd, Success> | undefined;
    readonly lastError: unknown;
    readonly afterTimeout: AttemptEnd | undefined;
    readonly stoppedBy: StopReason | undefined;
    readonly timeout: number | undefined;
}
export interface Conclusion {
    readonly outcome: Outcome.Outcome<unknown, unknown>;
    readonly afterStop?: unknown;
}
export const conclude: (history: History) => Conclusion;
export const isInduced: (end: AttemptEnd) => boolean;
export const timedOut: (millis: number) => CallError;
export const stopReason: (compiled: Compiled, state: Decision.State, cause: number, elapsedOf: (call: CallSpec) => number, agreeErrors: ReadonlyMap<number, unknown>) => StopReason;
export {};
}
declare module "released:@toolscope/core/internal/legacy/steps" {
export interface Step {
    readonly type: string;
    readonly node: number;
    readonly result?: string;
    readonly acted?: string;
    readonly window?: number;
    readonly calls?: ReadonlyArray<number>;
}
export type Steps = Array<number | Step>;
export const stepTypes: string[];
export const results: (string | undefined)[];
export const acts: (string | undefined)[];
export const keepSteps: (steps: Steps, events: ReadonlyArray<Step>) => void;
export const instantsOf: (steps: Steps) => Array<Array<Step>>;
}
declare module "released:@toolscope/core/internal/run/lines" {
import type { CallSpec, Compiled, Opening } from "released:@toolscope/core/internal/plan/node";
export class Lines {
    private readonly byResource;
    private readonly places;
    private readonly dirty;
    private readonly hasDeadline;
    private activated;
    constructor(lines: NonNullable<Opening["lines"]>, hasDeadline: boolean);
    private lineOf;
    join(call: number): void;
    leave(call: number): void;
    breakAt(call: number): void;
    findBreak(call: number): number | undefined;
    findFront(call: number): number | undefined;
    move(call: number, resource: string | undefined, writes: boolean): void;
    setAwaitsApproval(call: number, awaits: boolean): void;
    isBehind(call: number): boolean;
    isAtFront(call: number): boolean;
    isStalled(call: number): boolean;
    advance(): ReadonlyArray<number>;
}
export const linesOf: (compiled: Compiled, hasLimit: (resource: string) => boolean, mayMove: boolean, orderingServer?: (spec: CallSpec) => string | undefined) => Opening["lines"];
}
declare module "released:@toolscope/core/internal/log/lostTypes" {
import type * as Context from "effect/Context";
import type * as Tool from "released:@toolscope/core/Tool";
import type { AttemptEnd } from "released:@toolscope/core/internal/run/outcomeRules";
export const warnOfValue: (what: string, value: unknown, advice: string, services?: Context.Context<never>) => void;
export const warnOfEnd: (tool: Tool.Any, end: AttemptEnd, services: Context.Context<never>) => void;
}
declare module "released:@toolscope/core/internal/engine/job/replayOrder" {
import * as Effect from "effect/Effect";
import type * as Exit from "effect/Exit";
import type { PastTurn, Turn } from "released:@toolscope/core/internal/log/encode";
import { HeldStarts } from "released:@toolscope/core/internal/engine/job/heldStarts";
import { Notes } from "released:@toolscope/core/internal/engine/job/notes";
export interface ReplayHost {
    readonly later: (task: () => void) => void;
    readonly age: () => number;
    readonly sleep: (millis: number) => Effect.Effect<void>;
    readonly endOf: (place: string) => number | undefined;
    readonly hasTasks: () => boolean;
    readonly store: (turn: Omit<Turn, "of">) => void;
    readonly stuck: ((run: string) => void) | undefined;
    readonly diverged: (place: string) => void;
    readonly stalled: ((run: string) => void) | undefined;
    readonly patience: (before: number) => Effect.Effect<void>;
    readonly isBusy: () => boolean;
}
export const endOfWait: (place: string) => string;
export interface Stall {
    readonly place: string;
    readonly holds: "nothing" | "result" | "nested" | "abandoned" | "interruption" | "pause" | "newPause";
    readonly firstRun: number;
    readonly job?: string;
}
export class ReplayOrder {
    private readonly next;
    private reachedAt;
    private lastTurn;
    private isReacting;
    private readonly stored;
    private readonly duration;
    private readonly past;
    private readonly ages;
    private readonly storedRequests;
    private readonly invalid;
    private begun;
    private readonly ahead;
    private readonly leftOut;
    private readonly open;
    private readonly came;
    private readonly waiting;
    private phase;
    private isFresh;
    private freshDeliveries;
    private yields;
    private watch;
    private held;
    private untilCaughtUp;
    private knownNotes;
    private knownStarts;
    progress: number;
    onCaughtUp: (() => void) | undefined;
    private readonly host;
    constructor(past: ReadonlyArray<PastTurn>, host: ReplayHost);
    begins(place: string, isStored: boolean): ReadonlyArray<string> | undefined;
    get notes(): Notes;
    storeNotes(): void;
    get starts(): HeldStarts;
    request<A, E>(place: string, result: () => Effect.Effect<A, E>): Effect.Effect<A, E>;
    isLeftOut(place: string): boolean;
    private readonly giveUp;
    private markFresh;
    private pass;
    get caughtUp(): Effect.Effect<void>;
    whileHeld<A>(stall: Stall, wait: Effect.Effect<A>): Effect.Effect<A>;
    get stall(): Stall | undefined;
    private get waitsSince();
    durationOf(place: string): number;
    readonly take: (turn: string, { came, isLazy }?: {
        came?: () => void;
        isLazy?: boolean;
    }) => Effect.Effect<void>;
    takeInterruption(place: string): Effect.Effect<void>;
    takenWithoutRun(place: string): number;
    noteInvalid(request: string): void;
    mayHaveFallback(request: string): boolean;
    markOf(place: string): string | undefined;
    waitAt<A, E, R>(place: string, wait: (isFollowed: boolean) => Effect.Effect<A, E, R>, { isFinal, isLazy }?: {
        isFinal?: (exit: Exit.Exit<A, E>) => boolean;
        isLazy?: boolean;
    }): Effect.Effect<A, E, R>;
    whileOpen<A, E, R>(turn: string, wait: Effect.Effect<A, E, R>): Effect.Effect<A, E, R>;
    isDue(turn: string): boolean;
    isStored(turn: string): boolean;
    skip(turn: string): void;
    leaveOut(isOwn: (place: string) => boolean, end: string): ReadonlyArray<string>;
    end(interrupt?: () => void): void;
    private schedule;
    private readonly deliver;
    private readonly becomeIdle;
    private stopWatching;
    get hasCaughtUp(): boolean;
    get missing(): string | undefined;
    listMissing(): ReadonlyArray<string>;
    get replayedAge(): number | undefined;
    private get awaited();
    private get first();
    private get free();
}
}
declare module "released:@toolscope/core/internal/engine/inbox/pendingUpdates" {
import * as Effect from "effect/Effect";
export class PendingUpdates {
    private running;
    private readonly isOver;
    begin(): () => void;
    before<A, E>(result: Effect.Effect<A, E>): Effect.Effect<A, E>;
}
}
declare module "released:@toolscope/core/internal/job/read/storedQuestions" {
import type { Json } from "effect/Schema";
import type { Question } from "released:@toolscope/core/Question";
import type { Tick } from "released:@toolscope/core/internal/log/encode";
import type { Mention } from "released:@toolscope/core/internal/plan/duplicateDecision";
export interface Asked {
    readonly question: Question;
    readonly run: string;
    readonly mentions?: ReadonlyArray<Mention> | undefined;
    readonly closedAt?: number;
}
export const questionsOf: (ticks: ReadonlyArray<Json | Tick>) => ReadonlyArray<Asked>;
}
declare module "released:@toolscope/core/internal/tool/identity" {
import * as Result from "effect/Result";
import type { Contract } from "released:@toolscope/core/Contract";
import { parametersOf } from "released:@toolscope/core/internal/tool/parametersSchema";
type Identified = Parameters<typeof parametersOf>[0] & {
    readonly contract: Contract;
};
export const hasIdentity: (contract: Contract) => boolean;
export const takesOwner: (contract: Contract) => boolean;
export const wrongIdentity: (identity: unknown, schema: () => unknown) => string | undefined;
export const valuesOf: ({ parameters }: Identified, params: unknown, json: unknown) => unknown;
export const normalOf: (...call: Parameters<typeof valuesOf>) => unknown;
export const identityOf: (tool: Identified, { params, paramsJson }: {
    readonly params: unknown;
    readonly paramsJson: unknown;
}, owner: string | undefined) => Result.Result<string | undefined, unknown>;
export {};
}
declare module "released:@toolscope/core/internal/data/output" {
export const foldBars: (text: string) => string;
export class Window {
    private readonly limits;
    private head;
    private tail;
    private dropped;
    constructor(head: number, tail: number);
    add(text: string): void;
    private trim;
    read(): {
        readonly text: string;
        readonly isCut: boolean;
    };
}
export class OutputSoFar {
    private readonly all;
    private unread;
    add(text: string): void;
    read(): string;
    takeUnread(): string;
}
}
declare module "released:@toolscope/core/internal/tool/unseenEnd" {
import * as Context from "effect/Context";
import type { LeftBehind } from "released:@toolscope/core/Format";
export interface UnseenEnd {
    readonly server: string;
    readonly wait: (millis: number) => Promise<void>;
}
export const endsUnseen: (services: Context.Context<never>, end: UnseenEnd) => void;
export const blocksPlans: ({ endUnseen, mayAct }: LeftBehind) => boolean;
}
declare module "released:@toolscope/core/internal/tool/forModel" {
export type ForModel = ReadonlyArray<{
    readonly type: "output";
    readonly json: unknown;
} | {
    readonly type: "text";
    readonly text: string;
} | {
    readonly type: "file";
    readonly mediaType: string;
    readonly data: string;
    readonly isUrl?: true;
}>;
export const isValueForModel: (u: unknown) => u is ValueForModel;
export class ValueForModel {
    readonly value: unknown;
    readonly forModel: ForModel;
    constructor(value: unknown, forModel: ForModel);
}
export const forModelOf: WeakMap<object, ForModel>;
}
declare module "released:@toolscope/core/internal/engine/job/heldStarts" {
import * as Effect from "effect/Effect";
export interface Replay {
    readonly later: (task: () => void) => void;
    readonly progress: () => number;
    readonly isMoving: () => boolean;
    readonly awaitedWait: () => string | undefined;
    readonly isStored: (turn: string) => boolean;
    readonly sleep: (millis: number) => Effect.Effect<void>;
}
export class HeldStarts {
    private readonly held;
    readonly mayBeAbandoned: Set<string>;
    readonly running: Map<string, () => number | undefined>;
    private isLooking;
    private watch;
    private readonly replay;
    constructor(replay: Replay);
    hold(turn: string): Effect.Effect<void>;
    check(): void;
    private look;
    private beginIfStill;
    private measureProgress;
    private begin;
    private forget;
}
}
declare module "released:@toolscope/core/internal/engine/job/notes" {
export const markEnding = "~invalid";
export type Note = {
    readonly place: string;
    readonly ticks?: number;
} & ({
    readonly is: "abandoned";
} | {
    readonly is: "Replaced";
    readonly session: string;
    readonly message: string;
} | {
    readonly is: "Unavailable";
    readonly message: string;
});
export class Notes {
    private readonly stored;
    private pending;
    constructor(marks: Iterable<string>);
    find(place: string): Note | undefined;
    add(note: Note): void;
    takeAll(): ReadonlyArray<string>;
    takeAbandoned(): ReadonlyArray<string>;
}
}
declare module "released:@toolscope/core/internal/tool/parametersSchema" {
import type { AnySchema } from "released:@toolscope/core/internal/data/json/codec";
export type JsonSchema = {
    readonly [keyword: string]: unknown;
};
interface Described {
    readonly name: string;
    readonly description: string | undefined;
    readonly parameters: AnySchema;
}
export interface Parameters<T> {
    readonly tool: T;
    readonly name: string;
    readonly schema: JsonSchema;
    readonly definitions: {
        readonly [name: string]: unknown;
    };
    readonly isRequired: boolean;
}
export const parametersOf: (tool: Pick<Described, "parameters">) => JsonSchema | undefined;
export const hoistAll: <T extends Described>(tools: ReadonlyArray<T>) => ReadonlyArray<Parameters<T>>;
export {};
}
