/**
 * `npm run demo:agent`: an agent plans a weekend, and prints everything that happens. Meanwhile, a message with another wish
 * comes in. An agent in a tool books, and asks before it does.
 *
 * The models are scripted, so the demo runs anywhere. To use a real one, set `OPENAI_BASE_URL`, `OPENAI_API_KEY` and
 * `OPENAI_MODEL`. On a terminal you are asked; elsewhere a script says yes. Exits with 1 if the agent does not answer.
 */
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Log, Session } from "@toolscope/core"
import { Questions } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as Stream from "effect/Stream"
import process from "node:process"
import { booking, prompt, weekend, wish } from "./script.ts"
import { printer } from "./show.ts"
import { bookerWith, searches } from "./tools.ts"

if (process.argv.length > 2) {
  console.error(`This demo has its own prompt and tools. For yours, set OPENAI_BASE_URL and OPENAI_API_KEY, and run
  npx --no-install toolscope agent "PROMPT" --model NAME --tools MODULE --mcp CONFIG`)
  process.exit(2)
}

const { OPENAI_API_KEY: key, OPENAI_BASE_URL: apiUrl, OPENAI_MODEL: name } = process.env
// over Chat Completions, the default model calls tools only if it does not reason
const chosen = name === undefined ? { model: "gpt-6-luna", config: { reasoning_effort: "none" } } : { model: name }
const modelOf = (script: ScriptedModel.Script) =>
  apiUrl === undefined
    ? ScriptedModel.layer(script)
    : OpenAiLanguageModel.layer(chosen).pipe(
        Layer.provide(OpenAiClient.layer({ apiUrl, apiKey: key === undefined ? undefined : Redacted.make(key) })),
        Layer.provide(FetchHttpClient.layer)
      )

const scripted = Questions.answering(({ id }, { answer }) =>
  Effect.gen(function* () {
    yield* Effect.sleep(200)
    process.stdout.write("  a script says yes\n")
    yield* answer(id, true, { by: "a script" })
  })
)
const people = process.stdin.isTTY && process.stderr.isTTY ? Questions.terminal() : scripted

const log = Log.memory() // `SqliteLog` of `@toolscope/durable` keeps the chat in a file
const send = (text: string) => Agent.send(log, "weekend", text)
const print = printer()
const events = Agent.stream({
  chat: true,
  tools: [...searches, bookerWith(modelOf(booking))],
  maxTurns: 8,
  session: { budget: { costs: { tokens: 50_000 }, calls: 40 } },
  model: { ceiling: { tokens: 2_000 } }
})

const shown = events.pipe(
  Stream.tap((event) =>
    Effect.gen(function* () {
      process.stdout.write(print(event))
      if (event._tag !== "Called" || event.path !== "/" || event.turn !== 1) return
      process.stdout.write(`  you: ${wish}\n`)
      yield* send(wish)
    })
  ),
  Stream.runLast
)
const end = await Effect.andThen(send(prompt), Session.run(shown, { id: "weekend", log })).pipe(
  Effect.provide([modelOf(weekend), people]),
  Effect.runPromise
)
process.exitCode = end._tag === "Some" && end.value._tag === "Ended" && end.value.end._tag === "Answered" ? 0 : 1
