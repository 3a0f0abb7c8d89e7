/**
 * Starts the help desk. README.md lists its variables.
 */
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as PgClient from "@effect/sql-pg/PgClient"
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { Agent } from "@toolscope/agent"
import { Runner } from "@toolscope/cluster"
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import * as ExecutionPlan from "effect/ExecutionPlan"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import type { SqlClient } from "effect/sql/SqlClient"
import { createServer } from "node:http"
import { createTables, desk } from "./desk.ts"
import { httpMailer } from "./mailer.ts"
import { surveys } from "./surveys.ts"
import { addSamples, printingMailer, scriptedModel } from "./trial.ts"

const isTrial = process.env["OPENAI_BASE_URL"] === undefined

const modelIn = (variable: string) =>
  Layer.unwrap(Effect.map(Config.String(variable), (model) => OpenAiLanguageModel.layer({ model })))

const spare = process.env["SPARE_MODEL"] === undefined ? [] : [{ provide: modelIn("SPARE_MODEL") }]

const realModels = Agent.fallback(ExecutionPlan.make({ provide: modelIn("OPENAI_MODEL") }, ...spare)).pipe(
  Layer.provide(
    OpenAiClient.layerConfig({ apiKey: Config.Redacted("OPENAI_API_KEY"), apiUrl: Config.String("OPENAI_BASE_URL") })
  ),
  Layer.provide(FetchHttpClient.layer)
)

const mailUrl = process.env["MAIL_URL"]
const mailer = mailUrl === undefined ? printingMailer : Layer.provide(httpMailer(mailUrl), FetchHttpClient.layer)

const port = Config.withDefault(Config.Int("PORT"), 3000)
const server = NodeHttpServer.layerConfig(createServer, { host: Config.succeed("127.0.0.1"), port })

// the tables of the desk and the log share one database
const place = process.env["DATABASE"] ?? "desk.db"
const isPostgres = /^postgres(ql)?:/.test(place)
const runner = isPostgres ? Runner.postgres(place) : Runner.sqlite(place)
const client: Layer.Layer<SqlClient, unknown> = isPostgres
  ? PgClient.layer({ url: Redacted.make(place) })
  : SqliteClient.layer({ filename: place })
const database = Layer.provideMerge(
  Layer.effectDiscard(Effect.andThen(createTables, isTrial ? addSamples : Effect.void)),
  client
)

Layer.merge(desk, surveys(process.env["SURVEYS_AT"] ?? "0 3 * * *")).pipe(
  Layer.provide([server, isTrial ? scriptedModel : realModels, mailer, runner]),
  Layer.provide(database),
  Layer.launch,
  NodeRuntime.runMain
)
