// Delivers one approval of a mail to each adapter. The first process in a folder also asks for it, and saves what the
// application would send again. Prints the mails that this process has sent, and what each model has read.
import { BaseLlm, FunctionTool, InMemoryRunner, LlmAgent, setLogger } from "@google/adk"
import { AIMessage } from "@langchain/core/messages"
import { tool as chainTool } from "@langchain/core/tools"
import { Command, interrupt, MemorySaver, MessagesAnnotation, StateGraph } from "@langchain/langgraph"
import { Agent, Runner, RunState, setTracingDisabled } from "@openai/agents"
import { assistantMessage, functionCall, ScriptedModel } from "@openai/agents/testing"
import { Turns } from "@toolscope/adapter"
import { ToolscopePlugin } from "@toolscope/adk"
import { toolscope as forAiSdk } from "@toolscope/ai-sdk"
import { ToolNode } from "@toolscope/langgraph"
import { toolscope as forOpenAi } from "@toolscope/openai-agents"
import { openLog } from "@toolscope/promise"
import { generateText, tool as sdkTool } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { deserialize, serialize } from "node:v8"
import * as z from "zod"

setLogger(null)
setTracingDisabled(true)
const folder = process.argv[2]
const log = await openLog(join(folder, "log.db"))
const options = { contracts: { mail: "irreversible" }, log }
const schema = z.object({})

/** Each entry gets the function of its tool, and `saved`, which runs its argument only in the first process. */
const entries = {
  aiSdk: async (execute, saved) => {
    const mail = sdkTool({ inputSchema: schema, needsApproval: true, execute })
    const { tools } = await forAiSdk({ mail }, { ...options, conversation: "aiSdk" })
    const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } }
    const answer = (messages, content) => {
      const doGenerate = { content, finishReason: { unified: "tool-calls" }, usage, warnings: [] }
      return generateText({ model: new MockLanguageModelV4({ doGenerate }), tools, messages })
    }
    const messages = await saved(async () => {
      const asked = [{ role: "user", content: "Send it" }]
      const first = await answer(asked, [{ type: "tool-call", toolCallId: "call_0", toolName: "mail", input: "{}" }])
      const { approvalId } = first.content.find(({ type }) => type === "tool-approval-request")
      const yes = { role: "tool", content: [{ type: "tool-approval-response", approvalId, approved: true }] }
      return [...asked, ...first.responseMessages, yes]
    })
    return (await answer(messages, [])).responseMessages[0].content[0].output
  },
  openAi: async (execute, saved) => {
    const { tool } = forOpenAi({ ...options, conversation: () => "openAi" })
    const tools = [tool({ name: "mail", description: "", parameters: schema, needsApproval: true, execute })]
    const agentOf = (turn) => new Agent({ name: "desk", tools, model: new ScriptedModel([[turn]]) })
    const runner = new Runner({ tracingDisabled: true })
    const call = functionCall("mail", {}, { callId: "call_0123456789abcdefghijklmn" })
    const text = await saved(async () => String((await runner.run(agentOf(call), "Send it")).state))
    const agent = agentOf(assistantMessage("Done."))
    const state = await RunState.fromString(agent, text)
    for (const question of state.getInterruptions()) state.approve(question)
    return (await runner.run(agent, state)).history.find(({ type }) => type === "function_call_result").output
  },
  langGraph: async (execute, saved) => {
    const mail = chainTool(() => interrupt("Send it?") && execute(), { name: "mail", schema })
    const checkpointer = new MemorySaver()
    const graph = new StateGraph(MessagesAnnotation)
      .addNode("tools", new ToolNode([mail], options))
      .addEdge("__start__", "tools")
      .compile({ checkpointer })
    const thread = { configurable: { thread_id: "langGraph" } }
    const stored = await saved(async () => {
      const asked = new AIMessage({ content: "", tool_calls: [{ id: "call_0", name: "mail", args: {} }] })
      await graph.invoke({ messages: [asked] }, thread)
      return { storage: checkpointer.storage, writes: checkpointer.writes }
    })
    Object.assign(checkpointer, stored)
    return (await graph.invoke(new Command({ resume: true }), thread)).messages.at(-1).content
  },
  adk: async (execute, saved) => {
    const tools = [new FunctionTool({ name: "mail", description: "", requireConfirmation: true, execute })]
    const where = { appName: "app", userId: "ada", sessionId: "adk" }
    const send = async (past, part, answer) => {
      class Model extends BaseLlm {
        async *generateContentAsync() {
          yield { content: { role: "model", parts: [answer] } }
        }
      }
      const agent = new LlmAgent({ name: "desk", model: new Model({ model: "scripted" }), tools })
      const runner = new InMemoryRunner({ agent, appName: "app", plugins: [new ToolscopePlugin(options)] })
      const session = await runner.sessionService.createSession(where)
      for (const event of past) await runner.sessionService.appendEvent({ session, event })
      await Array.fromAsync(runner.runAsync({ ...where, newMessage: { role: "user", parts: [part] } }))
      return (await runner.sessionService.getSession(where)).events
    }
    const partsOf = (events) => events.flatMap(({ content }) => content?.parts ?? [])
    const past = await saved(() => send([], { text: "Send it" }, { functionCall: { name: "mail", args: {} } }))
    const { id, name } = partsOf(past).findLast((part) => part.functionCall).functionCall
    const events = await send(
      past,
      { functionResponse: { id, name, response: { confirmed: true } } },
      { text: "Done." }
    )
    return partsOf(events).findLast((part) => part.functionResponse).functionResponse.response
  },
  turns: async (run) => {
    const request = { conversation: "turns", turn: "1", id: "call_0", tool: "mail", input: {}, once: "approval-1", run }
    const { message, value } = await new Turns("resent", options).join(request)
    return message ?? value
  }
}

const results = {}
for (const [name, deliver] of Object.entries(entries)) {
  const file = join(folder, name)
  const saved = async (ask) => {
    if (!existsSync(file)) writeFileSync(file, serialize(await ask()))
    return deserialize(readFileSync(file))
  }
  let mails = 0
  const read = await deliver(() => `sent ${++mails}`, saved)
  results[name] = { mails, read: JSON.stringify(read) }
}
await log.close()
process.stdout.write(JSON.stringify(results))
