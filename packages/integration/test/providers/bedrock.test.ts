/**
 * Bedrock's package removes calls and results from a request that allows no call. The model must still read them.
 */
import { createAmazonBedrock } from "@ai-sdk/amazon-bedrock"
import { assert, it } from "@effect/vitest"
import { Agent, AiSdkModel } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import { Contract, Tool } from "@toolscope/core"
import { jsonSchema, simulateStreamingMiddleware, tool, wrapLanguageModel } from "ai"
import { Effect } from "effect"
import { run } from "./endpoints.ts"

const report = Tool.make("report", { contract: Contract.request(), handler: () => Effect.succeed("ticket 31") })

/** Calls `report`, and then answers. The middleware spares us Bedrock's binary stream. */
const bedrock = () => {
  const requests: Array<any> = []
  const fetch: typeof globalThis.fetch = async (_, init) => {
    const isFirst = requests.push(JSON.parse(init!.body as string)) === 1
    const part = isFirst ? { toolUse: { toolUseId: "c1", name: "report", input: {} } } : { text: "It is open." }
    return Response.json({
      output: { message: { role: "assistant", content: [part] } },
      stopReason: isFirst ? "tool_use" : "end_turn",
      usage: { inputTokens: 900, outputTokens: 1, totalTokens: 901 }
    })
  }
  const own = createAmazonBedrock({ region: "us-east-1", apiKey: "key", fetch })("us.anthropic.claude-sonnet-5-5")
  return { requests, model: wrapLanguageModel({ model: own, middleware: simulateStreamingMiddleware() }) }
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
