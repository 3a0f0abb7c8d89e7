/**
 * An agent asks a scripted provider through the LiteLLM proxy.
 */
import { createOpenAI } from "@ai-sdk/openai"
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import type { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { type Answer, listen, send } from "../../../integration/test/providers/completions.ts"
import { freePort } from "../llama/server.ts"
import type { Verdicts } from "./checks.ts"
import { programIn, serve } from "./environments.ts"

const apiKey = `sk-${crypto.randomUUID()}`

type Model = Layer.Layer<LanguageModel.LanguageModel>

const clients: Readonly<Record<string, (url: string, model: string, fetch: typeof globalThis.fetch) => Model>> = {
  "@ai-sdk/openai": (baseURL, model, fetch) => AiSdkModel.layer(createOpenAI({ baseURL, apiKey, fetch }).chat(model)),
  "@effect/ai-openai-compat": (apiUrl, model, fetch) =>
    OpenAiLanguageModel.layer({ model }).pipe(
      Layer.provide(OpenAiClient.layer({ apiUrl, apiKey: Redacted.make(apiKey) })),
      Layer.provide(FetchHttpClient.layer),
      Layer.provide(Layer.succeed(FetchHttpClient.Fetch, fetch))
    )
}

/** Each scripted answer reads 11 tokens, and writes 7. */
const prices = { input_cost_per_token: 1, output_cost_per_token: 2 }
const aliases = {
  plain: {},
  hasty: { timeout: 2, stream_timeout: 2 },
  capped: { max_budget: 1, budget_duration: "1d" }
}

const configOf = (provider: string): object => ({
  model_list: Object.entries(aliases).map(([model_name, more]) => ({
    model_name,
    litellm_params: { model: `openai/${model_name}`, api_base: provider, api_key: "none", ...prices, ...more }
  })),
  // the proxy's own retries would hide those of the agent
  router_settings: { num_retries: 0, disable_cooldowns: true },
  litellm_settings: { num_retries: 0 },
  general_settings: { master_key: apiKey }
})

type Script = ReadonlyArray<Answer | "silence">

interface Trial {
  /** The answer, or the tag and message of the model's error. */
  readonly end: string
  /** The proxy's responses. */
  readonly statuses: ReadonlyArray<number>
  readonly sentAt: ReadonlyArray<number>
  readonly found: ReadonlyArray<string>
  readonly costs: ReadonlyArray<number | undefined>
}

type Play = (alias: keyof typeof aliases, script: Script) => Effect.Effect<Trial>

const trialWith = Effect.fnUntraced(function* (modelOn: (fetch: typeof globalThis.fetch) => Model) {
  const statuses: Array<number> = []
  const sentAt: Array<number> = []
  const found: Array<string> = []
  const costs: Array<number | undefined> = []
  const model = modelOn(async (url, init) => {
    sentAt.push(Date.now())
    const response = await fetch(url, init)
    statuses.push(response.status)
    return response
  })
  const Find = Tool.make("find", {
    parameters: Schema.Struct({ title: Schema.String }),
    contract: Contract.readOnly,
    handler: ({ title }) => Effect.sync(() => found.push(title))
  })
  const charge: Agent.Price["charge"] = ({ reportedCost }) => {
    costs.push(reportedCost)
    return {}
  }
  const end = yield* Agent.make("clerk", { tools: [Find], model: { charge } })
    .run("Find my books")
    .pipe(
      Effect.provide(model),
      Effect.catch((error: any) => Effect.succeed(`${error.reason?.error?.reason?._tag}: ${error.message}`))
    )
  return { end, statuses, sentAt, found, costs }
})

const done = { text: "Found." }
const find = (title: string) => ({ id: `call_${title}`, name: "find", arguments: JSON.stringify({ title }) })

const checksOf = (play: Play) => ({
  "parallel calls run once each": Effect.gen(function* () {
    const { end, found } = yield* play("plain", [{ calls: [find("Emma"), find("Ulysses")], pieces: 4 }, done])
    assert.deepEqual([end, found], [done.text, ["Emma", "Ulysses"]])
  }),
  "charge gets the proxy's price": Effect.gen(function* () {
    assert.deepEqual((yield* play("plain", [done])).costs, [11 + 2 * 7])
  }),
  "the provider's pause is respected": Effect.gen(function* () {
    const { end, sentAt } = yield* play("plain", [{ status: 429, headers: { "retry-after": "4" } }, done])
    assert.equal(end, done.text)
    assert.ok(sentAt[1]! - sentAt[0]! >= 4_000, "the agent has asked again too early")
  }),
  "the proxy's timeout is retried": Effect.gen(function* () {
    const { end, statuses } = yield* play("hasty", ["silence", done, done])
    assert.deepEqual([end, statuses[0]], [done.text, 408])
  }),
  "the calls of a broken response do not run": Effect.gen(function* () {
    const { end, found } = yield* play("plain", [{ calls: [find("Emma")], isBroken: true }, done])
    assert.deepEqual([end, found], [done.text, []])
  }),
  "a spent budget is an exhausted quota": Effect.gen(function* () {
    // the proxy books a response some time after its end
    const spend = Effect.delay(play("capped", [done]), "500 millis")
    const { end, statuses } = yield* Effect.repeat(spend, { until: ({ end }) => end !== done.text })
    assert.match(end, /^QuotaExhaustedError: .*budget/)
    assert.equal(statuses.length, 1)
  })
})

export const checkProxy = Effect.fnUntraced(function* (verdicts: Verdicts, folder: string) {
  let remaining: Array<Script[number]> = []
  const provider = yield* listen((_, response) => {
    const answer = remaining.shift() ?? { status: 400, message: "the script has ended" }
    if (answer !== "silence") send(response, answer)
  })
  const config = join(folder, "litellm.yaml")
  writeFileSync(config, JSON.stringify(configOf(provider)))
  const program = programIn("proxy", "litellm")
  const port = yield* Effect.promise(freePort)
  yield* serve(program, ["--config", config, "--host", "127.0.0.1", "--port", `${port}`, "--telemetry", "False"], port)

  for (const [client, modelOf] of Object.entries(clients)) {
    const play: Play = (alias, script) =>
      Effect.suspend(() => {
        remaining = [...script]
        return trialWith((fetch) => modelOf(`http://127.0.0.1:${port}/v1`, alias, fetch))
      })
    for (const [name, check] of Object.entries(checksOf(play)))
      yield* verdicts.check(`LiteLLM through ${client}: ${name}`, check)
  }
}, Effect.scoped)
