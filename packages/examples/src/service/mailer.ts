/**
 * The desk's mail service. It accepts no idempotency key, so only a person can tell whether a mail without a response was sent.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as HttpBody from "effect/http/HttpBody"
import * as HttpClient from "effect/http/HttpClient"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"

export const Mail = Schema.Struct({ to: Schema.String, text: Schema.String })

/** Toolscope reads the `cause` to tell a refusal from an outage and from a lost response. */
export class MailError extends Schema.TaggedError<MailError>()("MailError", { cause: Schema.Defect() }) {}

export class Mailer extends Context.Service<
  Mailer,
  { readonly send: (mail: typeof Mail.Type) => Effect.Effect<void, MailError> }
>()("desk/Mailer") {}

export const httpMailer = (url: string): Layer.Layer<Mailer, never, HttpClient.HttpClient> =>
  Layer.effect(
    Mailer,
    Effect.gen(function* () {
      const client = HttpClient.filterStatusOk(yield* HttpClient.HttpClient)
      return Mailer.of({
        send: (mail) =>
          client.post(url, { body: HttpBody.jsonUnsafe(mail) }).pipe(
            Effect.asVoid,
            Effect.mapError((cause) => new MailError({ cause }))
          )
      })
    })
  )
