/**
 * A later framework that has renamed something private either works, or is refused with the version to install.
 */
import { assert, it } from "@effect/vitest"
import { withRenamed } from "../renamed.ts"

const adopted = `
  const { RunContext, tool } = await import("@openai/agents")
  const { toolscope } = await import("@toolscope/openai-agents")
  const execute = async () => { console.log("RAN"); throw new Error("lost") }
  const own = tool({ name: "deploy", description: "", parameters: { type: "object" }, strict: false, needsApproval: async () => false, execute })
  const deploy = toolscope({ contracts: { deploy: "irreversible" } }).adopt(own)
  console.log(await deploy.needsApproval(new RunContext(), {}).catch(String))
  console.log(await deploy.invoke(new RunContext(), "{}").catch(String))`

it("OpenAI Agents without the callback for a parsed input runs neither a rule nor a tool", async () => {
  const printed = await withRenamed("@openai/agents", "functionToolParsedInputCallback", adopted)
  assert.match(printed, /^(.*Install @openai\/agents 0\.20.*\n){2}$/)
})

it("OpenAI Agents with other words for a failure still counts it as one", async () => {
  const printed = await withRenamed("@openai/agents", "An error occurred while running the tool", adopted)
  assert.match(printed, /RAN\n.*(may (still )?have|does not say whether)/s, printed)
})

it.each(["canonicalBeforeToolCallbacks", "requireConfirmation"])("ADK without %s is refused", async (name) => {
  const printed = await withRenamed("@google/adk", name, `new (await import("@toolscope/adk")).ToolscopePlugin()`)
  assert.include(printed, `.${name}. Install @google/adk 2`)
})

it("LangGraph with another mark for a Send runs no tool", async () => {
  const program = `
    const { createAgent, fakeModel, tool } = await import("langchain")
    const { toolscopeMiddleware } = await import("@toolscope/langgraph")
    const pay = tool(() => console.log("RAN"), { name: "pay", schema: { type: "object" } })
    const model = fakeModel().respondWithTools([{ name: "pay", args: {} }])
    console.log(await createAgent({ model, tools: [pay], middleware: [toolscopeMiddleware()] }).invoke({ messages: "go" }).catch(String))`
  assert.match(await withRenamed("@langchain/langgraph", "__pregel_push", program), /^.*which lacks __pregel_push/)
})
