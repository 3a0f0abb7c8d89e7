/**
 * A help desk whose tickets survive a crash, an outage of the model and the wait for a reviewer: each is a job.
 */
import { Inbox, Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import { Conflict, Forbidden, NotFound, ServiceUnavailable, Unauthorized } from "effect/http-api/HttpApiError"
import * as HttpRouter from "effect/http/HttpRouter"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as Redacted from "effect/Redacted"
import { SqlClient } from "effect/sql/SqlClient"
import * as Stream from "effect/Stream"
import { Api, Authentication, CurrentUser, type Line } from "./api.ts"
import { replyTo } from "./pipeline.ts"

const jobId = (customer: string, ticket: string): string => `${customer}:${ticket}`

/** The log stores no services. So whoever continues a ticket, it runs as its customer. */
const runTicket = (customer: string, ticket: string, text: string, onText?: (delta: string) => void) =>
  replyTo(text, onText).pipe(
    // if the client leaves or the server shuts down, the next request continues. If your clients do not repeat theirs, use Session.run
    Session.resumable(jobId(customer, ticket), { owner: customer, retryReads: true }),
    Effect.provideService(CurrentUser, { id: customer }),
    Effect.map((reply) => ({ reply })),
    Effect.catchTag("Suspended", () => Effect.succeed({ inReview: true as const })),
    Effect.catchReason("AgentFailure", "ModelFailed", () => Effect.fail(new ServiceUnavailable())),
    Effect.catchTag(["AgentFailure", "Diverged", "Stopped"], Effect.die)
  )

const readText = Effect.fn(function* (customer: string, ticket: string) {
  const sql = yield* SqlClient
  const [found] = yield* sql<{
    readonly text: string
  }>`SELECT text FROM tickets WHERE customer = ${customer} AND id = ${ticket}`
  return found?.text
})

const answer = Effect.fn(
  function* (ticket: string, text: string, onText?: (delta: string) => void) {
    const [sql, user] = [yield* SqlClient, yield* CurrentUser]
    yield* sql`INSERT INTO tickets VALUES (${user.id}, ${ticket}, ${text}) ON CONFLICT DO NOTHING`
    if ((yield* readText(user.id, ticket)) !== text) return yield* new Conflict()
    return yield* runTicket(user.id, ticket, text, onText)
  },
  Effect.catchTag(["LogError", "SqlError"], () => Effect.fail(new ServiceUnavailable()))
)

/** The job only adds to a queue, so a slow client does not hold it up. */
const stream = Effect.fn(function* (ticket: string, text: string) {
  const services = yield* Effect.context<Effect.Services<ReturnType<typeof answer>>>()
  return Stream.callback<typeof Line.Type>((lines) =>
    answer(ticket, text, (delta) => Queue.offerUnsafe(lines, { delta })).pipe(
      Effect.catch(Effect.succeed),
      Effect.flatMap((last) => Queue.offer(lines, last)),
      Effect.andThen(Queue.end(lines)),
      Effect.provideContext(services)
    )
  )
})

const review = Effect.fn(
  function* (customer: string, ticket: string, question: string, isApproved: boolean) {
    const [sql, log, user] = [yield* SqlClient, yield* Log.Current, yield* CurrentUser]
    const [reviewer] = yield* sql`SELECT id FROM reviewers WHERE id = ${user.id}`
    if (reviewer === undefined || user.id === customer) return yield* new Forbidden()
    const text = yield* readText(customer, ticket)
    if (text === undefined) return yield* new NotFound()
    yield* Session.answer(log, jobId(customer, ticket), question, isApproved, { by: user.id })
    return yield* runTicket(customer, ticket, text)
  },
  Effect.catchTag("QuestionError", () => Effect.fail(new Conflict())),
  Effect.catchTag(["LogError", "SqlError"], () => Effect.fail(new ServiceUnavailable()))
)

const tickets = HttpApiBuilder.group(Api, "tickets", (handlers) =>
  handlers
    .handle("answer", ({ params, payload }) => answer(params.id, payload.text))
    .handle("stream", ({ params, payload }) => stream(params.id, payload.text))
    .handle("review", ({ params, payload }) => review(params.customer, params.id, payload.question, payload.approved))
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

export const createTables = Effect.gen(function* () {
  const sql = yield* SqlClient
  yield* sql`CREATE TABLE IF NOT EXISTS customers (id text PRIMARY KEY, token text UNIQUE, credit integer)`
  yield* sql`CREATE TABLE IF NOT EXISTS orders (id integer PRIMARY KEY, customer text, euros integer, refunded integer)`
  yield* sql`CREATE TABLE IF NOT EXISTS refunds (request_id text PRIMARY KEY, euros integer)`
  yield* sql`CREATE TABLE IF NOT EXISTS tickets (customer text, id text, text text, PRIMARY KEY (customer, id))`
  yield* sql`CREATE TABLE IF NOT EXISTS reviewers (id text PRIMARY KEY)`
})

/** Alerts for a refund in doubt, and for an atomic scope that its client has left for good. List each tool that gets a probe or an undo. */
export const inboxWorker = Layer.effectDiscard(
  Effect.gen(function* () {
    const onPerson = ({ id, session }: Inbox.Entry) =>
      Effect.logError(`ticket ${session} needs a person: toolscope inbox show ${id}`)
    yield* Effect.forkScoped(Inbox.work(yield* Log.Current, [], { onPerson }))
  })
)

/** Needs an `HttpServer`, an `SqlClient` with the tables, a `LanguageModel` and `Log.Current`. */
export const desk = HttpRouter.serve(
  HttpApiBuilder.layer(Api).pipe(Layer.provide(tickets), Layer.provide(authentication))
)
