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

const Reply = Schema.Struct({ reply: Schema.String })
const Pending = Schema.Struct({ state: Schema.Literals(["working", "inReview", "withOperator", "stopped"]) })
const success = [Reply, Pending.pipe(HttpApiSchema.status(202))] as const
const { Conflict, Forbidden, NotFound, ServiceUnavailable } = HttpApiError

/** The client chooses the id, and repeats its request after a 503 or a lost connection. Another text under that id gets 409. */
const submit = HttpApiEndpoint.put("submit", "/tickets/:id", {
  params: { id },
  payload: Schema.Struct({ text: Schema.NonEmptyString }),
  success,
  error: [Conflict, NotFound, ServiceUnavailable]
})

const read = HttpApiEndpoint.get("read", "/tickets/:id", {
  params: { id },
  success,
  error: [NotFound, ServiceUnavailable]
})

/** A reviewer decides about a question that `toolscope inbox` lists, and the ticket continues by itself. */
const review = HttpApiEndpoint.post("review", "/reviews/:customer/:id", {
  params: { customer: Schema.String, id },
  payload: Schema.Struct({ question: Schema.String, approved: Schema.Boolean }),
  error: [Conflict, Forbidden, ServiceUnavailable]
})

export const Api = HttpApi.make("desk").add(
  HttpApiGroup.make("tickets").add(submit, read, review).middleware(Authentication)
)
