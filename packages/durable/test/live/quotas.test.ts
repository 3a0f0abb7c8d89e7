import { assert, describe, it } from "@effect/vitest"
import { storeOf } from "@toolscope/core/internal/shared/store"
import * as Effect from "effect/Effect"
import { afterAll } from "vitest"
import { PostgresLog } from "../../src/index.ts"
import { startPostgres } from "../postgres.ts"
import { quotaContract, share } from "../quotaContract.ts"

const server = await startPostgres()
afterAll(() => server[Symbol.asyncDispose]())

const openRows = (url: string) => Effect.map(PostgresLog.make(url), (log) => storeOf(log).quotas!)

describe("PostgreSQL", () => quotaContract(Effect.suspend(() => PostgresLog.make(server.newDatabase()))))

it.live("a role without CREATE is told what to do, and works once the owners have made the table", () =>
  Effect.gen(function* () {
    const url = server.newDatabase()
    const owners = [yield* openRows(url), yield* openRows(url), yield* openRows(url)]
    const grant = "GRANT ALL ON ALL TABLES IN SCHEMA public TO app"
    server.query(url, `CREATE ROLE app LOGIN; ${grant}`)
    const app = yield* openRows(url.replace("toolscope@", "app@"))
    assert.match((yield* Effect.flip(app.prepare)).message, /under a role that may create tables/)
    yield* Effect.forEach(owners, ({ prepare }) => prepare, { concurrency: "unbounded" })
    server.query(url, grant)
    yield* app.prepare
    assert.isTrue(yield* app.reserve("one", [share(1)]))
  })
)
