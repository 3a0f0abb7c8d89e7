/**
 * Each framework ships two copies of itself. Under `require()`, an adapter must work with the copy that the application has loaded.
 */
import { execFileSync } from "node:child_process"
import { fileURLToPath } from "node:url"
import { assert, beforeAll, it } from "vitest"

const cwd = fileURLToPath(new URL("../../../../", import.meta.url))
const env = { ...process.env, NODE_PATH: `${cwd}packages/eval/peers/node_modules` }
const node = (...args: Array<string>): string => execFileSync(process.execPath, args, { cwd, env, encoding: "utf8" })
const outputOf = (program: string): string =>
  node(
    "--input-type=commonjs",
    "--eval",
    `const peer = require("node:module").createRequire(process.env.NODE_PATH); (async () => { ${program} })()`
  ).trim()

beforeAll(() => void node("scripts/build.mjs", "packages/adk", "packages/langgraph", "packages/openai-agents"))

it("OpenAI Agents: a rule for approvals gets the parsed input, and a timeout is the SDK's own error", () => {
  const output = outputOf(`
    const { Agent, Runner, ToolTimeoutError } = peer("@openai/agents")
    const { functionCall, ScriptedModel } = peer("@openai/agents/testing")
    const z = peer("zod")
    const { tool } = require("@toolscope/openai-agents").toolscope()
    const run = (more) => {
      const parameters = z.object({ stage: z.string().toLowerCase() })
      const execute = () => new Promise((resolve) => setTimeout(resolve, 200))
      const tools = [tool({ name: "deploy", description: "", parameters, execute, ...more })]
      const model = new ScriptedModel([[functionCall("deploy", { stage: "Production" }, { callId: "1" })]])
      return new Runner({ tracingDisabled: true }).run(new Agent({ name: "a", model, tools }), "Go")
    }
    const { interruptions } = await run({ needsApproval: async (_, { stage }) => stage === "production" })
    const error = await run({ timeoutMs: 10, timeoutBehavior: "raise_exception" }).catch((error) => error)
    console.log(JSON.stringify([interruptions.length, error instanceof ToolTimeoutError]))`)
  assert.strictEqual(output, "[1,true]")
})

it("LangGraph: the node waits for a stopped tool, and knows that one with wrong input has not acted", () => {
  const output = outputOf(`
    const { AIMessage } = peer("@langchain/core/messages")
    const { tool } = peer("@langchain/core/tools")
    const { ToolNode } = require("@toolscope/langgraph")
    const late = () => new Promise((resolve) => setTimeout(resolve, 400, "charged"))
    const charge = tool(late, { name: "charge", schema: peer("zod").object({ cents: peer("zod").number() }) })
    const tool_calls = [5, "five"].map((cents) => ({ id: String(cents), name: "charge", args: { cents } }))
    const node = new ToolNode([charge], { timeout: 200, drain: "1 minute" })
    console.log(JSON.stringify((await node.invoke([new AIMessage({ content: "", tool_calls })])).map(({ content }) => content)))`)
  const [late, wrong] = JSON.parse(output)
  assert.match(late, /charged$/)
  assert.match(wrong, /Please fix your mistakes\.$/)
})

it("ADK: the plugin and the agent extend the application's classes", () => {
  const output = outputOf(`
    const { BaseAgent, BasePlugin } = peer("@google/adk")
    const { ParallelAgent, ToolscopePlugin } = require("@toolscope/adk")
    console.log(JSON.stringify([new ToolscopePlugin() instanceof BasePlugin, ParallelAgent.prototype instanceof BaseAgent]))`)
  assert.strictEqual(output, "[true,true]")
})
