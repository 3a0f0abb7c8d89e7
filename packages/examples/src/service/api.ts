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
const ticket = { params: { id }, payload: Schema.Struct({ text: Schema.NonEmptyString }) }

const Reply = Schema.Struct({ reply: Schema.String })
const InReview = Schema.Struct({ inReview: Schema.Literal(true) }).pipe(HttpApiSchema.status(202))
const errors = [HttpApiError.Conflict, HttpApiError.ServiceUnavailable] as const

/** The client chooses the id, and repeats its request after a 202, a 503 or a lost connection. Another text under that id gets 409. */
const answer = HttpApiEndpoint.put("answer", "/tickets/:id", { ...ticket, success: [Reply, InReview], error: errors })

/** The pieces of the reply come first. The last line is the result of `answer`. */
export const Line = Schema.Union([Schema.Struct({ delta: Schema.String }), Reply, InReview, ...errors])

const stream = HttpApiEndpoint.put("stream", "/tickets/:id/stream", {
  ...ticket,
  success: HttpApiSchema.StreamNdjson({ schema: Line })
})

/** A reviewer decides about a question that `toolscope inbox` lists, and the ticket continues. */
const review = HttpApiEndpoint.post("review", "/reviews/:customer/:id", {
  params: { customer: Schema.String, id },
  payload: Schema.Struct({ question: Schema.String, approved: Schema.Boolean }),
  success: [Reply, InReview],
  error: [...errors, HttpApiError.Forbidden, HttpApiError.NotFound]
})

export const Api = HttpApi.make("desk").add(
  HttpApiGroup.make("tickets").add(answer, stream, review).middleware(Authentication)
)
