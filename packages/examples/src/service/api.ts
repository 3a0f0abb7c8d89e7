/**
 * The HTTP interface of a help desk.
 */
import * as Context from "effect/Context"
import * as HttpApi from "effect/http-api/HttpApi"
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import * as HttpApiError from "effect/http-api/HttpApiError"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiMiddleware from "effect/http-api/HttpApiMiddleware"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as HttpApiSecurity from "effect/http-api/HttpApiSecurity"
import * as Schema from "effect/Schema"

export class CurrentUser extends Context.Service<CurrentUser, { readonly id: string }>()("desk/CurrentUser") {}

export class Authentication extends HttpApiMiddleware.Service<Authentication, { provides: CurrentUser }>()(
  "desk/Authentication",
  { security: { bearer: HttpApiSecurity.bearer }, error: HttpApiError.Unauthorized }
) {}

const id = Schema.String.check(Schema.isPattern(/^[\w-]{1,64}$/))

/** PostgreSQL keeps neither a NUL nor half a character, so a request with one would be repeated in vain. */
const Text = Schema.String.check(Schema.isPattern(/^[^\0\p{Surrogate}]+$/u))

const State = Schema.Literals(["working", "inReview", "withOperator", "stopped", "answered"])
export const TicketView = Schema.Struct({ id, state: State, reply: Schema.optionalKey(Schema.String) })
const { Conflict, Forbidden, NotFound, ServiceUnavailable } = HttpApiError

/** A place in a list or in a stream of events. */
const after = Schema.optionalKey(Schema.FiniteFromString.check(Schema.isInt(), Schema.isGreaterThanOrEqualTo(0)))

/** The client chooses the id, and repeats its request after a 503 or a lost connection. Another text under that id gets 409. */
const submit = HttpApiEndpoint.put("submit", "/tickets/:id", {
  params: { id },
  payload: Schema.Struct({ text: Text }),
  success: HttpApiSchema.Accepted,
  error: [Conflict, ServiceUnavailable]
})

/** The ticket is `stopped` once its job has ended. One that has ended before gets 409. */
const cancel = HttpApiEndpoint.delete("cancel", "/tickets/:id", {
  params: { id },
  success: HttpApiSchema.Accepted,
  error: [Conflict, ServiceUnavailable]
})

const list = HttpApiEndpoint.get("list", "/tickets", {
  query: { after },
  success: Schema.Struct({ tickets: Schema.Array(TicketView), next: Schema.optionalKey(Schema.Int) }),
  error: ServiceUnavailable
})

export const PageEvent = Schema.Struct({
  id: Schema.String,
  event: Schema.Literals(["state", "draft"]),
  data: Schema.String
})

/** Server-sent events until the ticket ends: each `state`, and each `draft` of the reply. */
const follow = HttpApiEndpoint.get("follow", "/tickets/:id/events", {
  params: { id },
  headers: { "last-event-id": after },
  success: HttpApiSchema.StreamSse({
    events: PageEvent,
    error: ServiceUnavailable,
    keepAlive: "15 seconds"
  }),
  error: [NotFound, ServiceUnavailable]
})

/** A reviewer decides about a question that `toolscope inbox` lists, and may change its `params`. The ticket continues by itself. */
const review = HttpApiEndpoint.post("review", "/reviews/:customer/:id", {
  params: { customer: Text, id },
  payload: Schema.Struct({
    question: Schema.String,
    approved: Schema.Boolean,
    params: Schema.optionalKey(Schema.Struct({ order: Schema.Int, euros: Schema.Int }))
  }),
  error: [Conflict, Forbidden, ServiceUnavailable]
})

/** The webhook of the service that collects ratings. It may send an `event` twice, or too late. */
const rate = HttpApiEndpoint.post("rate", "/ratings/:customer/:id", {
  params: { customer: Text, id },
  payload: Schema.Struct({ event: id, stars: Schema.Literals([1, 2, 3, 4, 5]) }),
  error: [Forbidden, ServiceUnavailable]
})

export const Api = HttpApi.make("desk").add(
  HttpApiGroup.make("tickets").add(submit, cancel, list, follow, review, rate).middleware(Authentication)
)
