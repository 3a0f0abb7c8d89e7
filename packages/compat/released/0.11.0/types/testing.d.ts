// entries: @toolscope/testing/Arbitraries @toolscope/testing/ContractTest @toolscope/testing/Explorer @toolscope/testing/Laws @toolscope/testing/Ledger @toolscope/testing/Simulation @toolscope/testing/Sweep @toolscope/testing/Zoo @toolscope/testing/chat @toolscope/testing @toolscope/testing/promise
declare module "released:@toolscope/testing/Arbitraries" {
import { Contract, type PlanDocument, type Session, type Tool } from "released:@toolscope/core";
import type * as Arbitrary from "effect/Arbitrary";
import * as Schema from "effect/Schema";
import * as plans from "released:@toolscope/testing/internal/arbitraries/plans";
import * as Zoo from "released:@toolscope/testing/Zoo";
export { Move, SessionData } from "released:@toolscope/testing/internal/arbitraries/sessionData";
export const ContractData: Schema.Union<readonly [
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
        readonly commit: Schema.optionalKey<Schema.Literals<readonly [
            "atStart",
            "marked"
        ]>>;
        readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
            "custom",
            "atCommit"
        ]>>;
        readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
    }>
]>;
export const contractOf: (data: typeof ContractData.Type) => Contract.Contract;
export const ToolData: Schema.Struct<{
    readonly contract: Schema.Union<readonly [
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
            readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                "atStart",
                "marked"
            ]>>;
            readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                "custom",
                "atCommit"
            ]>>;
            readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
        }>
    ]>;
    readonly drives: Schema.optionalKey<Schema.Literals<readonly [
        "effect",
        "promise"
    ]>>;
    readonly cost: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Number>>;
    readonly approval: Schema.optionalKey<Schema.Literals<readonly [
        "always",
        "byContract"
    ]>>;
}>;
export const QuestionsData: Schema.Struct<{
    readonly when: Schema.Literals<readonly [
        "wait",
        "suspend"
    ]>;
    readonly seed: Schema.Int;
}>;
export const Interruption: Schema.Struct<{
    readonly by: Schema.Literals<readonly [
        "interrupt",
        "stop",
        "close"
    ]>;
    readonly at: Schema.Union<readonly [
        Schema.Struct<{
            readonly millis: Schema.Number;
        }>,
        Schema.Struct<{
            readonly step: Schema.Int;
        }>
    ]>;
}>;
export const Schedule: Schema.Struct<{
    readonly order: Schema.Literals<readonly [
        "plain",
        "any",
        "ranked"
    ]>;
    readonly seed: Schema.Int;
    readonly yields: Schema.optionalKey<Schema.Int>;
    readonly changes: Schema.optionalKey<Schema.Int>;
}>;
export const Scenario: Schema.Struct<{
    readonly tools: Schema.$Record<Schema.String, Schema.Struct<{
        readonly contract: Schema.Union<readonly [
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
                readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                    "atStart",
                    "marked"
                ]>>;
                readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                    "custom",
                    "atCommit"
                ]>>;
                readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
            }>
        ]>;
        readonly drives: Schema.optionalKey<Schema.Literals<readonly [
            "effect",
            "promise"
        ]>>;
        readonly cost: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Number>>;
        readonly approval: Schema.optionalKey<Schema.Literals<readonly [
            "always",
            "byContract"
        ]>>;
    }>>;
    readonly plan: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    readonly interruption: Schema.optionalKey<Schema.Struct<{
        readonly by: Schema.Literals<readonly [
            "interrupt",
            "stop",
            "close"
        ]>;
        readonly at: Schema.Union<readonly [
            Schema.Struct<{
                readonly millis: Schema.Number;
            }>,
            Schema.Struct<{
                readonly step: Schema.Int;
            }>
        ]>;
    }>>;
    readonly callStops: Schema.optionalKey<Schema.$Array<Schema.Struct<{
        readonly millis: Schema.Number;
        readonly pick: Schema.Int;
    }>>>;
    readonly questions: Schema.optionalKey<Schema.Struct<{
        readonly when: Schema.Literals<readonly [
            "wait",
            "suspend"
        ]>;
        readonly seed: Schema.Int;
    }>>;
    readonly schedule: Schema.Struct<{
        readonly order: Schema.Literals<readonly [
            "plain",
            "any",
            "ranked"
        ]>;
        readonly seed: Schema.Int;
        readonly yields: Schema.optionalKey<Schema.Int>;
        readonly changes: Schema.optionalKey<Schema.Int>;
    }>;
}>;
export type Scenario = typeof Scenario.Type;
export const SessionScenario: Schema.Struct<{
    readonly tools: Schema.$Record<Schema.String, Schema.Struct<{
        readonly contract: Schema.Union<readonly [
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
                readonly commit: Schema.optionalKey<Schema.Literals<readonly [
                    "atStart",
                    "marked"
                ]>>;
                readonly compensate: Schema.optionalKey<Schema.Literals<readonly [
                    "custom",
                    "atCommit"
                ]>>;
                readonly probe: Schema.optionalKey<Schema.Literal<"custom">>;
            }>
        ]>;
        readonly drives: Schema.optionalKey<Schema.Literals<readonly [
            "effect",
            "promise"
        ]>>;
        readonly cost: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Number>>;
        readonly approval: Schema.optionalKey<Schema.Literals<readonly [
            "always",
            "byContract"
        ]>>;
    }>>;
    readonly session: Schema.Struct<{
        readonly budget: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>>;
        readonly limits: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>>;
        readonly loop: Schema.optionalKey<Schema.Int>;
        readonly retryRatio: Schema.optionalKey<Schema.Number>;
    }>;
    readonly planner: Schema.$Array<Schema.Struct<{
        readonly when: Schema.Union<readonly [
            Schema.Struct<{
                readonly millis: Schema.Number;
            }>,
            Schema.Struct<{
                readonly outcomes: Schema.Int;
            }>
        ]>;
        readonly does: Schema.Literals<readonly [
            "fanout",
            "replan",
            "cancel",
            "interrupt",
            "close"
        ]>;
        readonly plan: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly despite: Schema.optionalKey<Schema.Boolean>;
    }>>;
    readonly schedule: Schema.Struct<{
        readonly order: Schema.Literals<readonly [
            "plain",
            "any",
            "ranked"
        ]>;
        readonly seed: Schema.Int;
        readonly yields: Schema.optionalKey<Schema.Int>;
        readonly changes: Schema.optionalKey<Schema.Int>;
    }>;
}>;
export type SessionScenario = typeof SessionScenario.Type;
export interface Bounds {
    readonly callStops?: boolean;
    readonly depth?: number;
    readonly width?: number;
    readonly questions?: boolean;
}
export const contracts: Arbitrary.Arbitrary<typeof ContractData.Type>;
export const behavioursOf: (contract: Contract.Contract, options?: {
    readonly drives?: "effect" | "promise";
}) => Arbitrary.Arbitrary<Zoo.Behaviour>;
export const nodes: (tools: ReadonlyArray<Zoo.ZooTool>, { depth, width }?: Bounds) => Arbitrary.Arbitrary<plans.Node>;
export const settings: Arbitrary.Arbitrary<PlanDocument.Settings>;
export const interruptions: Arbitrary.Arbitrary<typeof Interruption.Type>;
export const schedules: Arbitrary.Arbitrary<typeof Schedule.Type>;
export const scenarios: (options?: Bounds & {
    readonly interrupted?: "always" | "never";
}) => Arbitrary.Arbitrary<Scenario>;
export const toolsOf: (tools: Scenario["tools"]) => ReadonlyArray<Zoo.ZooTool>;
export const sessions: ({ depth, width }?: Bounds) => Arbitrary.Arbitrary<SessionScenario>;
export const agentsOf: (tools: SessionScenario["tools"], around: () => Session.Session | undefined) => ReadonlyArray<Tool.Any>;
}
declare module "released:@toolscope/testing/ContractTest" {
import { Tool } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Layer from "effect/Layer";
import type * as Scope from "effect/Scope";
import { type Check, type Result } from "released:@toolscope/testing/internal/contractTest/result";
import { type Name } from "released:@toolscope/testing/internal/contractTest/checks";
import { ContractTestError } from "released:@toolscope/testing/internal/contractTest/error";
export type { Check, Name, Result };
export { ContractTestError };
export interface World<W, in out Provides = never, out R = never> {
    readonly make: Effect.Effect<W, unknown, R>;
    readonly look: (world: W) => Effect.Effect<unknown, unknown, R>;
    readonly layer?: (world: W) => Layer.Layer<Provides, unknown, R>;
    readonly key?: (world: W) => string;
    readonly refusesAfterUndo?: boolean;
}
export interface Provocation<I, W, out R = never> {
    readonly params?: I;
    readonly world?: (world: W) => Effect.Effect<unknown, unknown, R>;
}
export interface Options<I, W, in out Provides = never, out R = never> {
    readonly params: I;
    readonly world: World<W, Provides, R>;
    readonly failures?: {
        readonly [tag: string]: Provocation<I, W, R> | "believed";
    };
    readonly clock?: "live" | "test";
    readonly within?: Duration.Input;
    readonly settle?: Duration.Input;
    readonly stops?: number;
}
type Requires<R, Provides, RW> = Exclude<Exclude<R, Provides> | RW, Scope.Scope>;
export const check: <Name extends string, I, A, E, R, W, Provides = never, RW = never>(tool: Tool.Tool<Name, I, A, E, R> | ((world: W) => Tool.Tool<Name, I, A, E, R>), options: Options<NoInfer<I>, W, Provides, RW>) => Effect.Effect<Result, ContractTestError, Requires<R, Provides, RW>>;
export const show: (result: Result) => string;
export interface Runner {
    readonly describe: (name: string, body: () => void) => unknown;
    readonly it: (name: string, options: {
        readonly timeout: number;
    }, test: (context: {
        readonly skip: (why?: string) => void;
    }) => Promise<void>) => unknown;
}
export const suite: <Name extends string, I, A, E, R extends Provides | Scope.Scope, W, Provides = never>(tool: Tool.Tool<Name, I, A, E, R> | ((world: W) => Tool.Tool<Name, I, A, E, R>), options: Options<NoInfer<I>, W, Provides>, { describe, it }: Runner) => void;
}
declare module "released:@toolscope/testing/Explorer" {
import * as Decision from "released:@toolscope/core/Decision";
import { flat, type Shapes, show, toProgram, type Tree, treesOf, withEmpty } from "released:@toolscope/testing/internal/explorer/trees";
import { type Alphabet, everything, verdicts } from "released:@toolscope/testing/internal/explorer/world";
export { key, wholeKey } from "released:@toolscope/testing/internal/explorer/key";
export interface Result {
    readonly programs: number;
    readonly states: number;
    readonly transitions: number;
    readonly schedules: number;
    readonly violations: ReadonlyArray<Violation>;
}
export interface Violation {
    readonly plan: string;
    readonly message: string;
    readonly path: ReadonlyArray<ReadonlyArray<Decision.Event>>;
}
export interface Transition {
    readonly from: string;
    readonly events: ReadonlyArray<Decision.Event>;
    readonly asked: string;
    readonly to: string;
    readonly seen: string;
}
export interface Options {
    readonly alphabet: Alphabet;
    readonly identity?: "key" | "whole";
    readonly keep?: number;
    readonly onViolation?: (violation: Violation) => void;
    readonly onTransition?: (transition: Transition) => void;
    readonly onProgress?: (sofar: Progress) => void;
}
export interface Progress {
    readonly programs: number;
    readonly states: number;
    readonly transitions: number;
}
export const explore: (program: Decision.Program, options: Options, name?: string) => Result;
export const exploreAll: (trees: Iterable<Tree>, options: Options & {
    readonly concurrency: ReadonlyArray<number>;
}) => Result;
export const describe: ({ message, path, plan }: Violation) => string;
export { type Alphabet, everything, flat, type Shapes, show, toProgram, type Tree, treesOf, verdicts, withEmpty };
}
declare module "released:@toolscope/testing/Laws" {
import type { Journal } from "released:@toolscope/core";
import type { Ledger, Record } from "released:@toolscope/testing/Ledger";
import { type Law, type Violation } from "released:@toolscope/testing/internal/laws/law";
import { type Run } from "released:@toolscope/testing/internal/laws/runIndex";
export type { Law, Violation } from "released:@toolscope/testing/internal/laws/law";
export type { Run } from "released:@toolscope/testing/internal/laws/runIndex";
export const all: ReadonlyArray<Law>;
export interface Options {
    readonly ledger?: Pick<Ledger, "records"> | ReadonlyArray<Record>;
    readonly tolerance?: number;
    readonly incomplete?: boolean;
    readonly laws?: ReadonlyArray<string>;
}
export const runs: (journal: ReadonlyArray<Journal.Event>, options?: Options) => ReadonlyArray<Run>;
export const check: (journal: ReadonlyArray<Journal.Event>, options?: Options) => ReadonlyArray<Violation>;
export const show: (violation: Violation) => string;
export const expectLaws: (journal: ReadonlyArray<Journal.Event>, options?: Options) => void;
}
declare module "released:@toolscope/testing/Ledger" {
import { Attempt } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
export const What: Schema.Literals<readonly [
    "began",
    "committing",
    "committed",
    "concluded",
    "cut",
    "ended",
    "aborted",
    "cleaned",
    "undoing",
    "undone",
    "undoFailed",
    "refused"
]>;
export type What = typeof What.Type;
export const Record: Schema.Struct<{
    readonly run: Schema.optionalKey<Schema.String>;
    readonly call: Schema.String;
    readonly attempt: Schema.Int;
    readonly key: Schema.optionalKey<Schema.String>;
    readonly at: Schema.Number;
    readonly what: Schema.Literals<readonly [
        "began",
        "committing",
        "committed",
        "concluded",
        "cut",
        "ended",
        "aborted",
        "cleaned",
        "undoing",
        "undone",
        "undoFailed",
        "refused"
    ]>;
    readonly error: Schema.optionalKey<Schema.String>;
    readonly detached: Schema.optionalKey<Schema.Literal<true>>;
    readonly stopped: Schema.optionalKey<Schema.Literal<true>>;
}>;
export type Record = typeof Record.Type;
export interface Ledger {
    readonly records: ReadonlyArray<Record>;
    readonly append: (record: Record) => void;
}
export const memory: () => Ledger;
export const file: (path: string) => Ledger;
export interface World {
    readonly holds: ReadonlySet<string>;
    readonly tombstones: ReadonlySet<string>;
}
export const world: (records: ReadonlyArray<Record>) => World;
export const parse: (ndjson: string) => ReadonlyArray<Record>;
export const Current: Context.Reference<Ledger>;
export const current: () => Ledger;
export interface More {
    readonly key?: string;
    readonly error?: string;
    readonly detached?: true;
    readonly stopped?: true;
}
export type Writer = (what: What, more?: More) => void;
export const writer: Effect.Effect<Writer>;
export const write: (what: What, more?: More) => Effect.Effect<void>;
export const writerFor: (attempt: Pick<Attempt.Attempt, "runId" | "call" | "attempt" | "idempotencyKey">, into?: Ledger) => Writer;
}
declare module "released:@toolscope/testing/Simulation" {
import type { Journal, PlanError } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type * as Exit from "effect/Exit";
import { type Bounds, type Scenario, type SessionScenario } from "released:@toolscope/testing/Arbitraries";
import * as Laws from "released:@toolscope/testing/Laws";
import type { Ledger } from "released:@toolscope/testing/Ledger";
export interface Run {
    readonly scenario: Scenario;
    readonly events: ReadonlyArray<Journal.Event>;
    readonly ledger: Ledger;
    readonly exit: Exit.Exit<unknown, unknown> | undefined;
    readonly violations: ReadonlyArray<Laws.Violation>;
    readonly steps: number;
}
export interface Options extends Bounds {
    readonly laws?: ReadonlyArray<string>;
}
export const scenarioOf: (seed: number, bounds?: Bounds) => Effect.Effect<Scenario>;
export const run: (scenario: Scenario, options?: Options) => Effect.Effect<Run, PlanError.PlanError>;
export interface SessionRun extends Omit<Run, "scenario" | "steps"> {
    readonly scenario: SessionScenario;
}
export const sessionOf: (seed: number, bounds?: Bounds) => Effect.Effect<SessionScenario>;
export const runSession: (scenario: SessionScenario, options?: Options) => Effect.Effect<SessionRun, PlanError.PlanError>;
export interface Failure<R = Run> {
    readonly seed: number;
    readonly run: R;
    readonly smallest: R;
    readonly replay: string;
}
export const runSeed: (seed: number, options?: Options) => Effect.Effect<Run | Failure>;
export const runSessionSeed: (seed: number, options?: Options) => Effect.Effect<SessionRun | Failure<SessionRun>>;
export const isFailure: <R extends object>(result: R | Failure<R>) => result is Failure<R>;
export const replayLine: (scenario: Scenario | SessionScenario) => string;
export interface Summary {
    readonly seeds: number;
    readonly laws: number;
    readonly calls: number;
    readonly attempts: number;
    readonly events: number;
    readonly effects: number;
    readonly refused: number;
    readonly undos: number;
    readonly interrupted: number;
    readonly asked: number;
    readonly resumed: number;
    readonly failures: ReadonlyArray<Failure>;
}
export const runSeeds: (count: number, options?: Options & {
    readonly from?: number;
    readonly onRun?: (done: number, failures: number) => void;
}) => Effect.Effect<Summary>;
export interface SessionSummary {
    readonly sessions: number;
    readonly cohorts: number;
    readonly nested: number;
    readonly replans: number;
    readonly drains: number;
    readonly calls: number;
    readonly attempts: number;
    readonly events: number;
    readonly unpaid: number;
    readonly overloaded: number;
    readonly leftBehind: number;
    readonly overridden: number;
    readonly failures: ReadonlyArray<Failure<SessionRun>>;
}
export const runSessions: (count: number, options?: Options & {
    readonly from?: number;
    readonly onRun?: (done: number, failures: number) => void;
}) => Effect.Effect<SessionSummary>;
}
declare module "released:@toolscope/testing/Sweep" {
import * as Cause from "effect/Cause";
import * as Effect from "effect/Effect";
import type * as Exit from "effect/Exit";
import * as Layer from "effect/Layer";
import type * as Scope from "effect/Scope";
import { type Moment as MomentOf } from "released:@toolscope/testing/internal/sweep/once";
export { everyFault, request } from "released:@toolscope/testing/internal/faults/everyFault";
export type { FaultSubject, Started, SweptChat } from "released:@toolscope/testing/internal/faults/everyFault";
export { FaultError } from "released:@toolscope/testing/internal/faults/error";
export type { Aftermath, FaultOptions, FaultsSwept, People } from "released:@toolscope/testing/internal/faults/types";
export { RaceError } from "released:@toolscope/testing/internal/race/error";
export { everyRace } from "released:@toolscope/testing/internal/race/everyRace";
export type { RaceOptions, RacesSwept, RaceSubject } from "released:@toolscope/testing/internal/race/types";
export interface Moment extends MomentOf {
}
export interface Options {
    readonly maxSteps?: number;
    readonly sample?: number;
    readonly only?: number;
    readonly clock?: "virtual" | "live";
    readonly patience?: number;
    readonly seed?: string | number;
    readonly reentrant?: boolean;
    readonly inline?: boolean;
}
export interface Subject<Env, A, E, SE, IE, SR, PR, IR> {
    readonly setup: Effect.Effect<Env, SE, SR>;
    readonly program: (env: Env) => Effect.Effect<A, E, PR>;
    readonly invariant: (env: Env, exit: Exit.Exit<A, E>, moment: Moment) => Effect.Effect<unknown, IE, IR>;
}
export interface Swept {
    readonly steps: number;
    readonly swept: number;
}
export type Reason = {
    readonly _tag: "InvariantFailed";
    readonly moment: Moment;
    readonly steps: number;
    readonly cause: Cause.Cause<unknown>;
    readonly hasPromises?: true;
    readonly line?: string;
} | {
    readonly _tag: "Hung";
    readonly moment: Moment;
    readonly during: "setup" | "program" | "invariant" | "teardown";
    readonly hang: "stuck" | "endless";
} | {
    readonly _tag: "SetupFailed" | "TeardownFailed";
    readonly moment: Moment;
    readonly cause: Cause.Cause<unknown>;
} | {
    readonly _tag: "NotReached";
    readonly step: number;
    readonly steps: number;
} | {
    readonly _tag: "TooManySteps";
    readonly steps: number;
    readonly maxSteps: number;
};
const SweepError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Cause.YieldableError & {
    readonly _tag: "SweepError";
} & Readonly<A>;
export class SweepError extends SweepError_base<{
    readonly reason: Reason;
}> {
    get message(): string;
}
type Requires<R> = Exclude<R, Scope.Scope>;
type Verdict<E, R> = Effect.Effect<unknown, E, R> | PromiseLike<unknown> | boolean | void;
export const everyStep: {
    <A, E, IE = never, PR = never, IR = never>(program: Effect.Effect<A, E, PR>, invariant: (exit: Exit.Exit<A, E>, moment: Moment) => Verdict<IE, IR>, options?: Options): Effect.Effect<Swept, SweepError, Requires<PR | IR>>;
    <Env, A, E, SE, IE = never, SR = never, PR = never, IR = never, Provided = never, LR = never>(subject: {
        readonly layer?: Layer.Layer<Provided, unknown, LR>;
        readonly setup: Effect.Effect<Env, SE, SR>;
        readonly program: (env: Env) => Effect.Effect<A, E, PR>;
        readonly invariant: (env: Env, exit: Exit.Exit<A, E>, moment: Moment) => Verdict<IE, IR>;
    }, options?: Options): Effect.Effect<Swept, SweepError, Exclude<SR | PR | IR, Provided | Scope.Scope> | Requires<LR>>;
};
}
declare module "released:@toolscope/testing/Zoo" {
import { type Budget, Contract, Plan, type Session, Tool } from "released:@toolscope/core";
import type * as Duration from "effect/Duration";
import * as Schema from "effect/Schema";
import * as subagent from "released:@toolscope/testing/internal/zoo/agent";
import * as catalogue from "released:@toolscope/testing/internal/zoo/animals";
import * as behaviour from "released:@toolscope/testing/internal/zoo/behaviour";
export const Behaviour: Schema.Struct<{
    readonly after: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    readonly then: Schema.Literals<readonly [
        "answer",
        "refuse",
        "fail",
        "die",
        "throw",
        "interrupt",
        "malformed",
        "twice",
        "flood",
        "never",
        "commit",
        "gate",
        "ask",
        "beside",
        "detach",
        "block"
    ]>;
    readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly items: Schema.optionalKey<Schema.Int>;
    readonly for: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    readonly does: Schema.optionalKey<Schema.suspend<Schema.Codec<behaviour.Step, behaviour.Step, never, never>>>;
    readonly timeout: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    readonly times: Schema.optionalKey<Schema.Int>;
    readonly expires: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    readonly must: Schema.optionalKey<Schema.Boolean>;
    readonly next: Schema.optionalKey<Schema.suspend<Schema.Codec<behaviour.Step, behaviour.Step, never, never>>>;
    readonly deaf: Schema.optionalKey<Schema.Boolean>;
    readonly onStop: Schema.optionalKey<Schema.Struct<{
        readonly after: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly then: Schema.Literals<readonly [
            "end",
            "answer",
            "commit",
            "gate",
            "fail",
            "die",
            "never"
        ]>;
    }>>;
    readonly cleanup: Schema.optionalKey<Schema.Struct<{
        readonly after: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly then: Schema.Literals<readonly [
            "end",
            "gate",
            "die",
            "never"
        ]>;
    }>>;
    readonly undo: Schema.optionalKey<Schema.Struct<{
        readonly after: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly then: Schema.Literals<readonly [
            "end",
            "fail",
            "die",
            "never",
            "deaf"
        ]>;
    }>>;
    readonly probe: Schema.optionalKey<Schema.Struct<{
        readonly after: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly then: Schema.Literals<readonly [
            "tell",
            "yes",
            "no",
            "fail",
            "die",
            "never"
        ]>;
    }>>;
    readonly spend: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Number>>;
}>;
export type Behaviour = behaviour.Behaviour;
export const Script: Schema.Union<readonly [
    Schema.Struct<{
        readonly after: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly then: Schema.Literals<readonly [
            "answer",
            "refuse",
            "fail",
            "die",
            "throw",
            "interrupt",
            "malformed",
            "twice",
            "flood",
            "never",
            "commit",
            "gate",
            "ask",
            "beside",
            "detach",
            "block"
        ]>;
        readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly items: Schema.optionalKey<Schema.Int>;
        readonly for: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly does: Schema.optionalKey<Schema.suspend<Schema.Codec<behaviour.Step, behaviour.Step, never, never>>>;
        readonly timeout: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly times: Schema.optionalKey<Schema.Int>;
        readonly expires: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly must: Schema.optionalKey<Schema.Boolean>;
        readonly next: Schema.optionalKey<Schema.suspend<Schema.Codec<behaviour.Step, behaviour.Step, never, never>>>;
        readonly deaf: Schema.optionalKey<Schema.Boolean>;
        readonly onStop: Schema.optionalKey<Schema.Struct<{
            readonly after: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly then: Schema.Literals<readonly [
                "end",
                "answer",
                "commit",
                "gate",
                "fail",
                "die",
                "never"
            ]>;
        }>>;
        readonly cleanup: Schema.optionalKey<Schema.Struct<{
            readonly after: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly then: Schema.Literals<readonly [
                "end",
                "gate",
                "die",
                "never"
            ]>;
        }>>;
        readonly undo: Schema.optionalKey<Schema.Struct<{
            readonly after: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly then: Schema.Literals<readonly [
                "end",
                "fail",
                "die",
                "never",
                "deaf"
            ]>;
        }>>;
        readonly probe: Schema.optionalKey<Schema.Struct<{
            readonly after: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly then: Schema.Literals<readonly [
                "tell",
                "yes",
                "no",
                "fail",
                "die",
                "never"
            ]>;
        }>>;
        readonly spend: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Number>>;
    }>,
    Schema.Struct<{
        readonly attempts: Schema.NonEmptyArray<Schema.Struct<{
            readonly after: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly then: Schema.Literals<readonly [
                "answer",
                "refuse",
                "fail",
                "die",
                "throw",
                "interrupt",
                "malformed",
                "twice",
                "flood",
                "never",
                "commit",
                "gate",
                "ask",
                "beside",
                "detach",
                "block"
            ]>;
            readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
            readonly items: Schema.optionalKey<Schema.Int>;
            readonly for: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly does: Schema.optionalKey<Schema.suspend<Schema.Codec<behaviour.Step, behaviour.Step, never, never>>>;
            readonly timeout: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly times: Schema.optionalKey<Schema.Int>;
            readonly expires: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly must: Schema.optionalKey<Schema.Boolean>;
            readonly next: Schema.optionalKey<Schema.suspend<Schema.Codec<behaviour.Step, behaviour.Step, never, never>>>;
            readonly deaf: Schema.optionalKey<Schema.Boolean>;
            readonly onStop: Schema.optionalKey<Schema.Struct<{
                readonly after: Schema.optionalKey<Schema.Union<readonly [
                    Schema.Number,
                    Schema.String
                ]>>;
                readonly then: Schema.Literals<readonly [
                    "end",
                    "answer",
                    "commit",
                    "gate",
                    "fail",
                    "die",
                    "never"
                ]>;
            }>>;
            readonly cleanup: Schema.optionalKey<Schema.Struct<{
                readonly after: Schema.optionalKey<Schema.Union<readonly [
                    Schema.Number,
                    Schema.String
                ]>>;
                readonly then: Schema.Literals<readonly [
                    "end",
                    "gate",
                    "die",
                    "never"
                ]>;
            }>>;
            readonly undo: Schema.optionalKey<Schema.Struct<{
                readonly after: Schema.optionalKey<Schema.Union<readonly [
                    Schema.Number,
                    Schema.String
                ]>>;
                readonly then: Schema.Literals<readonly [
                    "end",
                    "fail",
                    "die",
                    "never",
                    "deaf"
                ]>;
            }>>;
            readonly probe: Schema.optionalKey<Schema.Struct<{
                readonly after: Schema.optionalKey<Schema.Union<readonly [
                    Schema.Number,
                    Schema.String
                ]>>;
                readonly then: Schema.Literals<readonly [
                    "tell",
                    "yes",
                    "no",
                    "fail",
                    "die",
                    "never"
                ]>;
            }>>;
            readonly spend: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Number>>;
        }>>;
    }>
]>;
export type Script = behaviour.Script;
export { Broken, Refused } from "released:@toolscope/testing/internal/zoo/behaviour";
export interface ZooTool<out Name extends string = string> extends Tool.Tool<Name, Script, Schema.Json, behaviour.Refused | behaviour.Broken, never> {
}
export interface Options {
    readonly drives?: "effect" | "promise";
    readonly description?: string;
    readonly timeout?: Duration.Input;
    readonly retry?: number;
    readonly cost?: Budget.Amounts;
    readonly approval?: "always" | "byContract" | "never";
}
export const tool: <const Name extends string>(name: Name, contract: Contract.Contract, options?: Options) => ZooTool<Name>;
export const AgentScript: Schema.Struct<{
    readonly after: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    readonly does: Schema.Literals<readonly [
        "fanout",
        "letsGo",
        "session",
        "replan",
        "cancel",
        "atomic",
        "regrets",
        "races"
    ]>;
    readonly plan: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    readonly second: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly ordered: Schema.optionalKey<Schema.Boolean>;
    readonly strict: Schema.optionalKey<Schema.Boolean>;
    readonly deaf: Schema.optionalKey<Schema.Boolean>;
}>;
export type AgentScript = subagent.AgentScript;
export const agent: <const Name extends string>(name: Name, contract: Contract.Contract, options: {
    readonly tools: ReadonlyArray<Tool.Any>;
    readonly around?: () => Session.Session | undefined;
    readonly cost?: Budget.Amounts;
}) => Tool.Tool<Name, AgentScript, Schema.Json, behaviour.Broken, never>;
export const composite: <const Name extends string>(name: Name, tools: ReadonlyArray<Tool.Any>) => Tool.Tool<Name, AgentScript, Schema.Json, behaviour.Broken, never>;
export const compensate: Contract.Compensate;
export const probe: Contract.Probe;
export const tools: {
    readonly [Name in catalogue.Keeper]: ZooTool<Name>;
};
export interface Animal extends catalogue.Animal {
}
export const animals: {
    readonly [Name in keyof typeof catalogue.animals]: Animal;
};
export const call: (animal: Animal) => Plan.Plan<Schema.Json, behaviour.Refused | behaviour.Broken>;
export const node: (animal: Animal) => {
    readonly [key: string]: Schema.Json;
};
}
declare module "released:@toolscope/testing/chat" {
import type { ChatModels, ChatsOptions, ChatTools } from "released:@toolscope/ai-sdk/chat";
import { type ChatEvent } from "released:@toolscope/ai-sdk/internal/shared/sweep";
import type { Aftermath, FaultOptions, FaultsSwept, People } from "released:@toolscope/testing/internal/faults/types";
export { FaultError } from "released:@toolscope/testing/internal/faults/error";
export { request } from "released:@toolscope/testing/internal/faults/promises";
export type { Aftermath, FaultOptions, FaultsSwept } from "released:@toolscope/testing/internal/faults/types";
export interface Subject<World> extends People {
    readonly setup: () => World | PromiseLike<World>;
    readonly start: (world: World) => Partial<ChatsOptions<ChatTools, ChatModels>> | PromiseLike<Partial<ChatsOptions<ChatTools, ChatModels>>>;
    readonly messages: ReadonlyArray<string>;
    readonly script?: ReadonlyArray<string | ReadonlyArray<{
        readonly call: string;
        readonly params?: unknown;
    }>>;
    readonly stubborn?: "repeat" | "reword" | ((failed: {
        readonly call: string;
        readonly params: unknown;
    }) => unknown);
    readonly invariant: (world: World, events: ReadonlyArray<ChatEvent>, aftermath: Aftermath) => unknown;
}
export const everyFault: <World>(subject: Subject<World>, options?: FaultOptions) => Promise<FaultsSwept>;
}
declare module "released:@toolscope/testing" {
export * as Explorer from "released:@toolscope/testing/Explorer";
export * as Sweep from "released:@toolscope/testing/Sweep";
export * as Ledger from "released:@toolscope/testing/Ledger";
export * as Zoo from "released:@toolscope/testing/Zoo";
export * as Arbitraries from "released:@toolscope/testing/Arbitraries";
export * as Laws from "released:@toolscope/testing/Laws";
export * as Simulation from "released:@toolscope/testing/Simulation";
export * as ContractTest from "released:@toolscope/testing/ContractTest";
}
declare module "released:@toolscope/testing/promise" {
import type { RunSessionOptions, SessionContext } from "released:@toolscope/promise";
import type { Aftermath, FaultOptions, FaultsSwept, People } from "released:@toolscope/testing/internal/faults/types";
export { FaultError } from "released:@toolscope/testing/internal/faults/error";
export { request } from "released:@toolscope/testing/internal/faults/promises";
export type { Aftermath, FaultOptions, FaultsSwept } from "released:@toolscope/testing/internal/faults/types";
type Program<A> = (session: SessionContext) => A | PromiseLike<A>;
type WithTools<A> = {
    readonly program: Program<A>;
} & Partial<Pick<RunSessionOptions, "tools">>;
type Route<A> = {
    readonly reply: Program<A>;
} & Partial<Pick<RunSessionOptions, "owner" | "tools">>;
export interface Subject<World, A> extends Pick<People, "answer"> {
    readonly setup: () => World | PromiseLike<World>;
    readonly start: (world: World) => Program<A> | WithTools<A> | PromiseLike<Program<A> | WithTools<A>>;
    readonly invariant: (world: World, result: PromiseSettledResult<A>, aftermath: Aftermath) => unknown;
}
export interface RouteSubject<World, A> extends Omit<Subject<World, A>, "answer" | "start"> {
    readonly start: (world: World) => Route<A> | PromiseLike<Route<A>>;
}
export const everyFault: {
    <World, A>(subject: Subject<World, A> | RouteSubject<World, A>, options?: FaultOptions): Promise<FaultsSwept>;
    <World, A>(subject: Subject<World, A>, options?: FaultOptions): Promise<FaultsSwept>;
};
}
declare module "released:@toolscope/testing/internal/arbitraries/plans" {
import { Contract } from "released:@toolscope/core";
import type * as Arbitrary from "effect/Arbitrary";
import type * as Schema from "effect/Schema";
export type Node = {
    readonly [key: string]: Schema.Json;
};
export interface Kept {
    readonly name: string;
    readonly contract: Contract.Contract;
    readonly drives: "effect" | "promise";
    readonly params?: Arbitrary.Arbitrary<Schema.Json>;
    readonly alter?: (params: Schema.Json) => Arbitrary.Arbitrary<Schema.Json>;
}
export interface Bounds {
    readonly depth: number;
    readonly width: number;
}
export const nodes: (tools: ReadonlyArray<Kept>, { depth, width }: Bounds) => Arbitrary.Arbitrary<Node>;
}
declare module "released:@toolscope/testing/internal/arbitraries/sessionData" {
import * as Schema from "effect/Schema";
export const SessionData: Schema.Struct<{
    readonly budget: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>>;
    readonly limits: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>>;
    readonly loop: Schema.optionalKey<Schema.Int>;
    readonly retryRatio: Schema.optionalKey<Schema.Number>;
}>;
export type SessionData = typeof SessionData.Type;
export const Move: Schema.Struct<{
    readonly when: Schema.Union<readonly [
        Schema.Struct<{
            readonly millis: Schema.Number;
        }>,
        Schema.Struct<{
            readonly outcomes: Schema.Int;
        }>
    ]>;
    readonly does: Schema.Literals<readonly [
        "fanout",
        "replan",
        "cancel",
        "interrupt",
        "close"
    ]>;
    readonly plan: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly despite: Schema.optionalKey<Schema.Boolean>;
}>;
export type Move = typeof Move.Type;
}
declare module "released:@toolscope/testing/internal/contractTest/result" {
import { Contract } from "released:@toolscope/core";
import { type Name } from "released:@toolscope/testing/internal/contractTest/checks";
import { type Evidence } from "released:@toolscope/testing/internal/contractTest/evidence";
import type { Judgement } from "released:@toolscope/testing/internal/contractTest/judgement";
import type { Subject } from "released:@toolscope/testing/internal/contractTest/stage";
export type Check = {
    readonly name: Name;
    readonly means: string;
} & Judgement;
export interface Result {
    readonly tool: string;
    readonly contract: Contract.Data;
    readonly passed: boolean;
    readonly checks: ReadonlyArray<Check>;
    readonly stops: {
        readonly tried: number;
        readonly acted: number;
        readonly gate?: {
            readonly before: number;
            readonly inside: number;
            readonly after: number;
        };
        readonly gaveUp: boolean;
    };
    readonly millis: {
        readonly undisturbed: number;
        readonly stopped?: {
            readonly median: number;
            readonly max: number;
        };
    };
    readonly notes: ReadonlyArray<string>;
}
export const resultOf: (tool: string, evidence: Evidence, subject: Subject) => Result;
export const messageOf: (tool: string, check: Check) => string | undefined;
export const show: ({ checks, contract, millis, notes, stops, tool }: Result) => string;
}
declare module "released:@toolscope/testing/internal/contractTest/checks" {
import type { Contract } from "released:@toolscope/core";
import type { Evidence } from "released:@toolscope/testing/internal/contractTest/evidence";
import type { Judgement } from "released:@toolscope/testing/internal/contractTest/judgement";
import * as effects from "released:@toolscope/testing/internal/contractTest/judgeEffects";
import * as stops from "released:@toolscope/testing/internal/contractTest/judgeStops";
import * as undos from "released:@toolscope/testing/internal/contractTest/judgeUndos";
import type { Subject } from "released:@toolscope/testing/internal/contractTest/stage";
export interface Checking {
    readonly means: string;
    readonly isFor: (contract: Contract.Contract, subject: Pick<Subject, "failures" | "world">) => boolean;
    readonly judge: (evidence: Evidence, subject: Subject) => Judgement;
}
const always: () => boolean;
const acts: (contract: Contract.Contract) => contract is Contract.Acting;
const all: {
    success: {
        means: string;
        isFor: typeof always;
        judge: typeof effects.success;
    };
    fresh: {
        means: string;
        isFor: typeof always;
        judge: typeof effects.fresh;
    };
    reads: {
        means: string;
        isFor: (contract: Contract.Contract) => contract is Contract.Reading;
        judge: typeof effects.reads;
    };
    gate: {
        means: string;
        isFor: (contract: Contract.Contract) => boolean;
        judge: typeof effects.gate;
    };
    truth: {
        means: string;
        isFor: typeof acts;
        judge: typeof effects.truth;
    };
    failure: {
        means: string;
        isFor: (contract: Contract.Contract, { failures }: Pick<Subject, "failures" | "world">) => boolean;
        judge: typeof effects.failure;
    };
    repeat: {
        means: string;
        isFor: (contract: Contract.Contract) => boolean;
        judge: typeof effects.repeat;
    };
    interruption: {
        means: string;
        isFor: typeof always;
        judge: typeof stops.interruption;
    };
    aftermath: {
        means: string;
        isFor: typeof always;
        judge: typeof stops.aftermath;
    };
    undo: {
        means: string;
        isFor: (contract: Contract.Contract) => boolean;
        judge: typeof undos.undo;
    };
    undoOfNothing: {
        means: string;
        isFor: (contract: Contract.Contract) => boolean;
        judge: typeof undos.undoOfNothing;
    };
    undoFirst: {
        means: string;
        isFor: (contract: Contract.Contract, { world }: Pick<Subject, "failures" | "world">) => boolean;
        judge: typeof undos.undoFirst;
    };
    probe: {
        means: string;
        isFor: (contract: Contract.Contract) => boolean;
        judge: typeof effects.probe;
    };
    cleanup: {
        means: string;
        isFor: typeof always;
        judge: typeof stops.cleanup;
    };
};
export type Name = keyof typeof all;
export const names: ReadonlyArray<Name>;
export const checks: {
    readonly [N in Name]: Checking;
};
export const checksFor: (contract: Contract.Contract, subject: Pick<Subject, "failures" | "world">) => ReadonlyArray<Name>;
export {};
}
declare module "released:@toolscope/testing/internal/contractTest/error" {
import * as Cause from "effect/Cause";
export type Part = "make" | "tool" | "layer" | "look" | "setup" | "close";
export type Reason = {
    readonly _tag: "Refused";
    readonly faults: ReadonlyArray<string>;
} | {
    readonly _tag: "WorldFailed";
    readonly during: Part;
    readonly cause: Cause.Cause<unknown>;
} | {
    readonly _tag: "Hung";
    readonly during: string;
    readonly hang: "stuck" | "endless";
};
const ContractTestError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Cause.YieldableError & {
    readonly _tag: "ContractTestError";
} & Readonly<A>;
export class ContractTestError extends ContractTestError_base<{
    readonly reason: Reason;
}> {
    get message(): string;
}
export const worldFailed: (during: Part) => (cause: Cause.Cause<unknown>) => ContractTestError;
export {};
}
declare module "released:@toolscope/testing/internal/explorer/trees" {
import type { Program, ProgramNode } from "released:@toolscope/core/Decision";
export type Wrapper = "settled" | "atomic" | "deadline";
export type Tree = {
    readonly type: "call";
} | {
    readonly type: "wrapper";
    readonly wrapper: Wrapper;
    readonly of: Tree;
} | {
    readonly type: "all";
    readonly children: ReadonlyArray<Tree>;
    readonly advisory: ReadonlyArray<boolean>;
} | {
    readonly type: "quorum";
    readonly children: ReadonlyArray<Tree>;
    readonly need: number;
    readonly agree: boolean;
    readonly undoSurplus: boolean;
} | {
    readonly type: "firstSuccess";
    readonly children: ReadonlyArray<Tree>;
    readonly stagger: ProgramNode["stagger"];
};
export interface Shapes {
    readonly wrappers?: ReadonlyArray<Wrapper>;
    readonly surplus?: boolean;
}
export const treesOf: (calls: number, budget: number, { surplus, wrappers }?: Shapes) => ReadonlyArray<Tree>;
export const groups: (children: ReadonlyArray<Tree>, surplus?: boolean) => ReadonlyArray<Tree>;
export const flat: (calls: number, surplus?: boolean) => ReadonlyArray<Tree>;
export const chains: (calls: number) => ReadonlyArray<Tree>;
export const withEmpty: (tree: Tree) => ReadonlyArray<Tree>;
export const toProgram: (tree: Tree, concurrency: number) => Program;
export const show: (tree: Tree) => string;
}
declare module "released:@toolscope/testing/internal/explorer/world" {
import * as Decision from "released:@toolscope/core/Decision";
import type { Orders } from "released:@toolscope/testing/internal/explorer/orders";
import type { Key } from "released:@toolscope/testing/internal/explorer/visited";
export interface Alphabet {
    readonly attempts: number;
    readonly effects: boolean;
    readonly undo: boolean;
    readonly timeouts: boolean;
    readonly questions: boolean;
    readonly callStops?: boolean;
    readonly together: boolean;
    readonly late: boolean;
}
export const everything: Alphabet;
export const verdicts: Alphabet;
export class World {
    readonly memory: Uint8Array;
    readonly did: Uint8Array;
    readonly undoneWith: Uint8Array;
    readonly vain: Array<number>;
    readonly slots: Array<Array<Decision.Event>>;
    readonly isScope: ReadonlyArray<boolean>;
    private readonly program;
    private readonly alphabet;
    private readonly tells;
    private readonly undos;
    private readonly once;
    constructor(program: Decision.Program, alphabet: Alphabet);
    started(call: number): void;
    paused(deadline: number): void;
    armed(timer: "grace" | "stagger" | "deadline", node: number): void;
    undoing(scope: number): void;
    get isAbandoned(): boolean;
    isUndoing(scope: number): boolean;
    consume(state: Decision.State, events: ReadonlyArray<Decision.Event>): void;
    private consumeUndone;
    addKey(state: Decision.State, out: Key): Key;
    enable(state: Decision.State): void;
    private ofCall;
    private deedsOf;
    private addUndone;
    private addLate;
    private ofTimer;
    private isTouchy;
}
export class Watching implements Decision.Commands {
    private readonly world;
    private readonly orders;
    constructor(world: World, orders: Orders);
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
}
declare module "released:@toolscope/testing/internal/explorer/key" {
import * as Decision from "released:@toolscope/core/Decision";
import { Key } from "released:@toolscope/testing/internal/explorer/visited";
export const key: (state: Decision.State) => string;
export const addKey: (state: Decision.State, out: Key) => Key;
export const wholeKey: (state: Decision.State) => string;
export const addWholeKey: (state: Decision.State, out: Key) => Key;
}
declare module "released:@toolscope/testing/internal/laws/law" {
import type { Record } from "released:@toolscope/testing/Ledger";
import type { Event, Run } from "released:@toolscope/testing/internal/laws/runIndex";
import type { Session } from "released:@toolscope/testing/internal/laws/whole";
export interface Violation {
    readonly law: string;
    readonly name: string;
    readonly run: string;
    readonly openedAt?: number;
    readonly message: string;
    readonly events: ReadonlyArray<Event>;
    readonly records: ReadonlyArray<Record>;
}
export interface Law {
    readonly id: string;
    readonly name: string;
    readonly statement: string;
    readonly check: (run: Run) => ReadonlyArray<Violation>;
    readonly checkSession?: (session: Session) => ReadonlyArray<Violation>;
}
export type Complain = (message: string, events?: ReadonlyArray<Event | undefined>, records?: ReadonlyArray<Record>) => void;
type Look<A> = (of: A, complain: Complain) => void;
export const law: (id: string, name: string, statement: string, look: Look<Run>, lookAtSession?: Look<Session>) => Law;
export {};
}
declare module "released:@toolscope/testing/internal/laws/runIndex" {
import type { Record } from "released:@toolscope/testing/Ledger";
import type { Event } from "released:@toolscope/testing/internal/laws/eventTypes";
import type { AttemptTrace, CallTrace, Index } from "released:@toolscope/testing/internal/laws/traces";
import type { Run } from "released:@toolscope/testing/internal/laws/whole";
export type { Run } from "released:@toolscope/testing/internal/laws/whole";
export type { AttemptTrace, CallJson, CallTrace, Index } from "released:@toolscope/testing/internal/laws/traces";
export type { Event, Of } from "released:@toolscope/testing/internal/laws/eventTypes";
interface Insides {
    readonly all: ReadonlyArray<Event>;
    readonly certain: ReadonlyArray<Event>;
}
export const makeIndex: (events: ReadonlyArray<Event>, ledger?: ReadonlyArray<Record>, insideOf?: (call: string) => Insides, order?: (a: Event, b: Event) => number) => Index;
export const overOf: ({ ended, leftBehind, orphaned, refused }: AttemptTrace) => Event | undefined;
export const isEndUnknown: ({ whole }: Run, { isSuspended, orphaned }: AttemptTrace) => boolean;
export const wasResumed: ({ index, whole }: Run, since: Event, until: Event) => boolean;
export const beganBefore: ({ index: { opened, resumes }, whole }: Run, event: Event) => Event;
export const isOfRecovery: (run: Run, event: Event) => boolean;
export const limitsSince: (run: Run, event: Event) => number;
export const wasCutOff: ({ id, whole }: Run) => boolean;
export const isSuspended: ({ index: { report } }: Run) => boolean;
export const isAgain: ({ attempts }: CallTrace, attempt: number) => boolean;
export const began: ({ refused, started }: AttemptTrace) => boolean;
export const wasPutOff: ({ ended, isSuspended }: AttemptTrace) => boolean;
export const mayHaveReachedTool: (attempt: AttemptTrace) => boolean;
type Contracted = Pick<CallTrace, "contract">;
export const always: ({ contracts }: CallTrace, has: (of: Contracted) => boolean) => boolean;
export const attemptAt: ({ attempts }: CallTrace, { seq }: Event) => AttemptTrace | undefined;
export const marks: ({ contract }: Contracted) => boolean;
export const canUndo: ({ contract }: Contracted) => boolean;
export const wasLeftBehind: (call: CallTrace) => boolean;
export const endUnseen: ({ attempts, inside }: CallTrace) => boolean;
export const leftInside: ({ inside }: CallTrace) => boolean;
export const acts: ({ contract }: Contracted) => boolean;
export const undoesInside: ({ inside }: CallTrace) => boolean;
}
declare module "released:@toolscope/testing/internal/sweep/once" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Exit from "effect/Exit";
import type { RealTime } from "released:@toolscope/testing/internal/faults/realTime";
import { type Hang } from "released:@toolscope/testing/internal/simulation/world";
import { type AnyLayer } from "released:@toolscope/testing/internal/sweep/layer";
export interface Moment {
    readonly step: number;
    readonly where: "operation" | "wait" | "nowhere";
    readonly time: number;
    readonly attempt?: {
        readonly call: string;
        readonly number: number;
    };
    readonly span?: string;
}
export interface Subject {
    readonly layer?: AnyLayer | undefined;
    readonly setup: Effect.Effect<unknown, unknown, any>;
    readonly program: (env: any) => Effect.Effect<unknown, unknown, any>;
    readonly invariant: (env: any, exit: Exit.Exit<any, any>, moment: Moment) => unknown;
}
export interface Settings {
    readonly clock: "virtual" | "live";
    readonly patience: number | undefined;
    readonly realTime: RealTime;
    readonly seed: string | number;
}
export type Ended = {
    readonly type: "held" | "setup" | "invariant" | "teardown";
    readonly exit: Exit.Exit<unknown, unknown>;
} | {
    readonly type: "hung";
    readonly during: "setup" | "program" | "invariant" | "teardown";
    readonly hang: Hang;
};
export interface Run {
    readonly ended: Ended;
    readonly moment: Moment;
    readonly steps: number;
    readonly inline: ReadonlyArray<number>;
    readonly hasRealWaits: boolean;
    readonly lines: ReadonlyArray<{
        readonly after: number;
        readonly line: string;
    }>;
}
export const once: (subject: Subject, target: number, settings: Settings, outer: Context.Context<any>, signal: AbortSignal) => Promise<Run>;
}
declare module "released:@toolscope/testing/internal/faults/everyFault" {
import type { Log, Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import type * as Exit from "effect/Exit";
import type * as Layer from "effect/Layer";
import type * as Scope from "effect/Scope";
import type { SweptChat } from "released:@toolscope/testing/internal/faults/drive";
import type { FaultError } from "released:@toolscope/testing/internal/faults/error";
import type { Store } from "released:@toolscope/testing/internal/faults/storage";
import type { Aftermath, FaultOptions, FaultsSwept, People } from "released:@toolscope/testing/internal/faults/types";
export type { SweptChat } from "released:@toolscope/testing/internal/faults/drive";
export type Started<A, E, R, S = never, RS = never> = Effect.Effect<A, E, R> | {
    readonly program: Effect.Effect<A, E, R>;
    readonly tools?: ReadonlyArray<Tool.Any>;
    readonly layer?: Layer.Layer<S, unknown, RS>;
} | {
    readonly reply: Effect.Effect<A, E, R>;
    readonly tools?: ReadonlyArray<Tool.Any>;
    readonly layer?: Layer.Layer<S, unknown, RS>;
} | {
    readonly chat: Effect.Effect<SweptChat<A>, unknown, R>;
    readonly layer?: Layer.Layer<S, unknown, RS>;
};
export interface FaultSubject<World, A, E = never, R = never, S = never, RS = never, RW = never, RI = never> extends People {
    readonly setup: Effect.Effect<World, unknown, RW>;
    readonly start: (world: World, log: Store) => Started<A, E, R, S, RS>;
    readonly invariant: (world: World, exit: Exit.Exit<A, E>, aftermath: Aftermath) => Effect.Effect<unknown, unknown, RI> | PromiseLike<unknown> | boolean | void;
}
export const everyFault: <World, A, E = never, R = never, S = never, RS = never, RW = never, RI = never>(subject: FaultSubject<World, A, E, R, S, RS, RW, RI>, options?: FaultOptions) => Effect.Effect<FaultsSwept, FaultError, Exclude<Exclude<Exclude<R, S> | RS, Log.Current> | RW | RI, Scope.Scope>>;
export const request: <A, E, R, E2>(effect: Effect.Effect<A, E, R>, error: () => E2) => Effect.Effect<A, E | E2, R>;
}
declare module "released:@toolscope/testing/internal/faults/error" {
export interface Finding {
    readonly _tag: "InvariantFailed" | "Diverged" | "Hung" | "NoCall" | "NotReached" | "BadTest";
    readonly why: string;
}
const FaultError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "FaultError";
} & Readonly<A>;
export class FaultError extends FaultError_base<{
    readonly reason: Finding;
    readonly message: string;
    readonly only: ReadonlyArray<string>;
    readonly trace?: string;
    readonly cause?: unknown;
}> {
}
export {};
}
declare module "released:@toolscope/testing/internal/faults/types" {
import type { InboxEntry, Json, Question } from "released:@toolscope/core/Format";
export interface FaultOptions {
    readonly faults?: "all" | "strict";
    readonly depth?: 1 | 2;
    readonly sample?: number;
    readonly seed?: string | number;
    readonly only?: ReadonlyArray<string>;
    readonly patience?: number;
    readonly traces?: string | false;
}
export interface People {
    readonly messages?: ReadonlyArray<string>;
    readonly user?: {
        readonly id: string;
        readonly context?: Json;
    };
    readonly answer?: (question: Question) => Json | undefined;
}
export interface Aftermath {
    readonly looseEnds: ReadonlyArray<InboxEntry>;
    readonly faults: ReadonlyArray<string>;
}
export interface FaultsSwept {
    readonly faults: number;
    readonly tried: ReadonlyArray<ReadonlyArray<string>>;
    readonly summary: string;
}
}
declare module "released:@toolscope/testing/internal/race/error" {
const RaceError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "RaceError";
} & Readonly<A>;
export class RaceError extends RaceError_base<{
    readonly reason: {
        readonly _tag: "InvariantFailed" | "Hung" | "TeardownFailed" | "NotReached" | "BadTest";
        readonly why: string;
    };
    readonly message: string;
    readonly only: ReadonlyArray<string>;
    readonly cause?: unknown;
}> {
}
export type Problem = RaceError["reason"] & {
    readonly cause?: unknown;
};
export {};
}
declare module "released:@toolscope/testing/internal/race/everyRace" {
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import type { RaceError } from "released:@toolscope/testing/internal/race/error";
import type { RaceOptions, RacesSwept, RaceSubject } from "released:@toolscope/testing/internal/race/types";
export const everyRace: <Env, Actors extends Readonly<Record<string, Effect.Effect<unknown, unknown, any>>>, SR = never, IR = never, Provided = never, LR = never>(subject: RaceSubject<Env, Actors, SR, IR, Provided, LR>, options?: RaceOptions) => Effect.Effect<RacesSwept, RaceError, Exclude<SR | IR | Effect.Services<Actors[keyof Actors]>, Provided | Scope.Scope> | Exclude<LR, Scope.Scope>>;
}
declare module "released:@toolscope/testing/internal/race/types" {
import type * as Duration from "effect/Duration";
import type * as Effect from "effect/Effect";
import type * as Exit from "effect/Exit";
import type * as Layer from "effect/Layer";
export interface RaceSubject<Env, Actors extends Readonly<Record<string, Effect.Effect<unknown, unknown, any>>>, SR = never, IR = never, Provided = never, LR = never> {
    readonly layer?: Layer.Layer<Provided, unknown, LR>;
    readonly setup: Effect.Effect<Env, unknown, SR>;
    readonly actors: (env: Env) => Actors;
    readonly invariant: (env: Env, exits: {
        readonly [Name in keyof Actors]: Exit.Exit<Effect.Success<Actors[Name]>, Effect.Error<Actors[Name]>>;
    }, run: {
        readonly interrupted: ReadonlyArray<keyof Actors>;
    }) => Effect.Effect<unknown, unknown, IR> | PromiseLike<unknown> | boolean | void;
}
export type AnySubject = RaceSubject<any, any, any, any, any, any>;
export interface RaceOptions {
    readonly only?: ReadonlyArray<string>;
    readonly slowBy?: Duration.Input;
    readonly steps?: "own" | "all";
    readonly depth?: 1 | 2;
    readonly sample?: number;
    readonly seed?: string | number;
    readonly patience?: number;
}
export interface RacesSwept {
    readonly runs: number;
    readonly summary: string;
}
}
declare module "released:@toolscope/testing/internal/zoo/agent" {
import { Session, type Tool } from "released:@toolscope/core";
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import { Broken } from "released:@toolscope/testing/internal/zoo/behaviour";
export const AgentScript: Schema.Struct<{
    readonly after: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    readonly does: Schema.Literals<readonly [
        "fanout",
        "letsGo",
        "session",
        "replan",
        "cancel",
        "atomic",
        "regrets",
        "races"
    ]>;
    readonly plan: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    readonly second: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly ordered: Schema.optionalKey<Schema.Boolean>;
    readonly strict: Schema.optionalKey<Schema.Boolean>;
    readonly deaf: Schema.optionalKey<Schema.Boolean>;
}>;
export type AgentScript = typeof AgentScript.Type;
export const asAgent: (tools: ReadonlyArray<Tool.Any>, around: () => Session.Session | undefined) => (script: AgentScript) => Effect.Effect<Schema.Json, Broken>;
}
declare module "released:@toolscope/testing/internal/zoo/animals" {
import type { Script } from "released:@toolscope/testing/internal/zoo/behaviour";
type Kept = "reads" | "acts" | "keyed" | "guarded" | "marks" | "marksGuarded" | "books" | "undoable" | "probed";
export type Keeper = Kept | `${Kept}Promise`;
export interface Animal {
    readonly shows: string;
    readonly tool: Keeper;
    readonly does: Script;
    readonly timeout?: string;
    readonly retry?: number;
    readonly drain?: string;
    readonly realTime?: true;
}
export const animals: {
    readonly answers: Animal;
    readonly answersAtOnce: Animal;
    readonly refuses: Animal;
    readonly failsAtOnce: Animal;
    readonly commits: Animal;
    readonly recovers: Animal;
    readonly tidies: Animal;
    readonly slowToStop: Animal;
    readonly commitsThenFails: Animal;
    readonly commitsThenDies: Animal;
    readonly commitsThenHangs: Animal;
    readonly commitsAsItStops: Animal;
    readonly failsAsItStops: Animal;
    readonly marks: Animal;
    readonly marksTwice: Animal;
    readonly marksBeside: Animal;
    readonly marksGuarded: Animal;
    readonly marksAgain: Animal;
    readonly refusesAtItsGate: Animal;
    readonly failsAtItsGate: Animal;
    readonly diesAtItsGate: Animal;
    readonly hangsAtItsGate: Animal;
    readonly hangsInTime: Animal;
    readonly comesDeafToItsGate: Animal;
    readonly comesTooLateToItsGate: Animal;
    readonly comesToItsGateAsItStops: Animal;
    readonly isLookedUp: Animal;
    readonly isLookedUpInVain: Animal;
    readonly isNotThere: Animal;
    readonly hangsInItsProbe: Animal;
    readonly isUndone: Animal;
    readonly isUndoneInDoubt: Animal;
    readonly takesTimeToUndo: Animal;
    readonly failsToUndo: Animal;
    readonly diesInItsUndo: Animal;
    readonly hangsInItsUndo: Animal;
    readonly isDeafInItsUndo: Animal;
    readonly landsAfterItsUndo: Animal;
    readonly readsYetMarks: Animal;
    readonly marksInItsCleanup: Animal;
    readonly detachesItsGate: Animal;
    readonly forgetsItsGate: Animal;
    readonly never: Animal;
    readonly deafNever: Animal;
    readonly uninterruptible: Animal;
    readonly guarded: Animal;
    readonly hangsInFinalizer: Animal;
    readonly hangsInCleanup: Animal;
    readonly diesInFinalizer: Animal;
    readonly diesInCleanup: Animal;
    readonly malformed: Animal;
    readonly answersTwice: Animal;
    readonly floods: Animal;
    readonly throws: Animal;
    readonly dies: Animal;
    readonly interruptsItself: Animal;
    readonly answersAfterItsRetry: Animal;
    readonly deafPromise: Animal;
    readonly deafPromiseNever: Animal;
    readonly deafPromiseCommits: Animal;
    readonly abortable: Animal;
    readonly abortableAnswers: Animal;
    readonly abortShaped: Animal;
    readonly throwsBeforeItsPromise: Animal;
    readonly promiseMarks: Animal;
    readonly promiseMarksTwice: Animal;
    readonly deafPromiseMarks: Animal;
    readonly deafPromiseMarksTooLate: Animal;
    readonly promiseHangsAtItsGate: Animal;
    readonly promiseIsLookedUp: Animal;
    readonly promiseIsUndone: Animal;
    readonly promiseFailsToUndo: Animal;
    readonly promiseHangsInItsUndo: Animal;
    readonly detaches: Animal;
    readonly confirmsItsStop: Animal;
    readonly blocks: Animal;
};
export {};
}
declare module "released:@toolscope/testing/internal/zoo/behaviour" {
import * as Schema from "effect/Schema";
export const Time: Schema.Union<readonly [
    Schema.Number,
    Schema.String
]>;
const endings: readonly [
    "answer",
    "refuse",
    "fail",
    "die",
    "throw",
    "interrupt",
    "malformed",
    "twice",
    "flood",
    "never"
];
const acts: readonly [
    "commit",
    "gate",
    "ask",
    "beside",
    "detach",
    "block"
];
export interface Step {
    readonly after?: number | string;
    readonly then: (typeof endings)[number] | (typeof acts)[number];
    readonly value?: Schema.Json;
    readonly items?: number;
    readonly for?: number | string;
    readonly does?: Step;
    readonly timeout?: number | string;
    readonly times?: number;
    readonly expires?: number | string;
    readonly must?: boolean;
    readonly next?: Step;
}
export const Step: Schema.Struct<{
    after: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    then: Schema.Literals<readonly [
        "answer",
        "refuse",
        "fail",
        "die",
        "throw",
        "interrupt",
        "malformed",
        "twice",
        "flood",
        "never",
        "commit",
        "gate",
        "ask",
        "beside",
        "detach",
        "block"
    ]>;
    value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    items: Schema.optionalKey<Schema.Int>;
    for: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    does: Schema.optionalKey<Schema.suspend<Schema.Codec<Step, Step, never, never>>>;
    timeout: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    times: Schema.optionalKey<Schema.Int>;
    expires: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    must: Schema.optionalKey<Schema.Boolean>;
    next: Schema.optionalKey<Schema.suspend<Schema.Codec<Step, Step, never, never>>>;
}>;
export const Behaviour: Schema.Struct<{
    readonly after: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    readonly then: Schema.Literals<readonly [
        "answer",
        "refuse",
        "fail",
        "die",
        "throw",
        "interrupt",
        "malformed",
        "twice",
        "flood",
        "never",
        "commit",
        "gate",
        "ask",
        "beside",
        "detach",
        "block"
    ]>;
    readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly items: Schema.optionalKey<Schema.Int>;
    readonly for: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    readonly does: Schema.optionalKey<Schema.suspend<Schema.Codec<Step, Step, never, never>>>;
    readonly timeout: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    readonly times: Schema.optionalKey<Schema.Int>;
    readonly expires: Schema.optionalKey<Schema.Union<readonly [
        Schema.Number,
        Schema.String
    ]>>;
    readonly must: Schema.optionalKey<Schema.Boolean>;
    readonly next: Schema.optionalKey<Schema.suspend<Schema.Codec<Step, Step, never, never>>>;
    readonly deaf: Schema.optionalKey<Schema.Boolean>;
    readonly onStop: Schema.optionalKey<Schema.Struct<{
        readonly after: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly then: Schema.Literals<readonly [
            "end",
            "answer",
            "commit",
            "gate",
            "fail",
            "die",
            "never"
        ]>;
    }>>;
    readonly cleanup: Schema.optionalKey<Schema.Struct<{
        readonly after: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly then: Schema.Literals<readonly [
            "end",
            "gate",
            "die",
            "never"
        ]>;
    }>>;
    readonly undo: Schema.optionalKey<Schema.Struct<{
        readonly after: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly then: Schema.Literals<readonly [
            "end",
            "fail",
            "die",
            "never",
            "deaf"
        ]>;
    }>>;
    readonly probe: Schema.optionalKey<Schema.Struct<{
        readonly after: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly then: Schema.Literals<readonly [
            "tell",
            "yes",
            "no",
            "fail",
            "die",
            "never"
        ]>;
    }>>;
    readonly spend: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Number>>;
}>;
export type Behaviour = typeof Behaviour.Type;
export const Script: Schema.Union<readonly [
    Schema.Struct<{
        readonly after: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly then: Schema.Literals<readonly [
            "answer",
            "refuse",
            "fail",
            "die",
            "throw",
            "interrupt",
            "malformed",
            "twice",
            "flood",
            "never",
            "commit",
            "gate",
            "ask",
            "beside",
            "detach",
            "block"
        ]>;
        readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
        readonly items: Schema.optionalKey<Schema.Int>;
        readonly for: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly does: Schema.optionalKey<Schema.suspend<Schema.Codec<Step, Step, never, never>>>;
        readonly timeout: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly times: Schema.optionalKey<Schema.Int>;
        readonly expires: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly must: Schema.optionalKey<Schema.Boolean>;
        readonly next: Schema.optionalKey<Schema.suspend<Schema.Codec<Step, Step, never, never>>>;
        readonly deaf: Schema.optionalKey<Schema.Boolean>;
        readonly onStop: Schema.optionalKey<Schema.Struct<{
            readonly after: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly then: Schema.Literals<readonly [
                "end",
                "answer",
                "commit",
                "gate",
                "fail",
                "die",
                "never"
            ]>;
        }>>;
        readonly cleanup: Schema.optionalKey<Schema.Struct<{
            readonly after: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly then: Schema.Literals<readonly [
                "end",
                "gate",
                "die",
                "never"
            ]>;
        }>>;
        readonly undo: Schema.optionalKey<Schema.Struct<{
            readonly after: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly then: Schema.Literals<readonly [
                "end",
                "fail",
                "die",
                "never",
                "deaf"
            ]>;
        }>>;
        readonly probe: Schema.optionalKey<Schema.Struct<{
            readonly after: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly then: Schema.Literals<readonly [
                "tell",
                "yes",
                "no",
                "fail",
                "die",
                "never"
            ]>;
        }>>;
        readonly spend: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Number>>;
    }>,
    Schema.Struct<{
        readonly attempts: Schema.NonEmptyArray<Schema.Struct<{
            readonly after: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly then: Schema.Literals<readonly [
                "answer",
                "refuse",
                "fail",
                "die",
                "throw",
                "interrupt",
                "malformed",
                "twice",
                "flood",
                "never",
                "commit",
                "gate",
                "ask",
                "beside",
                "detach",
                "block"
            ]>;
            readonly value: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
            readonly items: Schema.optionalKey<Schema.Int>;
            readonly for: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly does: Schema.optionalKey<Schema.suspend<Schema.Codec<Step, Step, never, never>>>;
            readonly timeout: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly times: Schema.optionalKey<Schema.Int>;
            readonly expires: Schema.optionalKey<Schema.Union<readonly [
                Schema.Number,
                Schema.String
            ]>>;
            readonly must: Schema.optionalKey<Schema.Boolean>;
            readonly next: Schema.optionalKey<Schema.suspend<Schema.Codec<Step, Step, never, never>>>;
            readonly deaf: Schema.optionalKey<Schema.Boolean>;
            readonly onStop: Schema.optionalKey<Schema.Struct<{
                readonly after: Schema.optionalKey<Schema.Union<readonly [
                    Schema.Number,
                    Schema.String
                ]>>;
                readonly then: Schema.Literals<readonly [
                    "end",
                    "answer",
                    "commit",
                    "gate",
                    "fail",
                    "die",
                    "never"
                ]>;
            }>>;
            readonly cleanup: Schema.optionalKey<Schema.Struct<{
                readonly after: Schema.optionalKey<Schema.Union<readonly [
                    Schema.Number,
                    Schema.String
                ]>>;
                readonly then: Schema.Literals<readonly [
                    "end",
                    "gate",
                    "die",
                    "never"
                ]>;
            }>>;
            readonly undo: Schema.optionalKey<Schema.Struct<{
                readonly after: Schema.optionalKey<Schema.Union<readonly [
                    Schema.Number,
                    Schema.String
                ]>>;
                readonly then: Schema.Literals<readonly [
                    "end",
                    "fail",
                    "die",
                    "never",
                    "deaf"
                ]>;
            }>>;
            readonly probe: Schema.optionalKey<Schema.Struct<{
                readonly after: Schema.optionalKey<Schema.Union<readonly [
                    Schema.Number,
                    Schema.String
                ]>>;
                readonly then: Schema.Literals<readonly [
                    "tell",
                    "yes",
                    "no",
                    "fail",
                    "die",
                    "never"
                ]>;
            }>>;
            readonly spend: Schema.optionalKey<Schema.$Record<Schema.String, Schema.Number>>;
        }>>;
    }>
]>;
export type Script = typeof Script.Type;
export const behaviourOf: (script: Script, attempt: number) => Behaviour;
export const millisOf: (time: number | string | undefined) => number;
const Refused_base: Schema.Class<Refused, Schema.TaggedStruct<"Refused", {
    readonly message: Schema.String;
}>, import("effect/Cause").YieldableError>;
export class Refused extends Refused_base {
}
const Broken_base: Schema.Class<Broken, Schema.TaggedStruct<"Broken", {
    readonly message: Schema.String;
}>, import("effect/Cause").YieldableError>;
export class Broken extends Broken_base {
}
export {};
}
declare module "released:@toolscope/testing/internal/faults/promises" {
import * as Effect from "effect/Effect";
export const awaited: <A>(call: () => A | PromiseLike<A>) => Effect.Effect<A>;
export const request: <A>(send: () => A | PromiseLike<A>, error?: () => unknown) => Promise<A>;
}
declare module "released:@toolscope/testing/internal/contractTest/evidence" {
import { Contract, Tool } from "released:@toolscope/core";
import * as Cause from "effect/Cause";
import * as Effect from "effect/Effect";
import type { ContractTestError } from "released:@toolscope/testing/internal/contractTest/error";
import type { Played } from "released:@toolscope/testing/internal/contractTest/play";
import { type Provocation, type Snapshot, type Subject } from "released:@toolscope/testing/internal/contractTest/stage";
type Gathering<A> = Effect.Effect<A, ContractTestError, any>;
export type Answer = "yes" | "no" | {
    readonly failed: string;
};
export interface Run {
    readonly played: Played;
    readonly before: Snapshot;
    readonly after: Snapshot;
    readonly later: Snapshot;
    readonly probed?: Answer;
    readonly repeated?: {
        readonly played: Played;
        readonly after: Snapshot;
    };
}
export interface Undone {
    readonly played: Played;
    readonly before: Snapshot;
    readonly after: Snapshot;
}
export interface Called {
    readonly error: string | undefined;
    readonly before: Snapshot;
    readonly after: Snapshot;
}
export interface Evidence {
    readonly tool: string;
    readonly contract: Contract.Contract;
    readonly drives: Tool.Any["drives"];
    readonly within: number;
    readonly undisturbed: Run;
    readonly stopped: ReadonlyArray<Run>;
    readonly atGates: Run | undefined;
    readonly provoked: ReadonlyArray<{
        readonly tag: string;
        readonly how: Provocation;
        readonly run: Run;
    }>;
    readonly undone: ReadonlyArray<Undone>;
    readonly undoneFailures: ReadonlyArray<Undone & {
        readonly tag: string;
        readonly acted: boolean;
    }>;
    readonly undoOfNothing: Called | undefined;
    readonly undoneTwice: Called | undefined;
    readonly cameLate: ReadonlyArray<Called & {
        readonly undone: "nothing" | "effect";
    }>;
    readonly probedNothing: Answer | undefined;
    readonly gaveUp: boolean;
}
export const didSucceed: ({ call }: Played) => boolean;
export const gather: (subject: Subject) => Gathering<Evidence>;
export const messageOf: (cause: Cause.Cause<unknown>) => string;
export {};
}
declare module "released:@toolscope/testing/internal/contractTest/judgement" {
export interface Contradiction {
    readonly declared: string;
    readonly seen: string;
    readonly todo: string;
}
export type Judgement = {
    readonly status: "passed";
    readonly tried: number;
} | ({
    readonly status: "failed";
    readonly tried: number;
} & Contradiction) | {
    readonly status: "notTried";
    readonly why: string;
};
export const passed: (tried: number) => Judgement;
export const failed: (tried: number, contradiction: Contradiction) => Judgement;
export const notTried: (why: string) => Judgement;
export const firstOf: <A>(tried: ReadonlyArray<A>, wrong: (one: A) => Contradiction | undefined) => Judgement;
}
declare module "released:@toolscope/testing/internal/contractTest/stage" {
import * as Context from "effect/Context";
import * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type { Tool } from "released:@toolscope/core";
import { ContractTestError, worldFailed } from "released:@toolscope/testing/internal/contractTest/error";
import { type How, type Played } from "released:@toolscope/testing/internal/contractTest/play";
export interface Subject {
    readonly tool: Tool.Any | ((world: any) => Tool.Any);
    readonly params: unknown;
    readonly world: {
        readonly make: Effect.Effect<any, unknown, any>;
        readonly layer?: (world: any) => Layer.Layer<any, unknown, any>;
        readonly look: (world: any) => Effect.Effect<unknown, unknown, any>;
        readonly key?: (world: any) => string;
        readonly refusesAfterUndo?: boolean;
    };
    readonly failures: {
        readonly [tag: string]: Provocation | "believed";
    };
    readonly clock: "live" | "test";
    readonly within: number | undefined;
    readonly settle: number;
    readonly stops: number;
}
export interface Provocation {
    readonly params?: unknown;
    readonly world?: (world: any) => Effect.Effect<unknown, unknown, any>;
}
export type Snapshot = unknown;
export interface Stage {
    readonly world: any;
    readonly tool: Tool.Any;
    readonly services: Context.Context<any>;
    readonly key: string;
    readonly within: number;
    readonly look: Effect.Effect<Snapshot, ContractTestError, any>;
    readonly play: (how: How) => Effect.Effect<Played, ContractTestError, any>;
    readonly settle: Effect.Effect<void>;
    readonly leave: Effect.Effect<void>;
}
export const onStage: <A>(subject: Subject, script: (stage: Stage) => Effect.Effect<A, ContractTestError, any>) => Effect.Effect<A, ContractTestError, any>;
export const catching: <A, R>(effect: Effect.Effect<A, unknown, R>, during: Parameters<typeof worldFailed>[0]) => Effect.Effect<A, ContractTestError, R>;
export const millisOf: (input: Duration.Input) => number | undefined;
}
declare module "released:@toolscope/testing/internal/contractTest/judgeEffects" {
import { Contract } from "released:@toolscope/core";
import { type Evidence, type Run } from "released:@toolscope/testing/internal/contractTest/evidence";
import { type Judgement } from "released:@toolscope/testing/internal/contractTest/judgement";
import type { Subject } from "released:@toolscope/testing/internal/contractTest/stage";
export const didChange: ({ after, before }: {
    readonly before: unknown;
    readonly after: unknown;
}) => boolean;
export const runsOf: ({ stopped, undisturbed }: Evidence) => ReadonlyArray<Run>;
export const success: (evidence: Evidence, { clock }: Subject) => Judgement;
export const fresh: ({ atGates, stopped, undisturbed, undone }: Evidence) => Judgement;
export const reads: (evidence: Evidence) => Judgement;
export const gate: (evidence: Evidence) => Judgement;
export const truth: (evidence: Evidence) => Judgement;
export const saysNothing: ({ failure }: Contract.Acting) => ReadonlyArray<string>;
export const failure: (evidence: Evidence, { failures }: Subject) => Judgement;
export const repeat: (evidence: Evidence) => Judgement;
export const probe: (evidence: Evidence) => Judgement;
}
declare module "released:@toolscope/testing/internal/contractTest/judgeStops" {
import type { Evidence } from "released:@toolscope/testing/internal/contractTest/evidence";
import { type Judgement } from "released:@toolscope/testing/internal/contractTest/judgement";
import type { Subject } from "released:@toolscope/testing/internal/contractTest/stage";
export const interruption: ({ contract, drives, stopped, within }: Evidence) => Judgement;
export const aftermath: (evidence: Evidence, { settle }: Subject) => Judgement;
export const cleanup: (evidence: Evidence) => Judgement;
}
declare module "released:@toolscope/testing/internal/contractTest/judgeUndos" {
import type { Evidence } from "released:@toolscope/testing/internal/contractTest/evidence";
import { type Judgement } from "released:@toolscope/testing/internal/contractTest/judgement";
export const undo: ({ undone, undoneFailures, undoneTwice }: Evidence) => Judgement;
export const undoOfNothing: ({ undoOfNothing, undone, undoneFailures }: Evidence) => Judgement;
export const undoFirst: ({ cameLate }: Evidence) => Judgement;
export const noteOf: ({ undoneTwice }: Evidence) => ReadonlyArray<string>;
}
declare module "released:@toolscope/testing/internal/explorer/orders" {
const kinds: readonly [
    "activated",
    "queued",
    "grace",
    "stagger",
    "decided",
    "stop",
    "drop",
    "undo",
    "start",
    "resume",
    "pause",
    "proceed"
];
export type Asked = (typeof kinds)[number];
export class Orders {
    readonly list: Array<number>;
    clear(): void;
    add(kind: Asked, node: number, cause?: number): void;
    isInOrder(): boolean;
    undos(): ReadonlyArray<number>;
    starts(): ReadonlyArray<number>;
    stopsFollow(isDecisive: (cause: number) => boolean): boolean;
    differences(expected: Orders): ReadonlyArray<string>;
    text(): string;
}
export {};
}
declare module "released:@toolscope/testing/internal/explorer/visited" {
export class Key {
    readonly codes: Array<number>;
    size: number;
    hash: number;
    clear(): this;
    add(code: number): void;
    text(): string;
    matches(text: string): boolean;
}
export class Visited {
    private readonly entries;
    schedules(key: Key, explore: () => number): number;
}
}
declare module "released:@toolscope/testing/internal/laws/whole" {
import type { Record } from "released:@toolscope/testing/Ledger";
import type { Event, Of } from "released:@toolscope/testing/internal/laws/eventTypes";
import type { Index } from "released:@toolscope/testing/internal/laws/traces";
export interface Run {
    readonly id: string;
    readonly events: ReadonlyArray<Event>;
    readonly ledger: ReadonlyArray<Record> | undefined;
    readonly tolerance: number;
    readonly incomplete: boolean;
    readonly index: Index;
    readonly whole: Whole;
}
export interface Inside {
    readonly run: string;
    readonly call: string;
    readonly attempt: number;
}
export interface Session {
    readonly id: string;
    readonly events: ReadonlyArray<Event>;
    readonly opened: Of<"session.opened"> | undefined;
    readonly closed: Of<"session.closed"> | undefined;
    readonly cohorts: ReadonlyArray<Run>;
    readonly runs: ReadonlyArray<Run>;
    readonly tolerance: number;
    readonly incomplete: boolean;
    readonly whole: Whole;
}
export class Whole {
    readonly runs: Map<string, Run>;
    readonly sessions: Map<string, Session>;
    readonly events: ReadonlyArray<Event>;
    readonly isFromLog: boolean;
    readonly restarts: ReadonlyArray<Event>;
    private readonly places;
    private readonly byRun;
    private readonly opening;
    private readonly sessionOpenings;
    private readonly insideOf;
    private readonly firstIds;
    private readonly lastIds;
    private readonly tangled;
    private readonly insides;
    constructor(events: ReadonlyArray<Event>);
    get all(): Iterable<readonly [
        string,
        ReadonlyArray<Event>
    ]>;
    place(event: Event): number;
    idOf(run: string): string;
    runOf({ run }: {
        readonly run: string;
    }): Run | undefined;
    private link;
    isTangled(run: string): boolean;
    insideRun(run: string): {
        readonly inside: Inside | undefined;
        readonly isOwn: boolean;
    };
    insideAt({ run }: {
        readonly run: string;
    }): Inside | undefined;
    isWithin(run: string, outer: string): boolean;
    isInside(run: string, outer: string, call: string, attempt: number): boolean;
    eventsInside(run: string, call: string, isMember?: (run: string) => boolean): ReadonlyArray<Event>;
    outlives(run: string): boolean;
    leftBehind(inside: Inside | undefined): Event | undefined;
    addSessions(options: {
        readonly tolerance: number;
        readonly incomplete: boolean;
    }): void;
}
}
declare module "released:@toolscope/testing/internal/laws/eventTypes" {
import type { Journal } from "released:@toolscope/core";
export type Event = Journal.Event;
export type Of<Type extends Event["type"]> = Extract<Event, {
    readonly type: Type;
}>;
}
declare module "released:@toolscope/testing/internal/laws/traces" {
import type { Contract, Report } from "released:@toolscope/core";
import type { Record } from "released:@toolscope/testing/Ledger";
import type { EffectTrace } from "released:@toolscope/testing/internal/laws/fates";
import type { PlanNode } from "released:@toolscope/testing/internal/laws/tree";
import type { Event, Of } from "released:@toolscope/testing/internal/laws/eventTypes";
export type CallJson = Report.Json["calls"][number];
export interface AttemptTrace {
    readonly number: number;
    readonly started: ReadonlyArray<Of<"attempt.started">>;
    readonly refused: ReadonlyArray<Of<"attempt.refused">>;
    readonly ended: ReadonlyArray<Of<"attempt.ended">>;
    readonly leftBehind: ReadonlyArray<Of<"attempt.leftBehind">>;
    readonly delivered: ReadonlyArray<Of<"stop.delivered">>;
    readonly late: ReadonlyArray<Of<"response.late">>;
    readonly asked: ReadonlyArray<Of<"effect.intended" | "effect.refused">>;
    readonly stops: ReadonlyArray<Of<"stop.requested">>;
    readonly records: ReadonlyArray<Record>;
    readonly isSuspended: boolean;
    readonly orphaned: Of<"fanout.resumed"> | undefined;
    readonly contract: Contract.Data | undefined;
}
export interface CallTrace {
    readonly node: PlanNode;
    readonly id: string;
    readonly events: ReadonlyArray<Event>;
    readonly attempts: ReadonlyArray<AttemptTrace>;
    readonly stops: ReadonlyArray<Of<"stop.requested">>;
    readonly settled: ReadonlyArray<Of<"call.settled">>;
    readonly effects: ReadonlyArray<EffectTrace>;
    readonly inner: ReadonlyArray<EffectTrace>;
    readonly doubtful: ReadonlySet<string>;
    readonly inside: ReadonlyArray<Event>;
    readonly lateUndos: ReadonlyArray<Of<"response.late">>;
    readonly contract: Contract.Data | undefined;
    readonly contracts: ReadonlyArray<Contract.Data | undefined>;
    readonly report: CallJson | undefined;
}
export interface Index {
    readonly opened: Of<"fanout.opened"> | undefined;
    readonly closed: Of<"fanout.closed"> | undefined;
    readonly abandoned: Of<"fanout.abandoned"> | undefined;
    readonly discarded: Of<"fanout.discarded"> | undefined;
    readonly resumes: ReadonlyArray<Of<"fanout.resumed">>;
    readonly suspensions: ReadonlyArray<{
        readonly closed: Of<"fanout.closed">;
        readonly resumed: Of<"fanout.resumed">;
    }>;
    readonly report: Report.Json | undefined;
    readonly nodes: ReadonlyArray<PlanNode>;
    readonly root: PlanNode;
    readonly calls: ReadonlyArray<CallTrace>;
    readonly call: (id: string) => CallTrace | undefined;
    readonly place: (event: Event) => number;
    readonly decided: (node: PlanNode) => Of<"policy.decided"> | undefined;
}
}
declare module "released:@toolscope/testing/internal/faults/realTime" {
import type { Site } from "released:@toolscope/core/internal/shared/sweep";
import * as Context from "effect/Context";
interface Wait {
    readonly words: string;
    readonly name?: string;
    inner: number;
    realWaits?: Map<number, {
        readonly hasRef?: () => boolean;
    }>;
    since?: number;
    isOvertaken?: true;
}
export interface Work extends Wait {
    readonly kind: Site["kind"];
    readonly key: string;
    readonly tool: string | undefined;
    end?: "returned" | "failed";
}
export interface Flight extends Wait {
    hasLanded: () => boolean;
}
export const CurrentWork: Context.Reference<Work | undefined>;
export const defaultPatience = 3000;
export class RealTime {
    private readonly patience;
    private readonly took;
    readonly silent: Map<string, string>;
    constructor(patience: number);
    get margin(): number;
    holds(work: Wait, onOvertaken: () => void): boolean;
    ended({ isOvertaken, since, words }: Wait): void;
}
export {};
}
declare module "released:@toolscope/testing/internal/simulation/world" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type * as Exit from "effect/Exit";
import type * as Fiber from "effect/Fiber";
import * as Scheduler from "effect/Scheduler";
import type { TestClock } from "effect/testing/TestClock";
import type { Strategy } from "released:@toolscope/testing/internal/simulation/strategy";
export type Hang = "stuck" | "endless";
export interface Options {
    readonly strategy: Strategy;
    readonly together?: boolean;
    readonly clock?: "virtual" | "live";
    readonly patience?: number;
    readonly maxTasks?: number;
    readonly onTurn?: () => void;
    readonly isHeld?: (next: Alarm | undefined) => boolean;
    readonly signal?: AbortSignal;
}
export interface Alarm {
    readonly due: number;
    readonly length: number;
}
export interface Running<A, E> {
    fiber: Fiber.Fiber<A, E> | undefined;
    exit: Exit.Exit<A, E> | undefined;
}
export class World {
    readonly scheduler: Scheduler.Scheduler;
    readonly clock: TestClock;
    now: number;
    tasksRun: number;
    realWaits: number;
    private readonly options;
    private readonly tasks;
    private sleepers;
    private dispatchers;
    constructor(options: Options);
    context<R>(outer: Context.Context<R>): Context.Context<R>;
    spawn<A, E, R>(effect: Effect.Effect<A, E, R>, context: Context.Context<R>): Running<A, E>;
    first(run: () => void): void;
    setAlarm(alarm: Alarm, wake: () => void, dispatcher?: Scheduler.SchedulerDispatcher): () => void;
    run(done: () => boolean): Promise<Hang | undefined>;
    runToEnd<A, E, R>(effect: Effect.Effect<A, E, R>, context: Context.Context<R>): Promise<Exit.Exit<A, E> | Hang>;
    runUntil(time: number): Promise<Hang | undefined>;
    private nextAlarm;
    private nextSleeper;
    private drain;
    private advance;
    private waitForOthers;
    private makeClock;
    private sleep;
}
}
declare module "released:@toolscope/testing/internal/sweep/layer" {
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type * as Scope from "effect/Scope";
export type AnyLayer = Layer.Layer<any, unknown, any>;
export const buildAnew: (layer: AnyLayer, scope: Scope.Scope) => Effect.Effect<Context.Context<any>, unknown, any>;
}
declare module "released:@toolscope/testing/internal/faults/drive" {
import type { Json } from "released:@toolscope/core/Format";
import * as Effect from "effect/Effect";
import * as Exit from "effect/Exit";
import type { Process } from "released:@toolscope/testing/internal/faults/process";
import type { People } from "released:@toolscope/testing/internal/faults/types";
export interface SweptChat<Events> {
    readonly send: (id: string, text: string, options: {
        readonly key: string;
        readonly owner: string;
        readonly context: Json | undefined;
    }) => Effect.Effect<unknown, unknown>;
    readonly answer: (id: string, question: string, answer: Json) => Effect.Effect<unknown, unknown>;
    readonly stop: (id: string) => Effect.Effect<unknown, unknown>;
    readonly history: (id: string) => Effect.Effect<Events, unknown>;
}
export interface Progress {
    sent: number;
    readonly answered: Array<string>;
    isStopping: boolean;
    rounds?: Array<ReadonlyArray<string>>;
    exit?: Exit.Exit<unknown, unknown>;
}
interface Scene {
    readonly process: Process;
    readonly people: People;
    readonly progress: Progress;
}
export const drive: (scene: Scene, started: unknown) => Effect.Effect<void, unknown, any>;
export {};
}
declare module "released:@toolscope/testing/internal/faults/storage" {
import { Log } from "released:@toolscope/core";
import { type Row } from "released:@toolscope/core/internal/shared/inbox";
import * as Effect from "effect/Effect";
import type { Json } from "effect/Schema";
export interface Store extends Log.Log {
    readonly mail: (session: string) => Effect.Effect<ReadonlyArray<Log.Mail>, Log.LogError>;
    readonly drop: (session: string, mail: Log.Mail) => Effect.Effect<void, Log.LogError>;
    readonly remove: (session: string) => Effect.Effect<void, Log.LogError>;
}
export type Write = {
    readonly _tag: "tick";
    readonly session: string;
    readonly tick: Json;
    readonly position: number;
} | {
    readonly _tag: "post" | "drop";
    readonly session: string;
    readonly mail: Log.Mail;
};
export interface Client {
    readonly isDead: boolean;
    readonly write: (write: Write, store: () => void) => void;
}
export const isUnfinished: ({ entry, state }: Row) => boolean;
export class Storage {
    readonly log: Log.Log;
    readonly sessions: Set<string>;
    readonly conversations: Set<string>;
    private readonly mailboxes;
    private readonly handles;
    private readonly hashes;
    readonly recordKilled: Effect.Effect<void, Log.LogError>;
    readonly rows: Effect.Effect<ReadonlyArray<Row>, Log.LogError>;
    readonly hasRequests: Effect.Effect<boolean, Log.LogError>;
    private note;
    connect(client: Client): Store;
}
}
declare module "released:@toolscope/testing/internal/contractTest/play" {
import { Quarantine, type Report, Tool } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import type * as Fiber from "effect/Fiber";
import type { World } from "released:@toolscope/testing/internal/simulation/world";
import { ContractTestError } from "released:@toolscope/testing/internal/contractTest/error";
export type Stop = {
    readonly type: "step";
    readonly step: number;
} | {
    readonly type: "time";
    readonly millis: number;
};
export interface Moment {
    readonly step?: number;
    readonly where: "operation" | "wait" | "time";
    readonly millis: number;
}
export interface How {
    readonly stop?: Stop;
    readonly undo?: boolean;
    readonly key?: string;
    readonly isRetry?: boolean;
    readonly params?: unknown;
    readonly watchGate?: boolean;
}
export interface GateLook {
    readonly at: "intended" | "committed";
    readonly key: string;
    readonly alone: boolean;
    readonly held: unknown;
    readonly events: number;
}
export interface Played {
    readonly call: Report.CallReport;
    readonly moment: Moment | undefined;
    readonly took: number | undefined;
    readonly lasted: number;
    readonly steps: number;
    readonly gate: ReadonlyArray<{
        readonly step: number;
        readonly millis: number;
    }>;
    readonly passed: boolean;
    readonly probed: boolean;
    readonly denied: ReadonlyArray<string>;
    readonly phase: "before" | "inside" | "after";
    readonly looks: ReadonlyArray<GateLook>;
    readonly excused: ReadonlyArray<boolean>;
}
export interface Scene {
    readonly world: World;
    readonly context: Context.Context<any>;
    readonly services: Context.Context<any>;
    readonly tool: Tool.Any;
    readonly params: unknown;
    readonly look: Effect.Effect<unknown, ContractTestError, any>;
    readonly within: number;
    readonly key: string;
    readonly now: () => number;
}
export class Player {
    readonly quarantine: Quarantine.Quarantine;
    private readonly scene;
    private take;
    constructor(scene: Scene);
    shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean;
    onTurn(): void;
    readonly play: (how: How) => Effect.Effect<Played, ContractTestError, any>;
}
}
declare module "released:@toolscope/testing/internal/laws/fates" {
import type { Event, Of } from "released:@toolscope/testing/internal/laws/eventTypes";
export type EffectEvent = Extract<Event, {
    readonly type: `effect.${string}`;
}>;
export type EffectState = "absent" | "committed" | "unknown" | "compensated" | "compensationFailed";
export interface Passage {
    readonly attempt: number;
    readonly intended: Of<"effect.intended">;
    readonly fates: ReadonlyArray<Of<"effect.refused" | "effect.committed" | "effect.unknown">>;
}
export interface EffectTrace {
    readonly key: string;
    readonly events: ReadonlyArray<EffectEvent>;
    readonly passages: ReadonlyArray<Passage>;
    readonly compensating: ReadonlyArray<Of<"effect.compensating">>;
    readonly compensated: ReadonlyArray<Of<"effect.compensated" | "effect.compensationFailed">>;
}
export const atGate: ({ reason }: Of<"effect.refused">) => boolean;
export const tracesOf: (events: ReadonlyArray<Event>) => ReadonlyArray<EffectTrace>;
export const stateAfter: (events: ReadonlyArray<EffectEvent>) => EffectState;
}
declare module "released:@toolscope/testing/internal/laws/tree" {
export type Policy = "call" | "all" | "quorum" | "firstSuccess" | "advisory" | "settled" | "atomic" | "deadline";
export interface PlanNode {
    readonly policy: Policy;
    readonly pointer: string;
    readonly path: string;
    readonly parent: PlanNode | undefined;
    readonly children: ReadonlyArray<PlanNode>;
    readonly tool: string;
    readonly params: unknown;
    readonly need: number;
    readonly agree: "no" | "equal" | "custom";
    readonly undoesSurplus: boolean;
    readonly isSerial: boolean;
    readonly millis: number;
    readonly timeout: number;
}
export const readPlan: (plan: unknown, caller?: string) => ReadonlyArray<PlanNode> | undefined;
export function upwards(node: PlanNode): Generator<PlanNode>;
export const callsBelow: (node: PlanNode) => ReadonlyArray<PlanNode>;
export const isUnconditional: (call: PlanNode) => boolean;
}
declare module "released:@toolscope/testing/internal/simulation/strategy" {
import type * as Fiber from "effect/Fiber";
import type * as Random from "effect/Random";
export interface Task {
    readonly run: () => void;
    readonly dispatcher: number;
    readonly priority: number;
}
export interface Strategy {
    readonly pick: (tasks: ReadonlyArray<Task>) => number;
    readonly shouldYield: (fiber: Fiber.Fiber<unknown, unknown>) => boolean;
}
export const inOrder: Strategy;
export const anyOrder: (random: Random.Random, yields: number) => Strategy;
export const byRank: (random: Random.Random, options: {
    readonly changes: number;
    readonly length: number;
    readonly yields: number;
}) => Strategy;
}
declare module "released:@toolscope/testing/internal/faults/process" {
import { type Contract } from "released:@toolscope/core";
import * as Context from "effect/Context";
import * as Effect from "effect/Effect";
import * as Latch from "effect/Latch";
import { AsyncLocalStorage } from "node:async_hooks";
import type { World } from "released:@toolscope/testing/internal/simulation/world";
import { type Work } from "released:@toolscope/testing/internal/faults/realTime";
import type { Client, Store, Write } from "released:@toolscope/testing/internal/faults/storage";
import type { Trial } from "released:@toolscope/testing/internal/faults/trial";
export interface Sender {
    readonly process: Process;
    readonly work?: Work | undefined;
    readonly isInService?: true;
    readonly isAnnounced?: true;
}
export const ambient: AsyncLocalStorage<Sender>;
export const CurrentProcess: Context.Reference<Process | undefined>;
export class Process implements Client {
    readonly trial: Trial;
    readonly world: World;
    readonly log: Store;
    readonly working: Set<Work>;
    readonly stop: Latch.Latch;
    readonly spared: Set<Contract.Contract>;
    readonly atDeath: Array<() => void>;
    requests: number;
    isDead: boolean;
    hasCrashed: boolean;
    constructor(trial: Trial, world: World);
    write(write: Write, store: () => void): void;
    kill(): void;
    spawn(effect: Effect.Effect<unknown, never, any>, outer: Context.Context<any>): () => boolean;
    private scheduler;
    private clock;
}
}
declare module "released:@toolscope/testing/internal/faults/trial" {
import { type Site, type SiteCall } from "released:@toolscope/core/internal/shared/sweep";
import * as Cause from "effect/Cause";
import type { Finding } from "released:@toolscope/testing/internal/faults/error";
import { type Fault, type Point } from "released:@toolscope/testing/internal/faults/faults";
import { Flights } from "released:@toolscope/testing/internal/faults/http/flights";
import type { Work } from "released:@toolscope/testing/internal/faults/realTime";
import { Storage, type Write } from "released:@toolscope/testing/internal/faults/storage";
import type { FaultOptions } from "released:@toolscope/testing/internal/faults/types";
export const sessionId = "sweep";
export const theModel = "the model";
export interface Sent {
    readonly _tag: "sent";
    readonly words: string;
    readonly method: string;
    readonly key: unknown;
    readonly work: Work | undefined;
    readonly fault: Fault | undefined;
}
export type Line = Sent | {
    readonly _tag: "text";
    readonly text: string;
} | {
    readonly _tag: "fault";
    readonly fault: Fault;
    readonly write?: Write;
} | {
    readonly _tag: "began";
    readonly site: Site;
    readonly call: SiteCall | undefined;
    readonly words: string;
};
export const show: (value: unknown) => string;
export const textOf: (cause: Cause.Cause<unknown>) => string;
export const isTool: ({ isModel, isStep }: SiteCall) => boolean;
export class Trial {
    readonly only: ReadonlyArray<string>;
    readonly faults: FaultOptions["faults"];
    readonly hasAllFaults: boolean;
    readonly isStrict: boolean;
    readonly flights: Flights;
    readonly storage: Storage;
    readonly lines: Array<Line>;
    readonly struck: Array<Fault>;
    points: Array<Point>;
    readonly calls: Map<string, SiteCall>;
    readonly failed: Map<string, string>;
    readonly underWay: Set<string>;
    readonly earlyNoes: Set<string>;
    form: "program" | "chat" | "reply" | undefined;
    hasUnusedName: boolean;
    finding: (Finding & {
        readonly cause?: unknown;
    }) | undefined;
    isOver: boolean;
    private readonly counts;
    constructor(only: ReadonlyArray<string>, faults: FaultOptions["faults"]);
    get tools(): ReadonlyArray<string>;
    get nextFaults(): ReadonlyArray<Fault>;
    get withOutage(): ReadonlyArray<Fault> | undefined;
    count(name: string): number;
    reach(unnumbered: Point): Fault | undefined;
    reachIfStrict(kind: Point["kind"], name: string, words: string): Fault | undefined;
    tell(line: Line | string): void;
    fail(_tag: Finding["_tag"], why: string, cause?: Cause.Cause<unknown>): void;
}
}
declare module "released:@toolscope/testing/internal/faults/faults" {
const table: {
    readonly log: {
        readonly "crash before": readonly [
            "crashes",
            "crashed before %"
        ];
        readonly "crash after": readonly [
            "crashes",
            "crashed after %"
        ];
    };
    readonly write: {
        readonly "lost answer of": readonly [
            "lost answers",
            "% ran, but its answer was lost"
        ];
        readonly "late answer of": readonly [
            "late answers",
            "% ran, but its answer came too late"
        ];
        readonly "stop during": readonly [
            "stops",
            "stopped just after % had begun"
        ];
        readonly "stop after": readonly [
            "stops",
            "stopped after % had run, before its answer arrived"
        ];
    };
    readonly arrival: {
        readonly "late arrival of": readonly [
            "late arrivals",
            "% timed out, and took effect afterwards"
        ];
    };
    readonly client: {
        readonly "repeat of": readonly [
            "repeated requests",
            "% came again after its reply"
        ];
        readonly "double click on": readonly [
            "repeated requests",
            "% came twice at once"
        ];
    };
    readonly tab: {
        readonly "repeat of": readonly [
            "repeated requests",
            "% came again in a second chat"
        ];
        readonly "double click on": readonly [
            "repeated requests",
            "% came in two chats at once"
        ];
    };
    readonly undo: {
        readonly "failure of": readonly [
            "failed undos",
            "% failed before it acted"
        ];
        readonly "lost answer of": readonly [
            "failed undos",
            "% ran, but its answer was lost"
        ];
    };
    readonly probe: {
        readonly "failure of": readonly [
            "failed probes",
            "% failed"
        ];
    };
    readonly request: {
        readonly "loss of": readonly [
            "lost requests",
            "% was lost before the service acted"
        ];
        readonly "lost answer of": readonly [
            "lost requests",
            "% reached the service, but its answer was lost"
        ];
    };
    readonly lookup: {
        readonly "outage from": readonly [
            "lost requests",
            "% was lost in an outage of its service"
        ];
    };
    readonly http: {
        readonly "refusal of": readonly [
            "refused requests",
            "% was refused before it was sent"
        ];
        readonly "lost answer of": readonly [
            "lost requests",
            "% reached the service, but its answer was lost"
        ];
        readonly "503 before": readonly [
            "503s before acting",
            "% was answered with 503 before the service acted"
        ];
        readonly "503 after": readonly [
            "503s after acting",
            "% was answered with 503 after the service had acted"
        ];
    };
    readonly model: {
        readonly "outage of": readonly [
            "model failures",
            "% was down for longer than the agent retries"
        ];
        readonly "failure of": readonly [
            "model failures",
            "% failed, because its quota was exhausted"
        ];
    };
};
export const outageLength = 3;
export type Kind = keyof typeof table;
export type How = {
    [K in Kind]: keyof (typeof table)[K];
}[Kind];
export interface Point {
    readonly kind: Kind;
    readonly name: string;
    readonly words: string;
    readonly isRemedy: boolean;
    readonly beginsOutage?: boolean;
    readonly sender?: string | undefined;
    readonly work?: object | undefined;
}
export interface Fault {
    readonly id: string;
    readonly how: How;
    readonly point: Point;
    readonly group: string;
    readonly words: string;
}
export const reachesService: ({ how }: Fault) => boolean;
export const answersWith503: ({ how }: Fault) => boolean;
export const faultsAt: (point: Point) => ReadonlyArray<Fault>;
export const maxClientTries = 12;
export const isResent: (first: Point, later: Point) => boolean;
export const outageAt: (point: Point) => Fault;
export {};
}
declare module "released:@toolscope/testing/internal/faults/http/flights" {
import { AsyncLocalStorage } from "node:async_hooks";
import type { ClientRequest } from "node:http";
import type { RealTime } from "released:@toolscope/testing/internal/faults/realTime";
export interface Traffic {
    readonly add: (words: string, hasLanded: () => boolean, request?: ClientRequest) => () => void;
    readonly deliver?: <A>(send: () => Promise<A>) => Promise<A>;
    readonly fetch?: (target: string, signal: AbortSignal | undefined, send: (signal: AbortSignal | undefined) => Promise<Response>) => Promise<Response>;
}
export class Flights implements Traffic {
    private readonly open;
    private readonly counts;
    add(words: string, hasLanded: () => boolean): () => void;
    holdsClock(realTime: RealTime, onOvertaken?: (words: string) => void): boolean;
}
export const undisturbed: AsyncLocalStorage<Traffic>;
}
