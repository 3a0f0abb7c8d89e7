// entries: @toolscope/adapter
declare module "released:@toolscope/adapter" {
export { currentContext } from "released:@toolscope/adapter/internal/attempt";
export { Conversation } from "released:@toolscope/adapter/internal/conversation";
export type { Member, TurnState } from "released:@toolscope/adapter/internal/conversation";
export { exactInput } from "released:@toolscope/adapter/internal/digits";
export type { ExactInput, InputSources } from "released:@toolscope/adapter/internal/digits";
export { Gather } from "released:@toolscope/adapter/internal/gather";
export type { GatherOptions } from "released:@toolscope/adapter/internal/gather";
export { hasJson, jsonOf, notShown, resultJson } from "released:@toolscope/adapter/internal/json";
export { readingOn, Room } from "released:@toolscope/adapter/internal/room";
export { Stop } from "released:@toolscope/adapter/internal/stop";
export { Turns } from "released:@toolscope/adapter/internal/turns";
export type { Framework } from "released:@toolscope/adapter/internal/turns";
export { Reply } from "released:@toolscope/adapter/internal/types";
export type { Call, CallSettings, MadeOfTools, Options, Preset, Request, Result, Settings, Turn, TurnOptions } from "released:@toolscope/adapter/internal/types";
export { caveatOf, nobody, refusalOf, wordingOf } from "released:@toolscope/adapter/internal/wording";
}
declare module "released:@toolscope/adapter/internal/attempt" {
import { type CallReport, type Contract, type ExecuteContext, type Question, type StandardSchema, type Tool } from "released:@toolscope/promise";
import type { Member } from "released:@toolscope/adapter/internal/conversation";
import { type CallSettings, type MadeOfTools, type Request, type Result, type Settings } from "released:@toolscope/adapter/internal/types";
export const currentContext: () => ExecuteContext | undefined;
export const currentCall: () => Joined | undefined;
class Answer {
    readonly value: unknown;
    readonly schema: StandardSchema | undefined;
    readonly shared: {
        readonly output: unknown;
    } | undefined;
    constructor(value: unknown, schema: StandardSchema | undefined, shared: Answer["shared"]);
}
export const joiningTool: (name: string, said: Contract | MadeOfTools, settings: Settings, callOf: (key: string) => Joined) => Tool;
export class Joined implements Member {
    readonly id: string;
    readonly tool: string;
    input: unknown;
    readonly settings: CallSettings | undefined;
    readonly request: Request;
    readonly result: Promise<Result>;
    given: Result | undefined;
    isRefusedRepeat: boolean;
    private readonly attempts;
    private readonly resolve;
    private readonly inContext;
    constructor(request: Request, settings: CallSettings | undefined);
    attempt(context: ExecuteContext, given: StandardSchema | undefined, isOnce: boolean): Promise<Answer>;
    settle(report: CallReport, questions: ReadonlyArray<Question>, notice?: string): void;
    refuse(why: string, cause?: unknown): void;
    private give;
}
export {};
}
declare module "released:@toolscope/adapter/internal/conversation" {
import { type CallReport, type ExecuteContext, type Question, type Report, type Session, type SessionOptions, type Tool } from "released:@toolscope/promise";
import type { CallSettings, TurnOptions } from "released:@toolscope/adapter/internal/types";
export interface Member {
    readonly id: string;
    readonly tool: string;
    readonly input: unknown;
    readonly settings?: CallSettings | undefined;
    readonly settle: (report: CallReport, questions: ReadonlyArray<Question>, notice?: string) => void;
    readonly refuse: (why: string, cause?: unknown) => void;
}
export interface TurnState {
    readonly keys: ReadonlyMap<Member, string>;
    readonly signal: AbortSignal | undefined;
    readonly abandon: AbortSignal | undefined;
    readonly inside?: ExecuteContext | undefined;
    readonly isReadAtEnd?: boolean | undefined;
    readonly onStart?: () => void;
    readonly paths: Map<Member, string>;
    report: Report | undefined;
}
export class Conversation {
    private readonly session;
    private readonly toolOf;
    private readonly options;
    private readonly running;
    private readonly overlaps;
    private isListening;
    private last;
    constructor(session: Session, toolOf: (name: string) => Tool, options: TurnOptions);
    run(members: ReadonlyArray<Member>, state: TurnState): Promise<void>;
    private fanout;
    private begin;
    private callOf;
    private giveAsTheySettle;
}
export interface Opened {
    readonly session: Session;
    readonly conversation: Conversation;
}
export const openConversation: (ofSession: SessionOptions, toolOf: (name: string) => Tool, ofTurn: TurnOptions) => Promise<Opened>;
export const unlessAborted: <A>(promise: Promise<A>, given: ReadonlyArray<AbortSignal | undefined>) => Promise<A>;
export const defined: <T extends object>(from: T) => {
    [K in keyof T]?: Exclude<T[K], undefined>;
};
}
declare module "released:@toolscope/adapter/internal/digits" {
export interface InputSources {
    readonly schema: () => unknown;
    readonly text?: () => string | undefined;
    readonly restores?: boolean;
}
export interface ExactInput<Input> {
    readonly input: Input;
    readonly refusal?: string;
}
export const exactInput: <Input>(given: Input, sources: InputSources) => ExactInput<Input>;
export const isLongText: (leaf: unknown) => leaf is string;
export const mayBeRounded: (places: ReadonlyArray<string>) => string;
export const cannotHold: (places: ReadonlyArray<string>) => string;
}
declare module "released:@toolscope/adapter/internal/gather" {
export interface GatherOptions<Key, Call> {
    readonly patience: (missing: number | undefined) => number;
    readonly expected?: (key: Key) => ReadonlyArray<string>;
    readonly onGathered: (key: Key, calls: ReadonlyArray<Call>) => void;
}
export class Gather<Key extends object, Call extends {
    readonly id: string;
}> {
    private readonly turns;
    private readonly open;
    private readonly waiting;
    private readonly options;
    constructor(options: GatherOptions<Key, Call>);
    announce(key: Key, id: string): void;
    withdraw(key: Key, id: string): void;
    arrive(key: Key, call: Call): void;
    isEmpty(): boolean;
    empty(): Promise<void>;
    private turnOf;
}
}
declare module "released:@toolscope/adapter/internal/json" {
export const jsonOf: (input: unknown) => unknown;
export const hasJson: (value: unknown) => boolean;
export const resultJson: (value: unknown) => unknown;
export const notShown: (error: unknown) => string;
}
declare module "released:@toolscope/adapter/internal/room" {
import { Excerpt } from "released:@toolscope/promise";
export class Room {
    private readonly most;
    private left;
    private readonly waiting;
    private readonly shares;
    constructor({ call, turn }: Partial<Excerpt.Limits>);
    expect(id: string): void;
    take(id: string, length: number): number;
}
export const shorten: (value: unknown, room: Room, id: string, most: number) => unknown;
export const readingOn: {
    readonly name: "toolscope_read_more";
    readonly description: "Reads the part of a long result that was left out";
    readonly parameters: {
        readonly type: "object";
        readonly properties: {
            readonly id: {
                readonly type: "string";
            };
            readonly from: {
                readonly type: "integer";
            };
        };
        readonly required: readonly [
            "id",
            "from"
        ];
        readonly additionalProperties: false;
    };
    readonly execute: ({ from, id }: {
        readonly id: string;
        readonly from: number;
    }) => string;
};
}
declare module "released:@toolscope/adapter/internal/stop" {
export class Stop {
    readonly first: AbortSignal;
    readonly signal: AbortSignal;
    private readonly later;
    private holds;
    constructor(first: AbortSignal);
    static of(signal: AbortSignal | undefined): Stop | undefined;
    hold(): () => void;
}
}
declare module "released:@toolscope/adapter/internal/turns" {
import { type Contract } from "released:@toolscope/promise";
import type { Options, Request, Result } from "released:@toolscope/adapter/internal/types";
export interface Framework {
    readonly options?: ReadonlyArray<string>;
    readonly tools?: ReadonlyArray<string>;
    readonly isReadAtEnd?: boolean;
    readonly contractOf?: (contract: Contract, isStated: boolean) => Contract;
}
export class Turns {
    private readonly where;
    private readonly approved;
    private readonly options;
    private readonly framework;
    private readonly sessions;
    private readonly guards;
    private readonly unheard;
    private readonly guardOfCall;
    private readonly gather;
    private readonly gathering;
    private readonly open;
    private readonly tools;
    private readonly byKey;
    private readonly inputs;
    private readonly rooms;
    constructor(where: string, options?: Options, framework?: Framework);
    join(request: Request): Promise<Result>;
    fit(request: Request, value: unknown): unknown;
    drained(): Promise<void>;
    end(conversation: string | object): void;
    closeDoubt(key: string, as: "happened" | "notHappened"): boolean;
    describe(name: string, tool: {
        readonly parameters: () => unknown;
        readonly needsApproval?: boolean;
    }): void;
    get size(): number;
    private checkLog;
    private turnOf;
    private run;
    private guardFor;
    private register;
    private areIndependent;
    private toolOf;
}
}
declare module "released:@toolscope/adapter/internal/types" {
import type { Authorize, Amounts, CallReport, Contract, Duration, LeftBehind, Log, Outcome, Plan, Question, Report, SessionOptions, StandardSchema, Tool } from "released:@toolscope/promise";
export type Preset = "readOnly" | "idempotent" | "irreversible" | "request" | "command";
export interface MadeOfTools {
    readonly tools: ReadonlyArray<Tool>;
}
export interface CallSettings {
    readonly timeout?: Duration;
    readonly totalTimeout?: Duration;
    readonly retry?: number;
}
export interface Settings extends CallSettings {
    readonly cost?: Amounts | ((input: any) => Amounts);
    readonly limit?: (tool: Tool) => Tool;
    readonly result?: StandardSchema;
}
export interface Call {
    readonly id: string;
    readonly tool: string;
    readonly input: unknown;
    readonly plan: Plan<any, any>;
    readonly with: (settings: CallSettings) => Plan<any, any>;
}
export interface TurnOptions {
    readonly plan?: (calls: ReadonlyArray<Call>) => Plan;
    readonly drain?: Duration;
    readonly undo?: Duration;
    readonly concurrency?: number;
    readonly timeout?: Duration;
    readonly despite?: (leftBehind: ReadonlyArray<LeftBehind>, calls: ReadonlyArray<Call>) => boolean;
}
export interface Options extends TurnOptions, Pick<SessionOptions, "budget" | "limits" | "retryRatio" | "onEvent"> {
    readonly contracts?: {
        readonly [tool: string]: Preset | Contract | MadeOfTools;
    };
    readonly settings?: {
        readonly [tool: string]: Settings;
    };
    readonly loop?: number;
    readonly holdRepeats?: boolean | "message";
    readonly log?: Log;
    readonly onRepeat?: (question: Question, asked: {
        readonly signal: AbortSignal;
    }) => boolean | PromiseLike<boolean>;
    readonly authorize?: Authorize;
    readonly onApproval?: (question: Question, asked: {
        readonly signal: AbortSignal;
    }) => boolean | PromiseLike<boolean>;
    readonly onReport?: (turn: Turn) => unknown;
    readonly gather?: number;
    readonly resultLimits?: {
        readonly call?: number;
        readonly turn?: number;
    };
}
export interface Result {
    readonly id: string;
    readonly tool: string;
    readonly outcome: Outcome<unknown>["_tag"];
    readonly stands: boolean;
    readonly value?: any;
    readonly message?: string | undefined;
    readonly cause?: unknown;
    readonly reply?: Reply | undefined;
    readonly mayHaveActed: boolean;
    readonly isRunning: boolean;
    readonly report?: CallReport | undefined;
}
export class Reply {
    readonly kind: "paused" | "failed" | "invalid" | "denied";
    readonly value: any;
    readonly message: string;
    constructor(kind: Reply["kind"], value: unknown, message?: string);
}
export interface Turn {
    readonly calls: ReadonlyArray<Result>;
    readonly report?: Report;
    readonly refusal?: Error;
}
export interface Request {
    readonly conversation: string | object;
    readonly thread?: string | object | undefined;
    readonly branch?: string;
    readonly turn: string | object;
    readonly response?: unknown;
    readonly model?: unknown;
    readonly prompt?: () => unknown;
    readonly siblings?: () => ReadonlyArray<string>;
    readonly id: string;
    readonly tool: string;
    readonly input: unknown;
    readonly parse?: (() => unknown) | undefined;
    readonly signal?: AbortSignal | undefined;
    readonly abandon?: AbortSignal | undefined;
    readonly once?: string | undefined;
    readonly settings?: Pick<Settings, "timeout" | "result">;
    readonly hidesErrors?: boolean;
    readonly keepsPause?: boolean;
    readonly run: (signal: AbortSignal) => Promise<unknown>;
    readonly answerOf?: (output: any) => unknown;
}
}
declare module "released:@toolscope/adapter/internal/wording" {
import { type CallReport, Judgement, type Question } from "released:@toolscope/promise";
export const caveatOf: (call: CallReport, judgement: Judgement.Judgement) => string | undefined;
export const wordingOf: (call: CallReport, questions: ReadonlyArray<Question>) => string;
export const whyBlocked: ({ attempts, error }: CallReport) => string | undefined;
export const onlyReads = "only reads start until that has ended";
export const withNotice: (caveat: string | undefined, notice: string | undefined) => string | undefined;
export const nobody = "it asks a person, but nobody can answer here";
export const refusalOf: (error: Error, advice?: string) => string;
}
