import { PgClient } from "@effect/sql-pg"
import { SqliteClient } from "@effect/sql-sqlite-node"
import { afterAll } from "@effect/vitest"
import * as Redacted from "effect/Redacted"
import { returnsFinishedJobs } from "../finishedJobs.ts"
import { startPostgres } from "../postgres.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

returnsFinishedJobs("a finished job in SQLite", () => SqliteClient.layer({ filename: ":memory:" }))
returnsFinishedJobs("a finished job in PostgreSQL", () =>
  PgClient.layer({ url: Redacted.make(postgres.newDatabase()) })
)
