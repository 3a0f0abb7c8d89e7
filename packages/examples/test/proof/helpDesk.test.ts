/**
 * Sweeps the help desk's `Program`. Its database and the requests at a fake mail service judge.
 */
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { assert, it } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import { Context, Effect, Exit, Layer } from "effect"
import { FetchHttpClient } from "effect/http"
import { SqlClient } from "effect/sql/SqlClient"
import { afterEach, vi } from "vitest"
import { createTables, Ticket, TicketLive } from "../../src/service/desk.ts"
import { httpMailer } from "../../src/service/mailer.ts"
import { addSamples, scriptedModel } from "../../src/service/trial.ts"

afterEach(() => void vi.unstubAllGlobals())

const setup = Effect.gen(function* () {
  const database = yield* Layer.build(SqliteClient.layer({ filename: ":memory:" }))
  yield* Effect.provide(Effect.andThen(createTables, addSamples), database)
  const mails: Array<string> = []
  vi.stubGlobal("fetch", async (_url: unknown, { body }: RequestInit) => {
    mails.push(await new Response(body).text())
    return new Response("sent")
  })
  return { database, mails }
})

type World = Effect.Success<typeof setup>

/** Order 18 is large, so its refund waits for a reviewer. */
const start = ({ database }: World) => {
  const client = Layer.provide(FetchHttpClient.layer, Layer.succeed(FetchHttpClient.Fetch, fetch))
  const mailer = Layer.provide(httpMailer("http://mail.test/mails"), client)
  return {
    program: Ticket,
    input: { customer: "customer", text: "Order 18 arrived broken" },
    layer: Layer.provide(TicketLive, [scriptedModel, mailer, Layer.succeedContext(database)])
  }
}

const invariant = Effect.fn(function* (
  { database, mails }: World,
  exit: Exit.Exit<string, unknown>,
  { faults, isStopped, looseEnds }: Sweep.Aftermath
) {
  const sql = Context.get(database, SqlClient)
  const [books] = yield* sql<{ readonly credit: number; readonly refunded: number }>`
    SELECT credit, refunded FROM customers JOIN orders ON customer = customers.id WHERE orders.id = 18`
  assert.strictEqual(books!.credit, books!.refunded * 400)
  assert.isAtMost(mails.length, books!.refunded)
  for (const mail of mails) assert.include(mail, "refunded 400 euros")
  if (Exit.isSuccess(exit)) return assert.lengthOf(mails, 1)
  const needsOperator = faults.some((fault) => /^(403 for|failure of model)/.test(fault))
  assert.isTrue(isStopped || needsOperator || looseEnds.length > 0, "the ticket has no reason to stay unfinished")
})

it.live("the help desk refunds once and never mails twice, whatever the fault", () =>
  Effect.map(Sweep.everyFault({ setup, start, invariant }), ({ summary }) => {
    for (const group of ["stopped jobs", "slow services", "final refusals"]) assert.include(summary, group)
  })
)

it.live("the help desk finishes its ticket after a deploy at any point", () =>
  Sweep.everyDeploy({
    setup,
    from: start,
    to: start,
    invariant: (world, exit, aftermath) => Effect.andThen(exit, invariant(world, exit, aftermath))
  })
)
