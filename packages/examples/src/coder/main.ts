/**
 * Runs the coding agent on a real model: `OPENAI_MODEL=… OPENAI_API_KEY=… npm run coder -- FOLDER`.
 * `OPENAI_BASE_URL` chooses another server, and `LOG` another file for this folder's conversation.
 */
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import { FetchHttpClient } from "effect/http"
import { hash } from "node:crypto"
import { existsSync, mkdirSync } from "node:fs"
import { homedir } from "node:os"
import { dirname, join, resolve } from "node:path"
import { coder } from "./app.ts"

function exitWith(sentence: string): never {
  console.error(sentence)
  process.exit(1)
}

const { INIT_CWD = ".", LOG, OPENAI_API_KEY, OPENAI_BASE_URL, OPENAI_MODEL, XDG_STATE_HOME } = process.env
// npm runs a script in the clone's root, and passes the folder in which you typed as INIT_CWD
const folder = resolve(INIT_CWD, process.argv[2] || exitWith("Name the project's folder: npm run coder -- FOLDER"))
if (!existsSync(`${folder}/`)) exitWith(`There is no folder ${folder}.`)
if (!OPENAI_MODEL) exitWith("Set OPENAI_MODEL to the name of a model.")
if (!OPENAI_API_KEY && !OPENAI_BASE_URL) exitWith("Set OPENAI_API_KEY, or OPENAI_BASE_URL for a server of your own.")

// npm has put the clone's Node and tools first on the PATH, but the project's commands need your own
process.env.PATH = process.env.PATH?.replace(/^.*?node-gyp-bin:/, "")
delete process.env.OPENAI_API_KEY

const logs = join(XDG_STATE_HOME || join(homedir(), ".local/state"), "toolscope-coder")
const log = LOG ? resolve(INIT_CWD, LOG) : join(logs, `${hash("sha256", folder).slice(0, 12)}.db`)
mkdirSync(dirname(log), { recursive: true, mode: 0o700 })

const client = OpenAiClient.layer({
  apiUrl: OPENAI_BASE_URL || undefined,
  apiKey: Redacted.make(OPENAI_API_KEY ?? "none")
})
const model = OpenAiLanguageModel.layer({ model: OPENAI_MODEL }).pipe(
  Layer.provide(client),
  Layer.provide(FetchHttpClient.layer)
)
await Effect.runPromise(Effect.provide(coder(folder, log), model))
