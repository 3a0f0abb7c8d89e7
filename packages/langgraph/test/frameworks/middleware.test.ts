import { assert, it } from "@effect/vitest"
import { MemorySaver } from "@langchain/langgraph"
import { type MiddlewareOptions, scoped, toolscopeMiddleware } from "@toolscope/langgraph"
import {
  AIMessage,
  createAgent,
  createMiddleware,
  fakeModel,
  humanInTheLoopMiddleware,
  toolRetryMiddleware
} from "langchain"
import { setTimeout as sleep } from "node:timers/promises"
import { answering, asked, asking, make, needing, rejection, resume, said, slow, thread, world } from "./support.ts"

const agentOf = (tools: Array<any>, options: MiddlewareOptions = {}, more: Array<any> = []) => {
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
    "Error: Stopped: 1 of 2 succeeded. Nothing was changed."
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

it("accepts the right decision after a misspelt one", async () => {
  const { acts, log } = world()
  const review = humanInTheLoopMiddleware({ interruptMode: "per_call", interruptOn: { pay: true } } as never)
  const [agent, config] = [agentOf([acts("pay")], {}, [review]), thread()]
  const [{ id }] = (await agent.invoke(go, config)).__interrupt__ as any
  await rejection(agent.invoke(resume({ [id]: { type: "aprove" } }), config))
  assert.deepStrictEqual(
    [said(await agent.invoke(resume({ [id]: { type: "approve" } }), config)), log],
    [["pay"], ["pay"]]
  )
})

it.each([
  ["before", /^pay$/],
  ["after", /^Error: database down. It may have happened/]
])("continues a thread whose middleware failed %s the tool, and runs the tool once", async (when, expected) => {
  const { acts, log } = world()
  let isDown = true
  const audit = createMiddleware({
    name: "audit",
    wrapToolCall: async (request, handler) => {
      if (!isDown) return handler(request)
      if (when === "after") await handler(request)
      throw new Error("database down")
    }
  })
  const [agent, config] = [agentOf([acts("pay")], { contracts: { pay: "irreversible" } }, [audit]), thread()]
  assert.strictEqual((await rejection(agent.invoke(go, config))).message, "database down")
  isDown = false
  assert.match(said(await agent.invoke(null, config))[0]!, expected)
  assert.deepStrictEqual(log, ["pay"])
})

it("gives each call its own answer in version 1, whose calls share a task", async () => {
  const { asks, log } = world()
  const agent = createAgent({
    model: fakeModel().respond(asking("a", "b")).respond(new AIMessage("done")),
    tools: [asks("a"), asks("b")],
    checkpointer: new MemorySaver(),
    middleware: [toolscopeMiddleware()],
    version: "v1"
  })
  const config = thread()
  const second = await agent.invoke(answering(await agent.invoke(go, config), "a"), config)
  await agent.invoke(answering(second, "b"), config)
  assert.strictEqual(log.at(-1), "b=for b")
})

it("lets the error of a tool end the run, with `handleToolErrors: false`", async () => {
  const agent = agentOf([make("a", () => Promise.reject(new Error("fatal")))], { handleToolErrors: false })
  assert.strictEqual((await rejection(agent.invoke(go, thread()))).message, "fatal")
})

it("stops the calls when the signal of the agent itself aborts", async () => {
  const stop = new AbortController()
  const outcomes: Array<string> = []
  const hang = make("hang", ({ signal }) => (stop.abort(new Error("left")), sleep(60_000, "late", { signal })))
  const middleware = toolscopeMiddleware({
    contracts: { hang: "readOnly" },
    onReport: ({ calls }) => outcomes.push(calls[0]!.outcome)
  })
  const model = fakeModel().respondWithTools([{ name: "hang", args: {} }])
  const agent = createAgent({ model, tools: [hang], middleware: [middleware], signal: stop.signal })
  assert.include(await agent.invoke({ messages: "Go" }).then(() => "answered", String), "left")
  await middleware.drained()
  assert.deepStrictEqual(outcomes, ["Cancelled"])
})

it("never gives one answer to several questions, also without `scoped`", async () => {
  const { asks, log } = world()
  const [agent, config] = [agentOf([asks("a"), asks("b")]), thread()]
  const first = await agent.invoke(go, config)
  const { errors } = (await rejection(agent.invoke(resume(true), config))) as AggregateError
  assert.include(String(errors), "Answer each by its id")
  assert.deepStrictEqual(asked(await agent.invoke(answering(first, "a"), config)), ["b"])
  assert.deepStrictEqual(log, ["a=for a"])
})

it("refuses a misspelt key of contracts before a tool runs", async () => {
  const { acts, log } = world()
  const agent = agentOf([acts("pay_order")], { contracts: { pay_ordre: "irreversible" } })
  assert.include((await rejection(agent.invoke(go, thread()))).message, "contracts.pay_ordre names no tool")
  assert.isEmpty(log)
})
