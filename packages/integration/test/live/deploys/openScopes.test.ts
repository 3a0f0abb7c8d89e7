/** A defect leaves the atomic scope of a `Program` open, until an operator continues or stops the job. */
import { assert, it } from "@effect/vitest"
import { Fanout } from "@toolscope/core"
import { Effect, Latch } from "effect"
import { afterAll } from "vitest"
import { startPostgres } from "../../../../durable/test/postgres.ts"
import { begin, end, Job, makeReleases, statusOnce } from "./releases.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

const awaitEnd = statusOnce(({ _tag }) => _tag === "Failed" || _tag === "Succeeded")

it.live.each(["SQLite", "PostgreSQL"])("a retry continues a scope in which a 403 has died, on %s", (database) =>
  Effect.gen(function* () {
    const { ledger, release, retryNextAlert, write } = yield* makeReleases(
      database === "SQLite" ? undefined : postgres.newDatabase()
    )
    const work = Effect.andThen(Fanout.call(write("book"), {}), Fanout.call(write("pay", { statuses: [403] }), {}))
    yield* release(Fanout.atomic(Effect.orDie(work)))(Effect.all([begin, retryNextAlert, end]))
    assert.deepStrictEqual(ledger, ["book", "pay"])
  })
)

it.live("a deploy that mends a bug lets a retry continue its scope", () =>
  Effect.gen(function* () {
    const { ledger, release, retryNextAlert, write } = yield* makeReleases()
    const trip = (text: string) =>
      Fanout.atomic(
        Effect.all(
          [Fanout.call(write("book"), {}), Effect.sync(() => JSON.parse(text)), Fanout.call(write("pay"), {})],
          { discard: true }
        )
      )
    yield* release(trip("no JSON"))(
      Effect.andThen(
        begin,
        statusOnce(({ _tag }) => _tag === "AwaitsOperator")
      )
    )
    yield* release(trip("{}"))(Effect.andThen(retryNextAlert, end))
    assert.deepStrictEqual(ledger, ["book", "pay"])
  })
)

it.live("a stop undoes the open scope, and a finalizer's call then outlasts an outage", () =>
  Effect.gen(function* () {
    const { ledger, nextAlert, openEntries, release, write } = yield* makeReleases()
    const report = Effect.orDie(Fanout.call(write("report", { statuses: Array.from({ length: 6 }, () => 429) }), {}))
    const code = Fanout.atomic(Effect.andThen(Fanout.call(write("book"), {}), Effect.die("a bug"))).pipe(
      Effect.onError(() => report)
    )
    yield* release(code)(Effect.andThen(begin, nextAlert))
    assert.deepStrictEqual(ledger, ["book"])
    const entries = yield* release(code)(
      Effect.all([Job.stop("job"), statusOnce(() => ledger.length === 3), awaitEnd]).pipe(Effect.andThen(openEntries))
    )
    assert.deepStrictEqual([ledger, entries], [["book", "undo book", "report"], []])
  })
)

it.live("a write of another branch ends before the job dies", () =>
  Effect.gen(function* () {
    const { ledger, nextAlert, openEntries, release, write } = yield* makeReleases()
    const hasBegun = yield* Latch.make()
    const slowMail = write("mail", { takes: Effect.andThen(hasBegun.open, Effect.sleep(300)) })
    const dies = Fanout.atomic(Effect.all([Fanout.call(write("book"), {}), hasBegun.await, Effect.die("a bug")]))
    const code = Effect.all([Fanout.call(slowMail, {}), dies], { concurrency: 2 })
    const entries = yield* release(code)(Effect.all([begin, nextAlert]).pipe(Effect.andThen(openEntries)))
    assert.deepStrictEqual([ledger, entries.length], [["book", "mail"], 1])
  })
)

it.live("a typed failure undoes the scope, and a defect after it says how to keep the scope open", () =>
  Effect.gen(function* () {
    const { ledger, nextAlert, release, write } = yield* makeReleases()
    const work = Effect.andThen(Fanout.call(write("book"), {}), Fanout.call(write("pay", { statuses: [403] }), {}))
    const { error } = yield* release(Fanout.atomic(work))(Effect.andThen(begin, nextAlert))
    assert.include(error, "Fanout.atomic(Effect.orDie(work))")
    assert.include(ledger, "undo book")
  })
)
