/**
 * `#databases` in browsers and edge workers, which have neither files nor the sockets of Node.
 */
import { LogError, Unavailable } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import type * as Databases from "./databases.ts"

const refuse = (need: string): Effect.Effect<never, LogError> => {
  const why = `${need}, which only Node, Bun and Deno have. Call openLog() without a file for a log in memory`
  return Effect.fail(new LogError({ reason: new Unavailable({ cause: why }) }))
}

export const openSqlite: typeof Databases.openSqlite = (file) => refuse(`${file} needs SQLite`)

export const openPostgres: typeof Databases.openPostgres = () => refuse("PostgreSQL needs node:net")
