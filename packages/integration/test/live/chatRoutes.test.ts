/**
 * The routes of both protocols in an Effect `HttpRouter` on a real server, and `createChats` on PostgreSQL.
 */
import { NodeHttpServer } from "@effect/platform-node"
import { assert, it } from "@effect/vitest"
import { Chat, ChatRoutes, ScriptedModel } from "@toolscope/agent"
import { SqliteLog } from "@toolscope/durable"
import { contract, tool } from "@toolscope/promise"
import * as Effect from "effect/Effect"
import { HttpRouter, HttpServer, type HttpServerRequest } from "effect/http"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { createServer } from "node:http"
import { clientsOf, linesOf, open, partsIn, payInto, until } from "../../../ai-sdk/test/live/chats.ts"
import { freePort } from "../../../cluster/test/chaos/proxy.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"

const locate = ChatRoutes.browserTool("locate", { parameters: Schema.Struct({ exact: Schema.Boolean }) })
const who = tool({ name: "who", contract: contract.readOnly, execute: () => Chat.currentUnsafe().owner })
const model = ScriptedModel.layer([[{ call: "who" }, { call: "locate", params: { exact: true } }], "Done."])
const user = ({ headers }: HttpServerRequest.HttpServerRequest) =>
  Effect.succeed(headers["user"] === undefined ? undefined : { id: headers["user"] })

const served = HttpRouter.serve(
  Layer.merge(ChatRoutes.useChat({ user }), ChatRoutes.agUi({ user, path: "/api/chat/ag-ui" })),
  {
    disableLogger: true,
    disableListenLog: true
  }
).pipe(
  Layer.provide(Chat.layer({ host: Chat.local(SqliteLog.make(":memory:")), tools: [who, locate] })),
  Layer.provide(model),
  Layer.provideMerge(NodeHttpServer.layer(createServer, { host: "127.0.0.1", port: 0, gracefulShutdownTimeout: 0 }))
)

it.live("one chat begins in useChat and continues in AG-UI", () =>
  Effect.gen(function* () {
    const { agUi, history, useChat } = clientsOf(fetch, yield* HttpServer.addressFormattedWith(Effect.succeed))
    yield* Effect.promise(async () => {
      const chat = useChat()
      await chat.sendMessage({ text: "Where?" })
      const agent = agUi()
      await agent.runAgent()
      agent.addMessage({ id: "mine", role: "tool", toolCallId: partsIn(chat, "locate")[0].toolCallId, content: "Ulm" })
      await agent.runAgent()
      const calls = ['tool-who output-available "ada"', 'tool-locate output-available "Ulm"']
      assert.deepStrictEqual(linesOf(await history()), ["user: Where?", ...calls, "assistant: Done."])
    })
  }).pipe(Effect.provide(served))
)

it("createChats on PostgreSQL takes an approval on another machine", { timeout: 180_000 }, async () => {
  await using server = await startPostgres()
  const [log, paid] = [server.newDatabase(), [] as Array<number>]
  const start = async (answers: Parameters<typeof open>[0]) =>
    open(answers, {
      log,
      tools: { pay: payInto(paid) },
      cluster: { address: { host: "127.0.0.1", port: await freePort() } }
    })
  const first = await start([[{ call: "pay", input: { euros: 5 } }]])
  await first.useChat().sendMessage({ text: "Pay" })
  const second = await start([])
  const chat = second.useChat({ messages: await second.history() })
  await chat.addToolApprovalResponse({ id: partsIn(chat, "pay")[0].approval.id, approved: true })
  await until(() => linesOf(chat.messages).includes("assistant: Done."))
  assert.deepStrictEqual(paid, [5])
  await Promise.all([first.chats.close(), second.chats.close()])
})
