import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Clock from "effect/Clock"
import { PostgresLog, SqliteLog, type SqlLog } from "../../src/index.ts"
import { startPostgres } from "../postgres.ts"

const pagesAreRight = (log: SqlLog.PagedLog) =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const start = 1_800_000_000_000
    // three sessions share each time, so pages end between equals
    for (const [i, id] of ["a", "B", "ü", "it's", "b", "Z", "1", "-", "c"].entries()) {
      const at = Object.assign(Object.create(clock), { currentTimeMillisUnsafe: () => start + (i % 3) }) as Clock.Clock
      const opened = yield* Effect.provideService(log.open(id), Clock.Clock, at)
      opened.append({})
      yield* opened.flush
    }
    yield* log.open("without ticks")
    const all = yield* log.sessions
    assert.lengthOf(all, 9)
    assert.deepStrictEqual(yield* log.page({ since: start + 0.5, before: start + 2 }), all.slice(3, 6))
    assert.deepStrictEqual(yield* log.page({ id: all[4]!.id }), [all[4]!])
    for (let from = 0, after: SqlLog.StoredSession | undefined; from < 9; from += 2) {
      const page: ReadonlyArray<SqlLog.StoredSession> = yield* log.page({ limit: 2, after })
      assert.deepStrictEqual(page, all.slice(from, from + 2))
      after = page.at(-1)!
      yield* log.remove(after.id)
    }
  })

it.live("SQLite lists each session on one page, also if the end of the last page was deleted", () =>
  Effect.flatMap(SqliteLog.make(":memory:"), pagesAreRight)
)

it("PostgreSQL does too", async () => {
  await using postgres = await startPostgres()
  await Effect.runPromise(Effect.scoped(Effect.flatMap(PostgresLog.make(postgres.newDatabase()), pagesAreRight)))
})
