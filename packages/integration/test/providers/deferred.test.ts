/**
 * An agent passes `Tool.DeferLoading` of `effect/ai` on to its provider.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { assert, it } from "@effect/vitest"
import { Agent, AiSdkModel, AiTools } from "@toolscope/agent"
import { Context, Effect, Layer, Schema, Stream } from "effect"
import { LanguageModel, Tool, Toolkit } from "effect/ai"
import { run } from "./endpoints.ts"

const rare = Array.from({ length: 500 }, (_, i) =>
  Tool.make(`rare${i}`, { success: Schema.String }).annotate(Tool.DeferLoading, true)
)
const common = Tool.make("common", { success: Schema.String })
const search = Tool.providerDefined({
  id: "anthropic.tool_search_bm25_20251119",
  customName: "search",
  providerName: "tool_search_tool_bm25"
})()
const tools: any = Toolkit.make(...rare, common)
const handlers: Layer.Layer<any> = tools.toLayer(
  Object.fromEntries([...rare, common].map(({ name }) => [name, () => Effect.succeed("ok")]))
)

const requestOf = async (program: Effect.Effect<unknown, unknown, any>): Promise<ReadonlyArray<Tool.Any>> => {
  let seen: ReadonlyArray<Tool.Any> = []
  const streamText = (request: LanguageModel.ProviderOptions) => ((seen = request.tools), Stream.die("seen"))
  const model = LanguageModel.make({ generateText: () => Effect.die("unused"), streamText })
  await run(Effect.exit(program), Layer.merge(Layer.effect(LanguageModel.LanguageModel, model), handlers))
  return seen
}

const isDeferred = ({ annotations }: Tool.Any): boolean => Context.get(annotations, Tool.DeferLoading)

it.each([
  ["Agent.make", () => Agent.make("clerk", { tools }).run("Hello")],
  ["Agent.run", () => Agent.run({ tools, prompt: "Hello" })],
  [
    "AiTools.fromToolkit",
    () =>
      Effect.flatMap(AiTools.fromToolkit(tools), (own: any) =>
        Agent.run({ tools: Object.values<any>(own), prompt: "Hello" })
      )
  ]
])("%s keeps the mark, and no other declaration names a deferred tool", async (_, program) => {
  const seen = await requestOf(program() as never)
  assert.strictEqual(seen.filter(isDeferred).length, 500)
  const others = seen.filter((tool) => !isDeferred(tool))
  assert.includeMembers(
    others.map(({ name }) => name),
    ["common", "fanout"]
  )
  assert.notMatch(JSON.stringify(others), /rare\d/)
})

it("Agent.make takes the provider's search in its toolkit", async () => {
  const seen = await requestOf(Agent.make("clerk", { tools: Toolkit.make(rare[0]!, search) as any }).run("Hello"))
  assert.include(seen, search as Tool.Any)
})

it.each([
  [true, 500],
  [false, 0]
])("a model of the AI SDK defers them only beside a search (%s)", async (hasSearch, deferred) => {
  let sent: Array<{ readonly defer_loading?: boolean }> = []
  const anthropic = createAnthropic({
    apiKey: "key",
    fetch: async (_, init) => {
      sent = JSON.parse(init!.body as string).tools
      return Response.json({ type: "error", error: { type: "authentication_error", message: "no" } }, { status: 401 })
    }
  })
  const provided = hasSearch ? { search: anthropic.tools.toolSearchBm25_20251119() } : {}
  const model = AiSdkModel.layer(anthropic("claude-sonnet-5-5"), { tools: provided })
  await run(Agent.make("clerk", { tools }).run("Hello"), Layer.merge(model, handlers))
  assert.isAbove(sent.length, 500)
  assert.strictEqual(sent.filter((tool) => tool.defer_loading).length, deferred)
})
