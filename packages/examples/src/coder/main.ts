/**
 * Runs the coding agent on a real model: `OPENAI_MODEL=… OPENAI_API_KEY=… node main.ts FOLDER`. `OPENAI_BASE_URL` chooses another server.
 */
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import { FetchHttpClient } from "effect/http"
import { resolve } from "node:path"
import { coder } from "./app.ts"

const { LOG = "coder.db", OPENAI_API_KEY = "none", OPENAI_BASE_URL: apiUrl, OPENAI_MODEL } = process.env
const [folder] = process.argv.slice(2)
if (folder === undefined || OPENAI_MODEL === undefined) throw new Error("name a folder, and set OPENAI_MODEL")

const model = OpenAiLanguageModel.layer({ model: OPENAI_MODEL }).pipe(
  Layer.provide(OpenAiClient.layer({ apiUrl, apiKey: Redacted.make(OPENAI_API_KEY) })),
  Layer.provide(FetchHttpClient.layer)
)
await Effect.runPromise(Effect.provide(coder(resolve(folder), LOG), model))
