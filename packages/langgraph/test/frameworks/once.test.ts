import { assert, expect, it, onTestFinished, vi } from "@effect/vitest"
import { AIMessage, ToolMessage } from "@langchain/core/messages"
import { tool } from "@langchain/core/tools"
import { Command, interrupt } from "@langchain/langgraph"
import { ToolNode, toolscopeMiddleware } from "@toolscope/langgraph"
import { contract, inboxOf, openLog } from "@toolscope/promise"
import { createAgent, createMiddleware, fakeModel } from "langchain"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import * as z3 from "zod/v3"
import { warningsWith } from "../../../adapter/test/warnings.ts"
import { asked, graphOf, make, resume, said, thread } from "./support.ts"

const warnings = warningsWith("a task of its own")
const contracts = { pay: contract.once(["order"]) }
const schema = z.object({ order: z.string().trim().regex(/^\w+$/) })
const payWith = (run: (config: any) => unknown, more: object = {}) =>
  tool(async (_, config) => run(config), { name: "pay", description: "Pays", schema, ...more })
const paying = (order = "7", ...others: Array<string>) => {
  const calls = [{ name: "pay", args: { order } }, ...others.map((name) => ({ name, args: {} }))]
  return {
    messages: [new AIMessage({ content: "", tool_calls: calls.map((one) => ({ ...one, id: crypto.randomUUID() })) })]
  }
}
const newFile = () => {
  const file = join(mkdtempSync(join(tmpdir(), "once-")), "log.db")
  onTestFinished(() => rmSync(dirname(file), { recursive: true }))
  return file
}
const notice = "This was done before, and was not done again. This is the result of that time."

it("a shared result answers its own call, with the artifact for the application alone", async () => {
  await using log = await openLog()
  let charges = 0
  const pay = payWith(() => [`receipt ${++charges}`, { pin: 1234 }], { responseFormat: "content_and_artifact" })
  const graph = graphOf(new ToolNode([pay], { contracts, log }))
  const config = thread()
  await graph.invoke(paying(), config)
  const { messages } = await graph.invoke(paying(" 7 "), config)
  const [call, result] = messages.slice(-2) as [AIMessage, ToolMessage]
  assert.deepStrictEqual(
    [result.content, result.artifact, result.tool_call_id, result.metadata],
    [
      `${notice}\nreceipt 1`,
      { pin: 1234 },
      call.tool_calls![0]!.id,
      { toolscope: { outcome: "Succeeded", shared: true } }
    ]
  )
  assert.match(said(await graph.invoke(paying(), thread()))[0]!, /already happened/)
  assert.strictEqual(charges, 1)
})

it("of a Command, only the message is shared", async () => {
  await using log = await openLog()
  const pay = payWith(({ toolCall }) => {
    const messages = [new ToolMessage({ content: "paid", tool_call_id: toolCall.id })]
    return new Command({ update: { user: "private", messages } })
  })
  const graph = graphOf(new ToolNode([pay], { contracts, log }))
  const config = thread()
  await graph.invoke(paying(), config)
  const state = await graph.invoke({ ...paying(), user: "Bob" }, config)
  assert.deepStrictEqual([said(state), state.user], [["paid", `${notice}\npaid`], "Bob"])
})

it("a shared result hides what later middleware has redacted", async () => {
  await using log = await openLog()
  const redacting = createMiddleware({
    name: "redact",
    wrapToolCall: async (request, handler) => {
      const { content, tool_call_id } = (await handler(request)) as ToolMessage
      return new ToolMessage({ content: String(content).replace(/\d{4}/, "****"), tool_call_id })
    }
  })
  const call = [{ name: "pay", args: { order: "7" } }]
  const agent = createAgent({
    model: fakeModel().respondWithTools(call).respondWithTools(call).respond(new AIMessage("Done.")),
    tools: [payWith(() => "card 4242")],
    middleware: [toolscopeMiddleware({ contracts, log }), redacting]
  })
  assert.deepStrictEqual(said(await agent.invoke({ messages: "Pay" }, thread())), ["card ****", `${notice}\ncard ****`])
})

it("of two threads that wait at an interrupt, only the first to be approved pays", async () => {
  await using log = await openLog()
  let charges = 0
  const pay = payWith(() => (interrupt("Pay?"), `receipt ${++charges}`))
  const graph = graphOf(new ToolNode([pay], { contracts, log }))
  const [first, second] = [thread(), thread()]
  for (const config of [first, second]) assert.deepStrictEqual(asked(await graph.invoke(paying(), config)), ["Pay?"])
  assert.deepStrictEqual(said(await graph.invoke(resume(true), second)), ["receipt 1"])
  assert.match(said(await graph.invoke(resume(true), first))[0]!, /already happened/)
  const again = await graph.invoke(paying(), second)
  assert.deepStrictEqual([asked(again), said(again).at(-1), charges], [[], `${notice}\nreceipt 1`, 1])
  assert.isEmpty((await inboxOf(log).list()).items)
})

/** A node calls its tool and then asks a question of its own, whose answer reaches a new copy of the adapter. */
const answerElsewhere = async (pay: any, contracts: any) => {
  const file = newFile()
  await using first = await openLog(file)
  const answers: Array<unknown> = []
  let node = new ToolNode([pay], { contracts, log: first })
  const graph = graphOf(async (state: any, config: any) => {
    const update = await node.invoke(state, config)
    answers.push(interrupt("Ship?"))
    return update
  })
  const config = thread()
  if (asked(await graph.invoke(paying(), config))[0] === "Pay?") await graph.invoke(resume("yes"), config)
  vi.resetModules()
  await using second = await (await import("@toolscope/promise")).openLog(file)
  node = new (await import("@toolscope/langgraph")).ToolNode([pay], { contracts, log: second })
  const read = await graph.invoke(resume("no"), config).then((state) => said(state)[0], String)
  return { answers, read }
}

it("in another process, a later interrupt of the node never gets the answer of a call that does not run again", async () => {
  const asking = payWith(() => `paid after ${String(interrupt("Pay?"))}`)
  assert.deepStrictEqual(await answerElsewhere(asking, contracts), {
    answers: ["no"],
    read: `${notice}\npaid after yes`
  })

  const ambiguous = await answerElsewhere(asking, { pay: "irreversible" })
  assert.isEmpty(ambiguous.answers)
  assert.include(ambiguous.read, "which answers of this node")

  const silent = await answerElsewhere(
    payWith(() => "paid"),
    { pay: "irreversible" }
  )
  assert.deepStrictEqual(silent.answers, ["no"])
  assert.match(silent.read!, /already/)
})

it("without tasks, it may call interrupt only when it is alone", async () => {
  await using log = await openLog()
  const [answers, charges] = [new Array<unknown>(), new Array<unknown>()]
  const pay = payWith(() => charges.push(interrupt("Pay?")))
  const ship = make("ship", async () => (await sleep(50), answers.push(interrupt("Ship?"))))
  const graph = graphOf(new ToolNode([pay, ship], { contracts, log, tasks: false }))
  const config = thread()
  assert.deepStrictEqual(asked(await graph.invoke(paying("7", "ship"), config)), ["Ship?"])
  const state = await graph.invoke(resume("ship it"), config)
  assert.deepStrictEqual([answers, charges], [["ship it"], []])
  assert.include(said(state)[0], "call it alone")
  assert.match(warnings.join(), /"pay" uses Contract\.once, .*remove tasks: false/)
  await graph.invoke(paying(), config)
  await graph.invoke(resume("pay it"), config)
  assert.deepStrictEqual(charges, ["pay it"])
})

it("a missing log or a wrong name is refused before the model is asked, unless the agent lacks that tool", async () => {
  await using log = await openLog()
  const pay = payWith(() => "paid")
  const run = (options: object, tools: Array<any> = [pay]) => {
    const model = fakeModel().respond(new AIMessage("Done."))
    return createAgent({ model, tools, middleware: [toolscopeMiddleware(options)] }).invoke({ messages: "Hi" })
  }
  const misspelt = { contracts: { pay: contract.once(["orderId"]) }, log }
  await expect(run({ contracts })).rejects.toThrow(/"pay" has once, and needs a log: pass the option log.*thread_id/)
  await expect(run(misspelt)).rejects.toThrow('identity names "orderId"')
  await run({ contracts }, [make("look", () => "seen")])
  assert.throws(() => new ToolNode([pay], { contracts }), TypeError, "needs a log")
  const json = { type: "object", properties: { order: { type: "string" } } }
  for (const other of [z3.object({ order: z3.string() }), z.object({ order: z.date() }), json])
    assert.throws(() => new ToolNode([payWith(() => "", { schema: other })], misspelt), 'identity names "orderId"')
})

it("accepts an identity whose parameter a schema may read without declaring it", () => {
  const renamed = z.preprocess(({ orderId }: any) => ({ order: orderId }), schema)
  const open = z3
    .object({})
    .passthrough()
    .refine(() => true)
  const contracts = { pay: { effect: "destructive", identity: ["orderId"] } } as const
  for (const schema of [renamed, open])
    assert.doesNotThrow(() => new ToolNode([payWith(() => "", { schema })], { contracts }))
})

it("without tasks, it pays once although its node runs again for the answer of another call", async () => {
  await using log = await openLog()
  let charges = 0
  const tools = [payWith(() => `receipt ${++charges}`), make("ship", () => interrupt("Ship?"))]
  const graph = graphOf(new ToolNode(tools, { contracts, log, tasks: false }))
  const config = thread()
  await graph.invoke(paying("7", "ship"), config)
  assert.deepStrictEqual(said(await graph.invoke(resume("yes"), config)), [`${notice}\nreceipt 1`, "yes"])
})

it("stores the message in the form that every later release must read", async () => {
  const file = newFile()
  const log = await openLog(file)
  const pay = payWith(() => ["paid", { pin: 1234 }], { responseFormat: "content_and_artifact" })
  await new ToolNode([pay], { contracts, log }).invoke(paying(), thread())
  await log.close()
  const stored = '"forModel":[{"type":"output","json":{"langGraph":1,"content":"paid","artifact":{"pin":1234}}}]'
  assert.isTrue(readFileSync(file, "latin1").includes(stored))
})

it("the result that a probe has found answers its call, and a later one", async () => {
  await using log = await openLog()
  const pay = payWith(() => Promise.reject(Object.assign(new Error("Bad gateway"), { status: 502 })))
  const withProbe = { pay: contract.once(["order"], { probe: () => contract.found("receipt 1") }) }
  const graph = graphOf(new ToolNode([pay], { contracts: withProbe, log }))
  const config = thread()
  for (const content of ["receipt 1", `${notice}\nreceipt 1`]) {
    const { messages } = await graph.invoke(paying(), config)
    const [call, result] = messages.slice(-2) as [AIMessage, ToolMessage]
    assert.deepStrictEqual([result.content, result.tool_call_id], [content, call.tool_calls![0]!.id])
  }
})
