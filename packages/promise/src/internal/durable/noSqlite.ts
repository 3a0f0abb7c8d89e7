/**
 * `#sqlite` in browsers and edge workers, which have no files.
 */
import { LogError, Unavailable } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import type * as Sqlite from "./sqlite.ts"

export const make: typeof Sqlite.make = (file) => {
  const why = `${file} needs SQLite, which only Node, Bun and Deno have. Call openLog() without a file for a log in memory`
  return Effect.fail(new LogError({ reason: new Unavailable({ cause: why }) }))
}
