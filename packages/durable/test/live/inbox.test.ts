import { PgClient } from "@effect/sql-pg"
import { SqliteClient } from "@effect/sql-sqlite-node"
import { afterAll } from "@effect/vitest"
import * as Redacted from "effect/Redacted"
import { hasInbox } from "../inbox.ts"
import { startPostgres } from "../postgres.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

hasInbox("the inbox in SQLite", () => SqliteClient.layer({ filename: ":memory:" }))
hasInbox("the inbox in PostgreSQL", () => PgClient.layer({ url: Redacted.make(postgres.newDatabase()) }))
