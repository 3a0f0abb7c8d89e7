/**
 * A node before the tools asks for the approval. Each delivery of its answer then stores a checkpoint of its own, so the
 * tasks of the tools have other ids. Only `once` tells such a copy from a graph that means to run a call again.
 */
import { assert, it } from "@effect/vitest"
import { AIMessage, RemoveMessage } from "@langchain/core/messages"
import { interrupt, MemorySaver, Send, StateGraph } from "@langchain/langgraph"
import { type NodeOptions, ToolNode, toolscopeMiddleware } from "@toolscope/langgraph"
import { contract, openLog } from "@toolscope/promise"
import { createAgent, fakeModel, humanInTheLoopMiddleware } from "langchain"
import { input, make, resume, said, State, thread, world } from "./support.ts"

const reviewing = (tools: any) =>
  new StateGraph(State)
    .addNode("review", () => (interrupt("Send it?"), {}))
    .addNode("tools", tools)
    .addEdge("__start__", "review")
    .addEdge("review", "tools")
    .compile({ checkpointer: new MemorySaver() })

/** Returns a function that sends the approval to the checkpoint that has asked for it. */
const ask = async (graph: any, request: object, config = thread(), answer: unknown = true) => {
  await graph.invoke(request, config)
  const { config: asking } = await graph.getState(config)
  return async () => said(await graph.invoke(resume(answer), asking))
}

const mailOnce = { mail: contract.once(() => "the mail") }

it.each([[["mail"]], [["mail", "look"]]])("runs the tool with once among %j a single time", async (names) => {
  await using log = await openLog()
  const { acts, log: did } = world()
  const graph = reviewing(new ToolNode([acts("mail"), acts("look")], { contracts: mailOnce, log }))
  const approve = await ask(graph, input(...names))
  await approve()
  assert.include((await approve())[0], "was not done again")
  assert.lengthOf(
    did.filter((name) => name === "mail"),
    1
  )
})

it("runs a tool with once a single time behind the human-in-the-loop middleware", async () => {
  await using log = await openLog()
  const { acts, log: did } = world()
  const model = fakeModel()
    .respond(new AIMessage({ id: crypto.randomUUID(), content: "", tool_calls: [{ id: "1", name: "mail", args: {} }] }))
    .respond(new AIMessage("Done."))
    .respond(new AIMessage("Done."))
  const middleware = [
    toolscopeMiddleware({ contracts: mailOnce, log }),
    // its types do not compile under exactOptionalPropertyTypes
    humanInTheLoopMiddleware({ interruptOn: { mail: true } } as never) as never
  ]
  const { graph } = createAgent({ model, tools: [acts("mail")], middleware, checkpointer: new MemorySaver() })
  const approve = await ask(graph, { messages: "Send it" }, thread(), { decisions: [{ type: "approve" }] })
  await approve()
  assert.include((await approve())[0], "was not done again")
  assert.deepStrictEqual(did, ["mail"])
})

it.each<[string, NodeOptions["contracts"], boolean]>([
  ["a request", { run: "request" }, true],
  ["a command", { run: "command" }, true],
  ["an idempotent tool", { run: "idempotent" }, true],
  ["a tool without a contract", {}, true],
  ["any tool without a log", { run: "request" }, false]
])("runs %s again when the graph goes back to a checkpoint", async (_, contracts = {}, hasLog) => {
  await using log = await openLog()
  const { acts, log: did } = world()
  const approve = await ask(reviewing(new ToolNode([acts("run")], { contracts, ...(hasLog && { log }) })), input("run"))
  await approve()
  await approve()
  assert.deepStrictEqual(did, ["run", "run"])
})

it("does not run a call again whose node asks its model anew after an interrupt", async () => {
  await using log = await openLog()
  const { acts, log: did } = world()
  const node = new ToolNode([acts("mail")], { contracts: { mail: "request" }, log })
  const graph = reviewing(async () => {
    const calls = [{ id: crypto.randomUUID(), name: "mail", args: {} }]
    const output = await node.invoke({
      messages: [new AIMessage({ id: crypto.randomUUID(), content: "", tool_calls: calls })]
    })
    interrupt("Go on?")
    return output
  })
  const config = thread()
  for (const next of [{ messages: [] }, resume(true), resume(true)]) await graph.invoke(next, config)
  assert.deepStrictEqual(did, ["mail"])
})

it("runs a refused call again when the graph routes back to its tools", async () => {
  await using log = await openLog()
  let requests = 0
  const refusal = Object.assign(new Error("No funds"), { status: 402 })
  const pay = make("pay", () => (++requests === 1 ? Promise.reject(refusal) : "paid"))
  const graph = new StateGraph(State)
    .addNode("tools", new ToolNode([pay], { contracts: { pay: "request" }, log }))
    .addNode("topUp", ({ messages }) => {
      interrupt("Top up, and try again?")
      return { messages: [new RemoveMessage({ id: messages.at(-1)!.id! })] }
    })
    .addEdge("__start__", "tools")
    .addConditionalEdges("tools", (state) => (said(state)[0] === "paid" ? "__end__" : "topUp"))
    .addEdge("topUp", "tools")
    .compile({ checkpointer: new MemorySaver() })
  const approve = await ask(graph, input("pay"))
  assert.deepStrictEqual([await approve(), requests], [["paid"], 2])
})

const inSubgraph = (tools: any) => new StateGraph(State).addNode("tools", tools).addEdge("__start__", "tools").compile()

it("runs a refused call again when a parent graph routes back to its subgraph", async () => {
  await using log = await openLog()
  let requests = 0
  const refusal = Object.assign(new Error("No funds"), { status: 402 })
  const pay = make("pay", () => (++requests === 1 ? Promise.reject(refusal) : "paid"))
  const graph = new StateGraph(State)
    .addNode("checkout", inSubgraph(new ToolNode([pay], { contracts: { pay: "request" }, log })))
    .addNode("topUp", ({ messages }) => ({ messages: [new RemoveMessage({ id: messages.at(-1)!.id! })] }))
    .addEdge("__start__", "checkout")
    .addConditionalEdges("checkout", (state) => (said(state)[0] === "paid" ? "__end__" : "topUp"))
    .addEdge("topUp", "checkout")
    .compile({ checkpointer: new MemorySaver() })
  assert.deepStrictEqual([said(await graph.invoke(input("pay"), thread())), requests], [["paid"], 2])
})

it("runs one message's call for each Send that carries it", async () => {
  await using log = await openLog()
  const { acts, log: did } = world()
  const graph = new StateGraph(State)
    .addNode("tools", new ToolNode([acts("mail")], { contracts: { mail: "irreversible" }, log }))
    .addConditionalEdges("__start__", (state) =>
      ["a", "b", "c"].map((tenant) => new Send("tools", { ...state, tenant }))
    )
    .compile({ checkpointer: new MemorySaver() })
  await graph.invoke(input("mail"), thread())
  assert.deepStrictEqual(did, ["mail", "mail", "mail"])
})

it("runs a request once if the model itself asks for it again, even under the same call id", async () => {
  const { acts, log: did } = world()
  const asking = () =>
    new AIMessage({ id: crypto.randomUUID(), content: "", tool_calls: [{ id: "1", name: "mail", args: {} }] })
  const model = fakeModel().respond(asking()).respond(asking()).respond(new AIMessage("Done."))
  const middleware = [toolscopeMiddleware({ contracts: { mail: "request" } })]
  const { graph } = createAgent({ model, tools: [acts("mail")], middleware })
  const { messages } = await graph.invoke({ messages: "Send it" } as never)
  assert.deepStrictEqual(did, ["mail"])
  assert.include(JSON.stringify(messages), "an equal call has already happened")
})

it("runs a call with once a single time if its parent graph gets the approval twice", async () => {
  await using log = await openLog()
  const { acts, log: did } = world()
  const approve = await ask(
    reviewing(inSubgraph(new ToolNode([acts("mail")], { contracts: mailOnce, log }))),
    input("mail")
  )
  await approve()
  await approve()
  assert.deepStrictEqual(did, ["mail"])
})
