/**
 * The routes of `createChats` as a function from a `Request` to a `Response`.
 */
import { Chat, ChatRoutes } from "@toolscope/agent"
import { asJson, lifecycleOf, OnPost } from "@toolscope/agent/internal/shared/chats"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as HttpEffect from "effect/http/HttpEffect"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as Struct from "effect/Struct"
import { AsyncLocalStorage } from "node:async_hooks"
import { contextOf } from "./context.ts"
import { detached, type Stores, type Within } from "./stores.ts"
import type { Chats, ChatsOptions } from "./types.ts"

const InRequest = Context.Reference<Within>("@toolscope/ai-sdk/internal/InRequest", { defaultValue: () => detached })

/** Called when the response has ended, or its client has left. */
const OnEnded = Context.Reference<() => void>("@toolscope/ai-sdk/internal/OnEnded", { defaultValue: () => () => {} })

const inRequest = <A>(run: () => A | PromiseLike<A>): Effect.Effect<A> =>
  InRequest.use((within) => Effect.promise(async () => within(run)))

const refusalOf = Effect.fnUntraced(function* (thrown: unknown) {
  if (thrown instanceof Response)
    return yield* Effect.fail({ status: thrown.status, message: yield* Effect.promise(() => thrown.text()) })
  yield* Effect.logWarning(`createChats(): the option body has refused a request: ${String(thrown)}`)
  return yield* Effect.fail({ status: 400, message: "the fields of the request are not acceptable" })
})

/** Resolves when the work that the service has now has ended. */
export const settle = (service: Chat.Service): Promise<void> =>
  detached(() => Effect.runPromise(lifecycleOf(service).settle))

export const handlerOf = Effect.fnUntraced(function* (
  service: Chat.Service,
  options: ChatsOptions,
  stores: Stores
): Effect.fn.Return<Chats["fetch"], never, Scope.Scope> {
  const { body, path = "/api/chat", waitUntil } = options
  const shared: ChatRoutes.Options = {
    ...Struct.pick(options, ["maxBodyBytes", "showErrors"]),
    user: (request) =>
      Effect.flatMap(Effect.orDie(HttpServerRequest.toWeb(request)), (web) =>
        inRequest(async () => {
          const user = await options.user(web)
          // a user without a context has lost the fields of an earlier one
          return user == null ? undefined : { id: user.id, context: user.context ?? {} }
        })
      ),
    ...(body && {
      body: (fields, { id, message, user }) => {
        const chat = contextOf({ id, owner: user.id, context: user.context })
        return Effect.catchDefect(
          inRequest(async () => asJson({ kept: await body(fields, chat, message) })["kept"]),
          refusalOf
        )
      }
    })
  }
  const routes = Layer.merge(
    ChatRoutes.useChat({ ...shared, path }),
    ChatRoutes.agUi({ ...shared, path: `${path.replace(/\/$/, "")}/ag-ui` as `/${string}` })
  )
  const app = yield* HttpRouter.toHttpEffect(Layer.provide(routes, Layer.succeed(Chat.Chat, service)))
  const handler = HttpEffect.toWebHandler(
    OnEnded.use((onEnded) => Effect.addFinalizer(() => Effect.sync(onEnded))).pipe(
      Effect.andThen(app),
      Effect.tapDefect((defect) => Effect.logError("a request to a chat has failed", defect))
    )
  )
  return async (request) => {
    const within: Within = AsyncLocalStorage.snapshot()
    const services = Context.add(Context.make(InRequest, within), OnPost, (chatId, userId) =>
      stores.keep({ chatId, userId }, within)
    )
    const ended = Promise.withResolvers<void>()
    waitUntil?.(ended.promise.then(() => settle(service)))
    return detached(() => handler(request, Context.add(services, OnEnded, ended.resolve)))
  }
})
