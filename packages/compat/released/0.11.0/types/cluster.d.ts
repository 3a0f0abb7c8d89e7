// entries: @toolscope/cluster/Api @toolscope/cluster/ChatHost @toolscope/cluster/Client @toolscope/cluster/Program @toolscope/cluster/ProgramError @toolscope/cluster/Runner @toolscope/cluster/Server @toolscope/cluster
declare module "released:@toolscope/cluster/Api" {
import type { InboxEntry } from "released:@toolscope/core/Format";
import type * as Journal from "released:@toolscope/core/Journal";
import * as HttpApi from "effect/http-api/HttpApi";
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint";
import * as HttpApiGroup from "effect/http-api/HttpApiGroup";
import * as HttpApiMiddleware from "effect/http-api/HttpApiMiddleware";
import * as HttpApiSchema from "effect/http-api/HttpApiSchema";
import * as HttpApiSecurity from "effect/http-api/HttpApiSecurity";
import * as Context from "effect/Context";
import * as Schema from "effect/Schema";
const Caller_base: Context.ServiceClass<Caller, "@toolscope/cluster/Caller", string>;
export class Caller extends Caller_base {
}
const Unauthorized_base: Schema.Class<Unauthorized, Schema.TaggedStruct<"Unauthorized", {
    readonly message: Schema.String;
}>, import("effect/Cause").YieldableError>;
export class Unauthorized extends Unauthorized_base {
}
const Malformed_base: Schema.Class<Malformed, Schema.TaggedStruct<"Malformed", {
    readonly message: Schema.String;
}>, import("effect/Cause").YieldableError>;
export class Malformed extends Malformed_base {
}
const NoSession_base: Schema.Class<NoSession, Schema.TaggedStruct<"NoSession", {
    readonly message: Schema.String;
}>, import("effect/Cause").YieldableError>;
export class NoSession extends NoSession_base {
}
const Refused_base: Schema.Class<Refused, Schema.TaggedStruct<"Refused", {
    readonly faults: Schema.$Array<Schema.Struct<{
        readonly pointer: Schema.String;
        readonly _tag: Schema.String;
        readonly message: Schema.String;
    }>>;
}>, import("effect/Cause").YieldableError>;
export class Refused extends Refused_base {
    get message(): string;
}
const Unavailable_base: Schema.Class<Unavailable, Schema.TaggedStruct<"Unavailable", {
    readonly message: Schema.String;
}>, import("effect/Cause").YieldableError>;
export class Unavailable extends Unavailable_base {
}
const Authorization_base: HttpApiMiddleware.ServiceClass<Authorization, "@toolscope/cluster/Authorization", {
    requires: never;
    provides: Caller;
    error: typeof Unauthorized;
    clientError: never;
    requiredForClient: true;
    security: {
        readonly bearer: HttpApiSecurity.Http;
    };
}, HttpApiMiddleware.HttpApiMiddlewareSecurity<{
    readonly bearer: HttpApiSecurity.Http;
}, Caller, typeof Unauthorized, never>>;
export class Authorization extends Authorization_base {
}
const Checks_base: HttpApiMiddleware.ServiceClass<Checks, "@toolscope/cluster/Checks", {
    requires: never;
    provides: never;
    error: typeof Malformed;
    clientError: never;
    requiredForClient: false;
    security: never;
}, HttpApiMiddleware.HttpApiMiddleware<never, typeof Malformed, never>>;
export class Checks extends Checks_base {
}
export const SessionId: Schema.String;
export const PlanRequest: Schema.Struct<{
    readonly document: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    readonly longIntegers: Schema.optionalKey<Schema.$Array<Schema.String>>;
    readonly approve: Schema.optionalKey<Schema.Literals<readonly [
        "always",
        "never",
        "byContract"
    ]>>;
    readonly approvalExpires: Schema.optionalKey<Schema.Finite>;
    readonly approveFirst: Schema.optionalKey<Schema.Boolean>;
}>;
export const ReportJson: Schema.Codec<import("released:@toolscope/core/Format").Report, Schema.Json, never, never>;
export const Line: Schema.Struct<{
    readonly event: Schema.optionalKey<Schema.Codec<Journal.Event, Schema.Json, never, never>>;
    readonly end: Schema.optionalKey<Schema.Union<readonly [
        Schema.Struct<{
            readonly report: Schema.Codec<import("released:@toolscope/core/Format").Report, Schema.Json, never, never>;
        }>,
        Schema.Struct<{
            readonly error: Schema.Struct<{
                readonly _tag: Schema.String;
                readonly message: Schema.String;
            }>;
        }>
    ]>>;
}>;
export const StoredSession: Schema.Struct<{
    readonly id: Schema.String;
    readonly startedAt: Schema.Number;
    readonly updatedAt: Schema.Number;
}>;
export const SessionState: Schema.Struct<{
    readonly runs: Schema.$Array<Schema.Struct<{
        readonly state: Schema.Literals<readonly [
            "ended",
            "suspended",
            "unfinished"
        ]>;
        readonly startedAt: Schema.Number;
        readonly plan: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly report: Schema.Codec<import("released:@toolscope/core/Format").Report, Schema.Json, never, never>;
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
}>;
export const Replies: Schema.Struct<{
    readonly answers: Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly deny: Schema.$Array<Schema.String>;
    readonly by: Schema.optionalKey<Schema.String>;
    readonly document: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly longIntegers: Schema.optionalKey<Schema.$Array<Schema.String>>;
}>;
const Sessions_base: HttpApiGroup.HttpApiGroup<"sessions", HttpApiEndpoint.HttpApiEndpoint<"list", "GET", "/v1/sessions/", never, never, never, never, Schema.toCodecJson<Schema.$Array<Schema.Struct<{
    readonly id: Schema.String;
    readonly startedAt: Schema.Number;
    readonly updatedAt: Schema.Number;
}>>>, Schema.toCodecJson<typeof Unavailable>, Authorization | Checks, never> | HttpApiEndpoint.HttpApiEndpoint<"reply", "POST", "/v1/sessions/:id/replies", Schema.toCodecStringTree<Schema.Struct<{
    id: Schema.String;
}>>, never, Schema.toCodecJson<Schema.Struct<{
    readonly answers: Schema.$Record<Schema.String, Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly deny: Schema.$Array<Schema.String>;
    readonly by: Schema.optionalKey<Schema.String>;
    readonly document: Schema.optionalKey<Schema.Codec<Schema.Json, Schema.Json, never, never>>;
    readonly longIntegers: Schema.optionalKey<Schema.$Array<Schema.String>>;
}>>, never, Schema.toCodecJson<HttpApiSchema.NoContent>, Schema.toCodecJson<typeof Refused | typeof Unavailable>, Authorization | Checks, never> | HttpApiEndpoint.HttpApiEndpoint<"run", "POST", "/v1/sessions/:id/run", Schema.toCodecStringTree<Schema.Struct<{
    id: Schema.String;
}>>, never, Schema.toCodecJson<Schema.Struct<{
    readonly document: Schema.Codec<Schema.Json, Schema.Json, never, never>;
    readonly longIntegers: Schema.optionalKey<Schema.$Array<Schema.String>>;
    readonly approve: Schema.optionalKey<Schema.Literals<readonly [
        "always",
        "never",
        "byContract"
    ]>>;
    readonly approvalExpires: Schema.optionalKey<Schema.Finite>;
    readonly approveFirst: Schema.optionalKey<Schema.Boolean>;
}>>, never, HttpApiSchema.StreamNdjson<Schema.Struct<{
    readonly event: Schema.optionalKey<Schema.Codec<Journal.Event, Schema.Json, never, never>>;
    readonly end: Schema.optionalKey<Schema.Union<readonly [
        Schema.Struct<{
            readonly report: Schema.Codec<import("released:@toolscope/core/Format").Report, Schema.Json, never, never>;
        }>,
        Schema.Struct<{
            readonly error: Schema.Struct<{
                readonly _tag: Schema.String;
                readonly message: Schema.String;
            }>;
        }>
    ]>>;
}>>, Schema.toCodecJson<typeof Refused | typeof Unavailable>, Authorization | Checks, never> | HttpApiEndpoint.HttpApiEndpoint<"show", "GET", "/v1/sessions/:id", Schema.toCodecStringTree<Schema.Struct<{
    id: Schema.String;
}>>, never, never, never, Schema.toCodecJson<Schema.Struct<{
    readonly runs: Schema.$Array<Schema.Struct<{
        readonly state: Schema.Literals<readonly [
            "ended",
            "suspended",
            "unfinished"
        ]>;
        readonly startedAt: Schema.Number;
        readonly plan: Schema.Codec<Schema.Json, Schema.Json, never, never>;
        readonly report: Schema.Codec<import("released:@toolscope/core/Format").Report, Schema.Json, never, never>;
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
}>>, Schema.toCodecJson<typeof NoSession | typeof Unavailable>, Authorization | Checks, never> | HttpApiEndpoint.HttpApiEndpoint<"stop", "POST", "/v1/sessions/:id/stop", Schema.toCodecStringTree<Schema.Struct<{
    id: Schema.String;
}>>, never, never, never, Schema.toCodecJson<HttpApiSchema.NoContent>, Schema.toCodecJson<typeof Unavailable>, Authorization | Checks, never>, false>;
export class Sessions extends Sessions_base {
}
const Inbox_base: HttpApiGroup.HttpApiGroup<"inbox", HttpApiEndpoint.HttpApiEndpoint<"close", "POST", "/v1/inbox/:id/close", Schema.toCodecStringTree<Schema.Struct<{
    readonly id: Schema.String;
}>>, never, Schema.toCodecJson<Schema.Struct<{
    readonly as: Schema.Literals<readonly [
        "happened",
        "notHappened",
        "kept"
    ]>;
    readonly by: Schema.optionalKey<Schema.String>;
    readonly note: Schema.optionalKey<Schema.String>;
}>>, never, Schema.toCodecJson<Schema.Codec<InboxEntry, Schema.Json, never, never>>, Schema.toCodecJson<typeof Refused | typeof Unavailable>, Authorization | Checks, never> | HttpApiEndpoint.HttpApiEndpoint<"list", "GET", "/v1/inbox/", never, Schema.toCodecStringTree<Schema.Struct<{
    kind: Schema.optionalKey<Schema.ArrayEnsure<Schema.Literals<readonly [
        "approval",
        "question",
        "doubt",
        "undo",
        "error",
        "stalled"
    ]>>>;
    closed: Schema.optionalKey<Schema.Literals<readonly [
        "true",
        "false"
    ]>>;
    owner: Schema.optionalKey<Schema.Literals<readonly [
        "runtime",
        "person"
    ]>>;
    session: Schema.optionalKey<Schema.String>;
    tool: Schema.optionalKey<Schema.String>;
    text: Schema.optionalKey<Schema.String>;
    since: Schema.optionalKey<Schema.Int>;
    before: Schema.optionalKey<Schema.Int>;
    limit: Schema.optionalKey<Schema.Int>;
    after: Schema.optionalKey<Schema.String>;
}>>, never, never, Schema.toCodecJson<Schema.Struct<{
    readonly items: Schema.$Array<Schema.Codec<InboxEntry, Schema.Json, never, never>>;
    readonly next: Schema.NullOr<Schema.String>;
}>>, Schema.toCodecJson<typeof Refused | typeof Unavailable>, Authorization | Checks, never> | HttpApiEndpoint.HttpApiEndpoint<"retry", "POST", "/v1/inbox/:id/retry", Schema.toCodecStringTree<Schema.Struct<{
    readonly id: Schema.String;
}>>, never, never, never, Schema.toCodecJson<Schema.Codec<InboxEntry, Schema.Json, never, never>>, Schema.toCodecJson<typeof Refused | typeof Unavailable>, Authorization | Checks, never> | HttpApiEndpoint.HttpApiEndpoint<"show", "GET", "/v1/inbox/:id", Schema.toCodecStringTree<Schema.Struct<{
    readonly id: Schema.String;
}>>, never, never, never, Schema.toCodecJson<Schema.Codec<InboxEntry, Schema.Json, never, never>>, Schema.toCodecJson<typeof Refused | typeof Unavailable>, Authorization | Checks, never>, false>;
export class Inbox extends Inbox_base {
}
const Api_base: HttpApi.HttpApi<"toolscope", typeof Sessions>;
export class Api extends Api_base {
}
const FullApi_base: HttpApi.HttpApi<"toolscope", typeof Sessions | typeof Inbox>;
export class FullApi extends FullApi_base {
}
export {};
}
declare module "released:@toolscope/cluster/ChatHost" {
import { LogError } from "released:@toolscope/core/Log";
import type { SqlLog } from "released:@toolscope/durable";
import type * as Duration from "effect/Duration";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import { Runner } from "released:@toolscope/cluster/Runner";
export interface Requests {
    readonly start: (session: string) => Effect.Effect<void, LogError>;
    readonly run: (session: string) => Effect.Effect<void, LogError>;
}
export interface ChatHost {
    readonly log: SqlLog.SqlLog;
    readonly drain: Duration.Duration;
    readonly serve: (name: string, work: (session: string, requests: Requests) => Effect.Effect<void>) => Effect.Effect<Requests, never, Scope.Scope>;
}
export const make: Effect.Effect<ChatHost, never, Runner>;
}
declare module "released:@toolscope/cluster/Client" {
import type * as ExactJson from "released:@toolscope/core/ExactJson";
import * as Context from "effect/Context";
import * as HttpApiClient from "effect/http-api/HttpApiClient";
import { HttpClientError } from "effect/http/HttpClientError";
import * as Layer from "effect/Layer";
import type * as Redacted from "effect/Redacted";
import * as Stream from "effect/Stream";
import { Authorization, type PlanRequest, Unavailable } from "released:@toolscope/cluster/Api";
const Client_base: Context.ServiceClass<Client, "@toolscope/cluster/Client", {
    readonly sessions: {
        readonly list: HttpApiClient.Client.Method<import("effect/http-api/HttpApiEndpoint").HttpApiEndpoint<"list", "GET", "/v1/sessions/", never, never, never, never, import("effect/Schema").toCodecJson<import("effect/Schema").$Array<import("effect/Schema").Struct<{
            readonly id: import("effect/Schema").String;
            readonly startedAt: import("effect/Schema").Number;
            readonly updatedAt: import("effect/Schema").Number;
        }>>>, import("effect/Schema").toCodecJson<typeof Unavailable>, Authorization | import("released:@toolscope/cluster/Api").Checks, never>, never, never>;
        readonly reply: HttpApiClient.Client.Method<import("effect/http-api/HttpApiEndpoint").HttpApiEndpoint<"reply", "POST", "/v1/sessions/:id/replies", import("effect/Schema").toCodecStringTree<import("effect/Schema").Struct<{
            id: import("effect/Schema").String;
        }>>, never, import("effect/Schema").toCodecJson<import("effect/Schema").Struct<{
            readonly answers: import("effect/Schema").$Record<import("effect/Schema").String, import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
            readonly deny: import("effect/Schema").$Array<import("effect/Schema").String>;
            readonly by: import("effect/Schema").optionalKey<import("effect/Schema").String>;
            readonly document: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
            readonly longIntegers: import("effect/Schema").optionalKey<import("effect/Schema").$Array<import("effect/Schema").String>>;
        }>>, never, import("effect/Schema").toCodecJson<import("effect/http-api/HttpApiSchema").NoContent>, import("effect/Schema").toCodecJson<typeof import("released:@toolscope/cluster/Api").Refused | typeof Unavailable>, Authorization | import("released:@toolscope/cluster/Api").Checks, never>, never, never>;
        readonly run: HttpApiClient.Client.Method<import("effect/http-api/HttpApiEndpoint").HttpApiEndpoint<"run", "POST", "/v1/sessions/:id/run", import("effect/Schema").toCodecStringTree<import("effect/Schema").Struct<{
            id: import("effect/Schema").String;
        }>>, never, import("effect/Schema").toCodecJson<import("effect/Schema").Struct<{
            readonly document: import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>;
            readonly longIntegers: import("effect/Schema").optionalKey<import("effect/Schema").$Array<import("effect/Schema").String>>;
            readonly approve: import("effect/Schema").optionalKey<import("effect/Schema").Literals<readonly [
                "always",
                "never",
                "byContract"
            ]>>;
            readonly approvalExpires: import("effect/Schema").optionalKey<import("effect/Schema").Finite>;
            readonly approveFirst: import("effect/Schema").optionalKey<import("effect/Schema").Boolean>;
        }>>, never, import("effect/http-api/HttpApiSchema").StreamNdjson<import("effect/Schema").Struct<{
            readonly event: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("released:@toolscope/core/Journal").Event, import("effect/Schema").Json, never, never>>;
            readonly end: import("effect/Schema").optionalKey<import("effect/Schema").Union<readonly [
                import("effect/Schema").Struct<{
                    readonly report: import("effect/Schema").Codec<import("released:@toolscope/core/Format").Report, import("effect/Schema").Json, never, never>;
                }>,
                import("effect/Schema").Struct<{
                    readonly error: import("effect/Schema").Struct<{
                        readonly _tag: import("effect/Schema").String;
                        readonly message: import("effect/Schema").String;
                    }>;
                }>
            ]>>;
        }>>, import("effect/Schema").toCodecJson<typeof import("released:@toolscope/cluster/Api").Refused | typeof Unavailable>, Authorization | import("released:@toolscope/cluster/Api").Checks, never>, never, never>;
        readonly show: HttpApiClient.Client.Method<import("effect/http-api/HttpApiEndpoint").HttpApiEndpoint<"show", "GET", "/v1/sessions/:id", import("effect/Schema").toCodecStringTree<import("effect/Schema").Struct<{
            id: import("effect/Schema").String;
        }>>, never, never, never, import("effect/Schema").toCodecJson<import("effect/Schema").Struct<{
            readonly runs: import("effect/Schema").$Array<import("effect/Schema").Struct<{
                readonly state: import("effect/Schema").Literals<readonly [
                    "ended",
                    "suspended",
                    "unfinished"
                ]>;
                readonly startedAt: import("effect/Schema").Number;
                readonly plan: import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>;
                readonly report: import("effect/Schema").Codec<import("released:@toolscope/core/Format").Report, import("effect/Schema").Json, never, never>;
            }>>;
            readonly questions: import("effect/Schema").$Array<import("effect/Schema").Struct<{
                readonly id: import("effect/Schema").String;
                readonly runId: import("effect/Schema").String;
                readonly call: import("effect/Schema").String;
                readonly tool: import("effect/Schema").String;
                readonly kind: import("effect/Schema").Literals<readonly [
                    "question",
                    "approval"
                ]>;
                readonly prompt: import("effect/Schema").String;
                readonly schema: import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>;
                readonly params: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                readonly effectiveParams: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                readonly warning: import("effect/Schema").optionalKey<import("effect/Schema").String>;
                readonly approver: import("effect/Schema").optionalKey<import("effect/Schema").Literal<"reviewer">>;
                readonly state: import("effect/Schema").Literals<readonly [
                    "open",
                    "answered",
                    "denied",
                    "expired",
                    "withdrawn"
                ]>;
                readonly askedAt: import("effect/Schema").Number;
                readonly expiresAt: import("effect/Schema").optionalKey<import("effect/Schema").Number>;
                readonly by: import("effect/Schema").optionalKey<import("effect/Schema").String>;
                readonly answer: import("effect/Schema").optionalKey<import("effect/Schema").Codec<import("effect/Schema").Json, import("effect/Schema").Json, never, never>>;
                readonly reason: import("effect/Schema").optionalKey<import("effect/Schema").String>;
            }>>;
        }>>, import("effect/Schema").toCodecJson<typeof import("released:@toolscope/cluster/Api").NoSession | typeof Unavailable>, Authorization | import("released:@toolscope/cluster/Api").Checks, never>, never, never>;
        readonly stop: HttpApiClient.Client.Method<import("effect/http-api/HttpApiEndpoint").HttpApiEndpoint<"stop", "POST", "/v1/sessions/:id/stop", import("effect/Schema").toCodecStringTree<import("effect/Schema").Struct<{
            id: import("effect/Schema").String;
        }>>, never, never, never, import("effect/Schema").toCodecJson<import("effect/http-api/HttpApiSchema").NoContent>, import("effect/Schema").toCodecJson<typeof Unavailable>, Authorization | import("released:@toolscope/cluster/Api").Checks, never>, never, never>;
    };
}>;
export class Client extends Client_base {
}
export const layer: (url: string, token: string | Redacted.Redacted) => Layer.Layer<Client>;
const Disconnected_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "Disconnected";
} & Readonly<A>;
export class Disconnected extends Disconnected_base<{
    readonly session: string;
}> {
    get message(): string;
}
export const documentOf: (document: ExactJson.Value) => Pick<typeof PlanRequest.Type, "document" | "longIntegers">;
type Request = Omit<typeof PlanRequest.Type, "document"> & {
    readonly document: ExactJson.Value;
};
export const run: (id: string, request: Request) => Stream.Stream<{
    readonly event?: import("released:@toolscope/core/Journal").Event;
    readonly end?: {
        readonly report: import("released:@toolscope/core/Format").Report;
    } | {
        readonly error: {
            readonly _tag: string;
            readonly message: string;
        };
    };
}, Disconnected | HttpClientError | import("released:@toolscope/cluster/Api").Malformed | import("released:@toolscope/cluster/Api").Refused | import("effect/Schema").SchemaError | import("released:@toolscope/cluster/Api").Unauthorized | Unavailable, Client>;
export {};
}
declare module "released:@toolscope/cluster/Program" {
import type * as Inbox from "released:@toolscope/core/Inbox";
import type * as Journal from "released:@toolscope/core/Journal";
import type * as Tool from "released:@toolscope/core/Tool";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import * as Stream from "effect/Stream";
import { type Codec } from "released:@toolscope/cluster/internal/messages";
import { ProgramError } from "released:@toolscope/cluster/ProgramError";
import { Runner } from "released:@toolscope/cluster/Runner";
export interface Program<in out I, in out A, in out E> {
    readonly name: string;
    readonly run: (id: string, input: I) => Effect.Effect<A, E | ProgramError, Runner>;
    readonly start: (id: string, input: I) => Effect.Effect<void, ProgramError, Runner>;
    readonly stop: (id: string) => Effect.Effect<void, ProgramError, Runner>;
    readonly events: (id: string) => Stream.Stream<Journal.Event | undefined, ProgramError, Runner>;
    readonly layer: <R>(program: (input: I, id: string) => Effect.Effect<A, E, R>, options?: {
        readonly tools?: ReadonlyArray<Tool.Any>;
        readonly inbox?: Inbox.Options;
        readonly maxCrashes?: number;
    }) => Layer.Layer<never, never, R | Runner>;
}
export const make: <I, A = void, E = never>(name: string, schemas: {
    readonly input: Codec<I>;
    readonly success?: Codec<A>;
    readonly failure?: Codec<E>;
}) => Program<I, A, E>;
}
declare module "released:@toolscope/cluster/ProgramError" {
import * as Schema from "effect/Schema";
const Suspended_base: Schema.Class<Suspended, Schema.TaggedStruct<"Suspended", {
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
}>, {}>;
export class Suspended extends Suspended_base {
    get message(): string;
}
const Stopped_base: Schema.Class<Stopped, Schema.TaggedStruct<"Stopped", {}>, {}>;
export class Stopped extends Stopped_base {
    get message(): string;
}
const Deleted_base: Schema.Class<Deleted, Schema.TaggedStruct<"Deleted", {}>, {}>;
export class Deleted extends Deleted_base {
    get message(): string;
}
const Diverged_base: Schema.Class<Diverged, Schema.TaggedStruct<"Diverged", {
    readonly why: Schema.String;
}>, {}>;
export class Diverged extends Diverged_base {
    get message(): string;
}
const Unreadable_base: Schema.Class<Unreadable, Schema.TaggedStruct<"Unreadable", {
    readonly why: Schema.String;
}>, {}>;
export class Unreadable extends Unreadable_base {
    get message(): string;
}
const Unreachable_base: Schema.Class<Unreachable, Schema.TaggedStruct<"Unreachable", {
    readonly why: Schema.String;
}>, {}>;
export class Unreachable extends Unreachable_base {
    get message(): string;
}
const InvalidId_base: Schema.Class<InvalidId, Schema.TaggedStruct<"InvalidId", {
    readonly why: Schema.String;
}>, {}>;
export class InvalidId extends InvalidId_base {
    get message(): string;
}
export const Reason: Schema.Union<readonly [
    typeof Suspended,
    typeof Stopped,
    typeof Deleted,
    typeof Diverged,
    typeof Unreadable,
    typeof Unreachable,
    typeof InvalidId
]>;
const ProgramError_base: Schema.Class<ProgramError, Schema.TaggedStruct<"ProgramError", {
    readonly session: Schema.String;
    readonly reason: Schema.Union<readonly [
        typeof Suspended,
        typeof Stopped,
        typeof Deleted,
        typeof Diverged,
        typeof Unreadable,
        typeof Unreachable,
        typeof InvalidId
    ]>;
}>, import("effect/Cause").YieldableError>;
export class ProgramError extends ProgramError_base {
    get message(): string;
}
export {};
}
declare module "released:@toolscope/cluster/Runner" {
import { type Encryption, SqliteLog, type SqlLog } from "released:@toolscope/durable";
import * as Context from "effect/Context";
import * as Duration from "effect/Duration";
import * as Layer from "effect/Layer";
import type * as Redacted from "effect/Redacted";
import { type Address, type Cluster } from "released:@toolscope/cluster/internal/sharding";
export type { Address } from "released:@toolscope/cluster/internal/sharding";
const RunnerError_base: new <A extends Record<string, any> = {}>(args: import("effect/Types").VoidIfEmpty<{
    readonly [P in keyof A as P extends "_tag" ? never : P]: A[P];
}>) => import("effect/Cause").YieldableError & {
    readonly _tag: "RunnerError";
} & Readonly<A>;
export class RunnerError extends RunnerError_base<{
    readonly cause: unknown;
}> {
    get message(): string;
}
const Runner_base: Context.ServiceClass<Runner, "@toolscope/cluster/Runner", {
    readonly log: SqlLog.SqlLog;
    readonly encryption: Encryption.RowCodec | undefined;
    readonly lease: Duration.Duration;
    readonly drain: Duration.Duration;
    readonly cluster: Context.Context<Cluster>;
}>;
export class Runner extends Runner_base {
}
export interface Options {
    readonly drain?: Duration.Input;
}
export interface SqliteOptions extends Options, SqliteLog.Options {
}
export interface PostgresOptions extends Options, SqlLog.Options {
    readonly address: Address;
    readonly listen?: Address;
    readonly lease?: Duration.Input;
}
export const sqlite: (filename: string, options?: SqliteOptions) => Layer.Layer<Runner, RunnerError>;
export const postgres: (url: string | Redacted.Redacted, options: PostgresOptions) => Layer.Layer<Runner, RunnerError>;
}
declare module "released:@toolscope/cluster/Server" {
import type * as Inbox from "released:@toolscope/core/Inbox";
import type * as Report from "released:@toolscope/core/Report";
import type * as Tool from "released:@toolscope/core/Tool";
import type { HttpServer } from "effect/http/HttpServer";
import { type ServeError } from "effect/http/HttpServerError";
import * as Layer from "effect/Layer";
import type { Redacted } from "effect/Redacted";
import { type Tokens } from "released:@toolscope/cluster/internal/tokens";
import { Runner } from "released:@toolscope/cluster/Runner";
export interface Options {
    readonly tools: ReadonlyArray<Tool.Tool<string, any, any, any, never>>;
    readonly tokens: Tokens;
    readonly host?: string;
    readonly port: number;
    readonly maxBytes?: number;
    readonly onReport?: (report: Report.Report) => void;
    readonly inbox?: Inbox.Options;
}
export const layer: ({ host, inbox, maxBytes, onReport, port, tokens, tools }: Options) => Layer.Layer<HttpServer, ServeError, Runner>;
export const readTokens: (text: string) => {
    readonly tokens: Tokens;
    readonly faults: ReadonlyArray<string>;
};
export const tokenNames: (tokens: Tokens) => (given: Redacted) => string | undefined;
}
declare module "released:@toolscope/cluster" {
export * as Api from "released:@toolscope/cluster/Api";
export * as ChatHost from "released:@toolscope/cluster/ChatHost";
export * as Client from "released:@toolscope/cluster/Client";
export * as Program from "released:@toolscope/cluster/Program";
export * as ProgramError from "released:@toolscope/cluster/ProgramError";
export * as Runner from "released:@toolscope/cluster/Runner";
export * as Server from "released:@toolscope/cluster/Server";
}
declare module "released:@toolscope/cluster/internal/messages" {
import * as Effect from "effect/Effect";
import * as Schema from "effect/Schema";
import { ProgramError } from "released:@toolscope/cluster/ProgramError";
import { Runner } from "released:@toolscope/cluster/Runner";
export type Codec<A> = Schema.ConstraintCodec<A, any>;
export const messagesOf: <I, A, E>(input: Codec<I>, success: Codec<A>, failure: Codec<E>) => {
    request: {
        encode: (session: string, value: I) => Effect.Effect<string, never, Runner>;
        decode: (session: string, stored: string) => Effect.Effect<I, ProgramError, Runner>;
    };
    reply: {
        encode: (session: string, value: import("effect/Exit").Exit<A, E | ProgramError>) => Effect.Effect<string, never, Runner>;
        decode: (session: string, stored: string) => Effect.Effect<import("effect/Exit").Exit<A, E | ProgramError>, ProgramError, Runner>;
    };
};
export type Messages<I, A, E> = ReturnType<typeof messagesOf<I, A, E>>;
}
declare module "released:@toolscope/cluster/internal/sharding" {
import { MessageStorage } from "effect/cluster/MessageStorage";
import { Sharding } from "effect/cluster/Sharding";
import * as Duration from "effect/Duration";
import * as Layer from "effect/Layer";
export type Cluster = Sharding | MessageStorage;
export interface Address {
    readonly host: string;
    readonly port: number;
}
interface Timing {
    readonly lease: Duration.Duration;
    readonly drain: Duration.Duration;
}
export const single: (filename: string, timing: Pick<Timing, "drain">) => Layer.Layer<Cluster, unknown>;
export {};
}
declare module "released:@toolscope/cluster/internal/tokens" {
import * as Redacted from "effect/Redacted";
export type Tokens = ReadonlyArray<readonly [
    name: string,
    secret: Redacted.Redacted
]>;
export const parse: (text: string) => {
    readonly tokens: Tokens;
    readonly faults: ReadonlyArray<string>;
};
export const finder: (tokens: Tokens) => ((given: Redacted.Redacted) => string | undefined);
}
