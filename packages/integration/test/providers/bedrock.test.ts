/**
 * Bedrock's package removes calls and results from a request that allows no call. The model must still read them.
 */
import { createAmazonBedrock } from "@ai-sdk/amazon-bedrock"
import { assert, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import { Contract, Tool } from "@toolscope/core"
import { jsonSchema, type LanguageModelMiddleware, tool, wrapLanguageModel } from "ai"
import { Effect } from "effect"
import { bedrockResponse } from "./apis/bedrock.ts"
import { run } from "./endpoints.ts"

const report = Tool.make("report", { contract: Contract.request(), handler: () => Effect.succeed("ticket 31") })

/** Calls `report`, and then answers. With a `refusal`, it refuses every later request that declares a tool. */
const bedrock = (refusal?: string) => {
  const requests: Array<any> = []
  const fetch: typeof globalThis.fetch = async (_, init) => {
    const isFirst = requests.push(JSON.parse(init!.body as string)) === 1
    if (refusal !== undefined && !isFirst && requests.at(-1).toolConfig !== undefined)
      return Response.json({ message: refusal }, { status: 400 })
    return bedrockResponse(isFirst ? { id: "c1", name: "report" } : "It is open.", 900)
  }
  const model = createAmazonBedrock({ region: "us-east-1", apiKey: "key", fetch })("us.anthropic.claude-sonnet-5-5")
  return { requests, model }
}

const assertReadsAsText = ({ messages, toolConfig }: any): void => {
  assert.isUndefined(toolConfig)
  assert.deepStrictEqual(
    messages.map(({ role }: any) => role),
    ["user", "assistant", "user"]
  )
  assert.match(JSON.stringify(messages), /I called report.*not from the user.*ticket 31/)
}

it("a closing answer reads what the calls have found", async () => {
  const { model, requests } = bedrock()
  const clerk = Agent.make("clerk", { tools: [report], maxTurns: 1, closingAnswer: true })
  assert.strictEqual((await run(clerk.run("My order is late"), AiSdkModel.layer(model))).value, "It is open.")
  assertReadsAsText(requests[1])
})

it.each([{ toolChoice: "none" as const }, { activeTools: [] }])("so does the step of a chat with %o", async (step) => {
  const { model, requests } = bedrock()
  const prepareStep = ({ stepNumber }: { readonly stepNumber: number }) => (stepNumber === 1 ? step : {})
  await using chats = await createChats({
    model,
    tools: { report: tool({ inputSchema: jsonSchema({ type: "object" }), execute: () => "ticket 31" }) },
    prepareStep,
    log: ":memory:"
  })
  await chats.send("7", "My order is late", { owner: "ada", id: "first" })
  assertReadsAsText(requests[1])
})

it("a request that allows calls keeps them in Bedrock's own form", async () => {
  const { model, requests } = bedrock()
  await run(Agent.make("clerk", { tools: [report] }).run("My order is late"), AiSdkModel.layer(model))
  assert.match(JSON.stringify(requests[1].messages), /"toolUse".*"toolResult"/)
})

const masking: LanguageModelMiddleware = {
  transformParams: async ({ params }) => ({
    ...params,
    prompt: params.prompt.map((message) =>
      message.role === "tool" ? JSON.parse(JSON.stringify(message).replace("ticket 31", "ticket **")) : message
    )
  })
}

const assertReadsMasked = ({ messages, toolConfig }: any): void => {
  assert.notInclude(JSON.stringify(messages), "ticket 31")
  assert.include(JSON.stringify(messages), "ticket **")
  assert.notInclude(JSON.stringify(toolConfig), "report")
}

it("a middleware still masks the results of a closing request", async () => {
  const { model, requests } = bedrock()
  const clerk = Agent.make("clerk", { tools: [report], maxTurns: 1, closingAnswer: true })
  const layer = AiSdkModel.layer(wrapLanguageModel({ model, middleware: masking }))
  assert.strictEqual((await run(clerk.run("My order is late"), layer)).value, "It is open.")
  assertReadsMasked(requests[1])
})

it.each([{ toolChoice: "none" as const }, { activeTools: [] }])("and those of a chat's step with %o", async (step) => {
  const { model, requests } = bedrock()
  await using chats = await createChats({
    model: wrapLanguageModel({ model, middleware: masking }),
    tools: { report: tool({ inputSchema: jsonSchema({ type: "object" }), execute: () => "ticket 31" }) },
    prepareStep: ({ stepNumber }) => (stepNumber === 1 ? step : {}),
    log: ":memory:"
  })
  await chats.send("7", "My order is late", { owner: "ada", id: "first" })
  assertReadsMasked(requests[1])
})

const takesNoTools = "This model doesn't support tool use in streaming mode."

const listDeclaredTools = (requests: ReadonlyArray<any>) =>
  requests.map(({ toolConfig }) => toolConfig?.tools.map(({ toolSpec }: any) => toolSpec.name))

it.each([
  [takesNoTools, "It is open.", [["toolscope_none"], undefined]],
  ["The provided model identifier is invalid.", undefined, [["toolscope_none"]]]
])("behind a middleware, the refusal %j of the placeholder ends with %j", async (refusal, answer, declared) => {
  const { model, requests } = bedrock(refusal)
  const clerk = Agent.make("clerk", { tools: [report], maxTurns: 1, closingAnswer: true })
  const layer = AiSdkModel.layer(wrapLanguageModel({ model, middleware: masking }))
  assert.strictEqual((await run(clerk.run("My order is late"), layer)).value, answer)
  assert.deepStrictEqual(listDeclaredTools(requests.slice(1)), declared)
  assert.notInclude(JSON.stringify(requests), "ticket 31")
})

it("a chat's step is sent again without the placeholder too", async () => {
  const { model, requests } = bedrock(takesNoTools)
  await using chats = await createChats({
    model: wrapLanguageModel({ model, middleware: masking }),
    tools: { report: tool({ inputSchema: jsonSchema({ type: "object" }), execute: () => "ticket 31" }) },
    prepareStep: ({ stepNumber }) => (stepNumber === 1 ? { activeTools: [] } : {}),
    log: ":memory:"
  })
  await chats.send("7", "My order is late", { owner: "ada", id: "first" })
  assert.deepStrictEqual(listDeclaredTools(requests.slice(1)), [["toolscope_none"], undefined])
})

it("a request with the agent's own tools is never sent again without them", async () => {
  const { model, requests } = bedrock(takesNoTools)
  const layer = AiSdkModel.layer(wrapLanguageModel({ model, middleware: masking }))
  const { error } = await run(Agent.make("clerk", { tools: [report] }).run("My order is late"), layer)
  assert.include(error.message, takesNoTools)
  assert.lengthOf(requests, 2)
})
