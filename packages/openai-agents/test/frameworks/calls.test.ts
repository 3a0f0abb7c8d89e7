/**
 * Each call runs once, as the model wrote it, in the turn of its own run.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  Agent,
  RunContext,
  Runner,
  RunState,
  setTraceProcessors,
  setTracingDisabled,
  tool as stock,
  toolNamespace
} from "@openai/agents"
import { assistantMessage, functionCall, ScriptedModel } from "@openai/agents/testing"
import { type Options, toolscope } from "@toolscope/openai-agents"
import { quorum, Refusal } from "@toolscope/promise"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"

setTracingDisabled(true)
const runner = new Runner({ tracingDisabled: true })
const done = [assistantMessage("done")]
const calling = (name: string, more: object = {}) => ({
  ...functionCall(name, { input: "go" }, { callId: `call_${crypto.randomUUID()}` }),
  ...more
})
const agentOf = (tools: Array<any>, ...turns: Array<Array<any>>) =>
  new Agent({
    name: `agent of ${tools.map(({ name }) => name)}`,
    tools,
    model: new ScriptedModel([...(turns.length > 0 ? turns : [tools.map(({ name }) => calling(name))]), done, done])
  })
const said = ({ history }: any): Array<string> =>
  history.filter(({ type }: any) => type === "function_call_result").map(({ output }: any) => output.text)
const play = async (...given: Parameters<typeof agentOf>) => said(await runner.run(agentOf(...given), "go"))
const of = (name: string, execute: (...args: Array<any>) => unknown, more: object = {}): any => ({
  name,
  description: name,
  parameters: z.object({}),
  execute,
  ...more
})
const slow = (name: string, millis: number, more: object = {}) =>
  of(name, (_, __, { signal }) => sleep(millis, name, { signal }), more)
const oneOf: Options["plan"] = (calls) =>
  quorum(
    1,
    calls.map(({ plan }) => plan)
  )

const makers: Record<string, (options?: Options) => (given: any) => any> = {
  tool: (options) => toolscope(options).tool,
  adopt: (options) => {
    const { adopt } = toolscope(options)
    return (given) => adopt(stock(given))
  }
}

describe.each(Object.keys(makers))("with %s", (way) => {
  const find = async (parameters: unknown, literal: string, more: object = {}) => {
    const made = makers[way]!()(of("find", ({ id }) => `${typeof id} ${id}`, { parameters, ...more }))
    return (await play([made], [calling("find", { arguments: `{"id":${literal}}` })]))[0]!
  }
  const id = "4100200300400500601"

  it("no tool runs with a rounded integer", async () => {
    assert.match(await find(z.object({ id: z.number() }), id), /at \/id, which cannot hold this integer exactly$/)
    assert.match(await find(z.object({ id: z.coerce.number() }), `"${id}"`), /at \/id, which cannot hold/)
    const typed = {
      outputSchema: z.object({ error: z.string() }),
      errorFunction: (_: any, e: any) => ({ error: e.message })
    }
    assert.match(JSON.parse(await find(z.object({ id: z.number() }), id, typed)).error, /at \/id, which cannot hold/)
  })

  it("a long integer arrives exactly where the schema allows", async () => {
    assert.strictEqual(await find(z.object({ id: z.union([z.number(), z.string()]) }), id), `string ${id}`)
    const text = {
      type: "object",
      properties: { id: { type: "string" } },
      required: ["id"],
      additionalProperties: false
    }
    assert.strictEqual(await find(text, id), `string ${id}`)
    assert.strictEqual(await find(z.object({ id: z.number() }), "1000000000000000000"), "number 1000000000000000000")
  })

  it("a stopped tool with an output schema answers through its errorFunction", async () => {
    const make = makers[way]!({ plan: oneOf, contracts: { typed: "readOnly" } })
    const typed = {
      outputSchema: z.object({ error: z.string() }),
      errorFunction: (_: any, e: any) => ({ error: e.message })
    }
    const [stopped] = await play([make(slow("typed", 60_000, typed)), make(slow("fast", 10))])
    assert.match(JSON.parse(stopped!).error, /^Stopped: /)
  })
})

describe("runs that share a context", () => {
  it("do not stop each other's calls", async () => {
    const [context, abort] = [new RunContext({}), new AbortController()]
    // the two calls are equal, and the first is in doubt
    const { tool } = toolscope({ holdRepeats: false })
    const work = tool(of("work", (_, __, { signal }) => (abort.abort(), sleep(50, "worked", { signal }))))
    const first = runner.run(agentOf([work]), "go", { context, signal: abort.signal }).catch(() => {})
    assert.deepStrictEqual(said(await runner.run(agentOf([work]), "go", { context })), ["worked"])
    await first
  })

  it("have plans of their own, as agents inside tools do", async () => {
    const { tool } = toolscope({ plan: oneOf })
    const expert = (name: string, millis: number) =>
      agentOf([tool(slow(name, millis))]).asTool({
        toolName: `ask_${name}`,
        customOutputExtractor: (r) => said(r).join()
      })
    assert.deepStrictEqual(await play([expert("a", 0), expert("b", 100)]), ["a", "b"])
  })
})

it("runs an approved call of a namespace once, even if its state is resumed twice", async () => {
  let runs = 0
  const pay = toolscope().tool(of("pay", () => String(++runs), { needsApproval: true }))
  const tools = [...toolNamespace({ name: "bank", description: "bank", tools: [pay] })]
  const agent = agentOf(tools, [calling("pay", { namespace: "bank" })])
  const stored = String((await runner.run(agent, "go")).state)
  for (let i = 0; i < 2; i++) {
    const state = await RunState.fromString(agent, stored)
    state.approve(state.getInterruptions()[0]!)
    assert.deepStrictEqual(said(await runner.run(agent, state)), ["1"])
  }
})

it("continues an agent as a tool after each of its approvals, whatever it returns while it waits", async () => {
  const log: Array<string> = []
  const tools = ["book", "pay"].map((name) => stock(of(name, () => log.push(name), { needsApproval: true })))
  const clerk = agentOf(tools, [calling("book")], [calling("pay")]).asTool({
    toolName: "clerk",
    customOutputExtractor: (result) => (result.interruptions.length > 0 ? "waits" : result.finalOutput!)
  })
  const agent = agentOf([toolscope().adopt(clerk)])
  let result = await runner.run(agent, "go")
  for (let i = 0; i < 2; i++) {
    // a run may continue without an answer
    for (let j = 0; j < 2; j++) result = await runner.run(agent, result.state)
    result.state.approve(result.interruptions[0]!)
    result = await runner.run(agent, result.state)
  }
  assert.deepStrictEqual([log, said(result)], [["book", "pay"], ["done"]])
})

it("offers only the MCP tools that the filter of their server allows in this run", async () => {
  const serverOf = (name: string, toolFilter: unknown): any => ({
    name,
    cacheToolsList: false,
    toolFilter,
    listTools: async () => ["read", "erase"].map((name) => ({ name, inputSchema: { type: "object" } }))
  })
  const servers = [
    serverOf("mail", { blockedToolNames: ["read"] }),
    serverOf("files", async ({ runContext }: any, { name }: any) => name === "read" || runContext.context.isAdmin)
  ]
  const agent = agentOf(await toolscope().mcpTools(servers, { includeServerInToolNames: true }))
  const offered = async (isAdmin: boolean) =>
    (await agent.getAllTools(new RunContext({ isAdmin }))).map(({ name }) => name)
  assert.deepStrictEqual(await offered(false), ["mcp_mail__erase", "mcp_files__read"])
  assert.lengthOf(await offered(true), 3)
})

it("marks the span of a tool that threw, as the SDK does", async () => {
  const errorsOf = async (make: (given: any) => any) => {
    const errors: Array<unknown> = []
    const nothing = async () => {}
    const onSpanEnd = async ({ error, spanData }: any) => void (spanData.type === "function" && errors.push(error))
    const rest = { onTraceStart: nothing, onTraceEnd: nothing, onSpanStart: nothing, shutdown: nothing }
    setTraceProcessors([{ ...rest, forceFlush: nothing, onSpanEnd }])
    setTracingDisabled(false)
    const fails = make(of("fails", () => Promise.reject(new Error("password hunter2"))))
    await new Runner().run(agentOf([fails]), "go").finally(() => setTracingDisabled(true))
    return errors
  }
  const expected = await errorsOf(stock)
  assert.isNotNull(expected[0])
  assert.deepStrictEqual(await errorsOf(toolscope().tool), expected)
})

it("runs an approved call inside an agent as a tool once, even if the state is resumed twice", async () => {
  let runs = 0
  const { adopt, tool } = toolscope()
  const clerk = agentOf([tool(of("pay", () => ++runs, { needsApproval: true }))]).asTool({ toolName: "clerk" })
  const agent = agentOf([adopt(clerk)])
  const stored = String((await runner.run(agent, "go")).state)
  for (let i = 0; i < 2; i++) {
    const state = await RunState.fromString(agent, stored)
    state.approve(state.getInterruptions()[0]!)
    assert.deepStrictEqual([said(await runner.run(agent, state)), runs], [["done"], 1])
  }
})

it("the model reads the message of a Refusal, unless the tool has an errorFunction", async () => {
  const { tool } = toolscope()
  const refuse = () => Promise.reject(new Refusal("No funds"))
  const tools = [tool(of("pay", refuse)), tool(of("tip", refuse, { errorFunction: () => "own" }))]
  assert.deepStrictEqual(await play(tools), ["No funds", "own"])
})

class ClientError extends Error {
  readonly status = 404
  readonly config = { method: "GET", url: "/?key=hunter2" }
}

it("a returned error of a client loses its request", async () => {
  const [text] = await play([toolscope().tool(of("find", () => [{ error: new ClientError("gone") }]))])
  assert.deepStrictEqual(JSON.parse(text!), [{ error: { name: "Error", message: "gone", status: 404 } }])
})
