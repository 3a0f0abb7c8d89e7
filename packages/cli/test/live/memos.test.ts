/**
 * The memo of a stopped reply in PostgreSQL: another connection reads it, no row shows it, and it is deleted with its conversation.
 */
import { PgClient } from "@effect/sql-pg"
import { Encryption, PostgresLog } from "@toolscope/durable"
import { Chat } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Redacted from "effect/Redacted"
import { SqlClient } from "effect/sql/SqlClient"
import { randomBytes } from "node:crypto"
import { assert, it } from "vitest"
import { makeMailroom } from "../../../agent/test/runCalls/mailroom.ts"
import { forms } from "../../../agent/test/runCalls/shop.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { toolscope } from "../command.ts"

it("keeps a memo encrypted until its conversation is deleted", async () => {
  await using server = await startPostgres()
  const url = server.newDatabase()
  const key = randomBytes(32).toString("base64")
  const isSearching = Latch.makeUnsafe()
  const { around, layer, read, toolkit } = makeMailroom({
    name: "chat-1",
    searching: Effect.andThen(isSearching.open, Effect.never)
  })
  const [[, reply]] = forms
  const send = (stop: Effect.Effect<void> = Effect.never) => {
    const sent = Effect.flatMap(Chat.empty, (chat) => reply(chat, { toolkit, concurrency: 1 }, around))
    const log = PostgresLog.layer(url, { encryption: Encryption.make([key]) })
    return Effect.runPromise(Effect.provide(Effect.raceFirst(sent, stop), [layer, log]) as Effect.Effect<unknown>)
  }
  await send(isSearching.await)
  await send()
  assert.include(read(), "M-17")
  const rows = await SqlClient.use((sql) => sql`SELECT * FROM toolscope_ticks`).pipe(
    Effect.provide(PgClient.layer({ url: Redacted.make(url) })),
    Effect.runPromise
  )
  assert.isNotEmpty(rows)
  assert.notInclude(rows.flatMap(Object.values).join(), "sent as")
  const deleted = await toolscope(["sessions", "delete", "chat-1", "--json", "--log", url], {
    env: { TOOLSCOPE_LOG_KEY: key }
  })
  assert.lengthOf(JSON.parse(deleted.stdout).deleted, 2, deleted.stderr)
  await send()
  assert.notInclude(read(), "M-17")
})
