/**
 * A help desk whose tickets finish by themselves after a crash, an outage or a review: each is a job of one `Program`.
 */
import { Program, Runner } from "@toolscope/cluster"
import { type Inbox, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import { Conflict, Forbidden, NotFound, ServiceUnavailable, Unauthorized } from "effect/http-api/HttpApiError"
import * as HttpRouter from "effect/http/HttpRouter"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import { Api, Authentication, CurrentUser } from "./api.ts"
import { replyTo } from "./pipeline.ts"

export const Ticket = Program.make("Ticket", {
  input: Schema.Struct({ customer: Schema.String, text: Schema.String }),
  success: Schema.String
})

/** In your application: page somebody. */
const alertOperator = ({ id, session }: Inbox.Entry) =>
  Effect.logError(`ticket ${session} needs a person: toolscope inbox show ${id}`)

// The runner waits out an outage. Any other error dies, and so alerts an operator.
export const TicketLive = Ticket.layer(({ text }) => Effect.orDie(replyTo(text)), {
  services: ({ customer }) => Layer.succeed(CurrentUser, { id: customer }),
  inbox: { onPerson: alertOperator }
})

/** The id names the customer, so nobody can read another's ticket. */
const jobId = (customer: string, ticket: string): string => `${customer}:${ticket}`

const states = {
  Queued: "working",
  Running: "working",
  AwaitsService: "working",
  AwaitsSignal: "working",
  AwaitsChildren: "working",
  AwaitsAnswer: "inReview",
  AwaitsOperator: "withOperator",
  Failed: "stopped"
} as const

const failAsUnavailable = (error: unknown) =>
  Effect.andThen(Effect.logError(error), Effect.fail(new ServiceUnavailable()))

const read = Effect.fn(
  function* (ticket: string) {
    const job = yield* Ticket.status(jobId((yield* CurrentUser).id, ticket))
    if (job === undefined) return yield* new NotFound()
    return job._tag === "Succeeded" ? { reply: job.value } : { state: states[job._tag] }
  },
  Effect.catchTag("ProgramError", failAsUnavailable)
)

const submit = Effect.fn(
  function* (ticket: string, text: string) {
    const customer = (yield* CurrentUser).id
    yield* Ticket.run(jobId(customer, ticket), { customer, text }).pipe(
      Effect.catchReason("ProgramError", "Suspended", () => Effect.void),
      Effect.catchReason("ProgramError", "Stopped", () => Effect.void),
      Effect.catchReason("ProgramError", "Diverged", () => Effect.fail(new Conflict()))
    )
    return yield* read(ticket)
  },
  Effect.catchTag("ProgramError", failAsUnavailable)
)

const review = Effect.fn(
  function* (customer: string, ticket: string, question: string, isApproved: boolean) {
    const [sql, { log }, user] = [yield* SqlClient, yield* Runner.Runner, yield* CurrentUser]
    const [reviewer] = yield* sql`SELECT id FROM reviewers WHERE id = ${user.id}`
    if (reviewer === undefined || user.id === customer) return yield* new Forbidden()
    return yield* Session.answer(log, jobId(customer, ticket), question, isApproved, { by: user.id })
  },
  Effect.catchTag("QuestionError", () => Effect.fail(new Conflict())),
  Effect.catchTag(["LogError", "SqlError"], failAsUnavailable)
)

const tickets = HttpApiBuilder.group(Api, "tickets", (handlers) =>
  handlers
    .handle("submit", ({ params, payload }) => submit(params.id, payload.text))
    .handle("read", ({ params }) => read(params.id))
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
  yield* sql`CREATE TABLE IF NOT EXISTS reviewers (id text PRIMARY KEY)`
})

/** Needs an `HttpServer`, an `SqlClient` with the tables, a `LanguageModel`, a `Mailer` and a `Runner`. */
export const desk = HttpRouter.serve(
  HttpApiBuilder.layer(Api).pipe(Layer.provide(tickets), Layer.provide(authentication))
).pipe(Layer.provide(TicketLive))
