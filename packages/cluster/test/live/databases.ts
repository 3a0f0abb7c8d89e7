/** Both databases of a runner. Only PostgreSQL has the short ways of `requests/sender.ts`. */
import { afterAll } from "@effect/vitest"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { Runner } from "../../src/index.ts"

/** Starts a server for one test file. Each of the `databases` has a name, and makes the location of a new log. */
export const startDatabases = async () => {
  const postgres = await startPostgres()
  const folder = mkdtempSync(join(tmpdir(), "toolscope-cluster-"))
  afterAll(async () => {
    await postgres[Symbol.asyncDispose]()
    rmSync(folder, { recursive: true })
  })
  const databases = [
    ["SQLite", () => join(folder, `${crypto.randomUUID()}.db`)],
    ["PostgreSQL", () => postgres.newDatabase()]
  ] as const
  return { databases, postgres }
}

export const runnerAt = (location: string, options: Runner.PostgresOptions = {}) =>
  location.startsWith("postgres") ? Runner.postgres(location, options) : Runner.sqlite(location, options)
