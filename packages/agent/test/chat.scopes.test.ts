/**
 * The `Chat` service continues its own sessions, so their open scopes are no matter for the inbox.
 */
import { SqliteClient } from "@effect/sql-sqlite-node"
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Tool } from "@toolscope/core"
import { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { SqlClient } from "effect/sql/SqlClient"
import { listAll, makeShop } from "../../core/test/inbox/checkout.ts"

it.live("a silent chat with an open scope is no unfinished job", () =>
  Effect.gen(function* () {
    const log = yield* SqlLog.make()
    const booked = yield* Latch.make()
    const { checkout, tools } = makeShop()
    const handler = () => Effect.orDie(checkout(Effect.andThen(booked.open, Effect.never)))
    const chat = yield* Effect.provide(
      Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [Tool.composite("trip", { tools, handler })] }),
      ScriptedModel.layer([[{ call: "trip" }]])
    )
    yield* chat.send("c", "Book my trip")
    yield* Effect.andThen(booked.await, Effect.sleep("1 second"))
    // virtual time does not move the clock of the database
    yield* SqlClient.use((sql) => sql`UPDATE toolscope_writes SET alive = 0`)
    const ofAnotherProcess = yield* SqlLog.make()
    assert.isEmpty(yield* listAll(ofAnotherProcess))
  }).pipe(Effect.scoped, Effect.provide(SqliteClient.layer({ filename: ":memory:" })))
)
