// entries: @toolscope/durable/Encryption @toolscope/durable/PostgresLog @toolscope/durable/SqlLog @toolscope/durable/SqliteLog @toolscope/durable
declare module "released:@toolscope/durable/Encryption" {
import * as Redacted from "effect/Redacted";
export type Key = Uint8Array | string | Redacted.Redacted<Uint8Array | string>;
export interface RowCodec {
    readonly encode: (text: string, place: string) => string;
    readonly decode: (stored: string, place: string) => string;
}
export const make: (keys: readonly [
    Key,
    ...ReadonlyArray<Key>
]) => RowCodec;
}
declare module "released:@toolscope/durable/PostgresLog" {
import { Current, type LogError } from "released:@toolscope/core/Log";
import type * as Config from "effect/Config";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type * as Redacted from "effect/Redacted";
import type * as Scope from "effect/Scope";
import type * as SqlLog from "released:@toolscope/durable/SqlLog";
export const make: (url: string | Redacted.Redacted, options?: SqlLog.Options) => Effect.Effect<SqlLog.PagedLog, LogError, Scope.Scope>;
export const layer: (url: string | Redacted.Redacted, options?: SqlLog.Options) => Layer.Layer<Current, LogError>;
export const layerConfig: (url: Config.Config<string | Redacted.Redacted>, options?: SqlLog.Options) => Layer.Layer<Current, LogError | Config.ConfigError>;
}
declare module "released:@toolscope/durable/SqlLog" {
import { LogError } from "released:@toolscope/core/Log";
import * as Effect from "effect/Effect";
import * as SqlClient from "effect/sql/SqlClient";
import type { RowCodec } from "released:@toolscope/durable/Encryption";
import type { PagedLog } from "released:@toolscope/durable/internal/types";
export interface Options {
    readonly encryption?: RowCodec;
}
export type { Page, StoredSession } from "released:@toolscope/durable/internal/listing";
export type { PagedLog, Process, SqlLog } from "released:@toolscope/durable/internal/types";
export const make: (options?: Options) => Effect.Effect<PagedLog, LogError, SqlClient.SqlClient>;
}
declare module "released:@toolscope/durable/SqliteLog" {
import { Current, type LogError } from "released:@toolscope/core/Log";
import type * as Config from "effect/Config";
import * as Effect from "effect/Effect";
import * as Layer from "effect/Layer";
import type * as Scope from "effect/Scope";
import * as SqlLog from "released:@toolscope/durable/SqlLog";
export interface Options extends SqlLog.Options {
    readonly maxBytes?: number;
    readonly readOnly?: boolean;
}
export const make: (filename: string, options?: Options) => Effect.Effect<SqlLog.PagedLog, LogError, Scope.Scope>;
export const layer: (filename: string, options?: Options) => Layer.Layer<Current, LogError>;
export const layerConfig: (filename: Config.Config<string>, options?: Options) => Layer.Layer<Current, LogError | Config.ConfigError>;
}
declare module "released:@toolscope/durable" {
export * as Encryption from "released:@toolscope/durable/Encryption";
export * as PostgresLog from "released:@toolscope/durable/PostgresLog";
export * as SqliteLog from "released:@toolscope/durable/SqliteLog";
export * as SqlLog from "released:@toolscope/durable/SqlLog";
}
declare module "released:@toolscope/durable/internal/types" {
import type { Log, LogError, Mail } from "released:@toolscope/core/Log";
import type * as Effect from "effect/Effect";
import type { Option } from "effect/Option";
import type { Page, StoredSession } from "released:@toolscope/durable/internal/listing";
export type Process = Pick<StoredSession, "host" | "pid">;
export interface SqlLog extends Log {
    readonly sessions: Effect.Effect<ReadonlyArray<StoredSession>, LogError>;
    readonly mail: (session: string) => Effect.Effect<ReadonlyArray<Mail>, LogError>;
    readonly drop: (session: string, mail: Mail) => Effect.Effect<void, LogError>;
    readonly claim: (session: string, from?: Process) => Effect.Effect<Process, LogError>;
    readonly release: (session: string) => Effect.Effect<void, LogError>;
    readonly remove: (session: string) => Effect.Effect<void, LogError>;
    readonly incarnation: (session: string) => Effect.Effect<number, LogError>;
    readonly unlessDeleted: <A, E, R>(session: string, incarnation: number, effect: Effect.Effect<A, E, R>) => Effect.Effect<Option<A>, E | LogError, R>;
    readonly compact: Effect.Effect<void, LogError>;
}
export interface PagedLog extends SqlLog {
    readonly page: (page: Page) => Effect.Effect<ReadonlyArray<StoredSession>, LogError>;
}
}
declare module "released:@toolscope/durable/internal/listing" {
import * as Effect from "effect/Effect";
import type * as SqlClient from "effect/sql/SqlClient";
import type { SqlError } from "effect/sql/SqlError";
export interface StoredSession {
    readonly id: string;
    readonly startedAt: number;
    readonly updatedAt: number;
    readonly host: string;
    readonly pid: number;
}
export interface Page {
    readonly limit?: number | undefined;
    readonly after?: Pick<StoredSession, "id" | "updatedAt"> | undefined;
    readonly since?: number | undefined;
    readonly before?: number | undefined;
    readonly id?: string | undefined;
}
export const listSessions: (sql: SqlClient.SqlClient, { after, before, id, limit, since }: Page, hasIndex: boolean, prefix?: string) => Effect.Effect<ReadonlyArray<StoredSession>, SqlError>;
}
