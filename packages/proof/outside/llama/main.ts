/**
 * Plays chats against a real `llama-server` under each chat template, and fails unless all are right.
 *
 * Usage: npm run outside llama -- [--templates FOLDER] [--only REGEXP] [--ai-sdk] [FORMAT…]
 */
import { createOpenAI } from "@ai-sdk/openai"
import { NodeRuntime } from "@effect/platform-node"
import { AiSdkModel } from "@toolscope/agent"
import * as Effect from "effect/Effect"
import { spawnSync } from "node:child_process"
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { models } from "../../../integration/test/providers/completions.ts"
import { answerTo, followWith } from "../../../integration/test/manual/walkthrough.ts"
import { chats, play } from "./chats.ts"
import { formats } from "./formats.ts"
import { gguf } from "./puppet.ts"
import { program, prompter, start } from "./server.ts"

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { templates: { type: "string" }, only: { type: "string" }, "ai-sdk": { type: "boolean" } }
})
const { only = "", templates = join(import.meta.dirname, "templates") } = values
const templateOf = (name: string) => join(templates, `${name}.jinja`)
const isThere = (name: string) => name in formats && existsSync(templateOf(name))
const names = positionals.length > 0 ? positionals : Object.keys(formats).filter(isThere)

const refuse = (why: string): never => {
  console.error(why)
  process.exit(2)
}
if (spawnSync(program, ["--version"]).error !== undefined)
  refuse(`${program} was not found. Install llama.cpp, and put llama-server on the PATH or its path into LLAMA_SERVER. For example:
  micromamba create -p ./llama -c conda-forge 'llama.cpp=9222=cpu*'
  LLAMA_SERVER=./llama/bin/llama-server npm run outside llama`)
if (names.length === 0 || !names.every(isThere))
  refuse(
    `${templates} must have a file FORMAT.jinja for each format to test. The formats: ${Object.keys(formats).join(", ")}`
  )

const model = values["ai-sdk"]
  ? (baseURL: string) => AiSdkModel.layer(createOpenAI({ baseURL, apiKey: "key" }).chat("puppet"))
  : models["@effect/ai-openai-compat"]

const results: Array<boolean> = []
const report = (title: string, statuses: ReadonlyArray<number>, fault?: string) => {
  results.push(fault === undefined)
  console.log(`${fault === undefined ? "ok  " : "FAIL"} ${title} (HTTP ${statuses.join(" ")}) ${fault ?? ""}`)
}

const under = Effect.fnUntraced(function* (name: string, puppet: string) {
  const format = formats[name]!
  const server = yield* start(puppet, templateOf(name), format)
  for (const [title, script] of Object.entries(chats).filter(([title]) => new RegExp(only).test(`${name}: ${title}`))) {
    const { fault, statuses } = yield* play(script, server, format, model)
    report(`${name}: ${title}`, statuses, fault)
  }
  if (name !== "xml" || !new RegExp(only).test("xml: walkthrough")) return
  const { statuses, url } = yield* prompter(server, format, ({ messages }) => {
    const next = answerTo(messages.at(-1))
    return typeof next === "string" ? next : [next]
  })
  const fault = yield* Effect.promise(() => followWith("llama.cpp", url).then(() => undefined, String))
  report(`${name}: walkthrough`, statuses, fault)
}, Effect.scoped)

Effect.gen(function* () {
  const folder = yield* Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "puppet-"))),
    (folder) => Effect.sync(() => rmSync(folder, { recursive: true }))
  )
  writeFileSync(join(folder, "puppet.gguf"), gguf())
  for (const name of names) yield* under(name, join(folder, "puppet.gguf"))
  const passed = results.filter(Boolean).length
  console.log(`${passed} of ${results.length} chats are right`)
  if (passed === 0 || passed < results.length) return yield* Effect.fail("a chat went wrong")
}).pipe(Effect.scoped, NodeRuntime.runMain)
