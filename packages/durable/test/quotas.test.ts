/**
 * Quotas in memory and in SQLite. `golden/quotas/0001.sql` is the table of the first migration, and never changes.
 */
import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, describe, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { storeOf } from "@toolscope/core/internal/shared/store"
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql/SqlClient"
import { readFileSync } from "node:fs"
import { SqliteLog, SqlLog } from "../src/index.ts"
import { amountsOf, quotaContract, share } from "./quotaContract.ts"

describe("the memory log", () => quotaContract(Effect.sync(Log.memory)))
describe("SQLite", () => quotaContract(SqliteLog.make(":memory:")))

const golden = readFileSync(new URL("golden/quotas/0001.sql", import.meta.url), "utf8")
  .trim()
  .split(";\n")
const inMemory = Effect.provide(SqliteClient.layer({ filename: ":memory:" }))
const openRows = Effect.map(SqlLog.make(), (log) => storeOf(log).quotas!)
const listTables = SqlClient.use(
  (sql) => sql<{ sql: string }>`SELECT sql FROM sqlite_master WHERE name = 'toolscope_quotas'`
)
const restore = SqlClient.use((sql) => Effect.forEach(golden, (statement) => sql.unsafe(statement)))

it.live("only the option creates the table, which is that of the golden file", () =>
  Effect.gen(function* () {
    const rows = yield* openRows
    assert.deepStrictEqual([yield* rows.read(["ada"]), yield* listTables], [[], []])
    yield* rows.prepare
    assert.include(golden, (yield* listTables)[0]!.sql)
  }).pipe(inMemory)
)

it.live("the golden table keeps its amounts and its open hold", () =>
  Effect.gen(function* () {
    yield* restore
    const rows = yield* openRows
    yield* rows.prepare
    assert.deepStrictEqual(yield* amountsOf(rows), [[0.5, 0.25]])
    assert.isFalse(yield* rows.reserve("new", [share(0.5)]))
    yield* rows.settle("0123456789ab", share(0.25), 0.125)
    assert.deepStrictEqual(yield* amountsOf(rows), [[0.625, 0]])
  }).pipe(inMemory)
)

it.live("a newer table refuses only quotas", () =>
  Effect.gen(function* () {
    yield* restore
    yield* SqlClient.use((sql) => sql`INSERT INTO toolscope_quotas_migrations (migration_id, name) VALUES (2, 'later')`)
    assert.strictEqual((yield* Effect.flip((yield* openRows).prepare)).reason._tag, "NewerSchema")
  }).pipe(inMemory)
)
