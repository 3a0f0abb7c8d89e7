/**
 * `Sweep.everyRace` with real clients: a driver of PostgreSQL, whose queries wait for each other's locks, and Effect's own platform.
 */
import { NodeFileSystem, NodeHttpServer } from "@effect/platform-node"
import { PgClient } from "@effect/sql-pg"
import { afterAll, assert, it } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import { Effect, Exit, FileSystem, Layer, Redacted } from "effect"
import { HttpClient, HttpServer, HttpServerResponse } from "effect/http"
import { startPostgres } from "../../../../durable/test/postgres.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

const options = { steps: "own", slowBy: "10 seconds" } as const

it.live("finds a lost update in PostgreSQL, and passes the lock that mends it", () =>
  Effect.gen(function* () {
    const sql = yield* PgClient.PgClient
    yield* sql`CREATE TABLE seats AS SELECT 0 AS sold`
    const sweep = (lock: string) => {
      const sell = sql.withTransaction(
        Effect.gen(function* () {
          const [row] = yield* sql.unsafe<{ sold: number }>(`SELECT sold FROM seats ${lock}`)
          yield* sql`UPDATE seats SET sold = ${row!.sold + 1}`
        })
      )
      return Sweep.everyRace(
        {
          setup: sql`UPDATE seats SET sold = 0`,
          actors: () => ({ first: sell, second: Effect.delay(sell, 200) }),
          invariant: (_, __, { interrupted }) =>
            Effect.map(sql<{ sold: number }>`SELECT sold FROM seats`, ([row]) => row!.sold >= 2 - interrupted.length)
        },
        { steps: "own", slowBy: 300 }
      )
    }
    const { message } = yield* Effect.flip(sweep(""))
    yield* sweep("FOR UPDATE")
    assert.match(message, / at .*races\.test\.ts/)
  }).pipe(Effect.provide(PgClient.layer({ url: Redacted.make(postgres.newDatabase()) })))
)

it.effect("passes a server and a client of Effect that share the virtual clock", () => {
  const server = HttpServer.serve(Effect.as(Effect.sleep(10), HttpServerResponse.text("ok")))
  const ask = Effect.timeout(
    Effect.flatMap(HttpClient.get("/"), ({ text }) => text),
    "1 minute"
  )
  return Sweep.everyRace(
    {
      setup: Layer.build(Layer.provideMerge(server, NodeHttpServer.layerTest)),
      actors: (services) => ({ one: Effect.provide(ask, services) }),
      invariant: (_, { one }, { interrupted }) => interrupted.length > 0 || Exit.isSuccess(one)
    },
    options
  )
})

it.effect("gives each delayed operation of Effect's FileSystem its own result", () =>
  Effect.gen(function* () {
    const files = yield* FileSystem.FileSystem
    const typeOf = (path: string) => Effect.map(files.stat(path), ({ type }) => type)
    yield* Sweep.everyRace(
      {
        setup: Effect.void,
        actors: () => ({ file: typeOf(import.meta.filename), folder: typeOf(import.meta.dirname) }),
        invariant: (_, { file }) => Exit.isFailure(file) || file.value === "File"
      },
      options
    )
  }).pipe(Effect.provide(NodeFileSystem.layer))
)

it.live("passes a query that is interrupted, on the pool of a layer", () =>
  Sweep.everyRace(
    {
      layer: PgClient.layer({ url: Redacted.make(postgres.newDatabase()) }),
      setup: Effect.service(PgClient.PgClient).pipe(Effect.tap((sql) => sql`SELECT 1`)),
      actors: (sql) => ({ reader: sql`SELECT pg_sleep(0.02)` }),
      invariant: (sql) => Effect.map(sql`SELECT 1`, (rows) => rows.length === 1)
    },
    options
  )
)
