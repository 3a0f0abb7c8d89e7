/**
 * A help desk whose tickets survive a crash and an outage of the model: each is a durable program.
 */
import { Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import { Conflict, ServiceUnavailable, Unauthorized } from "effect/http-api/HttpApiError"
import * as HttpRouter from "effect/http/HttpRouter"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import { SqlClient } from "effect/sql/SqlClient"
import { Api, Authentication, CurrentUser } from "./api.ts"
import { replyTo } from "./pipeline.ts"

const answer = Effect.fn(function* (ticket: string, text: string) {
  const user = yield* CurrentUser
  const reply = yield* replyTo(text).pipe(
    // if the client leaves or the server shuts down, the next request continues
    Session.run({ id: `${user.id}:${ticket}`, ifRunning: "wait", onInterrupt: "handOver" }),
    Effect.catchReasons("AgentFailure", {
      ModelFailed: () => Effect.fail(new ServiceUnavailable()),
      Invalid: () => Effect.fail(new Conflict())
    }),
    Effect.catchTag("LogError", () => Effect.fail(new ServiceUnavailable())),
    Effect.catchTag(["AgentFailure", "Diverged", "Suspended"], Effect.die)
  )
  return { reply }
})

const tickets = HttpApiBuilder.group(Api, "tickets", (handlers) =>
  handlers.handle("answer", ({ params, payload }) => answer(params.id, payload.text))
)

const authentication = Layer.effect(
  Authentication,
  SqlClient.useSync((sql) =>
    Authentication.of({
      bearer: Effect.fn(function* (request, { credential }) {
        const [user] = yield* Effect.orDie(
          sql<{ readonly id: string }>`SELECT id FROM customers WHERE token = ${Redacted.value(credential)}`
        )
        if (user === undefined) return yield* new Unauthorized()
        return yield* Effect.provideService(request, CurrentUser, user)
      })
    })
  )
)

const tables = Effect.gen(function* () {
  const sql = yield* SqlClient
  yield* sql`CREATE TABLE IF NOT EXISTS customers (id text PRIMARY KEY, token text UNIQUE, credit integer)`
  yield* sql`CREATE TABLE IF NOT EXISTS orders (id integer PRIMARY KEY, customer text, euros integer, refunded integer)`
})

/** Needs an `HttpServer`, an `SqlClient`, a `LanguageModel` and `Log.Current`. */
export const desk = HttpRouter.serve(
  HttpApiBuilder.layer(Api).pipe(Layer.provide(tickets), Layer.provide(authentication))
).pipe(Layer.provide(Layer.effectDiscard(tables)))
