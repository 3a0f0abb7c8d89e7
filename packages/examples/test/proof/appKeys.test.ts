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
import { Mailer } from "../../src/service/mailer.ts"
import { replyTo } from "../../src/service/pipeline.ts"
import { addSamples, scriptedModel } from "../../src/service/trial.ts"
import { newFolder } from "../../../integration/test/install/ways.ts"

const isCrash = (fault: string): boolean => fault.startsWith("crash")

it.live("the help desk refunds once after any crash, and never mails twice", () =>
  Sweep.everyFault({
    setup: Layer.build(SqliteClient.layer({ filename: ":memory:" })).pipe(
      Effect.tap((database) => Effect.provide(Effect.andThen(createTables, addSamples), database)),
      Effect.map((database) => ({ database, mails: new Array<string>() }))
    ),
    start: ({ database, mails }) => ({
      program: replyTo("Order 17 arrived broken"),
      layer: Layer.mergeAll(
        scriptedModel,
        Layer.succeedContext(Context.add(database, CurrentUser, { id: "customer" })),
        Layer.succeed(Mailer, { send: ({ text }) => Effect.sync(() => void mails.push(text)) })
      )
    }),
    invariant: Effect.fn(function* ({ database, mails }, exit, { faults, looseEnds }) {
      const sql = Context.get(database, SqlClient)
      assert.isEmpty(yield* sql`SELECT id FROM customers WHERE credit > 40`)
      assert.isAtMost(mails.length, 1)
      if (faults.every(isCrash)) assert.lengthOf(yield* sql`SELECT id FROM customers WHERE credit = 40`, 1)
      if (Exit.isSuccess(exit)) assert.deepStrictEqual(mails, ["We are sorry, and have refunded 40 euros."])
      // the mail has no key, so a crash in the middle of it needs a person
      else if (faults.every(isCrash)) assert.isNotEmpty(looseEnds)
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
