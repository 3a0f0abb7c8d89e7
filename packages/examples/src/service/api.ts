/**
 * The HTTP interface of a help desk.
 */
import * as Context from "effect/Context"
import * as HttpApi from "effect/http-api/HttpApi"
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import * as HttpApiError from "effect/http-api/HttpApiError"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiMiddleware from "effect/http-api/HttpApiMiddleware"
import * as HttpApiSecurity from "effect/http-api/HttpApiSecurity"
import * as Schema from "effect/Schema"

export class CurrentUser extends Context.Service<CurrentUser, { readonly id: string }>()("desk/CurrentUser") {}

export class Authentication extends HttpApiMiddleware.Service<Authentication, { provides: CurrentUser }>()(
  "desk/Authentication",
  { security: { bearer: HttpApiSecurity.bearer }, error: HttpApiError.Unauthorized }
) {}

/** The client chooses the id, and repeats its request after a 503 or a lost connection. Another text under that id gets 409. */
const answer = HttpApiEndpoint.put("answer", "/tickets/:id", {
  params: { id: Schema.String.check(Schema.isPattern(/^[\w-]{1,64}$/)) },
  payload: Schema.Struct({ text: Schema.NonEmptyString }),
  success: Schema.Struct({ reply: Schema.String }),
  error: [HttpApiError.Conflict, HttpApiError.ServiceUnavailable]
})

export const Api = HttpApi.make("desk").add(HttpApiGroup.make("tickets").add(answer).middleware(Authentication))
