/**
 * `createChats`: builds the service and its routes in one scope, and hands them out as promises.
 */
/// <reference lib="esnext.disposable" preserve="true" />
import { Chat, ChatRoutes } from "@toolscope/agent"
import { CallError, Tool } from "@toolscope/core"
import type { InboxEntry } from "@toolscope/promise"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as HttpEffect from "effect/http/HttpEffect"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Struct from "effect/Struct"
import { check, ofService } from "./check.ts"
import { contextOf } from "./context.ts"
import { modelOf, ofModelCalls } from "./models.ts"
import { hostOf, mcpToolsOf } from "./optional.ts"
import { convert } from "./tools.ts"
import type { ChatModels, Chats, ChatsOptions, ChatTools } from "./types.ts"
import { Verdicts } from "./verdicts.ts"

/** The service offers its background tools to every chat, so we refuse the call instead. */
const unlessWithheld = (tool: Tool.Any, offer: NonNullable<ChatsOptions["offer"]>): Tool.Any =>
  Tool.guarded(tool, (reach) =>
    Effect.gen(function* () {
      if (offer(tool.name, contextOf(yield* Chat.current))) return yield* reach
      return yield* Effect.fail(new CallError.NotReached({ why: "this user may not use the tool" }))
    })
  )

export const serviceOf = Effect.fnUntraced(function* (options: ChatsOptions) {
  const {
    clientTools = true,
    code,
    inbox: { onPerson, ...inbox } = {},
    instructions,
    modelSettings = {},
    offer
  } = options
  const verdicts = new Verdicts()
  const { background, provided, tools } = yield* Effect.promise(() => convert(options, verdicts))
  const ofServers = yield* mcpToolsOf(options.mcp)
  const listed = Effect.gen(function* () {
    const own = [...tools, ...(yield* ofServers)]
    // a client must not take the name of a tool in the background either
    const all = clientTools ? yield* ChatRoutes.withBrowserTools([...background, ...own]) : [...background, ...own]
    const chat = contextOf(yield* Chat.current)
    return all.slice(background.length).filter(({ name }) => offer?.(name, chat) ?? true)
  })
  const model = modelOf(options, provided, verdicts)
  const settings = {
    strict: false,
    ...Struct.pick(options, ofService),
    host: hostOf(options),
    tools: listed,
    background: offer === undefined ? background : background.map((tool) => unlessWithheld(tool, offer)),
    model: Struct.pick(modelSettings, ofModelCalls),
    ...(code && { code }),
    inbox: {
      ...inbox,
      ...(onPerson && { onPerson: (entry: InboxEntry) => Effect.tryPromise(() => Promise.resolve(onPerson(entry))) })
    },
    ...(instructions !== undefined && {
      instructions:
        typeof instructions === "string"
          ? instructions
          : (current: Chat.Current) => Effect.promise(async () => instructions(contextOf(current)))
    })
  } as unknown as Chat.Options<readonly [], Error, Scope.Scope, readonly []>
  return yield* Effect.provideContext(Chat.make(settings), yield* Layer.build(model))
})

const start = Effect.fnUntraced(function* (options: ChatsOptions) {
  const service = yield* serviceOf(options)
  const { path = "/api/chat" } = options
  const shared = {
    ...Struct.pick(options, ["maxBodyBytes", "showErrors"]),
    user: (request: HttpServerRequest.HttpServerRequest) =>
      Effect.flatMap(Effect.orDie(HttpServerRequest.toWeb(request)), (web) =>
        Effect.promise(async () => (await options.user(web)) ?? undefined)
      )
  }
  const routes = Layer.merge(
    ChatRoutes.useChat({ ...shared, path }),
    ChatRoutes.agUi({ ...shared, path: `${path.replace(/\/$/, "")}/ag-ui` as `/${string}` })
  )
  const app = yield* HttpRouter.toHttpEffect(Layer.provide(routes, Layer.succeed(Chat.Chat, service)))
  const handler = HttpEffect.toWebHandler(
    Effect.tapDefect(app, (defect) => Effect.logError("a request to a chat has failed", defect))
  )
  return { handler, service }
})

/** Rejects with the error itself, which the application can read. */
const run = async <A>(effect: Effect.Effect<A, unknown>): Promise<A> => {
  const exit = await Effect.runPromiseExit(effect)
  if (Exit.isFailure(exit)) throw Cause.squash(exit.cause)
  return exit.value
}

/**
 * Starts the chats of an application, and continues those that were unfinished. Call it once in a process.
 *
 * The promise rejects with a `TypeError` if an option is missing, misspelt or wrong, and with the cause if the log or an MCP server
 * cannot be used. During `next build`, which loads every route, nothing starts before the first request.
 *
 * @example
 * ```ts
 * import { createChats } from "@toolscope/ai-sdk/chat"
 * import { MockLanguageModelV4 } from "ai/test"
 *
 * await using chats = await createChats({ model: new MockLanguageModelV4(), log: ":memory:", user: () => undefined })
 * console.log((await chats.fetch(new Request("http://localhost/api/chat/7/messages"))).status) // => 401
 * ```
 *
 * @since 0.3.0
 */
export const createChats = async <TOOLS extends ChatTools>(given: ChatsOptions<TOOLS, ChatModels>): Promise<Chats> => {
  const options = given as ChatsOptions
  check(options)
  const scope = Scope.makeUnsafe()
  let closing: Promise<void> | undefined
  const close = () => (closing ??= run(Scope.close(scope, Exit.void)))
  let starting: Promise<Effect.Success<ReturnType<typeof start>>> | undefined
  const started = () =>
    (starting ??= run(Effect.onError(Scope.provide(start(options), scope), () => Scope.close(scope, Exit.void))))
  // a build must not continue the chats of the server, and would be killed in the middle of their calls
  if (process.env["NEXT_PHASE"] !== "phase-production-build") await started()
  const ask = async (request: (service: Chat.Service) => Effect.Effect<void, unknown>) => {
    if (closing !== undefined) throw new Error("the chats were closed")
    return run(request((await started()).service))
  }
  return {
    fetch: async (request) =>
      closing === undefined
        ? (await started()).handler(request)
        : new Response("the server is shutting down: try again", { status: 503 }),
    answer: (chat, question, answer, options) => ask((service) => service.answer(chat, question, answer, options)),
    deny: (chat, question, options) => ask((service) => service.deny(chat, question, options)),
    delete: (chat) => ask((service) => service.delete(chat)),
    close,
    [Symbol.asyncDispose]: close
  }
}
