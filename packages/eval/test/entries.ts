/**
 * Runs one call through the agent, the AI SDK bridge and the gateway, and returns what the model reads about it.
 */
import { Client } from "@modelcontextprotocol/client"
import { InMemoryTransport } from "@modelcontextprotocol/server"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { contextOf, toolscope } from "@toolscope/ai-sdk"
import { Questions, type Tool } from "@toolscope/core"
import { Gateway } from "@toolscope/mcp"
import { all, atomic, type Contract, type ExecuteContext, firstSuccess, tool } from "@toolscope/promise"
import { generateText, jsonSchema, stepCountIs, tool as aiTool } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import * as Effect from "effect/Effect"
import { setTimeout as sleep } from "node:timers/promises"

/** The tool `subject`, and the call that runs beside it. */
export interface Scene {
  readonly contract: Contract
  readonly execute: (context: ExecuteContext) => unknown
  readonly settings?: { readonly timeout?: number; readonly retry?: number }
  readonly beside?: "winner" | "failure in atomic"
}

const other = async ({ beside }: Scene) => {
  await sleep(10)
  if (beside === "failure in atomic") throw new Error("no train")
  return "other"
}

export const toolsOf = (scene: Scene) => [
  tool({
    name: "subject",
    contract: scene.contract,
    ...scene.settings,
    execute: (_, context) => scene.execute(context)
  }),
  tool({ name: "other", contract: { effect: "none" }, execute: () => other(scene) })
]

export const planOf = ({ beside }: Scene): object => {
  const calls = ["subject", ...(beside === undefined ? [] : ["other"])].map((call) => ({ id: call, call }))
  return beside === "winner" ? { firstSuccess: calls } : beside ? { atomic: { all: calls } } : { all: calls }
}

const coreTools = (scene: Scene) => toolsOf(scene) as unknown as ReadonlyArray<Tool.Any>

const agent = async (scene: Scene): Promise<string> => {
  const model = ScriptedModel.layer([[{ call: "fanout", params: { toolscope: 1, plan: planOf(scene) } }], "Done."])
  const { history } = await Agent.run({ prompt: "go", tools: coreTools(scene) }).pipe(
    Effect.provide(model),
    Effect.provide(Questions.answering(({ id }, { deny }) => deny(id, { reason: "not today" }))),
    Effect.runPromise
  )
  const [{ result }] = history.content.find(({ role }) => role === "tool")!.content as any
  return result.calls[0].message ?? result.calls[0].value
}

const aiSdk = async (scene: Scene): Promise<string> => {
  const inputSchema = jsonSchema({ type: "object" })
  const tools = {
    subject: aiTool({ inputSchema, execute: async (_, options) => scene.execute(contextOf(options)!) }),
    other: aiTool({ inputSchema, execute: () => other(scene) })
  }
  await using ts = await toolscope(tools, {
    contracts: { subject: scene.contract, other: "readOnly" },
    settings: { subject: scene.settings ?? {} },
    onQuestion: ({ id }, { deny }) => deny(id, { reason: "not today" }),
    plan: (calls) => {
      const plans = calls.map(({ plan }) => plan)
      return scene.beside === "winner" ? firstSuccess(plans) : scene.beside ? atomic(all(plans)) : all(plans)
    }
  })
  const calls = ["subject", ...(scene.beside === undefined ? [] : ["other"])]
  const answer = (content: ReadonlyArray<object>, unified: string) =>
    ({ content, finishReason: { unified }, usage: { inputTokens: {}, outputTokens: {} }, warnings: [] }) as never
  const model = new MockLanguageModelV4({
    doGenerate: [
      answer(
        calls.map((name) => ({ type: "tool-call", toolCallId: name, toolName: name, input: "{}" })),
        "tool-calls"
      ),
      answer([{ type: "text", text: "Done." }], "stop")
    ]
  })
  await generateText({ model, prompt: "go", tools: ts.tools, stopWhen: stepCountIs(2) })
  const results = model.doGenerateCalls[1]!.prompt.at(-1)!.content as ReadonlyArray<any>
  return results.find(({ toolCallId }) => toolCallId === "subject").output.value
}

const gateway = (scene: Scene): Promise<string> =>
  Effect.gen(function* () {
    const [ours, theirs] = InMemoryTransport.createLinkedPair()
    const host = new Client({ name: "host", version: "1.0.0" }, { capabilities: { elicitation: {} } })
    host.setRequestHandler("elicitation/create", () => ({ action: "decline" }))
    yield* Gateway.serve(ours, { tools: coreTools(scene) })
    yield* Effect.promise(() => host.connect(theirs))
    const request = { name: "fanout", arguments: { plan: planOf(scene) } }
    const [{ text }] = (yield* Effect.promise(() => host.callTool(request))).content as any
    return /^\/subject \(subject\): (.*?)\n(?! )/ms.exec(text)![1]!
  }).pipe(Effect.scoped, Effect.runPromise)

export const entries = [
  ["the agent", agent],
  ["the AI SDK", aiSdk],
  ["the gateway", gateway]
] as const
