/**
 * Chats over HTTP, with server-sent events. A browser that reconnects sends the id of its last event, which is the cursor.
 *
 * Everybody may use every chat here: add middleware that checks the caller before you serve this to others.
 */
import { Chat } from "@toolscope/agent"
import type { Log, QuestionError } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { HttpApi, HttpApiBuilder, HttpApiEndpoint, HttpApiGroup, HttpApiSchema } from "effect/http-api"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"

class Refused extends Schema.TaggedError<Refused>()("Refused", { message: Schema.String }, { httpApiStatus: 409 }) {}

const params = { id: Schema.String.check(Schema.isPattern(/^[\w-]{1,100}$/)) }
const Cursor = Schema.FiniteFromString.check(Schema.isInt(), Schema.isGreaterThanOrEqualTo(0))
const Sent = Schema.Struct({
  id: Schema.String,
  event: Schema.Literal("message"),
  data: Schema.fromJsonString(Chat.Event)
})

export const Api = HttpApi.make("chats").add(
  HttpApiGroup.make("chats")
    .add(
      HttpApiEndpoint.post("send", "/messages", {
        params,
        payload: Schema.Struct({ text: Schema.String, key: Schema.String }),
        error: Refused
      }),
      HttpApiEndpoint.post("approve", "/approvals", {
        params,
        payload: Schema.Struct({ question: Schema.String, isApproved: Schema.Boolean }),
        error: Refused
      }),
      HttpApiEndpoint.post("stop", "/stop", { params, error: Refused }),
      HttpApiEndpoint.get("events", "/events", {
        params,
        headers: { "last-event-id": Schema.optionalKey(Cursor) },
        success: HttpApiSchema.StreamSse({ events: Sent, keepAlive: "15 seconds" })
      })
    )
    .prefix("/chats/:id")
)

/** The client can mend a refusal. Any other error of the log is the server's. */
const respond = (request: Effect.Effect<unknown, Log.LogError | QuestionError.QuestionError>) =>
  Effect.catch(Effect.asVoid(request), (error) =>
    error._tag === "LogError" && error.reason._tag !== "InvalidId"
      ? Effect.die(error)
      : Effect.fail(new Refused({ message: error.message }))
  )

const handlers = HttpApiBuilder.group(
  Api,
  "chats",
  Effect.fn(function* (group) {
    const chat = yield* Chat.Chat
    return group.handleAll({
      send: ({ params: { id }, payload: { key, text } }) => respond(chat.send(id, text, { key })),
      approve: ({ params: { id }, payload: { isApproved, question } }) =>
        respond(isApproved ? chat.answer(id, question, true) : chat.deny(id, question)),
      stop: ({ params: { id } }) => respond(chat.stop(id)),
      events: ({ headers, params: { id } }) =>
        chat.events(id, { after: headers["last-event-id"] }).pipe(
          Stream.map((data) => ({ id: String(data.cursor), event: "message" as const, data })),
          Stream.orDie,
          Effect.succeed
        )
    })
  })
)

export const routes = Layer.provide(HttpApiBuilder.layer(Api), handlers)
