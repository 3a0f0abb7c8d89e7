/**
 * A stored result or answer belongs to one call, however often LangGraph or the application runs the node.
 */
import { assert, it } from "@effect/vitest"
import { AIMessage } from "@langchain/core/messages"
import { tool } from "@langchain/core/tools"
import { Command, interrupt, MemorySaver, StateGraph } from "@langchain/langgraph"
import { ToolNode as Stock } from "@langchain/langgraph/prebuilt"
import { currentContext, scoped, ToolNode } from "@toolscope/langgraph"
import * as z from "zod"
import { answering, asked, graphOf, input, make, rejection, resume, said, State, thread, world } from "./support.ts"

const mailing = () => {
  const sent: Array<string> = []
  const keys = new Set<string>()
  const send = ({ to }: { to: string }) => (sent.push(to), keys.add(currentContext()!.idempotencyKey), `mailed ${to}`)
  return { keys, mail: tool(send, { name: "mail", schema: z.object({ to: z.string() }) }), sent }
}
const calling = (...calls: Array<[id: string, name: string, args?: object]>) => ({
  messages: [
    new AIMessage({ id: "ai", content: "", tool_calls: calls.map(([id, name, args = {}]) => ({ id, name, args })) })
  ]
})
const idsOf = ({ messages }: any) => messages.flatMap(({ tool_call_id: id }: any) => id ?? [])

it("runs each call of a node that loops, with a key of its own", async () => {
  const { keys, mail, sent } = mailing()
  const node = new ToolNode([mail])
  const graph = graphOf(async () => {
    const messages = []
    for (const [i, to] of ["Ada", "Ada", "Bob"].entries())
      messages.push(...(await node.invoke(calling([`c${i}`, "mail", { to }]))).messages)
    return { messages }
  })
  assert.deepStrictEqual(idsOf(await graph.invoke({ messages: [] }, thread())), ["c0", "c1", "c2"])
  assert.deepStrictEqual([sent, keys.size], [["Ada", "Ada", "Bob"], 3])
})

it.each([
  ["the same call under a new id", "Ada", ["Ada"]],
  ["another call", "Bob", ["Ada", "Bob"]]
])("answers %s when a node asks its model again after an interrupt", async (_, second, expected) => {
  const { mail, sent } = mailing()
  const node = new ToolNode([mail, world().asks("a")])
  let round = 0
  const graph = graphOf(() =>
    node.invoke(calling([`mail${++round}`, "mail", { to: round === 1 ? "Ada" : second }], [`a${round}`, "a"]))
  )
  const config = thread()
  const state = await graph.invoke(answering(await graph.invoke({ messages: [] }, config), "a"), config)
  assert.deepStrictEqual([idsOf(state), said(state), sent], [["mail2", "a2"], [`mailed ${second}`, "a"], expected])
})

it("does not give an edited call the result of the old one", async () => {
  const { mail } = mailing()
  const [graph, config] = [graphOf(new ToolNode([mail, world().asks("a")])), thread()]
  const { resume } = answering(await graph.invoke(calling(["1", "mail", { to: "Ada" }], ["2", "a"]), config), "a")
  const update = calling(["1", "mail", { to: "Bob" }], ["2", "a"])
  assert.deepStrictEqual(said(await graph.invoke(new Command({ resume, update }), config)), ["mailed Bob", "a"])
})

it.each([[["pay"]], [["pay", "a"]]])("asks once for all attempts of a call among %j", async (names) => {
  const pay = make("pay", () => {
    const answer = interrupt<string, string>("pay?")
    if (currentContext()!.attempt === 1) throw new Error("busy")
    return answer
  })
  const options = { contracts: { pay: "idempotent" }, settings: { pay: { retry: 1 } } } as const
  const [graph, config] = [graphOf(new ToolNode([pay, world().acts("a")], options)), thread()]
  await graph.invoke(input(...names), config)
  const state = await graph.invoke(resume("yes"), scoped(config))
  assert.deepStrictEqual([asked(state), said(state)[0]], [[], "yes"])
})

it("keeps the memory of a subgraph, whether or not its call has siblings", async () => {
  const seen = async (Node: any) => {
    const inner = new StateGraph(State)
      .addNode("count", ({ user = "" }) => ({ user: `${user}x` }))
      .addEdge("__start__", "count")
      .compile({ checkpointer: true })
    const expert = make("expert", async () => (await inner.invoke({ messages: [] })).user)
    const [graph, config] = [graphOf(new Node([expert, world().acts("a")])), thread()]
    await graph.invoke(calling(["1", "expert"]), config)
    const next = calling(["2", "a"], ["3", "expert"]).messages[0]!
    return said(
      await graph.invoke({ messages: [new AIMessage({ content: "", tool_calls: next.tool_calls! })] }, config)
    )
  }
  assert.deepStrictEqual(await seen(ToolNode), await seen(Stock))
})

const stopping = async (node: any, breakpoint: object) => {
  const graph = new StateGraph(State)
    .addNode("tools", node)
    .addNode("next", () => ({}))
    .addEdge("__start__", "tools")
    .addEdge("tools", "next")
    .compile({ checkpointer: new MemorySaver(), ...breakpoint })
  const config = thread()
  const step = async (given: any) => [said(await graph.invoke(given, config)), (await graph.getState(config)).next]
  return [await step(input("a", "b")), await step(null), await step(null)]
}

it.each([[["tools"]], ["*"]])("stops at interruptBefore: %j as LangGraph's own node does", async (interruptBefore) => {
  const tools = ["a", "b"].map((name) => world().acts(name))
  const expected = await stopping(new Stock(tools), { interruptBefore })
  assert.deepStrictEqual(await stopping(new ToolNode(tools), { interruptBefore }), expected)
})

it("names the option that interruptAfter needs, before any call starts", async () => {
  const { acts, log } = world()
  const [tools, breakpoint] = [[acts("a"), acts("b")], { interruptAfter: ["tools"] }]
  assert.match((await rejection(stopping(new ToolNode(tools), breakpoint))).message, /interruptAfter.*tasks: false/)
  assert.deepStrictEqual(log, [])
  const expected = await stopping(new Stock(tools), breakpoint)
  assert.deepStrictEqual(await stopping(new ToolNode(tools, { tasks: false }), breakpoint), expected)
})

const inSubgraph = (name: string) => {
  const inner = new StateGraph(State)
    .addNode("ask", () => ({ user: interrupt<string, string>(name) }))
    .addEdge("__start__", "ask")
    .compile()
  return make(name, async () => (await inner.invoke({ messages: [] })).user)
}
const asking = (name: string) => make(name, () => interrupt<string, string>(name))

it.each([
  ["itself", asking],
  ["in a subgraph", inSubgraph]
])("does not give a later call of a node the answer of one that asked %s and has finished", async (_, toolOf) => {
  const node = new ToolNode([toolOf("a"), toolOf("b")])
  const graph = graphOf(async () => ({
    messages: [...(await node.invoke(input("a"))).messages, ...(await node.invoke(input("b"))).messages]
  }))
  const config = thread()
  const second = await graph.invoke(answering(await graph.invoke({ messages: [] }, config), "a"), config)
  assert.deepStrictEqual(said(await graph.invoke(answering(second, "b"), config)), ["for a", "for b"])
})

it("gives each call its own answer without tasks", async () => {
  const [graph, config] = [graphOf(new ToolNode([asking("a"), asking("b")], { tasks: false })), thread()]
  const second = await graph.invoke(answering(await graph.invoke(input("a", "b"), config), "a"), config)
  assert.deepStrictEqual(said(await graph.invoke(answering(second, "b"), config)), ["for a", "for b"])
})
