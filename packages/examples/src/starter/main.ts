/**
 * Serves the agent. README.md lists the variables.
 */
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { ChatRoutes } from "@toolscope/agent"
import { PostgresLog, SqliteLog } from "@toolscope/durable"
import { Effect, Layer, Redacted } from "effect"
import { FetchHttpClient, HttpRouter } from "effect/http"
import { createServer } from "node:http"
import { agentOn } from "./agent.ts"
import { fakeModel } from "./fakeModel.ts"
import { startFakeShop } from "./fakeShop.ts"
import { shopAt } from "./shop.ts"

const { LOG = "log.db", PORT = "3000", SHOP_URL } = process.env
const { OPENAI_API_KEY = "none", OPENAI_BASE_URL, OPENAI_MODEL = "local" } = process.env

// FACT: all instances share this log, and it survives a deploy. Only the log knows which orders are paid.
const log = /^postgres(ql)?:/.test(LOG) ? PostgresLog.make(LOG) : SqliteLog.make(LOG)

const modelAt = (apiUrl: string) =>
  OpenAiLanguageModel.layer({ model: OPENAI_MODEL }).pipe(
    Layer.provide(OpenAiClient.layer({ apiUrl, apiKey: Redacted.make(OPENAI_API_KEY) })),
    Layer.provide(FetchHttpClient.layer)
  )
const model = OPENAI_BASE_URL === undefined ? fakeModel : modelAt(OPENAI_BASE_URL)
const shop = shopAt(SHOP_URL ?? (await startFakeShop(console.log)).url)

// FACT: `user` is who has logged in. Here any client may name itself, so add your login before you leave 127.0.0.1.
const routes = ChatRoutes.useChat({ user: ({ headers }) => Effect.succeed({ id: headers["user"] ?? "ada" }) })

HttpRouter.serve(routes, { disableLogger: true }).pipe(
  Layer.provide(agentOn(log)),
  Layer.provide([model, shop]),
  Layer.provide(NodeHttpServer.layer(createServer, { host: "127.0.0.1", port: Number(PORT) })),
  Layer.launch,
  NodeRuntime.runMain
)
