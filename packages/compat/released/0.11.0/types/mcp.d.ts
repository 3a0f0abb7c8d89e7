// entries: @toolscope/mcp/Config @toolscope/mcp/Gateway @toolscope/mcp/McpCallError @toolscope/mcp/McpError @toolscope/mcp/McpTools @toolscope/mcp/Stdio @toolscope/mcp
declare module "released:@toolscope/mcp/Config" {
import * as Effect from "effect/Effect";
import { McpError } from "released:@toolscope/mcp/McpError";
import { type Config } from "released:@toolscope/mcp/internal/config/types";
export type { Config, Filter, Http, Input, OAuth, Own, Server, Stdio } from "released:@toolscope/mcp/internal/config/types";
export const decode: (json: unknown) => Effect.Effect<Config, McpError>;
export const toJson: (text: string) => Effect.Effect<unknown, McpError>;
export const parse: (text: string) => Effect.Effect<Config, McpError>;
}
declare module "released:@toolscope/mcp/Gateway" {
import { type Implementation, type Transport } from "@modelcontextprotocol/server";
import type { Log, Report, Tool } from "released:@toolscope/core";
import type * as Authorize from "released:@toolscope/core/Authorize";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import type { Servers } from "released:@toolscope/mcp/McpTools";
export { StdioServerTransport } from "released:@toolscope/mcp/internal/gateway/stdio";
export interface Options {
    readonly tools: ReadonlyArray<Tool.Any>;
    readonly servers?: Servers;
    readonly schema?: "inline" | "refs";
    readonly code?: (tools: ReadonlyArray<Tool.Any>) => Tool.Any;
    readonly timeout?: Duration.Input;
    readonly approval?: Tool.Approval<unknown>;
    readonly approvalExpires?: Duration.Input;
    readonly approveFirst?: boolean;
    readonly authorize?: Authorize.Rule;
    readonly holdRepeats?: boolean;
    readonly log?: Log.Log;
    readonly conversation?: string;
    readonly onReport?: (report: Report.Report) => void;
    readonly info?: Implementation;
}
export interface Gateway {
    readonly running: () => number;
    readonly update: (tools: ReadonlyArray<Tool.Any>) => Effect.Effect<void, GatewayError>;
    readonly stop: (reason: string) => Effect.Effect<void>;
    readonly gone: Effect.Effect<void>;
}
export interface HttpGateway extends Pick<Gateway, "stop"> {
    readonly fetch: (request: Request) => Promise<Response>;
}
const NamesTaken_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "NamesTaken";
} & import("effect/Pipeable").Pipeable;
export class NamesTaken extends NamesTaken_base<{
    readonly duplicates: ReadonlyArray<string>;
    readonly reserved: boolean;
}> {
    get message(): string;
}
const GatewayError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "GatewayError";
} & Readonly<A>;
export class GatewayError extends GatewayError_base<{
    readonly reason: NamesTaken;
}> {
    get message(): string;
}
export const serve: (transport: Transport, options: Options) => Effect.Effect<Gateway, GatewayError, Scope.Scope>;
export const serveHttp: (options: Options) => Effect.Effect<HttpGateway, GatewayError, Scope.Scope>;
export const refusePages: (request: Request) => Response | undefined;
export const listed: (tools: ReadonlyArray<Tool.Any>, schema?: "inline" | "refs") => ReadonlyArray<object>;
}
declare module "released:@toolscope/mcp/McpCallError" {
import * as Schema from "effect/Schema";
const McpToolError_base: Schema.Class<McpToolError, Schema.TaggedStruct<"McpToolError", {
    readonly server: Schema.String;
    readonly tool: Schema.String;
    readonly message: Schema.String;
    readonly content: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
}>, import("effect/Cause").YieldableError>;
export class McpToolError extends McpToolError_base {
}
const McpRequestError_base: Schema.Class<McpRequestError, Schema.TaggedStruct<"McpRequestError", {
    readonly server: Schema.String;
    readonly tool: Schema.String;
    readonly message: Schema.String;
    readonly code: Schema.optionalKey<Schema.Number>;
    readonly status: Schema.optionalKey<Schema.Number>;
}>, import("effect/Cause").YieldableError>;
export class McpRequestError extends McpRequestError_base {
}
const McpResultTooLarge_base: Schema.Class<McpResultTooLarge, Schema.TaggedStruct<"McpResultTooLarge", {
    readonly server: Schema.String;
    readonly tool: Schema.String;
    readonly message: Schema.String;
    readonly limit: Schema.Number;
}>, import("effect/Cause").YieldableError>;
export class McpResultTooLarge extends McpResultTooLarge_base {
}
const McpServerGone_base: Schema.Class<McpServerGone, Schema.TaggedStruct<"McpServerGone", {
    readonly server: Schema.String;
    readonly tool: Schema.String;
    readonly message: Schema.String;
    readonly exitCode: Schema.optionalKey<Schema.Number>;
    readonly signal: Schema.optionalKey<Schema.String>;
    readonly stderr: Schema.$Array<Schema.String>;
}>, import("effect/Cause").YieldableError>;
export class McpServerGone extends McpServerGone_base {
}
const McpUnauthorized_base: Schema.Class<McpUnauthorized, Schema.TaggedStruct<"McpUnauthorized", {
    readonly server: Schema.String;
    readonly tool: Schema.String;
    readonly message: Schema.String;
    readonly status: Schema.Literals<readonly [
        401,
        403
    ]>;
}>, import("effect/Cause").YieldableError>;
export class McpUnauthorized extends McpUnauthorized_base {
}
const McpToolChanged_base: Schema.Class<McpToolChanged, Schema.TaggedStruct<"McpToolChanged", {
    server: Schema.String;
    tool: Schema.String;
    message: Schema.String;
}>, import("effect/Cause").YieldableError>;
export class McpToolChanged extends McpToolChanged_base {
}
const McpAnswerLost_base: Schema.Class<McpAnswerLost, Schema.TaggedStruct<"McpAnswerLost", {
    readonly server: Schema.String;
    readonly tool: Schema.String;
    readonly message: Schema.String;
    readonly exitCode: Schema.optionalKey<Schema.Number>;
    readonly signal: Schema.optionalKey<Schema.String>;
    readonly stderr: Schema.$Array<Schema.String>;
    readonly killedFor: Schema.optionalKey<Schema.String>;
    readonly retryAfterMillis: Schema.optionalKey<Schema.Number>;
}>, import("effect/Cause").YieldableError>;
export class McpAnswerLost extends McpAnswerLost_base {
}
export const McpCallError: Schema.Union<readonly [
    typeof McpToolError,
    typeof McpRequestError
]>;
export type McpCallError = typeof McpCallError.Type;
export type McpNotReached = McpServerGone | McpUnauthorized | McpToolChanged;
export {};
}
declare module "released:@toolscope/mcp/McpError" {
export interface ConfigFault {
    readonly pointer: string;
    readonly message: string;
}
const BadConfig_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "BadConfig";
} & import("effect/Pipeable").Pipeable;
export class BadConfig extends BadConfig_base<{
    readonly faults: ReadonlyArray<ConfigFault>;
}> {
    get message(): string;
}
const NotFound_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "NotFound";
} & import("effect/Pipeable").Pipeable;
export class NotFound extends NotFound_base<{
    readonly command: string;
}> {
    get message(): string;
}
const CannotStart_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "CannotStart";
} & import("effect/Pipeable").Pipeable;
export class CannotStart extends CannotStart_base<{
    readonly detail: string;
}> {
    get message(): string;
}
interface Ended {
    readonly exitCode: number | undefined;
    readonly signal: string | undefined;
    readonly stderr: ReadonlyArray<string>;
}
const DiedAtStart_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "DiedAtStart";
} & import("effect/Pipeable").Pipeable;
export class DiedAtStart extends DiedAtStart_base<Ended> {
    get message(): string;
}
const NoHandshake_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "NoHandshake";
} & import("effect/Pipeable").Pipeable;
export class NoHandshake extends NoHandshake_base<{
    readonly millis: number;
    readonly garbage: string | undefined;
    readonly stderr: ReadonlyArray<string>;
}> {
    get message(): string;
}
const BadAnswer_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "BadAnswer";
} & import("effect/Pipeable").Pipeable;
export class BadAnswer extends BadAnswer_base<{
    readonly detail: string;
    readonly stderr: ReadonlyArray<string>;
}> {
    get message(): string;
}
const Unreachable_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Unreachable";
} & import("effect/Pipeable").Pipeable;
export class Unreachable extends Unreachable_base<{
    readonly detail: string;
}> {
    get message(): string;
}
const Unauthorized_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "Unauthorized";
} & import("effect/Pipeable").Pipeable;
export class Unauthorized extends Unauthorized_base<{
    readonly status: 401 | 403;
    readonly detail?: string;
}> {
    get message(): string;
}
const UnsupportedVersion_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "UnsupportedVersion";
} & import("effect/Pipeable").Pipeable;
export class UnsupportedVersion extends UnsupportedVersion_base<{
    readonly version: string;
    readonly supported: ReadonlyArray<string>;
}> {
    get message(): string;
}
const UnknownTools_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "UnknownTools";
} & import("effect/Pipeable").Pipeable;
export class UnknownTools extends UnknownTools_base<{
    readonly faults: ReadonlyArray<ConfigFault>;
}> {
    get message(): string;
}
export type ServerReason = NotFound | CannotStart | DiedAtStart | NoHandshake | Unreachable | Unauthorized | UnsupportedVersion | BadAnswer | UnknownTools;
export interface ServerFailure {
    readonly server: string;
    readonly reason: ServerReason;
}
const ServersFailed_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => Readonly<A> & {
    readonly _tag: "ServersFailed";
} & import("effect/Pipeable").Pipeable;
export class ServersFailed extends ServersFailed_base<{
    readonly servers: ReadonlyArray<ServerFailure>;
}> {
    get message(): string;
}
export type Reason = BadConfig | ServersFailed;
const McpError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "McpError";
} & Readonly<A>;
export class McpError extends McpError_base<{
    readonly reason: Reason;
}> {
    get message(): string;
}
export {};
}
declare module "released:@toolscope/mcp/McpTools" {
import { Toolset } from "released:@toolscope/core";
import type { Tool } from "released:@toolscope/core";
import type { Notification } from "@modelcontextprotocol/client";
import * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Layer from "effect/Layer";
import type * as Scope from "effect/Scope";
import * as Stream from "effect/Stream";
import type { Config, Input } from "released:@toolscope/mcp/Config";
import { McpError, type ServerFailure } from "released:@toolscope/mcp/McpError";
import type { Entry, Hints } from "released:@toolscope/mcp/internal/catalog/catalog";
import type { LeftOut } from "released:@toolscope/mcp/internal/catalog/lists";
import type { Elicit } from "released:@toolscope/mcp/internal/server/fetchItem";
import { type Passed } from "released:@toolscope/mcp/internal/server/forwarding";
export type { Entry, Hints, LeftOut, Passed };
export interface Options {
    readonly startTimeout?: Duration.Input;
    readonly unusable?: "refuse" | "leaveOut" | "retry";
    readonly login?: (server: string, url: string, opens: boolean) => void;
    readonly inputs?: {
        readonly [id: string]: string;
    };
}
export interface Servers {
    readonly tools: Effect.Effect<ReadonlyArray<Tool.Any>>;
    readonly entries: Effect.Effect<ReadonlyArray<Entry>>;
    readonly changes: Stream.Stream<ReadonlyArray<Tool.Any>>;
    readonly starting: ReadonlyArray<string>;
    readonly failures: ReadonlyArray<ServerFailure>;
    readonly leftOut: ReadonlyArray<LeftOut & {
        readonly server: string;
    }>;
    readonly ready: Effect.Effect<void>;
    readonly instructions: () => {
        readonly [server: string]: string;
    };
    readonly pass: (request: Passed, signal: AbortSignal, elicit?: Elicit) => Promise<object>;
    readonly notices: Stream.Stream<Notification>;
    readonly close: (within: Duration.Input) => Effect.Effect<void>;
}
export const open: (config: Config, options?: Options) => Effect.Effect<Servers, McpError, Scope.Scope>;
export const connect: (config: Config, options?: Omit<Options, "unusable">) => Effect.Effect<ReadonlyArray<Tool.Any>, McpError, Scope.Scope>;
export const entryOf: (tool: Tool.Any) => Entry | undefined;
export const layer: (config: Config, options?: Omit<Options, "unusable">) => Layer.Layer<Toolset.Toolset, McpError>;
export const inputs: (config: Config) => ReadonlyArray<Input>;
}
declare module "released:@toolscope/mcp/Stdio" {
export { StdioServerTransport } from "released:@toolscope/mcp/internal/gateway/stdio";
}
declare module "released:@toolscope/mcp" {
export * as Config from "released:@toolscope/mcp/Config";
export * as Gateway from "released:@toolscope/mcp/Gateway";
export * as McpCallError from "released:@toolscope/mcp/McpCallError";
export * as McpError from "released:@toolscope/mcp/McpError";
export * as McpTools from "released:@toolscope/mcp/McpTools";
}
declare module "released:@toolscope/mcp/internal/config/types" {
import type { AuthProvider, OAuthClientProvider } from "@modelcontextprotocol/client";
import type * as Duration from "effect/Duration";
import * as Schema from "effect/Schema";
export const lifetimeOf: (given: number | string) => number | undefined;
export const ToolContract: Schema.Union<readonly [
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
        readonly key: Schema.optionalKey<Schema.String>;
        readonly identity: Schema.optionalKey<Schema.$Array<Schema.String>>;
        readonly once: Schema.optionalKey<Schema.Boolean>;
        readonly checkWith: Schema.optionalKey<Schema.$Array<Schema.String>>;
        readonly holdRepeats: Schema.optionalKey<Schema.Boolean>;
        readonly keyLasts: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
        readonly mergeTries: Schema.optionalKey<Schema.Boolean>;
        readonly landsWithin: Schema.optionalKey<Schema.Union<readonly [
            Schema.Number,
            Schema.String
        ]>>;
    }>
]>;
export interface Own {
    readonly unresponsive?: "fence" | "restart";
    readonly roots?: boolean;
    readonly ended?: "restart" | "stay";
    readonly protocol?: "2025-11-25";
    readonly maxMessageBytes?: number;
    readonly startTimeout?: Duration.Input;
    readonly trust?: boolean;
    readonly review?: {
        readonly [tool: string]: string;
    };
    readonly tools?: {
        readonly [tool: string]: typeof ToolContract.Type | false;
    };
}
export interface Filter {
    readonly includeTools?: ReadonlyArray<string>;
    readonly excludeTools?: ReadonlyArray<string>;
    readonly approval?: "always" | "writes" | "never";
    readonly autoApprove?: ReadonlyArray<string>;
}
export interface Stdio extends Filter {
    readonly command: string;
    readonly args?: ReadonlyArray<string>;
    readonly env?: {
        readonly [name: string]: string;
    };
    readonly envFile?: string;
    readonly cwd?: string;
    readonly timeout?: number;
    readonly disabled?: boolean;
    readonly toolscope?: Own;
}
export interface OAuth {
    readonly clientId?: string;
    readonly clientSecret?: string;
    readonly callbackPort?: number;
    readonly scopes?: ReadonlyArray<string>;
    readonly enabled?: boolean;
}
export interface Http extends Filter {
    readonly url: string;
    readonly type?: "http" | "sse";
    readonly headers?: {
        readonly [name: string]: string;
    };
    readonly authProvider?: AuthProvider | OAuthClientProvider;
    readonly oauth?: OAuth;
    readonly timeout?: number;
    readonly disabled?: boolean;
    readonly toolscope?: Own;
}
export type Server = Stdio | Http;
export interface Input {
    readonly id: string;
    readonly description?: string;
    readonly password?: boolean;
    readonly default?: string;
    readonly options?: ReadonlyArray<string>;
}
export interface Config {
    readonly mcpServers: {
        readonly [name: string]: Server;
    };
    readonly inputs?: ReadonlyArray<Input>;
}
}
declare module "released:@toolscope/mcp/internal/gateway/stdio" {
import { StdioServerTransport as SdkTransport } from "@modelcontextprotocol/server/stdio";
import { type Readable, type Writable } from "node:stream";
export class StdioServerTransport extends SdkTransport {
    #private;
    constructor(stdin?: Readable, stdout?: Writable, options?: {
        readonly maxBufferSize?: number;
    });
    start(): Promise<void>;
    close(): Promise<void>;
}
}
declare module "released:@toolscope/mcp/internal/catalog/catalog" {
import { type ServerReason } from "released:@toolscope/mcp/McpError";
import type { Supervisor } from "released:@toolscope/mcp/internal/server/supervisor";
import type { LeftOut, Listed } from "released:@toolscope/mcp/internal/catalog/lists";
import type { Entry } from "released:@toolscope/mcp/internal/catalog/entry";
export type { Entry, Hints } from "released:@toolscope/mcp/internal/catalog/entry";
export class Catalog {
    entries: ReadonlyArray<Entry>;
    leftOut: ReadonlyArray<LeftOut>;
    private readonly supervisor;
    private relied;
    constructor(supervisor: Supervisor);
    open(list: Listed): ServerReason | undefined;
    take(list: Listed): boolean;
    private offered;
    private wrongNamesOf;
    private clean;
    private shown;
    private describe;
    private make;
}
}
declare module "released:@toolscope/mcp/internal/catalog/lists" {
import type { Tool as ServerTool } from "@modelcontextprotocol/client";
export const lists: {
    readonly tools: {
        readonly method: "tools/list";
        readonly capability: "tools";
        readonly kind: "tool";
        readonly id: "name";
    };
    readonly resources: {
        readonly method: "resources/list";
        readonly capability: "resources";
        readonly kind: "resource";
        readonly id: "uri";
    };
    readonly resourceTemplates: {
        readonly method: "resources/templates/list";
        readonly capability: "resources";
        readonly kind: "resource template";
        readonly id: "uriTemplate";
    };
    readonly prompts: {
        readonly method: "prompts/list";
        readonly capability: "prompts";
        readonly kind: "prompt";
        readonly id: "name";
    };
};
export type List = keyof typeof lists;
export interface LeftOut {
    readonly kind: (typeof lists)[List]["kind"];
    readonly name: string;
    readonly why: string;
}
export type Item = Readonly<Record<string, unknown>>;
export interface Listed<A = ServerTool> {
    readonly items: ReadonlyArray<A>;
    readonly leftOut: ReadonlyArray<LeftOut>;
}
export const listOf: (list: List, page: (cursor: string | undefined) => Promise<unknown>) => Promise<Listed<Item>>;
export const issueOf: ({ issues: [issue] }: {
    readonly issues: ReadonlyArray<unknown>;
}) => string;
}
declare module "released:@toolscope/mcp/internal/server/fetchItem" {
import type { ElicitRequestFormParams, ElicitResult } from "@modelcontextprotocol/client";
import { type Item } from "released:@toolscope/mcp/internal/catalog/lists";
import type { Resolved } from "released:@toolscope/mcp/internal/config/variables";
import type { Live } from "released:@toolscope/mcp/internal/server/serverClient";
export type Elicit = (params: ElicitRequestFormParams, signal: AbortSignal, key?: string) => Promise<ElicitResult>;
export const fetchItem: (live: Live, resolved: Resolved, { method, params }: {
    readonly method: "prompts/get" | "resources/read";
    readonly params: Item;
}, signal: AbortSignal, elicit: Elicit | undefined) => Promise<object>;
}
declare module "released:@toolscope/mcp/internal/server/forwarding" {
import { type Notification, type RequestTypeMap } from "@modelcontextprotocol/client";
import { type LeftOut } from "released:@toolscope/mcp/internal/catalog/lists";
import { type Elicit } from "released:@toolscope/mcp/internal/server/fetchItem";
import type { Fleet } from "released:@toolscope/mcp/internal/server/fleet";
export const passedMethods: readonly [
    "resources/list",
    "resources/templates/list",
    "resources/read",
    "resources/subscribe",
    "resources/unsubscribe",
    "prompts/list",
    "prompts/get",
    "completion/complete"
];
type Method = (typeof passedMethods)[number];
export type Passed = {
    readonly [M in Method]: {
        readonly method: M;
    } & Pick<RequestTypeMap[M], "params">;
}[Method];
export class Passing {
    onNotice: (notice: Notification) => void;
    private readonly fleet;
    private readonly listed;
    private readonly odd;
    private readonly watched;
    private readonly due;
    constructor(fleet: Fleet);
    get leftOut(): (LeftOut & {
        readonly server: string;
    })[];
    instructions(): {
        readonly [server: string]: string;
    };
    answer({ method, params }: Passed, signal: AbortSignal, elicit?: Elicit): Promise<object>;
    private list;
    private ask;
    private ownersOf;
    private take;
}
export {};
}
declare module "released:@toolscope/mcp/internal/server/supervisor" {
import type { Notification } from "@modelcontextprotocol/client";
import type { Listed } from "released:@toolscope/mcp/internal/catalog/lists";
import type { Resolved } from "released:@toolscope/mcp/internal/config/variables";
import { Login } from "released:@toolscope/mcp/internal/login/login";
import { Busy } from "released:@toolscope/mcp/internal/transport/busy";
import { type EndOf } from "released:@toolscope/mcp/internal/transport/connection";
import type { Roots } from "released:@toolscope/mcp/internal/server/roots";
import { Live } from "released:@toolscope/mcp/internal/server/serverClient";
export class Down extends Error {
    readonly end: EndOf;
    readonly retryAfterMillis: number | undefined;
    constructor(message: string, end: EndOf, retryAfterMillis?: number);
}
export type ShowLogin = (server: string, url: string, opens: boolean) => void;
export class Supervisor {
    readonly name: string;
    readonly resolved: Resolved;
    readonly busy: Busy;
    readonly kills: boolean;
    onList: (list: Listed) => void;
    onNotice: (notice: Notification) => void;
    roots: Roots | undefined;
    private readonly startMillis;
    readonly login: Login | undefined;
    private readonly showLogin;
    private shownLogin;
    private live;
    private readonly retired;
    private restarting;
    private readonly watched;
    private relisting;
    private isOlder;
    private restartedAt;
    private readonly closing;
    constructor(resolved: Resolved, startMillis: number, login?: ShowLogin);
    start(): Promise<Listed>;
    drop(): Promise<void>;
    get running(): Live;
    private startLive;
    private logInToStart;
    withLogin<A>(request: () => Promise<A>, waitFor: (login: () => Promise<void>) => Promise<void>): Promise<A>;
    ready(): Live | Promise<Live>;
    readyToCall(rounds?: number): Live | Promise<Live>;
    watch(uri: string): Promise<void>;
    wait(millis: number): Promise<void>;
    close(millis?: number): Promise<void>;
    private readonly onStderr;
    private make;
    private list;
    private restart;
    private retire;
    private hadEnded;
}
}
declare module "released:@toolscope/mcp/internal/catalog/entry" {
import type { Tool as ServerTool } from "@modelcontextprotocol/client";
import type { Tool } from "released:@toolscope/core";
export interface Entry {
    readonly server: string;
    readonly name: string;
    readonly title: string | undefined;
    readonly tool: Tool.Any;
    readonly inputSchema: object;
    readonly outputSchema: object | undefined;
    readonly hints: Hints;
    readonly more: Pick<ServerTool, "icons" | "_meta">;
}
export interface Hints {
    readonly readOnlyHint?: boolean | undefined;
    readonly destructiveHint?: boolean | undefined;
    readonly idempotentHint?: boolean | undefined;
    readonly openWorldHint?: boolean | undefined;
}
}
declare module "released:@toolscope/mcp/internal/config/variables" {
import type { Config, Server } from "released:@toolscope/mcp/internal/config/types";
import type { ConfigFault } from "released:@toolscope/mcp/McpError";
import { Secrets } from "released:@toolscope/mcp/internal/config/secrets";
export interface Resolved {
    readonly name: string;
    readonly server: Server;
    readonly secrets: Secrets;
}
interface Values {
    readonly environment: {
        readonly [name: string]: string | undefined;
    };
    readonly inputs: {
        readonly [id: string]: string;
    };
}
export const inputsOf: ({ mcpServers }: Config) => ReadonlyArray<string>;
export const resolve: (config: Config, values: Values) => {
    readonly servers: ReadonlyArray<Resolved>;
    readonly faults: ReadonlyArray<ConfigFault>;
};
export const urlFault: ({ headers, url }: Extract<Server, {
    readonly url: string;
}>) => ConfigFault | undefined;
export {};
}
declare module "released:@toolscope/mcp/internal/server/serverClient" {
import { Client, type ElicitRequestFormParams, type ElicitResult, type Notification, type Progress } from "@modelcontextprotocol/client";
import { type Item, type List, type Listed } from "released:@toolscope/mcp/internal/catalog/lists";
import type { Secrets } from "released:@toolscope/mcp/internal/config/secrets";
import { type Connection } from "released:@toolscope/mcp/internal/transport/connection";
import type { RootList, Roots } from "released:@toolscope/mcp/internal/server/roots";
export type Ask = (form: ElicitRequestFormParams, withdrawn?: AbortSignal, key?: string) => Promise<ElicitResult>;
export interface Listener {
    readonly onProgress?: (progress: Progress) => void;
    readonly ask?: Ask;
    readonly headers?: {
        readonly [name: string]: string;
    };
}
export interface Sent {
    readonly id: number;
    readonly answer: Promise<unknown>;
}
interface CallOf {
    readonly call: string;
}
export class Live {
    readonly connection: Connection;
    readonly secrets: Secrets;
    killedFor: {
        readonly call: CallOf;
        readonly processes: number;
    } | undefined;
    wasKilled: boolean;
    onListChanged: () => void;
    onNotice: (notice: Notification) => void;
    readonly client: Client;
    private readonly waiting;
    private last;
    private onIdle;
    isNew: boolean;
    listRoots: (() => Promise<RootList>) | undefined;
    constructor(connection: Connection, secrets: Secrets);
    offerRoots(server: string, roots: Roots): void;
    get isModern(): boolean;
    announce(): void;
    watch(uri: string): Promise<void>;
    start(millis: number, signal: AbortSignal, isOlder: boolean): Promise<Listed>;
    list(list: List, signal: AbortSignal): Promise<Listed<Item>>;
    listTools(signal: AbortSignal): Promise<Listed>;
    ask(method: string, params: Item, signal: AbortSignal): Promise<unknown>;
    request(method: string, params: Item, { ask, headers, onProgress }?: Listener): Sent;
    cancel(id: number, reason: string): Promise<void>;
    ping(): Promise<void>;
    private elicit;
    private subscribeToLists;
    private subscribe;
    forget(id: number): void;
    get isIdle(): Promise<void>;
    kill(call?: CallOf): void;
    private hasMisunderstood;
    private startReason;
}
export class Misunderstood extends Error {
}
export {};
}
declare module "released:@toolscope/mcp/internal/server/fleet" {
import type { Notification } from "@modelcontextprotocol/client";
import type { ServerReason } from "released:@toolscope/mcp/McpError";
import { Catalog } from "released:@toolscope/mcp/internal/catalog/catalog";
import type { Resolved } from "released:@toolscope/mcp/internal/config/variables";
import { Roots } from "released:@toolscope/mcp/internal/server/roots";
import { type ShowLogin, Supervisor } from "released:@toolscope/mcp/internal/server/supervisor";
interface Member {
    readonly supervisor: Supervisor;
    readonly catalog: Catalog;
    state: {
        readonly _tag: "starting";
    } | {
        readonly _tag: "ready";
    } | {
        readonly _tag: "failed";
        readonly reason: ServerReason;
    };
}
export class Fleet {
    onChange: () => void;
    onNotice: (supervisor: Supervisor, notice: Notification) => void;
    readonly roots: Roots;
    private readonly members;
    private readonly retries;
    private started;
    private readonly closing;
    constructor(servers: ReadonlyArray<Resolved>, startMillis: number, retries: boolean, login?: ShowLogin);
    start(): Promise<void>;
    get ready(): ReadonlyArray<Pick<Member, "supervisor" | "catalog">>;
    get starting(): ReadonlyArray<string>;
    get failures(): {
        server: string;
        reason: ServerReason;
    }[];
    close(millis?: number): Promise<void>;
    private startFirst;
    private tryAgain;
    private try;
}
export {};
}
declare module "released:@toolscope/mcp/internal/login/login" {
import type { Secrets } from "released:@toolscope/mcp/internal/config/secrets";
import type { Http } from "released:@toolscope/mcp/internal/config/types";
import type { Challenge } from "released:@toolscope/mcp/internal/transport/connection";
import { type Credentials } from "released:@toolscope/mcp/internal/login/credentials";
export const loginMillis = 300000;
export class LoginFailed extends Error {
}
export class Login implements Credentials {
    readonly isOfApplication = false;
    isUnanswered: boolean;
    private readonly server;
    private readonly secrets;
    private readonly file;
    private readonly show;
    private readonly declined;
    private widened;
    private asking;
    private refreshing;
    constructor(server: Http, secrets: Secrets, show: (url: string) => void);
    token(): Promise<string | undefined>;
    refresh(challenge: Challenge): Promise<boolean>;
    explain(status: 401 | 403): string | undefined;
    get isSaved(): Promise<unknown>;
    renew(challenge: Challenge, earlier: number, closing: AbortSignal): Promise<void>;
    private refreshLocked;
    private ask;
    private authorize;
    private withAdvice;
    private registeredClient;
    private baseProvider;
}
}
declare module "released:@toolscope/mcp/internal/transport/busy" {
export const longestWait = 10000;
export class Busy {
    private until;
    get left(): number;
    get wait(): number;
    ask(millis: number): void;
}
export const pause: (millis: number, signal: AbortSignal) => Promise<void>;
export const unlessAborted: <A>(work: Promise<A>, signal: AbortSignal, stopped: () => Error) => Promise<A>;
}
declare module "released:@toolscope/mcp/internal/transport/connection" {
import type { JSONRPCMessage, Transport } from "@modelcontextprotocol/client";
export class NotSent extends Error {
}
export class Withheld extends NotSent {
}
export class Lost extends Error {
}
export class Refused extends Error {
    readonly status: number;
    readonly retryAfterMillis: number | undefined;
    constructor(status: number, message: string, retryAfterMillis?: number);
}
export interface Challenge {
    readonly status: 401 | 403;
    readonly token: string | undefined;
    readonly scope: string | undefined;
    readonly resourceMetadataUrl: URL | undefined;
}
export class TokenRefused extends Refused {
    readonly status: 401 | 403;
    readonly detail: string | undefined;
    readonly challenge: Challenge | undefined;
    readonly mayPass: boolean;
    constructor(status: 401 | 403, detail: string | undefined, { challenge, mayPass }?: Partial<Pick<TokenRefused, "challenge" | "mayPass">>);
}
export class TooLarge extends Error {
    readonly limit: number;
    constructor(limit: number);
}
export const failed: (id: number, error: Lost | TooLarge | Withheld) => JSONRPCMessage;
export const withType: (message: JSONRPCMessage) => JSONRPCMessage;
export const closeMillis = 2000;
export interface EndOf {
    readonly exitCode?: number;
    readonly signal?: string;
    readonly stderr: ReadonlyArray<string>;
}
export interface Connection extends Transport {
    readonly canStayBeside: boolean;
    readonly isUp: boolean;
    readonly endsWithin: (millis: number) => Promise<boolean>;
    readonly end: () => EndOf;
    readonly describeEnd: () => string;
    readonly hasDied: () => boolean;
    readonly withdraw?: (id: number) => boolean;
    readonly garbage: string | undefined;
    readonly kill: () => number;
    readonly close: (millis?: number) => Promise<void>;
}
}
declare module "released:@toolscope/mcp/internal/server/roots" {
import type { Server } from "released:@toolscope/mcp/internal/config/types";
export const RootsKey: unique symbol;
export type RootList = {
    roots: Array<{
        uri: string;
    }>;
};
export const getsRoots: (server: Server) => boolean;
export class Roots {
    askHost: (() => Promise<RootList>) | undefined;
    readonly followers: Map<string, () => Promise<void>>;
    private readonly applying;
    list(): Promise<RootList>;
    announceChange(): void;
    awaitApplied(): Promise<void>;
    private holdCalls;
}
}
declare module "released:@toolscope/mcp/internal/config/secrets" {
import type { Server } from "released:@toolscope/mcp/internal/config/types";
interface Secret {
    readonly value: string;
    readonly place: string;
}
export class Secrets {
    readonly longest: number;
    private readonly all;
    private readonly inAnswers;
    private readonly tokens;
    constructor(server: Server, substituted?: ReadonlyArray<Secret>);
    addToken(value: string): void;
    redactTokens<A>(json: A): A;
    redact(text: string): string;
    redactAnswer(text: string): string;
    redactJson<A>(json: A): A;
    private withTokens;
    private deep;
}
export {};
}
declare module "released:@toolscope/mcp/internal/login/credentials" {
import { auth, type AuthProvider, type FetchLike, type Middleware, type OAuthClientProvider } from "@modelcontextprotocol/client";
import type { Challenge } from "released:@toolscope/mcp/internal/transport/connection";
export interface Credentials {
    readonly isOfApplication: boolean;
    readonly token: () => Promise<string | undefined>;
    readonly refresh: (challenge: Challenge, response: Response) => Promise<boolean>;
    readonly explain: (status: 401 | 403) => string | undefined;
    readonly prove?: Middleware;
}
export class NoToken extends Error {
}
export const fetchInTime: FetchLike;
export const shareRefresh: (owner: object, refused: string | undefined, work: () => Promise<boolean>) => Promise<boolean>;
export type Provider = AuthProvider | OAuthClientProvider;
export const isProvider: (value: unknown) => value is Provider;
export const ofProvider: (provider: Provider, serverUrl: URL) => Credentials;
export const targetOf: (serverUrl: string | URL, { resourceMetadataUrl }: Challenge, scope?: string) => Parameters<typeof auth>[1];
}
