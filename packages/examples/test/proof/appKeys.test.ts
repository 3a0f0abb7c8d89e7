/**
 * The payments of the two apps send idempotency keys, so a crash in the middle of one needs no person.
 */
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { assert, it } from "@effect/vitest"
import { Sweep } from "@toolscope/testing"
import { everyFault } from "@toolscope/testing/chat"
import { Context, Effect, Exit, Layer } from "effect"
import { SqlClient } from "effect/sql/SqlClient"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { toolsOf } from "../../src/chat/club.ts"
import { CurrentUser } from "../../src/service/api.ts"
import { createTables } from "../../src/service/desk.ts"
import { replyTo } from "../../src/service/pipeline.ts"
import { addSamples, scriptedModel } from "../../src/service/trial.ts"
import { newFolder } from "../../../integration/test/install/ways.ts"

const isCrash = (fault: string): boolean => fault.startsWith("crash")

it.live("the help desk refunds once after any crash, and says so", () =>
  Sweep.everyFault({
    setup: Layer.build(SqliteClient.layer({ filename: ":memory:" })).pipe(
      Effect.tap((database) => Effect.provide(Effect.andThen(createTables, addSamples), database))
    ),
    start: (database) => ({
      program: replyTo("Order 17 arrived broken"),
      layer: Layer.merge(scriptedModel, Layer.succeedContext(Context.add(database, CurrentUser, { id: "customer" })))
    }),
    invariant: Effect.fn(function* (database, exit, { faults }) {
      const sql = Context.get(database, SqlClient)
      assert.isEmpty(yield* sql`SELECT id FROM customers WHERE credit > 40`)
      if (faults.every(isCrash)) assert.deepStrictEqual(exit, Exit.succeed("We are sorry, and have refunded 40 euros."))
    })
  })
)

it("the club's bank recognises a payment that is sent again", async () => {
  const ledger = join(newFolder(), "ledger.txt")
  await everyFault({
    setup: () => writeFileSync(ledger, ""),
    start: () => ({
      tools: { pay: toolsOf(ledger).pay },
      contracts: { pay: { effect: "destructive", identity: ["invoice"], once: true, repeat: "keyed" } }
    }),
    messages: ["Pay the hall"],
    script: [[{ call: "pay", params: { invoice: "H-7", to: "the town hall", euros: 120 } }], "Paid."],
    invariant: (_world, _events, { faults }) =>
      assert.match(readFileSync(ledger, "utf8"), faults.every(isCrash) ? /^.+\n$/ : /^(.+\n)?$/)
  })
})
