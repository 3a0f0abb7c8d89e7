/**
 * A help desk whose tickets finish by themselves after a crash, an outage or a review: each is a job of one `Program`.
 */
import { Program, Runner } from "@toolscope/cluster"
import { Session } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import { Conflict, Forbidden, NotFound, ServiceUnavailable, Unauthorized } from "effect/http-api/HttpApiError"
import * as HttpRouter from "effect/http/HttpRouter"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { SqlClient } from "effect/sql/SqlClient"
import * as Stream from "effect/Stream"
import { inbox } from "./alerts.ts"
import { Api, Authentication, CurrentUser, type PageEvent, type TicketView } from "./api.ts"
import { replyTo } from "./pipeline.ts"
import { Rated, surveyOf } from "./surveys.ts"

const Input = Schema.Struct({ customer: Schema.String, text: Schema.String })
type Input = typeof Input.Type
type Status = Program.Status<Input, string, never>

export const Ticket = Program.make("Ticket", {
  input: Input,
  success: Schema.String,
  // one ticket of a customer at a time, so that each clerk sees the refunds before it
  key: ({ customer }) => customer
})

const markCancelled = (job: string) =>
  SqlClient.use((sql) => Effect.asVoid(sql`UPDATE tickets SET state = 'cancelled' WHERE id = ${job}`))

const work = ({ text }: Input, job: string) =>
  replyTo(text).pipe(
    // The runner waits out an outage. Any other error dies, and so alerts an operator.
    Effect.orDie,
    // Each wait interrupts the code too. A step runs only after a stop: once, and after the job's undos.
    Effect.onInterrupt(() => Session.step("cancelled", Effect.orDie(markCancelled(job)), { success: Schema.Void }))
  )

export const TicketLive = Ticket.layer(work, {
  services: ({ customer }) => Layer.succeed(CurrentUser, { id: customer }),
  owner: ({ customer }) => customer,
  inbox
})

/** The id names the customer, so nobody can read another's ticket. */
const jobId = (customer: string, ticket: string): string => `${customer}:${ticket}`

const states: Partial<Record<Status["_tag"], (typeof TicketView.Type)["state"]>> = {
  AwaitsAnswer: "inReview",
  AwaitsOperator: "withOperator",
  Failed: "stopped",
  Succeeded: "answered"
}

const viewOf = (job: string, status: Status): typeof TicketView.Type => ({
  id: job.slice(job.lastIndexOf(":") + 1),
  state: states[status._tag] ?? "working",
  ...(status._tag === "Succeeded" && { reply: status.value })
})

const failAsUnavailable = (error: unknown) =>
  Effect.andThen(Effect.logError(error), Effect.fail(new ServiceUnavailable()))

const submit = Effect.fn(
  function* (ticket: string, text: string) {
    const [sql, { id: customer }, now] = [yield* SqlClient, yield* CurrentUser, yield* Clock.currentTimeMillis]
    const id = jobId(customer, ticket)
    yield* sql`INSERT INTO tickets VALUES (${id}, ${customer}, ${text}, ${now}, 'accepted') ON CONFLICT DO NOTHING`
    if ((yield* sql`SELECT id FROM tickets WHERE id = ${id} AND text = ${text}`).length === 0)
      return yield* new Conflict()
    yield* Ticket.start(id, { customer, text })
  },
  // On PostgreSQL, the job commits with the row. On SQLite, a failure between them leaves the job to the client's next try.
  (effect) =>
    SqlClient.use((sql) => sql.onDialectOrElse({ pg: () => sql.withTransaction(effect), orElse: () => effect })),
  Effect.catchTag(["ProgramError", "SqlError"], failAsUnavailable)
)

const cancel = Effect.fn(
  function* (ticket: string) {
    const job = jobId((yield* CurrentUser).id, ticket)
    if (!(yield* Ticket.stop(job))) return yield* new Conflict()
    // a ticket that still waits for its turn ends at once, and runs none of its code
    const hasEnded = (yield* Ticket.status(job))?._tag === "Failed"
    return yield* hasEnded ? markCancelled(job) : Effect.void
  },
  Effect.catchTag(["ProgramError", "SqlError"], failAsUnavailable)
)

const list = Effect.fn(
  function* (after: number | undefined) {
    const { items, next } = yield* Ticket.list({ owner: (yield* CurrentUser).id, after })
    return { tickets: items.map((job) => viewOf(job.id, job)), ...(next !== undefined && { next }) }
  },
  Effect.catchTag("LogError", failAsUnavailable)
)

/** The other events have the calls of the job, which are not for its customer. */
const toPageEvents = (
  job: string,
  event: Program.Event<Input, string, never>
): ReadonlyArray<typeof PageEvent.Type> => {
  const id = String(event.cursor)
  if (event.type === "job.status") return [{ id, event: "state", data: JSON.stringify(viewOf(job, event.status)) }]
  return event.type === "agent.said" && event.agent === "writer" ? [{ id, event: "draft", data: event.text }] : []
}

const follow = Effect.fn(
  function* (ticket: string, after: number | undefined) {
    const [sql, runner] = [yield* SqlClient, yield* Runner.Runner]
    const job = jobId((yield* CurrentUser).id, ticket)
    if ((yield* sql`SELECT id FROM tickets WHERE id = ${job}`).length === 0) return yield* new NotFound()
    return Ticket.events(job, { after }).pipe(
      Stream.map((event) => toPageEvents(job, event)),
      Stream.flattenIterable,
      Stream.catch((error) => Stream.fromEffect(failAsUnavailable(error))),
      Stream.provideService(Runner.Runner, runner)
    )
  },
  Effect.catchTag("SqlError", failAsUnavailable)
)

const review = Effect.fn(
  function* (customer: string, ticket: string, question: string, decision: { readonly approved: boolean }) {
    const [sql, { log }, user] = [yield* SqlClient, yield* Runner.Runner, yield* CurrentUser]
    const [reviewer] = yield* sql`SELECT id FROM reviewers WHERE id = ${user.id}`
    if (reviewer === undefined || user.id === customer) return yield* new Forbidden()
    return yield* Session.answer(log, jobId(customer, ticket), question, decision, { by: user.id })
  },
  Effect.catchTag("QuestionError", () => Effect.fail(new Conflict())),
  Effect.catchTag(["LogError", "SqlError"], failAsUnavailable)
)

const rate = Effect.fn(
  function* (customer: string, ticket: string, event: string, stars: number) {
    if ((yield* CurrentUser).id !== "ratings") return yield* new Forbidden()
    return yield* Effect.asVoid(
      Rated.send((yield* Runner.Runner).log, surveyOf(jobId(customer, ticket)), stars, { id: event })
    )
  },
  Effect.catchReason("SignalError", "JobEnded", () => Effect.void),
  Effect.catchTag(["LogError", "SignalError"], failAsUnavailable)
)

const tickets = HttpApiBuilder.group(Api, "tickets", (handlers) =>
  handlers
    .handle("submit", ({ params, payload }) => submit(params.id, payload.text))
    .handle("cancel", ({ params }) => cancel(params.id))
    .handle("list", ({ query }) => list(query.after))
    .handle("follow", ({ headers, params }) => follow(params.id, headers["last-event-id"]))
    .handle("review", ({ params, payload: { question, ...decision } }) =>
      review(params.customer, params.id, question, decision)
    )
    .handle("rate", ({ params, payload }) => rate(params.customer, params.id, payload.event, payload.stars))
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
  yield* sql`CREATE TABLE IF NOT EXISTS tickets (id text PRIMARY KEY, customer text, text text, opened bigint, state text)`
})

/** Needs an `HttpServer`, an `SqlClient` with the tables, a `LanguageModel`, a `Mailer` and a `Runner`. */
export const desk = HttpRouter.serve(
  HttpApiBuilder.layer(Api).pipe(Layer.provide(tickets), Layer.provide(authentication))
).pipe(Layer.provide(TicketLive))
