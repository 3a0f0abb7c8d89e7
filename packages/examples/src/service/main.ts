/**
 * Starts the help desk. Set `DATABASE` to an SQLite file, `PORT`, and `OPENAI_BASE_URL`, `OPENAI_API_KEY`, `OPENAI_MODEL` and `SPARE_MODEL`.
 */
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { Agent } from "@toolscope/agent"
import { SqliteLog } from "@toolscope/durable"
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import * as ExecutionPlan from "effect/ExecutionPlan"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Layer from "effect/Layer"
import { createServer } from "node:http"
import { desk } from "./desk.ts"

const modelIn = (variable: string) =>
  Layer.unwrap(Effect.map(Config.String(variable), (model) => OpenAiLanguageModel.layer({ model })))

const models = Agent.fallback(
  ExecutionPlan.make({ provide: modelIn("OPENAI_MODEL") }, { provide: modelIn("SPARE_MODEL") })
).pipe(
  Layer.provide(
    OpenAiClient.layerConfig({ apiKey: Config.Redacted("OPENAI_API_KEY"), apiUrl: Config.String("OPENAI_BASE_URL") })
  ),
  Layer.provide(FetchHttpClient.layer)
)

const filename = Config.String("DATABASE")
const server = NodeHttpServer.layerConfig(createServer, { host: Config.succeed("127.0.0.1"), port: Config.Int("PORT") })

desk.pipe(
  Layer.provide([server, models, SqliteLog.layerConfig(filename)]),
  Layer.provide(SqliteClient.layerConfig({ filename })),
  Layer.launch,
  NodeRuntime.runMain
)
