/**
 * One agent step in each framework, alone and with its adapter: a scripted model asks for some calls, they run, and the model answers.
 */
import { createRequire } from "node:module"
import * as z from "zod"
import install from "./install.ts"
import { resolveFrameworks } from "./resolve.ts"

install()
resolveFrameworks()

export type Step = (calls: number) => Promise<unknown>

let ran = 0
export const execute = ({ i }: { readonly i: number }) => Promise.resolve({ value: (ran++, i) })
export const each = <A>(count: number, make: (i: number) => A): Array<A> =>
  Array.from({ length: count }, (_, i) => make(i))
const schema = z.object({ i: z.number() })
const options = { contracts: { t: "readOnly" } } as const

export const frameworks: Record<string, () => Promise<readonly [alone: Step, adapted: Step]>> = {
  "ai-sdk": async () => {
    const { toolscope } = await import("@toolscope/ai-sdk")
    // the copy that the adapter uses
    const require = createRequire(new URL("../../ai-sdk/", import.meta.url))
    const [{ generateText, stepCountIs, tool }, { MockLanguageModelV4 }] = [require("ai"), require("ai/test")]
    const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } }
    const answer = (unified: string, content: object) => ({ content, finishReason: { unified }, usage, warnings: [] })
    const tools = { t: tool({ inputSchema: schema, execute }) }
    const step = (calls: number, tools: object) => {
      const asked = each(calls, (i) => ({ type: "tool-call", toolCallId: `c${i}`, toolName: "t", input: `{"i":${i}}` }))
      const doGenerate = [answer("tool-calls", asked), answer("stop", [{ type: "text", text: "done" }])]
      return generateText({
        model: new MockLanguageModelV4({ doGenerate }),
        tools,
        prompt: "go",
        stopWhen: stepCountIs(5)
      })
    }
    return [
      (calls) => step(calls, tools),
      async (calls) => {
        const scope = await toolscope(tools, options)
        await step(calls, scope.tools)
        await scope.close()
      }
    ]
  },
  langgraph: async () => {
    const [{ AIMessage }, { tool }, { MessagesAnnotation, StateGraph }, stock, ours] = await Promise.all([
      import("@langchain/core/messages"),
      import("@langchain/core/tools"),
      import("@langchain/langgraph"),
      import("@langchain/langgraph/prebuilt"),
      import("@toolscope/langgraph")
    ])
    const tools = [tool(execute, { name: "t", schema })]
    const stepOf = (node: any): Step => {
      let size = 0
      const asking = () =>
        new AIMessage({ content: "", tool_calls: each(size, (i) => ({ id: `c${i}`, name: "t", args: { i } })) })
      const graph = new StateGraph(MessagesAnnotation)
        .addNode("model", ({ messages }) => ({ messages: [messages.length > 1 ? new AIMessage("done") : asking()] }))
        .addNode("tools", node)
        .addEdge("__start__", "model")
        .addEdge("tools", "model")
        .addConditionalEdges("model", stock.toolsCondition)
        .compile()
      return (calls) => ((size = calls), graph.invoke({ messages: "go" }))
    }
    return [stepOf(new stock.ToolNode(tools)), stepOf(new ours.ToolNode(tools, options))]
  },
  "openai-agents": async () => {
    const [sdk, { assistantMessage, functionCall, ScriptedModel }, { toolscope }] = await Promise.all([
      import("@openai/agents"),
      import("@openai/agents/testing"),
      import("@toolscope/openai-agents")
    ])
    sdk.setTracingDisabled(true)
    const runner = new sdk.Runner({ tracingDisabled: true })
    const stepOf = (tool: typeof sdk.tool): Step => {
      const tools = [tool({ name: "t", description: "t", parameters: schema, execute })]
      return (calls) => {
        const model = new ScriptedModel([
          each(calls, (i) => functionCall("t", { i }, { callId: `c${i}` })),
          [assistantMessage("done")]
        ])
        return runner.run(new sdk.Agent({ name: "agent", tools, model }), "go")
      }
    }
    return [stepOf(sdk.tool), stepOf(toolscope(options).tool)]
  },
  adk: async () => {
    const [adk, { ToolscopePlugin }] = await Promise.all([import("@google/adk"), import("@toolscope/adk")])
    adk.setLogger(null)
    const stepOf = (plugins: Array<any>): Step => {
      let answers: Array<Array<object>> = []
      const model = new (class extends adk.BaseLlm {
        async *generateContentAsync() {
          yield { content: { role: "model", parts: answers.shift() } }
        }
        connect(): never {
          throw new Error("not live")
        }
      })({ model: "scripted" })
      const tools = [new adk.FunctionTool({ name: "t", description: "t", parameters: schema, execute })]
      const runner = new adk.InMemoryRunner({ agent: new adk.LlmAgent({ name: "agent", model, tools }), plugins })
      return async (calls) => {
        answers = [each(calls, (i) => ({ functionCall: { name: "t", args: { i } } })), [{ text: "done" }]]
        for await (const _ of runner.runEphemeral({ userId: "user", newMessage: { parts: [{ text: "go" }] } }));
      }
    }
    return [stepOf([]), stepOf([new ToolscopePlugin(options)])]
  }
}

/** Milliseconds of this thread's CPU for one step. */
export const cpuOf = async (step: Step, calls: number): Promise<number> => {
  ran = 0
  const before = process.threadCpuUsage()
  // the clock of a thread is coarse
  const repeats = Math.ceil(100 / calls)
  for (let i = 0; i < repeats; i++) await step(calls)
  const { system, user } = process.threadCpuUsage(before)
  if (ran !== calls * repeats) throw new Error(`${ran} of ${calls * repeats} calls ran`)
  return (user + system) / 1_000 / repeats
}
