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

const threeQuestions = `
  const { scoped, ToolNode } = await import("@toolscope/langgraph")
  const { tool, AIMessage } = await import("langchain")
  const { Command, interrupt, MemorySaver, MessagesAnnotation, StateGraph } = await import("@langchain/langgraph")
  const tools = ["a", "b", "c"].map((name) => tool(() => interrupt(name) && console.log("RAN", name), { name, schema: { type: "object" } }))
  const graph = new StateGraph(MessagesAnnotation).addNode("tools", new ToolNode(tools)).addEdge("__start__", "tools").compile({ checkpointer: new MemorySaver() })
  const config = { configurable: { thread_id: "1" } }
  await graph.invoke({ messages: [new AIMessage({ content: "", tool_calls: tools.map(({ name }) => ({ id: name, name, args: {} })) })] }, config)`

it("LangGraph without strict answers runs no tool on an answer that `scoped` must refuse", async () => {
  const program = `${threeQuestions}
    console.log(await graph.invoke(new Command({ resume: true }), scoped(config)).catch(String))`
  const printed = await withRenamed("@langchain/langgraph", "__pregel_strict_resume", program)
  assert.match(printed, /^.*which lacks __pregel_strict_resume/)
})

it("LangGraph with another key for answers by id gives no old answer to another tool", async () => {
  const program = `${threeQuestions}
    const open = (await graph.getState(config)).tasks.flatMap(({ interrupts }) => interrupts)
    for (const name of ["a", "c"])
      await graph.invoke(new Command({ resume: { [open.find(({ value }) => value === name).id]: true } }), config)`
  assert.strictEqual(await withRenamed("@langchain/langgraph", "__pregel_resume_map", program), "RAN a\nRAN c\n")
})

it("OpenAI Agents with another key for approvals in a namespace does not run such a tool twice", async () => {
  const program = `
    const { Agent, run, RunState, setTracingDisabled, toolNamespace } = await import("@openai/agents")
    const { assistantMessage, functionCall, ScriptedModel } = await import("@openai/agents/testing")
    const { toolscope } = await import("@toolscope/openai-agents")
    setTracingDisabled(true)
    const pay = toolscope().tool({ name: "pay", description: "", parameters: { type: "object" }, strict: false, needsApproval: true, execute: () => console.log("RAN") })
    const done = [assistantMessage("done")]
    const model = new ScriptedModel([[{ ...functionCall("pay", {}, { callId: "call_" + crypto.randomUUID() }), namespace: "bank" }], done, done])
    const agent = new Agent({ name: "clerk", model, tools: [...toolNamespace({ name: "bank", description: "bank", tools: [pay] })] })
    const stored = String((await run(agent, "go")).state)
    for (let i = 0; i < 2; i++) {
      const state = await RunState.fromString(agent, stored)
      state.approve(state.getInterruptions()[0])
      console.log(await run(agent, state).then(({ history }) => JSON.stringify(history.at(-2).output), String))
    }`
  const printed = await withRenamed("@openai/agents", "'namespaced'", program)
  assert.notInclude(printed, "RAN")
  assert.include(printed, "Install @openai/agents 0.20")
})

it("LangSmith gets the runs of the application, and not our check of LangGraph", async () => {
  const program = `
    let sent = ""
    const server = (await import("node:http")).createServer((request, response) => request.on("data", (bytes) => (sent += bytes)).on("end", () => response.end("{}")))
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve))
    Object.assign(process.env, { LANGSMITH_TRACING: "true", LANGSMITH_API_KEY: "none", LANGSMITH_ENDPOINT: "http://127.0.0.1:" + server.address().port })
    ${threeQuestions.replace('["a", "b", "c"]', '["a"]')}
    await graph.invoke(new Command({ resume: true }), scoped(config))
    await (await import("@langchain/core/callbacks/promises")).awaitAllCallbacks()
    server.close()
    console.log(sent.includes('"name":"tools"'), /toolscope_version_check|"sample"/.test(sent))`
  // the name of a class changes nothing
  assert.match(await withRenamed("@langchain/core", "MockAsyncLocalStorage", program), /^RAN a\ntrue false\n/)
})
