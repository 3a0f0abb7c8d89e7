/** Lets the tables that only some applications need share the connections of a log, without being part of every log. */
import type { SqlClient } from "effect/sql/SqlClient"
import type { RowCodec } from "../Encryption.ts"

export interface Database {
  readonly sql: SqlClient
  readonly encryption: RowCodec | undefined
}

export const DatabaseKey: unique symbol = Symbol.for("@toolscope/durable/database")

/** Returns `undefined` for a log that is not in SQL. */
export const findDatabase = (log: object): Database | undefined => Reflect.get(log, DatabaseKey) as Database | undefined
