/**
 * Serves `Chat` to the front ends that people have: `useChat` of the AI SDK, and clients of AG-UI.
 *
 * The routes believe only the new input of a request, never the history that it sends. A repeated request does nothing
 * twice, and a user reaches only the chats that they have begun. An id has at most 100 characters.
 * An edit of a message that the agent has not read yet gets status 409.
 *
 * | route, below `path` | does |
 * | --- | --- |
 * | `POST /` | the request of the protocol |
 * | `GET /` | lists the user's chats. Takes `limit`, and as `after` the JSON of the last chat of the page before |
 * | `GET /ID/messages` | returns the history, as messages of the protocol |
 * | `GET /ID/files/MESSAGE/INDEX` | returns an attachment |
 * | `PATCH /ID`, `DELETE /ID` | sets the `title` of the chat; deletes it |
 * | `GET /ID/allowances` | lists the tools that the user has allowed for the whole chat |
 * | `POST /ID/revoke` | takes `{ tool }`, and ends that allowance |
 * | `POST /ID/stop` | stops the chat, and with `?keepBackground=true` spares its background calls. With `?message=ID`, once or more, it gives 409 unless the present reply is, or answers, one of those messages. A client that only aborts its request stops nothing |
 * | `POST /ID/stop-call` | takes `{ call, reason? }`, stops the tool call with that id, and returns `{ stopped }` |
 *
 * @category Serve chats
 * @since 0.3.0
 */
import type { Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as HttpRouter from "effect/http/HttpRouter"
import * as Latch from "effect/Latch"
import type * as Layer from "effect/Layer"
import type * as Schema from "effect/Schema"
import { Chat, current } from "./Chat.ts"
import * as AgUi from "./internal/routes/agUi.ts"
import * as Browser from "./internal/routes/browser.ts"
import { type Options, type Protocol, makeRoutes } from "./internal/routes/http.ts"
import * as UseChat from "./internal/routes/useChat.ts"
import { lifecycleOf } from "./internal/service/lifecycle.ts"

export type { BrowserToolOptions } from "./internal/routes/browser.ts"
export type { Options, User } from "./internal/routes/http.ts"

/**
 * A layer that adds routes to an `HttpRouter`. `E` and `R` are those of the option `user`.
 *
 * @since 0.3.0
 */
export type Routes<E, R> = Layer.Layer<
  never,
  never,
  | Chat
  | HttpRouter.HttpRouter
  | HttpRouter.Request.From<"Requires", Exclude<R, HttpRouter.Provided>>
  | HttpRouter.Request.From<"Error", E>
>

const makeRoutesLayer = <E, R>(protocol: () => Protocol, options: Options<E, R>): Routes<E, R> =>
  HttpRouter.addAll(
    Effect.gen(function* () {
      const chat = yield* Chat
      const closed = yield* Effect.acquireRelease(Latch.make(), ({ open }) =>
        Effect.andThen(lifecycleOf(chat).drain, open)
      )
      return makeRoutes({ chat, closed }, protocol(), options)
    })
  )

/**
 * The routes of `useChat`, by default below `/api/chat`. `GET /ID/stream` resumes: it replays the last answer, and
 * follows it to its end. It gives 204 if the chat rests and this process has sent that answer.
 *
 * The `toolMetadata` of a call has its `outcome`, its `progress`, its inner `calls`, and a `warning` if the model has read
 * one beside the value. It has `repeated: true` if `Contract.once` has given it the result of an earlier call. The `metadata` of an answer has its
 * `end`, the chat's `tokens`, and the number of calls that run in the `background`. A question of a handler appears as
 * a call of `toolscope_question`, which the client answers with `addToolOutput`.
 *
 * A call without a value has the state `output-error`. If its write has happened or may have, `toolMetadata.change`
 * is `happened` or `mayHaveHappened`, and `errorText` says so too. `toolMetadata.progress.output` has the last 4,000
 * characters of a running call's output.
 *
 * A tool that runs in the browser arrives in `onToolCall`. Reply with `addToolOutput`, and let
 * `sendAutomaticallyWhen` also accept `lastAssistantMessageIsCompleteWithToolCalls`. Such a tool counts as a write,
 * unless its contract says that it only reads.
 *
 * `useChat` cannot change an earlier answer. So if a new message withdraws a call's approval, or a page resumes behind a
 * call that was running, the next answer begins with a `data-background` part: `{ toolCallId, outcome, output | errorText }`.
 * That part and the call's `toolMetadata` have `withdrawn: true` if its question was withdrawn. If the user writes before the page
 * has polled for a background result, the next answer also begins with that part, whose field `reply` holds what the model said about it.
 *
 * `regenerate()` without a `messageId` gets status 409 if the chat has a later message, as from another tab.
 *
 * Each approval of an inner call is a tool part of its own. After a reload, the history also has the messages that the agent has not
 * read yet. An answer may end before its first word. Its `metadata.end` then says how it ended, and if it failed, `resume` delivers the error again.
 *
 * If the user writes while the agent works, the browser may have two responses open, and `status` becomes `"ready"` when the earlier
 * one ends. To know whether the agent is busy, also count the pending promises of `sendMessage`. Each waiting message keeps its response
 * open, and over HTTP/1.1 a browser has only six connections. So close further responses, or a stop cannot get through.
 *
 * @example
 * ```ts
 * import { Chat, ChatRoutes, ScriptedModel } from "@toolscope/agent"
 * import { SqliteLog } from "@toolscope/durable"
 * import * as Effect from "effect/Effect"
 * import * as HttpRouter from "effect/http/HttpRouter"
 * import * as Layer from "effect/Layer"
 *
 * const chats = Chat.layer({ host: Chat.local(SqliteLog.make(":memory:")), tools: [] })
 * const routes = ChatRoutes.useChat({ user: () => Effect.succeed({ id: "ada" }) })
 * const app = routes.pipe(Layer.provide(chats), Layer.provide(ScriptedModel.layer(["Hello!"])))
 *
 * const { dispose, handler } = HttpRouter.toWebHandler(app, { disableLogger: true })
 * console.log(await (await handler(new Request("http://localhost/api/chat/7/messages"))).json()) // => []
 * await dispose()
 * ```
 *
 * @category Routes
 * @since 0.3.0
 */
export const useChat = <E = never, R = never>(options: Options<E, R>): Routes<E, R> =>
  makeRoutesLayer(UseChat.useChat, options)

/**
 * The routes of AG-UI, by default below `/api/ag-ui`. The thread is the chat. A run without new input joins the last answer.
 *
 * Approvals and questions are interrupts; resume an approval with `{ approved, editedArgs?, reason? }`. The `metadata` of a
 * result has the call's `outcome`. Progress and inner calls are activities of the type `toolscope.call`. The `tools`,
 * `context` and `state` of a request are stored in the context of its message, under `agUi`; the model reads none of them
 * unless you use {@link withBrowserTools} or `instructions`.
 *
 * If an answer has ended before its first word, the user's message has its end and its error, in `metadata.reply`.
 *
 * @category Routes
 * @since 0.3.0
 */
export const agUi = <E = never, R = never>(options: Options<E, R>): Routes<E, R> =>
  makeRoutesLayer(() => AgUi.agUi, options)

/**
 * A tool that runs in the browser. Its call waits, as a question does, until the client sends a result or the user writes.
 * That result is the user's input: trust it no more than a message.
 *
 * @category Tools of the browser
 * @since 0.3.0
 */
export const browserTool: <const Name extends string, P extends Tool.AnySchema = Schema.Struct<{}>>(
  name: Name,
  options?: Browser.BrowserToolOptions<P>
) => Tool.Tool<Name, Tool.Input<P>, Schema.Json, { readonly message: string }, never> = Browser.browserTool as never

/**
 * Adds the tools that an AG-UI client has declared with its last message. Pass the result as `tools` of `Chat`. If a
 * name is taken, the server's tool stays.
 *
 * @category Tools of the browser
 * @since 0.3.0
 */
export const withBrowserTools = <T extends Tool.Base>(
  tools: ReadonlyArray<T>
): Effect.Effect<ReadonlyArray<T | Tool.Tool<string, never, unknown, unknown, never>>> =>
  Effect.map(current, ({ context }) => AgUi.withClientTools(context, tools as never) as never)
