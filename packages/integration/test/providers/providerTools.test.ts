/**
 * Which models get the tools that a provider runs.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { createGoogleGenerativeAI } from "@ai-sdk/google"
import { createOpenAI } from "@ai-sdk/openai"
import { assert, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import { createGateway, jsonSchema, tool, wrapLanguageModel } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import { Effect, Layer, Schema } from "effect"
import { Tool, Toolkit } from "effect/ai"
import { endpoint, eventStream, refusal, run } from "./endpoints.ts"

const settings = { apiKey: "key", baseURL: "http://model.invalid" }
const refusing = () => endpoint(() => refusal("No.", 401))
const anthropic = createAnthropic({ ...settings, fetch: refusing().fetch })
const claude = anthropic("claude-sonnet-5-5")
const web_search = anthropic.tools.webSearch_20250305()

const toolkit = Toolkit.make(Tool.make("refund", { success: Schema.String }).annotate(Tool.DeferLoading, true))
const handlers = toolkit.toLayer({ refund: () => Effect.succeed("refunded") })
const askClerk = (...args: Parameters<typeof AiSdkModel.layer>) =>
  run(Agent.make("clerk", { tools: toolkit }).run("Refund order 7"), Layer.merge(AiSdkModel.layer(...args), handlers))

const gemini = (name = "google.generative-ai") => {
  const candidates = [{ content: { role: "model", parts: [{ text: "Done." }] }, finishReason: "STOP" }]
  const { fetch, requests } = endpoint(() => eventStream({ candidates }))
  return { model: createGoogleGenerativeAI({ ...settings, fetch, name })("gemini-3.5-flash-lite"), requests }
}

it("Gemini gets the agent's tools when it takes over from Claude, and a warning names the missing one", async () => {
  const { model, requests } = gemini()
  const { warnings } = await askClerk([claude, model], { tools: { web_search } })
  assert.include(JSON.stringify(requests[0].tools), '"refund"')
  assert.match(warnings.join(), /gemini-3.5-flash-lite.*web_search/)
})

it("Gemini behind a middleware gets the agent's tools in a second request, and from then on at once", async () => {
  const { model, requests } = gemini()
  const wrapped = wrapLanguageModel({ model, middleware: {} })
  for (const _ of [1, 2])
    assert.strictEqual((await askClerk([claude, wrapped], { tools: { web_search } })).value, "Done.")
  const hasRefund = requests.map((request) => JSON.stringify(request).includes('"refund"'))
  assert.deepStrictEqual(hasRefund, [false, true, true])
})

it("a middleware can replace Claude's search with Gemini's", async () => {
  const { model, requests } = gemini()
  const transformParams = async ({ params }: any) => ({
    ...params,
    tools: params.tools.map((sent: any) => (sent.type === "provider" ? { ...sent, id: "google.google_search" } : sent))
  })
  const wrapped = wrapLanguageModel({ model, middleware: { transformParams } })
  assert.strictEqual((await askClerk([claude, wrapped], { tools: { web_search } })).value, "Done.")
  assert.lengthOf(requests, 1)
  assert.include(JSON.stringify(requests[0].tools), "googleSearch")
})

it.each(["a fallback", "the choice of prepareStep"])("so it does in a chat, as %s", async (role) => {
  const { model, requests } = gemini()
  await using chats = await createChats({
    ...(role === "a fallback" ? { model: [claude, model] } : { model: claude, prepareStep: () => ({ model }) }),
    tools: { web_search, refund: tool({ inputSchema: jsonSchema({ type: "object" }), execute: () => "refunded" }) },
    log: ":memory:"
  })
  await chats.send("7", "Refund order 7", { owner: "ada", id: "first" })
  assert.include(JSON.stringify(requests[0].tools), '"refund"')
})

/** Has the shape of a package's own model, and refuses every request. */
class PackageModel {
  readonly specificationVersion = "v4"
  readonly supportedUrls = {}
  readonly requests: Array<Parameters<typeof claude.doStream>[0]> = []
  readonly provider: string
  readonly modelId: string
  readonly config: object

  constructor(provider: string, modelId: string) {
    this.provider = provider
    this.modelId = modelId
    this.config = { provider, headers: () => ({}) }
  }

  doStream(request: Parameters<typeof claude.doStream>[0]): Promise<never> {
    this.requests.push(request)
    return this.doGenerate()
  }

  doGenerate(): Promise<never> {
    return Promise.reject(Object.assign(new Error("No."), { statusCode: 401 }))
  }
}

it.each([
  ["anthropic.web_search", "vertex.anthropic.messages", "claude-sonnet-5-5", true],
  ["anthropic.web_search", "amazon-bedrock", "arn:aws:bedrock:profile/7", true],
  ["anthropic.web_search", "gateway", "anthropic/claude-sonnet-5.5", true],
  ["anthropic.web_search", "our-proxy", "support", true],
  ["openai.web_search", "azure.responses", "support", true],
  ["openai.web_search", "litellm.responses", "claude-sonnet-5-5", true],
  ["google.google_search", "google.vertex.chat", "gemini-3.5-flash", true],
  ["gateway.exa_search", "gateway", "google/gemini-3.5-flash", true],
  ["groq.browser_search", "groq.chat", "openai/gpt-oss-120b", true],
  ["anthropic.web_search", "gateway", "google/gemini-3.5-flash", false],
  ["gateway.exa_search", "google.generative-ai", "gemini-3.5-flash", false],
  ["google.google_search", "anthropic.messages", "claude-sonnet-5-5", false]
])("%s reaches %s with %s: %s", async (id, provider, modelId, isSent) => {
  const fallback = new PackageModel(provider, modelId)
  await askClerk([claude, fallback], { tools: { search: { type: "provider", id } } })
  const names = fallback.requests[0]!.tools!.map(({ name }) => name)
  assert.deepStrictEqual([names.includes("search"), names.includes("refund")], [isSent, true])
})

it.each([
  ["azure-foundry", "production"],
  ["google-vertex", "sonnet"],
  ["litellm", "gemini-3.5-flash"]
])("Anthropic's package under the name %s sends its search to %s", async (name, modelId) => {
  const { fetch, requests } = refusing()
  await askClerk(createAnthropic({ ...settings, fetch, name })(modelId), { tools: { web_search } })
  assert.include(JSON.stringify(requests[0].tools), "web_search")
})

it("Google's package under another name gets the agent's tools", async () => {
  const { model, requests } = gemini("our-proxy")
  assert.strictEqual((await askClerk([claude, model], { tools: { web_search } })).value, "Done.")
  assert.include(JSON.stringify(requests.at(-1).tools), '"refund"')
})

it("a gateway that may fall back to other models gets every tool", async () => {
  const { fetch, requests } = refusing()
  const providerOptions = { gateway: { models: ["anthropic/claude-sonnet-5.5"] } }
  await askClerk(createGateway({ ...settings, fetch })("openai/gpt-6-luna"), { tools: { web_search }, providerOptions })
  assert.include(JSON.stringify(requests[0].tools), "web_search")
})

it("a class of the application that passes the request on to Claude gets Claude's search", async () => {
  const { fetch, requests } = refusing()
  const target = createAnthropic({ ...settings, fetch })("claude-sonnet-5-5")
  const doStream: typeof target.doStream = (request) => target.doStream(request)
  const router = new MockLanguageModelV4({ provider: "openai.responses", modelId: "gpt-6-luna", doStream })
  await askClerk(router, { tools: { web_search } })
  assert.include(JSON.stringify(requests[0].tools), "web_search")
})

it("a fallback that loses the tool search gets no tool deferred", async () => {
  const { fetch, requests } = refusing()
  const search = anthropic.tools.toolSearchBm25_20251119()
  await askClerk([claude, createOpenAI({ ...settings, fetch })("gpt-6-luna")], { tools: { search } })
  assert.include(JSON.stringify(requests[0].tools), '"refund"')
  assert.notInclude(JSON.stringify(requests[0].tools), "defer_loading")
})

/** A stream of OpenAI's Responses API with these items. */
const responding = (...items: ReadonlyArray<object>) =>
  eventStream(
    { type: "response.created", response: { id: "r", created_at: 1, model: "m" } },
    ...items.flatMap((item, output_index) =>
      ["added", "done"].map((phase) => ({ type: `response.output_item.${phase}`, output_index, item }))
    ),
    { type: "response.completed", response: { usage: { input_tokens: 900, output_tokens: 2 } } }
  )

/** Searches, calls `refund`, and refuses the next request. */
const searchingOpenAi = () => {
  const hosted = { execution: "server", call_id: null, status: "completed" }
  const searchAndCall = responding(
    { ...hosted, type: "tool_search_call", id: "search_call", arguments: { paths: ["refund"] } },
    { ...hosted, type: "tool_search_output", id: "search_output", tools: [{ type: "function", name: "refund" }] },
    { type: "function_call", id: "f", call_id: "c1", name: "refund", arguments: "{}", status: "completed" }
  )
  const { fetch, requests } = endpoint((_, count) => (count === 1 ? searchAndCall : refusal("No.", 401)))
  return { openai: createOpenAI({ ...settings, fetch }), requests }
}

it("OpenAI's tool search finds a deferred tool, which then runs", async () => {
  const { openai, requests } = searchingOpenAi()
  await askClerk(openai("gpt-6-luna"), { tools: { search: openai.tools.toolSearch() } })
  assert.deepInclude(requests[0].tools, { type: "tool_search" })
  assert.isTrue(requests[0].tools.find(({ name }: any) => name === "refund").defer_loading)
  assert.match(JSON.stringify(requests[1].input), /search_call.*search_output.*refunded/)
})

it("a chat runs the tool that OpenAI's search has found too", async () => {
  const { openai, requests } = searchingOpenAi()
  const providerOptions = { openai: { deferLoading: true } }
  const refund = tool({ inputSchema: jsonSchema({ type: "object" }), execute: () => "refunded", providerOptions })
  await using chats = await createChats({
    model: openai("gpt-6-luna"),
    tools: { search: openai.tools.toolSearch(), refund },
    log: ":memory:"
  })
  await chats.send("7", "Refund order 7", { owner: "ada", id: "first" }).catch(() => {})
  assert.deepInclude(requests[0].tools, { type: "tool_search" })
  assert.match(JSON.stringify(requests[1].input), /search_call.*search_output.*refunded/)
})

it("a tool search that the client runs is still refused", () => {
  const openai = createOpenAI(settings)
  const tools = { search: openai.tools.toolSearch({ execution: "client" }) }
  assert.throws(() => AiSdkModel.layer(openai("gpt-6-luna"), { tools }), /does not run the tool "search"/)
})
