/**
 * Writes the log of `transcripts.ts` into a folder, with the release in the working directory.
 */
import "./anonymous.ts"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { record } from "./transcripts.ts"

const file = join(process.argv[2]!, "transcripts.db")
await Effect.runPromise(Effect.scoped(Effect.flatMap(SqliteLog.make(file), record)))

const database = new DatabaseSync(file)
database.exec("UPDATE toolscope_sessions SET host = 'elsewhere', pid = 0; VACUUM")
database.close()
