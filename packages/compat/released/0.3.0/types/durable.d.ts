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
import { LogError } from "released:@toolscope/core/Log";
import * as Effect from "effect/Effect";
import * as Redacted from "effect/Redacted";
import type * as Scope from "effect/Scope";
import * as SqlLog from "released:@toolscope/durable/SqlLog";
export const make: (url: string | Redacted.Redacted, options?: SqlLog.Options) => Effect.Effect<SqlLog.PagedLog, LogError, Scope.Scope>;
}
declare module "released:@toolscope/durable/SqlLog" {
import { type Log, LogError, type Mail } from "released:@toolscope/core/Log";
import * as Effect from "effect/Effect";
import type { Option } from "effect/Option";
import * as SqlClient from "effect/sql/SqlClient";
import type { RowCodec } from "released:@toolscope/durable/Encryption";
import { type Page, type StoredSession } from "released:@toolscope/durable/internal/listing";
export interface Options {
    readonly encryption?: RowCodec;
}
export type { Page, StoredSession } from "released:@toolscope/durable/internal/listing";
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
export const make: (options?: Options) => Effect.Effect<PagedLog, LogError, SqlClient.SqlClient>;
}
declare module "released:@toolscope/durable/SqliteLog" {
import type { LogError } from "released:@toolscope/core/Log";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import * as SqlLog from "released:@toolscope/durable/SqlLog";
export interface Options extends SqlLog.Options {
    readonly maxBytes?: number;
    readonly readOnly?: boolean;
}
export const make: (filename: string, options?: Options) => Effect.Effect<SqlLog.PagedLog, LogError, Scope.Scope>;
}
declare module "released:@toolscope/durable" {
export * as Encryption from "released:@toolscope/durable/Encryption";
export * as PostgresLog from "released:@toolscope/durable/PostgresLog";
export * as SqliteLog from "released:@toolscope/durable/SqliteLog";
export * as SqlLog from "released:@toolscope/durable/SqlLog";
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
export const listSessions: (sql: SqlClient.SqlClient, { after, before, id, limit, since }: Page) => Effect.Effect<ReadonlyArray<StoredSession>, SqlError>;
}
