// entries: @toolscope/promise
declare module "released:@toolscope/promise" {
export type { Amounts, Authorization, Budget, CallToAuthorize, Change, ContractData, Duration, DurationUnit, EffectReport, FailureMeaning, Fault, InboxEntry, InboxPage, InboxQuery, Json, LeftBehind, NodeReport, Progress, Question, RunEvent, Shortage, StopReason, Usage } from "released:@toolscope/core/Format";
export * as ExactJson from "released:@toolscope/core/ExactJson";
export * as Excerpt from "released:@toolscope/core/Excerpt";
export * as Judgement from "released:@toolscope/core/Judgement";
export { checkAnswer, maskSecrets, millisOf } from "released:@toolscope/promise/internal/checks";
export { runAtomic } from "released:@toolscope/promise/internal/run/atomic";
export { AtomicError } from "released:@toolscope/promise/internal/run/atomicTypes";
export type { Atomic, AtomicOptions } from "released:@toolscope/promise/internal/run/atomicTypes";
export { composite } from "released:@toolscope/promise/internal/tool/composite";
export type { CompositeContext, CompositeOptions } from "released:@toolscope/promise/internal/tool/composite";
export { contract, isPlainRefusal } from "released:@toolscope/promise/internal/tool/contract";
export type { Contract, Done } from "released:@toolscope/promise/internal/tool/contract";
export { Refusal } from "released:@toolscope/promise/internal/tool/refusal";
export { requestIdOf } from "released:@toolscope/promise/internal/tool/requestId";
export type { FanoutInside, FanoutOptions, InsideOptions } from "released:@toolscope/promise/internal/run/fanoutTypes";
export { resume, type ResumeOptions } from "released:@toolscope/promise/internal/legacy/resume";
export { SnapshotError } from "released:@toolscope/promise/internal/legacy/snapshot";
export type { ResumeAnswers, Snapshot, SnapshotRefusal } from "released:@toolscope/promise/internal/legacy/snapshot";
export { type Inbox, InboxError, inboxOf, release } from "released:@toolscope/promise/internal/durable/inbox";
export { answer, deny, openLog, openLogFrom } from "released:@toolscope/promise/internal/durable/log";
export { LogError, SuspendedError } from "released:@toolscope/promise/internal/durable/logError";
export type { LogRefusal } from "released:@toolscope/promise/internal/durable/logError";
export type { Log, LogLayer, StoredSession } from "released:@toolscope/promise/internal/durable/logTypes";
export { advisory, all, atomic, call, deadline, firstSuccess, quorum, settled } from "released:@toolscope/promise/internal/plan/plan";
export type { Advisory, CallOptions, ChildOutcomes, Children, Member, OutcomesOf, Plan, SomeValues, ValueOf, Values } from "released:@toolscope/promise/internal/plan/plan";
export type { Answers, Approval, Authorize, Ask, Asked, AskForResult, AskOptions, AskResult, QuestionOptions } from "released:@toolscope/promise/internal/questions/question";
export { DeniedError, QuestionError } from "released:@toolscope/promise/internal/questions/questionError";
export type { QuestionRefusal } from "released:@toolscope/promise/internal/questions/questionError";
export type { CallFailure, CallReport, FailedReport, Outcome, RefusedReport, Report, SucceededReport, SuspendedReport } from "released:@toolscope/promise/internal/run/report";
export { run } from "released:@toolscope/promise/internal/run/runPlan";
export { runSession } from "released:@toolscope/promise/internal/durable/runSession";
export type { RunOptions, RunSessionOptions, SessionContext } from "released:@toolscope/promise/internal/run/runTypes";
export type { AnySchema, InputOf, JsonSchema, OutputOf, StandardIssue, StandardResult, StandardSchema } from "released:@toolscope/promise/internal/tool/schema";
export { checkSessionOptions, openSession } from "released:@toolscope/promise/internal/session/openSession";
export { SessionError } from "released:@toolscope/promise/internal/session/sessionError";
export type { SessionRefusal } from "released:@toolscope/promise/internal/session/sessionError";
export type { ReplanOptions, Session, SessionFanoutOptions, SessionOptions, SessionResumeOptions, SettledCall, WaitOptions } from "released:@toolscope/promise/internal/session/sessionTypes";
export { tool } from "released:@toolscope/promise/internal/tool/tool";
export type { CommitOptions, ExecuteContext, ModelOutput, Tool, ToolOptions } from "released:@toolscope/promise/internal/tool/tool";
export { reportOf, runCall, RunError, unwrap } from "released:@toolscope/promise/internal/run/unwrap";
}
declare module "released:@toolscope/promise/internal/checks" {
import type { Duration, Json, Question } from "released:@toolscope/core/Format";
export const checkAnswer: (question: Question, answer: unknown) => string | undefined;
export const maskSecrets: (jsonSchema: object, value: Json) => Json;
export const millisOf: (duration: Duration) => number | undefined;
}
declare module "released:@toolscope/promise/internal/run/atomic" {
import { type Atomic, type AtomicOptions } from "released:@toolscope/promise/internal/run/atomicTypes";
export const checkAtomic: (where: string, steps: unknown, options: AtomicOptions) => void;
export const runAtomic: Atomic;
}
declare module "released:@toolscope/promise/internal/run/atomicTypes" {
import type { Change, Duration } from "released:@toolscope/core/Format";
import { ReasonError } from "released:@toolscope/promise/internal/reasonError";
export interface AtomicOptions {
    readonly signal?: AbortSignal;
    readonly undo?: Duration;
}
export type Atomic = <A>(steps: (scope: {
    readonly signal: AbortSignal;
}) => A | PromiseLike<A>, options?: AtomicOptions) => Promise<A>;
export class AtomicError extends ReasonError<unknown> {
    readonly _tag = "AtomicError";
    readonly name = "AtomicError";
    readonly undone: ReadonlyArray<Change>;
    readonly remaining: ReadonlyArray<Change>;
    constructor({ message, reason, remaining, undone }: Pick<AtomicError, "message" | "reason" | "remaining" | "undone">);
}
}
declare module "released:@toolscope/promise/internal/tool/composite" {
import type { CheckedAgainst, Steps } from "released:@toolscope/promise/internal/tool/resultType";
import type { AnySchema, InputOf, OutputOf, StandardSchema } from "released:@toolscope/promise/internal/tool/schema";
import { type ExecuteContext, type Tool, type ToolOptions } from "released:@toolscope/promise/internal/tool/tool";
export type CompositeContext = Omit<ExecuteContext, "commit">;
const ofContracts: readonly [
    "contract",
    "compensate",
    "probe"
];
export interface CompositeOptions<Name extends string, P extends AnySchema> extends Omit<ToolOptions<Name, P>, (typeof ofContracts)[number] | "timeout"> {
    readonly tools: ReadonlyArray<Tool>;
    readonly timeout?: NonNullable<ToolOptions<Name, P>["timeout"]>;
}
export const composite: {
    <const Name extends string, A, P extends AnySchema = StandardSchema<{}>>(options: CompositeOptions<Name, P> & {
        readonly result?: undefined;
        readonly execute: (params: OutputOf<P>, context: CompositeContext) => A | PromiseLike<A> | Steps<A>;
    }): Tool<Name, InputOf<P>, A>;
    <const Name extends string, S extends AnySchema, P extends AnySchema = StandardSchema<{}>, Answer = unknown>(options: CompositeOptions<Name, P> & {
        readonly result: S;
        readonly execute: (params: OutputOf<P>, context: CompositeContext) => Answer;
    } & CheckedAgainst<Answer, S>): Tool<Name, InputOf<P>, OutputOf<S>>;
};
export {};
}
declare module "released:@toolscope/promise/internal/tool/contract" {
import type { Duration, FailureMeaning } from "released:@toolscope/core/Format";
export interface Done<P = any> {
    readonly key: string;
    readonly requestId: string;
    readonly params: P;
    readonly value?: any;
    readonly sentAt?: number;
}
export type Contract = {
    readonly effect: "none";
    readonly resource?: string | ((params: any) => string | undefined);
    readonly openWorld?: boolean;
    readonly isAnswer?: (error: any) => boolean;
    readonly identity?: ReadonlyArray<string> | ((params: any, owner: string | undefined) => string);
    readonly once?: boolean;
    readonly holdRepeats?: boolean;
    readonly landsWithin?: Duration;
    readonly keyLasts?: Duration;
    readonly probeSeesAll?: boolean;
    readonly mergeTries?: boolean;
    readonly checkWith?: ReadonlyArray<string>;
    readonly asserted?: "operator" | "hint" | "default";
} | {
    readonly effect: "additive" | "mutating" | "destructive";
    readonly repeat?: "natural" | "keyed" | "never";
    readonly commit?: "atStart" | "marked";
    readonly failure?: FailureMeaning;
    readonly interruption?: "anywhere" | "beforeCommit" | "never";
    readonly compensate?: ((done: Done) => unknown) | "atCommit";
    readonly probe?: (done: Done) => boolean | PromiseLike<boolean>;
    readonly isAnswer?: (error: any) => boolean;
    readonly identity?: ReadonlyArray<string> | ((params: any, owner: string | undefined) => string);
    readonly once?: boolean;
    readonly holdRepeats?: boolean;
    readonly landsWithin?: Duration;
    readonly keyLasts?: Duration;
    readonly probeSeesAll?: boolean;
    readonly mergeTries?: boolean;
    readonly checkWith?: ReadonlyArray<string>;
    readonly resource?: string | ((params: any) => string | undefined);
    readonly openWorld?: boolean;
    readonly asserted?: "operator" | "hint" | "default";
};
type Writing = Exclude<Contract, {
    readonly effect: "none";
}>;
export const contract: {
    readonly readOnly: Contract;
    readonly idempotent: Contract;
    readonly irreversible: Contract;
    readonly once: (identity: NonNullable<Writing["identity"]>, more?: Partial<Omit<Writing, "identity" | "once">>) => Contract;
    readonly request: (more?: Partial<Writing>) => Contract;
    readonly command: (more?: Partial<Writing>) => Contract;
};
export const isPlainRefusal: (error: unknown) => boolean;
export {};
}
declare module "released:@toolscope/promise/internal/tool/refusal" {
export interface Refusal extends Error {
    readonly _tag: "Refusal";
}
export const Refusal: new (message: string, options?: {
    readonly cause?: unknown;
}) => Refusal;
}
declare module "released:@toolscope/promise/internal/tool/requestId" {
export const requestIdOf: (key: string) => string;
}
declare module "released:@toolscope/promise/internal/run/fanoutTypes" {
import type { Budget, Duration } from "released:@toolscope/core/Format";
import type { Plan } from "released:@toolscope/promise/internal/plan/plan";
import type { Approval } from "released:@toolscope/promise/internal/questions/question";
import type { Tool } from "released:@toolscope/promise/internal/tool/toolType";
import type { Report } from "released:@toolscope/promise/internal/run/report";
export interface FanoutOptions {
    readonly tools?: ReadonlyArray<Tool>;
    readonly signal?: AbortSignal;
    readonly abandon?: AbortSignal;
    readonly drain?: Duration;
    readonly undo?: Duration;
    readonly concurrency?: number;
    readonly timeout?: Duration;
    readonly budget?: Budget;
    readonly approval?: Approval<any>;
    readonly approvalExpires?: Duration;
    readonly approveFirst?: boolean;
    readonly final?: boolean;
    readonly author?: "application" | "model";
}
export interface InsideOptions extends FanoutOptions {
    readonly runId?: string;
}
export interface FanoutInside {
    <A, O>(plan: Plan<A, O>, options?: InsideOptions): Promise<Report<A>>;
    (plan: unknown, options?: InsideOptions): Promise<Report>;
}
}
declare module "released:@toolscope/promise/internal/legacy/resume" {
import type { Plan } from "released:@toolscope/promise/internal/plan/plan";
import type { Report } from "released:@toolscope/promise/internal/run/report";
import type { RunOptions } from "released:@toolscope/promise/internal/run/runTypes";
import type { ResumeAnswers } from "released:@toolscope/promise/internal/legacy/snapshot";
export interface ResumeOptions extends Omit<RunOptions, "runId" | "session" | "abandon">, ResumeAnswers {
}
export const resume: {
    <A, O>(plan: Plan<A, O>, snapshot: unknown, options: ResumeOptions): Promise<Report<A>>;
    (plan: unknown, snapshot: unknown, options: ResumeOptions): Promise<Report>;
};
}
declare module "released:@toolscope/promise/internal/legacy/snapshot" {
import type { Question } from "released:@toolscope/core/Format";
import { ReasonError } from "released:@toolscope/promise/internal/reasonError";
export interface Snapshot {
    readonly toolscope: 1;
    readonly snapshot: string;
    readonly runId: string;
    readonly takenAt: number;
    readonly settings: object;
    readonly fanout: object;
    readonly questions: ReadonlyArray<Question>;
    readonly signature?: string;
}
export interface SnapshotOptions {
    readonly key?: string;
    readonly claim?: (snapshot: Snapshot) => boolean | PromiseLike<boolean>;
}
export interface ResumeAnswers {
    readonly answers?: {
        readonly [id: string]: unknown;
    };
    readonly deny?: ReadonlyArray<string>;
    readonly by?: string;
}
export type SnapshotRefusal = {
    readonly _tag: "BadSnapshot";
    readonly cause: string;
} | {
    readonly _tag: "BadSignature";
    readonly snapshot: string;
} | {
    readonly _tag: "OtherPlan";
    readonly differences: ReadonlyArray<string>;
} | {
    readonly _tag: "AlreadyClaimed";
    readonly snapshot: string;
    readonly by: string | undefined;
};
export class SnapshotError extends ReasonError<SnapshotRefusal> {
    readonly _tag = "SnapshotError";
    readonly name = "SnapshotError";
}
}
declare module "released:@toolscope/promise/internal/durable/inbox" {
import type { Duration, InboxEntry, InboxPage, InboxQuery } from "released:@toolscope/core/Format";
import { ReasonError } from "released:@toolscope/promise/internal/reasonError";
import type { Tool } from "released:@toolscope/promise/internal/tool/tool";
import type { Log } from "released:@toolscope/promise/internal/durable/logTypes";
export class InboxError extends ReasonError<{
    readonly _tag: "UnknownEntry" | "EntryBusy";
    readonly id: string;
} | {
    readonly _tag: "AlreadyClosed";
    readonly id: string;
    readonly closed: NonNullable<InboxEntry["closed"]>;
} | {
    readonly _tag: "BadRequest";
    readonly why: string;
}> {
    readonly _tag = "InboxError";
    readonly name = "InboxError";
}
export interface Inbox {
    readonly list: (query?: InboxQuery) => Promise<InboxPage>;
    readonly get: (id: string) => Promise<InboxEntry>;
    readonly close: (id: string, as: "happened" | "notHappened" | "kept", options?: {
        readonly by?: string;
        readonly note?: string;
    }) => Promise<InboxEntry>;
    readonly retry: (id: string, options?: {
        readonly by?: string;
    }) => Promise<InboxEntry>;
    readonly work: (options: {
        readonly tools: ReadonlyArray<Tool>;
        readonly signal?: AbortSignal;
        readonly prefix?: string;
        readonly probeFor?: Duration;
        readonly undoFor?: Duration;
        readonly waitFor?: Duration;
        readonly review?: boolean;
        readonly heldBack?: boolean;
        readonly onPerson?: (entry: InboxEntry) => unknown;
    }) => Promise<void>;
}
export const inboxOf: (log: Log) => Inbox;
export const release: (log: Log, tool: string, identity: string | number | {
    readonly [parameter: string]: unknown;
}, options?: {
    readonly by?: string;
    readonly note?: string;
    readonly requestId?: string;
}) => Promise<boolean>;
}
declare module "released:@toolscope/promise/internal/durable/log" {
import type { Log, LogLayer } from "released:@toolscope/promise/internal/durable/logTypes";
export const openLog: (file?: string) => Promise<Log>;
export const openLogFrom: (layer: LogLayer) => Promise<Log>;
export const answer: (log: Log, session: string, question: string, answer: unknown, options?: {
    readonly by?: string;
}) => Promise<void>;
export const deny: (log: Log, session: string, question: string, options?: {
    readonly by?: string;
    readonly reason?: string;
}) => Promise<void>;
}
declare module "released:@toolscope/promise/internal/durable/logError" {
import type { Question } from "released:@toolscope/core/Format";
import { ReasonError } from "released:@toolscope/promise/internal/reasonError";
export type LogRefusal = {
    readonly _tag: "Diverged";
    readonly run: string;
    readonly why: string;
} | {
    readonly _tag: "Replaced";
    readonly session: string;
} | {
    readonly _tag: "Unavailable" | "Full";
    readonly cause: unknown;
} | {
    readonly _tag: "NewerSchema";
    readonly found: number;
    readonly supported: number;
} | {
    readonly _tag: "Unreadable";
    readonly session: string;
    readonly row: string;
    readonly why: string;
} | {
    readonly _tag: "InvalidId";
    readonly session: string;
    readonly why: string;
} | {
    readonly _tag: "Refused";
    readonly session: string;
    readonly why: string;
} | {
    readonly _tag: "TooLarge";
    readonly limit: "message" | "files" | "answer";
    readonly size: number;
    readonly max: number;
};
export class LogError extends ReasonError<LogRefusal> {
    readonly _tag = "LogError";
    readonly name = "LogError";
}
export class SuspendedError extends Error {
    readonly _tag = "SuspendedError";
    readonly name = "SuspendedError";
    readonly questions: ReadonlyArray<Question>;
    constructor(questions: ReadonlyArray<Question>, message: string);
}
}
declare module "released:@toolscope/promise/internal/durable/logTypes" {
/// <reference lib="esnext.disposable" preserve="true" />
export interface Log extends AsyncDisposable {
    readonly close: () => Promise<void>;
}
export interface StoredSession {
    readonly id: string;
    readonly log: Log;
}
export interface LogLayer {
    readonly "~effect/Layer": {
        readonly _ROut: (log: {
            key: "@toolscope/core/Log";
            Service: never;
            "~effect/Context/Service": never;
        }) => void;
        readonly _RIn: (_: never) => never;
    };
}
}
declare module "released:@toolscope/promise/internal/plan/plan" {
import type { Duration } from "released:@toolscope/core/Format";
import type { Outcome } from "released:@toolscope/promise/internal/run/report";
import type { Tool } from "released:@toolscope/promise/internal/tool/toolType";
const plan: unique symbol;
const advice: unique symbol;
export interface Plan<out A = unknown, out O = unknown> {
    readonly [plan]: {
        readonly value: A;
        readonly outcomes: O;
    };
}
export interface Advisory<out A = unknown, out O = unknown> {
    readonly [advice]: {
        readonly value: A;
        readonly outcomes: O;
    };
}
export type ValueOf<P> = P extends Plan<infer A, any> ? A : P extends Advisory<infer A, any> ? A | null : never;
export type OutcomesOf<P> = P extends Plan<any, infer O> ? O : P extends Advisory<any, infer O> ? O : never;
export type Children<P> = {
    readonly [id: string]: P;
} | ReadonlyArray<P>;
export type Values<C> = {
    readonly [K in keyof C]: ValueOf<C[K]>;
};
export type ChildOutcomes<C> = {
    readonly [K in keyof C]: OutcomesOf<C[K]>;
};
export type Member<C> = C extends ReadonlyArray<infer P> ? P : C[keyof C];
export type SomeValues<C> = C extends ReadonlyArray<infer P> ? ReadonlyArray<ValueOf<P>> : {
    readonly [K in keyof C]?: ValueOf<C[K]>;
};
export interface CallOptions {
    readonly timeout?: Duration;
    readonly totalTimeout?: Duration;
    readonly retry?: number;
    readonly idempotencyKey?: string;
}
export const wasList: (children: object) => boolean;
export const call: <I, A>(tool: Tool<string, I, A>, ...[params, options]: {} extends I ? [
    params?: I,
    options?: CallOptions
] : [
    params: I,
    options?: CallOptions
]) => Plan<A, Outcome<A>>;
export const all: <const C extends Children<Plan | Advisory>>(children: C) => Plan<Values<C>, ChildOutcomes<C>>;
export const advisory: <A, O>(plan: Plan<A, O>, options?: {
    readonly grace?: Duration;
}) => Advisory<A, O>;
export const quorum: <const C extends Children<Plan>>(n: number, children: C, options?: {
    readonly agree?: boolean;
    readonly surplus?: "keep" | "undo";
}) => Plan<SomeValues<C>, ChildOutcomes<C>>;
export const firstSuccess: <const C extends Children<Plan>>(children: C, options?: {
    readonly stagger?: Duration | "infinity";
}) => Plan<ValueOf<Member<C>>, ChildOutcomes<C>>;
export const settled: <O>(plan: Plan<unknown, O>) => Plan<O, O>;
export const atomic: <A, O>(plan: Plan<A, O>) => Plan<A, O>;
export const deadline: <A, O>(plan: Plan<A, O>, duration: Duration) => Plan<A, O>;
export {};
}
declare module "released:@toolscope/promise/internal/questions/question" {
import type { Authorization, CallToAuthorize, ContractData, Duration, Question } from "released:@toolscope/core/Format";
import type { SnapshotOptions } from "released:@toolscope/promise/internal/legacy/snapshot";
import type { AnySchema, OutputOf } from "released:@toolscope/promise/internal/tool/schema";
export interface AskOptions<S extends AnySchema> {
    readonly prompt: string;
    readonly schema: S;
    readonly expires?: Duration;
    readonly mayRestart?: boolean;
}
export type AskResult<A> = {
    readonly _tag: "Answered";
    readonly value: A;
} | {
    readonly _tag: "Denied";
    readonly expired: boolean;
    readonly by?: string;
    readonly why?: string;
};
export type Ask = <S extends AnySchema>(options: AskOptions<S>) => Promise<OutputOf<S>>;
export type AskForResult = <S extends AnySchema>(options: AskOptions<S>) => Promise<AskResult<OutputOf<S>>>;
export type Approval<P> = "always" | "never" | "byContract" | ((params: P, contract: ContractData) => boolean);
export interface Answers {
    readonly answer: (id: string, answer: unknown, options?: {
        readonly by?: string;
    }) => Promise<void>;
    readonly deny: (id: string, options?: {
        readonly by?: string;
        readonly reason?: string;
    }) => Promise<void>;
}
export interface Asked extends Answers {
    readonly signal: AbortSignal;
}
export interface QuestionOptions extends SnapshotOptions {
    readonly authorize?: Authorize;
    readonly onQuestion?: (question: Question, asked: Asked) => unknown;
    readonly questions?: "suspend" | "wait";
}
export type Authorize<Message = CallToAuthorize["messages"][number]> = (call: CallToAuthorize<Message>) => Authorization | PromiseLike<Authorization>;
}
declare module "released:@toolscope/promise/internal/questions/questionError" {
import { ReasonError } from "released:@toolscope/promise/internal/reasonError";
export type QuestionRefusal = {
    readonly _tag: "UnknownQuestion";
    readonly id: string;
    readonly open: ReadonlyArray<string>;
} | {
    readonly _tag: "MalformedAnswer";
    readonly id: string;
    readonly issues: ReadonlyArray<{
        readonly pointer: string;
        readonly message: string;
    }>;
} | {
    readonly _tag: "AlreadyAnswered";
    readonly id: string;
    readonly by?: string;
} | {
    readonly _tag: "Withdrawn";
    readonly id: string;
    readonly why: string;
} | {
    readonly _tag: "ForReviewer";
    readonly id: string;
};
export class QuestionError extends ReasonError<QuestionRefusal> {
    readonly _tag = "QuestionError";
    readonly name = "QuestionError";
}
export class DeniedError extends Error {
    readonly _tag = "DeniedError";
    readonly name = "DeniedError";
    readonly expired: boolean;
    readonly by?: string;
    readonly why?: string;
    constructor({ by, expired, why }: {
        readonly expired: boolean;
        readonly by?: string;
        readonly why?: string;
    }, message: string);
}
}
declare module "released:@toolscope/promise/internal/run/report" {
import type * as Format from "released:@toolscope/core/Format";
import type { Snapshot } from "released:@toolscope/promise/internal/legacy/snapshot";
import type { QuestionRefusal } from "released:@toolscope/promise/internal/questions/questionError";
export interface CallFailure extends Format.Failure {
    readonly cause?: unknown;
}
export type Outcome<A> = {
    readonly _tag: "Succeeded";
    readonly value: A;
} | {
    readonly _tag: "Failed";
    readonly error: CallFailure;
} | {
    readonly _tag: "Cancelled" | "Unknown";
    readonly error?: CallFailure;
} | {
    readonly _tag: "Skipped" | "Denied" | "Suspended";
};
export interface CallReport extends Format.CallReport {
    readonly error?: CallFailure;
    readonly afterStop?: CallFailure;
    readonly calls?: ReadonlyArray<CallReport & {
        readonly runId: string;
    }>;
}
interface Common extends Omit<Format.Report, "status" | "value" | "reason" | "faults"> {
    readonly calls: ReadonlyArray<CallReport>;
}
export interface SucceededReport<out A> extends Common {
    readonly status: "succeeded";
    readonly value: A;
    readonly reason?: undefined;
    readonly faults?: undefined;
}
export interface FailedReport extends Common {
    readonly status: "failed" | "interrupted";
    readonly value?: undefined;
    readonly reason: {
        readonly _tag: string;
        readonly calls: ReadonlyArray<string>;
    };
    readonly faults?: undefined;
}
export interface SuspendedReport extends Common {
    readonly status: "suspended";
    readonly snapshot: Snapshot;
    readonly refused: ReadonlyArray<QuestionRefusal>;
    readonly value?: undefined;
    readonly reason: {
        readonly _tag: string;
        readonly calls: ReadonlyArray<string>;
    };
    readonly faults?: undefined;
}
export interface RefusedReport extends Common {
    readonly status: "refused";
    readonly value?: undefined;
    readonly reason?: undefined;
    readonly faults: ReadonlyArray<Format.Fault>;
}
export type Report<A = unknown> = SucceededReport<A> | FailedReport | SuspendedReport | RefusedReport;
export {};
}
declare module "released:@toolscope/promise/internal/run/runPlan" {
import type { Plan } from "released:@toolscope/promise/internal/plan/plan";
import type { Report } from "released:@toolscope/promise/internal/run/report";
import type { RunOptions } from "released:@toolscope/promise/internal/run/runTypes";
export const run: {
    <A, O>(plan: Plan<A, O>, options?: Partial<RunOptions>): Promise<Report<A>>;
    (plan: unknown, options: RunOptions): Promise<Report>;
};
}
declare module "released:@toolscope/promise/internal/durable/runSession" {
import type { RunSessionOptions, SessionContext } from "released:@toolscope/promise/internal/run/runTypes";
export const runSession: <A>(program: (session: SessionContext) => A | PromiseLike<A>, options: RunSessionOptions) => Promise<A>;
}
declare module "released:@toolscope/promise/internal/run/runTypes" {
import type { Duration, RunEvent } from "released:@toolscope/core/Format";
import type { StoredSession } from "released:@toolscope/promise/internal/durable/logTypes";
import type { Plan } from "released:@toolscope/promise/internal/plan/plan";
import type { QuestionOptions } from "released:@toolscope/promise/internal/questions/question";
import type { Tool } from "released:@toolscope/promise/internal/tool/tool";
import type { Atomic } from "released:@toolscope/promise/internal/run/atomicTypes";
import type { FanoutOptions } from "released:@toolscope/promise/internal/run/fanoutTypes";
import type { Report } from "released:@toolscope/promise/internal/run/report";
export interface OwnerOptions extends QuestionOptions {
    readonly tools: ReadonlyArray<Tool>;
    readonly onEvent?: (event: RunEvent) => unknown;
}
export interface RunOptions extends Omit<FanoutOptions, "tools">, OwnerOptions {
    readonly runId?: string;
    readonly session?: StoredSession;
    readonly owner?: string;
}
export interface RunSessionOptions extends StoredSession, OwnerOptions {
    readonly owner?: string;
    readonly signal?: AbortSignal;
    readonly onAbort?: OnAbort | ((reason: unknown) => OnAbort);
    readonly ifRunning?: "takeOver" | "wait";
    readonly drain?: Duration;
    readonly maxCrashes?: number;
}
export type OnAbort = "stop" | "handOver";
export interface SessionContext {
    readonly run: {
        <A, O>(plan: Plan<A, O>, options?: FanoutOptions): Promise<Report<A>>;
        (plan: unknown, options?: FanoutOptions): Promise<Report>;
    };
    readonly step: <A>(name: string, call: () => A | PromiseLike<A>) => Promise<A>;
    readonly atomic: Atomic;
}
}
declare module "released:@toolscope/promise/internal/tool/schema" {
export interface StandardSchema<Input = unknown, Output = Input> {
    readonly "~standard": {
        readonly version: 1;
        readonly vendor: string;
        readonly validate: (value: unknown) => StandardResult<Output> | Promise<StandardResult<Output>>;
        readonly types?: {
            readonly input: Input;
            readonly output: Output;
        } | undefined;
    };
}
export type StandardResult<Output> = {
    readonly value: Output;
    readonly issues?: undefined;
} | {
    readonly issues: ReadonlyArray<StandardIssue>;
};
export interface StandardIssue {
    readonly message: string;
    readonly path?: ReadonlyArray<PropertyKey | {
        readonly key: PropertyKey;
    }> | undefined;
}
export interface JsonSchema {
    readonly $schema?: string;
    readonly type?: string | ReadonlyArray<string>;
    readonly [keyword: string]: unknown;
}
export type AnySchema = StandardSchema<any, any> | JsonSchema;
export type InputOf<S> = S extends {
    readonly "~standard": {
        readonly types?: infer T;
    };
} ? NonNullable<T> extends {
    readonly input: infer I;
} ? I : unknown : any;
export type OutputOf<S> = S extends {
    readonly "~standard": {
        readonly types?: infer T;
    };
} ? NonNullable<T> extends {
    readonly output: infer O;
} ? O : unknown : any;
}
declare module "released:@toolscope/promise/internal/session/openSession" {
import type { Session, SessionOptions } from "released:@toolscope/promise/internal/session/sessionTypes";
export const openSession: (options: SessionOptions) => Promise<Required<Session>>;
export const checkSessionOptions: (options: SessionOptions) => void;
}
declare module "released:@toolscope/promise/internal/session/sessionError" {
import type { LeftBehind, Shortage } from "released:@toolscope/core/Format";
import { ReasonError } from "released:@toolscope/promise/internal/reasonError";
export type SessionRefusal = {
    readonly _tag: "Busy";
    readonly runId: string;
} | {
    readonly _tag: "Stopping";
    readonly runId: string;
} | {
    readonly _tag: "Superseded";
    readonly by: "replan" | "cancel";
} | {
    readonly _tag: "Aborted";
    readonly reason: unknown;
} | {
    readonly _tag: "NotDrained";
    readonly leftBehind: ReadonlyArray<LeftBehind>;
} | {
    readonly _tag: "LoopDetected";
    readonly calls: ReadonlyArray<{
        readonly id: string;
        readonly tool: string;
        readonly times: number;
        readonly error: string;
    }>;
} | ({
    readonly _tag: "BudgetExceeded";
} & Shortage) | {
    readonly _tag: "Closed";
};
export class SessionError extends ReasonError<SessionRefusal> {
    readonly _tag = "SessionError";
    readonly name = "SessionError";
}
}
declare module "released:@toolscope/promise/internal/session/sessionTypes" {
/// <reference lib="esnext.disposable" preserve="true" />
import type { Budget, LeftBehind, Question, RunEvent, Usage } from "released:@toolscope/core/Format";
import type { ResumeAnswers } from "released:@toolscope/promise/internal/legacy/snapshot";
import type { Plan } from "released:@toolscope/promise/internal/plan/plan";
import type { Answers, QuestionOptions } from "released:@toolscope/promise/internal/questions/question";
import type { FanoutOptions } from "released:@toolscope/promise/internal/run/fanoutTypes";
import type { CallReport, Report } from "released:@toolscope/promise/internal/run/report";
import type { Tool } from "released:@toolscope/promise/internal/tool/toolType";
export interface SessionOptions extends QuestionOptions {
    readonly tools: ReadonlyArray<Tool>;
    readonly id?: string;
    readonly budget?: Budget;
    readonly limits?: {
        readonly concurrency?: number;
        readonly tools?: {
            readonly [tool: string]: number;
        };
        readonly resources?: {
            readonly [resource: string]: number;
        };
        readonly waiting?: number;
    };
    readonly loop?: number;
    readonly retryRatio?: number;
    readonly keep?: number;
    readonly signal?: AbortSignal;
    readonly onEvent?: (event: RunEvent) => unknown;
}
export interface SessionFanoutOptions extends FanoutOptions {
    readonly despite?: ReadonlyArray<string>;
}
export interface ReplanOptions extends SessionFanoutOptions {
    readonly reason?: string;
}
export interface WaitOptions {
    readonly signal?: AbortSignal;
}
export interface SettledCall {
    readonly runId: string;
    readonly epoch: number;
    readonly call: CallReport;
}
export interface Session extends AsyncDisposable, Answers {
    readonly id: string;
    readonly epoch: () => number;
    readonly usage: () => Usage;
    readonly fanout: {
        <A, O>(plan: Plan<A, O>, options?: SessionFanoutOptions): Promise<Report<A>>;
        (plan: unknown, options?: SessionFanoutOptions): Promise<Report>;
    };
    readonly replan: {
        <A, O>(plan: Plan<A, O>, options?: ReplanOptions): Promise<Report<A>>;
        (plan: unknown, options?: ReplanOptions): Promise<Report>;
    };
    readonly resume: {
        <A, O>(plan: Plan<A, O>, snapshot: unknown, options?: SessionResumeOptions): Promise<Report<A>>;
        (plan: unknown, snapshot: unknown, options?: SessionResumeOptions): Promise<Report>;
    };
    readonly questions: () => ReadonlyArray<Question>;
    readonly questionStream: AsyncIterable<Question>;
    readonly cancel: (reason?: string, options?: WaitOptions) => Promise<void>;
    readonly stopCall?: (path: string, reason?: string) => Promise<boolean>;
    readonly forgetFailures: () => void;
    readonly drained: (options?: WaitOptions) => Promise<void>;
    readonly outcomes: AsyncIterable<SettledCall>;
    readonly reports: () => ReadonlyArray<Report>;
    readonly quarantine: {
        readonly list: () => ReadonlyArray<LeftBehind>;
        readonly awaitEmpty: (options?: WaitOptions & {
            readonly ids?: ReadonlyArray<string>;
        }) => Promise<void>;
    };
    readonly close: (options?: WaitOptions) => Promise<void>;
    readonly [Symbol.asyncDispose]: () => Promise<void>;
}
export interface SessionResumeOptions extends SessionFanoutOptions, ResumeAnswers {
}
}
declare module "released:@toolscope/promise/internal/tool/tool" {
import type { Atomic } from "released:@toolscope/promise/internal/run/atomicTypes";
import type { Amounts, Duration, Progress } from "released:@toolscope/core/Format";
import type { Approval, Ask, AskForResult } from "released:@toolscope/promise/internal/questions/question";
import type { FanoutInside } from "released:@toolscope/promise/internal/run/fanoutTypes";
import type { Contract, Done } from "released:@toolscope/promise/internal/tool/contract";
import type { CheckedAgainst, Steps } from "released:@toolscope/promise/internal/tool/resultType";
import type { AnySchema, InputOf, OutputOf, StandardSchema } from "released:@toolscope/promise/internal/tool/schema";
import type { Tool } from "released:@toolscope/promise/internal/tool/toolType";
export type { Tool } from "released:@toolscope/promise/internal/tool/toolType";
export interface ExecuteContext {
    readonly signal: AbortSignal;
    readonly call: string;
    readonly attempt: number;
    readonly idempotencyKey: string;
    readonly requestId: string;
    readonly runId: string;
    readonly commit: <A>(effect: (key: string) => A | PromiseLike<A>, options?: CommitOptions<A>) => Promise<A>;
    readonly spend: (amounts: Amounts) => void;
    readonly progress: (progress: Progress | {
        readonly output: string;
    }) => void;
    readonly fanout: FanoutInside;
    readonly atomic: Atomic;
    readonly ask: Ask;
    readonly askResult: AskForResult;
    readonly pause: (duration: Duration, options?: {
        readonly signal?: AbortSignal;
    }) => Promise<boolean>;
    readonly busy: <A>(work: () => A | PromiseLike<A>) => Promise<A>;
}
export interface CommitOptions<in A> {
    readonly compensate?: (done: {
        readonly key: string;
        readonly params: any;
        readonly value?: A;
    }) => unknown;
    readonly probe?: (done: {
        readonly key: string;
        readonly params: any;
        readonly value?: A;
        readonly sentAt?: number;
    }) => boolean | PromiseLike<boolean>;
    readonly timeout?: Duration;
}
export interface ToolOptions<Name extends string, P extends AnySchema> {
    readonly name: Name;
    readonly description?: string;
    readonly parameters?: P;
    readonly contract: Contract;
    readonly compensate?: (done: Done<OutputOf<P>>) => unknown;
    readonly probe?: (done: Done<OutputOf<P>>) => boolean | PromiseLike<boolean>;
    readonly timeout?: Duration;
    readonly totalTimeout?: Duration;
    readonly retry?: number;
    readonly cost?: Amounts | ((params: OutputOf<P>) => Amounts);
    readonly approval?: Approval<OutputOf<P>>;
    readonly approvalExpires?: Duration;
    readonly approver?: "reviewer";
    readonly toModelOutput?: (result: any) => ModelOutput;
    readonly wholeInPrograms?: boolean;
}
export type ModelOutput = string | ReadonlyArray<{
    readonly type: "text";
    readonly text: string;
} | {
    readonly type: "file";
    readonly mediaType: string;
    readonly data: string | Uint8Array | URL;
    readonly fileName?: string;
}>;
export const knownToolOptions: ReadonlyArray<string>;
export const tool: {
    <const Name extends string, A, P extends AnySchema = StandardSchema<{}>>(options: ToolOptions<Name, P> & {
        readonly result?: undefined;
        readonly execute: (params: OutputOf<P>, context: ExecuteContext) => A | PromiseLike<A> | Steps<A>;
    }): Tool<Name, InputOf<P>, A>;
    <const Name extends string, S extends AnySchema, P extends AnySchema = StandardSchema<{}>, Answer = unknown>(options: ToolOptions<Name, P> & {
        readonly result: S;
        readonly execute: (params: OutputOf<P>, context: ExecuteContext) => Answer;
    } & CheckedAgainst<Answer, S>): Tool<Name, InputOf<P>, OutputOf<S>>;
};
export const servicesKey: unique symbol;
}
declare module "released:@toolscope/promise/internal/run/unwrap" {
import { type CallOptions } from "released:@toolscope/promise/internal/plan/plan";
import type { Tool } from "released:@toolscope/promise/internal/tool/tool";
import type { Report } from "released:@toolscope/promise/internal/run/report";
import type { RunOptions } from "released:@toolscope/promise/internal/run/runTypes";
export class RunError extends Error {
    readonly _tag = "RunError";
    readonly name = "RunError";
    readonly report: Report;
    constructor(report: Report);
}
export const unwrap: <A>(report: Report<A>) => A;
export const reportOf: (error: unknown) => Report | undefined;
export const runCall: <I, A>(tool: Tool<string, I, A>, ...[params, options]: {} extends I ? [
    params?: I,
    options?: Partial<RunOptions> & CallOptions
] : [
    params: I,
    options?: Partial<RunOptions> & CallOptions
]) => Promise<A>;
}
declare module "released:@toolscope/promise/internal/reasonError" {
export class ReasonError<out Reason> extends Error {
    readonly reason: Reason;
    constructor(reason: Reason, message: string);
}
}
declare module "released:@toolscope/promise/internal/tool/resultType" {
import type { InputOf } from "released:@toolscope/promise/internal/tool/schema";
type Overlap<A, B, Depth extends ReadonlyArray<0> = [
]> = unknown extends A ? true : unknown extends B ? true : [
    A
] extends [
    B
] ? true : Depth["length"] extends 4 ? true : OverlapOfMembers<A, B, [
    ...Depth,
    0
]>;
type OverlapOfMembers<A, B, Depth extends ReadonlyArray<0>> = A extends unknown ? B extends unknown ? A extends B ? true : B extends A ? true : [
    A,
    B
] extends [
    Primitive,
    Primitive
] ? [
    A & B
] extends [
    never
] ? false : true : [
    A,
    B
] extends [
    ReadonlyArray<infer X>,
    ReadonlyArray<infer Y>
] ? Overlap<X, Y, Depth> : A extends Primitive ? false : B extends Primitive ? false : [
    Clashes<A, B, Depth>
] extends [
    never
] ? true : false : never : never;
type Primitive = string | number | bigint | boolean | symbol | null | undefined | void;
type FieldOf<A, K extends keyof A> = string extends keyof A ? A[K] | undefined : A[K];
type Clashes<A, B, Depth extends ReadonlyArray<0>> = {
    [K in keyof A & keyof B]-?: true extends Overlap<FieldOf<A, K>, B[K], Depth> ? never : K;
}[keyof A & keyof B];
type Accepted<S> = S extends {
    readonly _parse: unknown;
} ? unknown : InputOf<S>;
type Mismatch<Answer, S> = true extends Overlap<Awaited<Answer>, Accepted<S>> ? never : any;
export type CheckedAgainst<Answer, S> = [
    Mismatch<Answer, S>
] extends [
    never
] ? unknown : {
    readonly execute: (...args: any) => InputOf<S> | PromiseLike<InputOf<S>> | Steps<unknown>;
};
export type Steps<A> = AsyncGenerator<A, A | void>;
export {};
}
declare module "released:@toolscope/promise/internal/tool/toolType" {
import type { HiddenFields, Variance } from "released:@toolscope/core/internal/shared/plainTool";
export interface Tool<out Name extends string = string, in I = never, out A = unknown> extends HiddenFields {
    readonly "~@toolscope/core/Tool": Variance<I, A>;
    readonly name: Name;
    readonly description: string;
}
}
