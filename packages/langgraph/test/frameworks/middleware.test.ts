import { assert, it } from "@effect/vitest"
import { MemorySaver } from "@langchain/langgraph"
import { type Options, scoped, toolscopeMiddleware } from "@toolscope/langgraph"
import {
  AIMessage,
  createAgent,
  createMiddleware,
  fakeModel,
  humanInTheLoopMiddleware,
  toolRetryMiddleware
} from "langchain"
import { answering, asked, asking, make, needing, rejection, resume, said, slow, thread, world } from "./support.ts"

const agentOf = (tools: Array<any>, options: Options = {}, more: Array<any> = []) => {
  const model = fakeModel()
  for (let i = 0; i < 5; i++)
    model.respond((messages) =>
      messages.length === 1 ? asking(...tools.map(({ name }) => name)) : new AIMessage("done")
    )
  return createAgent({
    model,
    tools,
    checkpointer: new MemorySaver(),
    middleware: [toolscopeMiddleware(options), ...more]
  })
}
const go = { messages: "go" }

it("runs the calls of a turn under one plan", async () => {
  const agent = agentOf([world().acts("a"), slow("b")], { contracts: { b: "readOnly" }, plan: needing(1) })
  assert.deepStrictEqual(said(await agent.invoke(go, thread())), [
    "a",
    "Error: stopped before it answered: 1 of 2 succeeded"
  ])
})

it("answers each interrupt by its id, and never several without one", async () => {
  const { acts, asks, log } = world()
  const [agent, config] = [agentOf([asks("a"), asks("b"), acts("pay")]), scoped(thread())]
  const first = await agent.invoke(go, config)
  assert.sameMembers(asked(first), ["a", "b"])
  assert.strictEqual((await rejection(agent.invoke(resume(true), config))).name, "UnknownInterruptError")
  assert.sameMembers(said(await agent.invoke(answering(first, "a", "b"), config)), ["a", "b", "pay"])
  assert.deepStrictEqual(log, ["pay", "a=for a", "b=for b"])
})

it("works with humanInTheLoopMiddleware", async () => {
  const { acts, log } = world()
  const [agent, config] = [
    agentOf([acts("a")], {}, [humanInTheLoopMiddleware({ interruptOn: { a: true } } as never)]),
    thread()
  ]
  await agent.invoke(go, config)
  assert.deepStrictEqual(log, [])
  assert.deepStrictEqual(said(await agent.invoke(resume({ decisions: [{ type: "approve" }] }), config)), ["a"])
})

it("lets later middleware see the errors of tools", async () => {
  let attempts = 0
  const flaky = make("flaky", () => (++attempts === 1 ? Promise.reject(new Error("once")) : "second try"))
  const agent = agentOf([flaky], {}, [toolRetryMiddleware({ initialDelayMs: 1 })])
  assert.deepStrictEqual(said(await agent.invoke(go, thread())), ["second try"])
})

it("lets a bug in later middleware end the run", async () => {
  const broken = createMiddleware({ name: "Broken", wrapToolCall: () => Promise.reject(new Error("a bug")) })
  assert.include((await rejection(agentOf([world().acts("a")], {}, [broken]).invoke(go, thread()))).message, "a bug")
})

it("with `scoped`, stores the results after an abort and asks the model no more", async () => {
  const controller = new AbortController()
  const agent = agentOf([slow("look"), make("abort", () => (controller.abort(), "done"))], {
    contracts: { look: "readOnly" }
  })
  const config = thread()
  assert.strictEqual(
    (await rejection(agent.invoke(go, scoped({ ...config, signal: controller.signal })))).name,
    "GraphDrained"
  )
  const { values } = await agent.graph.getState(config)
  assert.deepStrictEqual([values.messages.length, said(values).length], [4, 2])
})
