import { assert, describe, it } from "@effect/vitest"
import {
  Agent,
  MCPServerStdio,
  Runner,
  RunState,
  setTracingDisabled,
  tool as stock,
  ToolTimeoutError
} from "@openai/agents"
import { assistantMessage, functionCall, ScriptedModel } from "@openai/agents/testing"
import { type Options, readMore, toolscope, type Turn } from "@toolscope/openai-agents"
import { quorum } from "@toolscope/promise"
import { createRequire } from "node:module"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"
import * as z from "zod"

setTracingDisabled(true)
const runner = new Runner({ tracingDisabled: true })
const done = [assistantMessage("done")]
const calling = (name: string, args: object = {}, callId = `call_${crypto.randomUUID()}`) =>
  functionCall(name, args as never, { callId })
const agentOf = (tools: Array<any>, ...turns: Array<Array<any>>) =>
  new Agent({
    name: `agent of ${tools.map(({ name }) => name)}`,
    tools,
    model: new ScriptedModel(turns.length > 0 ? turns : [tools.map(({ name }) => calling(name)), done, done])
  })
const said = ({ history }: any): Array<string> =>
  history
    .filter(({ type }: any) => type === "function_call_result")
    .map(({ output }: any) => output.text ?? output.map(({ text }: any) => text).join())
const play = async (...given: Parameters<typeof agentOf>) => said(await runner.run(agentOf(...given), "go"))
const of = (name: string, execute: (...args: Array<any>) => unknown, more: object = {}): any => ({
  name,
  description: name,
  parameters: z.object({}),
  execute,
  ...more
})
const slow =
  (millis = 60_000) =>
  (_: unknown, __: unknown, { signal }: any) =>
    sleep(millis, "slow", { signal })
const fails = () => Promise.reject(new Error("password hunter2"))
const oneOf: Options["plan"] = (calls) =>
  quorum(
    1,
    calls.map(({ plan }) => plan)
  )
const rejection = (promise: Promise<unknown>): Promise<Error> =>
  promise.then(
    () => assert.fail("it did not reject"),
    (error) => error
  )

it("runs the calls of a turn under one plan, with the types of the SDK", async () => {
  const { tool } = toolscope({ contracts: { b: "readOnly" }, plan: oneOf })
  const a = tool({
    name: "a",
    description: "a",
    parameters: z.object({ n: z.number() }),
    execute: ({ n }) => n.toFixed(1)
  })
  assert.deepStrictEqual(await play([a, tool(of("b", slow()))], [calling("a", { n: 1 }), calling("b")], done), [
    "1.0",
    "Stopped: 1 of 2 succeeded. Nothing was changed."
  ])
})

describe("the model", () => {
  it("is never told to try again after a call that may have acted, and reads no error of a tool", async () => {
    const { adopt, tool } = toolscope({ contracts: { throws: "irreversible", foreign: "irreversible" } })
    const tools = [
      tool(of("throws", fails)),
      tool(of("late", slow(), { timeoutMs: 20 })),
      adopt(stock(of("foreign", fails))),
      adopt(stock(of("foreignLate", slow(), { timeoutMs: 20 })))
    ]
    const texts = await play(tools)
    assert.lengthOf(texts, 4)
    assert.match(texts[0]!, /The error does not say whether anything was changed\.$/)
    // the SDK hides the error of an adopted tool, so it may be a lost answer
    for (const text of texts.slice(1)) assert.match(text, /may have happened. (Check what happened|A repeat needs)/)
    for (const text of texts) assert.notMatch(text, /try again|hunter2/i)
  })

  it("reads the tool's own text for an error, with a warning if it may have acted", async () => {
    const { tool } = toolscope({ contracts: { read: "readOnly", plain: "readOnly" } })
    const errorFunction = (_: unknown, error: Error) => `own: ${error.message.length}`
    assert.deepStrictEqual(
      await play([
        tool(of("read", fails, { errorFunction })),
        tool(of("write", fails, { errorFunction })),
        tool(of("plain", fails))
      ]),
      [
        "own: 16",
        "It may have happened. Check what happened, and tell the person.\nown: 16",
        "An error occurred while running the tool. Please try again."
      ]
    )
  })

  it("reads on in a result that was cut", async () => {
    const { tool } = toolscope({ resultLimits: { call: 2_000 } })
    const [short] = await play([tool(of("long", () => `${"x".repeat(9_000)}middle${"y".repeat(9_000)}`))])
    assert.isAtMost(short!.length, 2_000)
    const [more] = await play(
      [readMore],
      [calling(readMore.name, { id: /[\da-f-]{36}/.exec(short!)![0], from: 9_000 })],
      done
    )
    assert.match(more!, /^middle/)
  })
})

const unchanged: Record<string, (make: (options: any) => any) => Promise<unknown>> = {
  "a schema with if, not and contains": (make) => {
    const parameters = {
      type: "object",
      properties: { tags: { contains: { const: "x" }, not: { maxItems: 0 } } },
      if: { required: ["a"] },
      then: { required: ["b"] },
      required: [],
      additionalProperties: true
    }
    return play(
      [make(of("odd", (input) => input, { parameters, strict: false }))],
      [calling("odd", { tags: ["x"] })],
      done
    )
  },
  "wrong input": (make) => play([make(of("a", () => "ran", { parameters: z.object({ n: z.number() }) }))]),
  "an output schema": (make) =>
    play([make(of("a", () => ({ n: 1, extra: 2 }), { outputSchema: z.object({ n: z.number() }) }))]),
  "errorFunction: null": async (make) =>
    (await rejection(play([make(of("a", fails, { errorFunction: null }))]))).message,
  "errorFunction: null, and a rejection without an error": async (make) => {
    const run = play([make(of("a", () => Promise.reject(undefined), { errorFunction: null }))])
    return (await rejection(run)).name
  },
  "a timeout that raises": async (make) =>
    (await rejection(play([make(of("a", slow(), { timeoutMs: 20, timeoutBehavior: "raise_exception" }))]))) instanceof
    ToolTimeoutError,
  "a timeout that raises, although the tool answers": async (make) => {
    const late = of("a", () => sleep(100, "late"), { timeoutMs: 20, timeoutBehavior: "raise_exception" })
    return (await rejection(play([make(late)]))) instanceof ToolTimeoutError
  },
  "the reason of a timeout": async (make) => {
    let reason: unknown
    const late = (_: unknown, __: unknown, { signal }: any) =>
      new Promise((resolve) => signal.addEventListener("abort", () => resolve((reason = signal.reason))))
    await play([make(of("a", late, { timeoutMs: 20 }))])
    return reason instanceof ToolTimeoutError
  },
  "an invalid output, whose value is redacted": async (make) => {
    const outputSchema = z.object({ card: z.string().regex(/^\*/, { error: ({ input }) => `not masked: ${input}` }) })
    return (await rejection(play([make(of("a", () => ({ card: "4000" }), { outputSchema }))]))).message
  },
  "a rule for approvals, which gets the parsed input": async (make) => {
    const seen: Array<unknown> = []
    const deploy = of("a", () => seen.push("ran"), {
      parameters: z.object({ stage: z.string().toLowerCase() }),
      errorFunction: () => (seen.push("invalid"), "invalid"),
      needsApproval: async (_: unknown, input: any) => (seen.push(input), input.stage === "production")
    })
    const calls = [calling("a", { stage: "Production" }), calling("a", { stage: 1 })]
    const { interruptions } = await runner.run(agentOf([make(deploy)], calls), "go")
    return [interruptions.length, seen]
  },
  "a guardrail that rejects": (make) => {
    const inputGuardrails = [
      {
        type: "tool_input",
        name: "guard",
        run: async () => ({ behavior: { type: "rejectContent", message: "blocked" } })
      }
    ]
    return play([make(of("a", () => "ran", { inputGuardrails })), make(of("b", () => "ran"))])
  }
}

it.each(Object.keys(unchanged))("works as the SDK's own tool does: %s", async (name) => {
  const expected = await unchanged[name]!(stock)
  assert.deepStrictEqual(await unchanged[name]!(toolscope().tool), expected)
  const { adopt } = toolscope({ contracts: { a: "readOnly" } })
  assert.deepStrictEqual(await unchanged[name]!((options) => adopt(stock(options))), expected)
})

it("shows the timeoutErrorFunction of a tool that answers late, and warns if it has acted", async () => {
  const { tool } = toolscope({ contracts: { read: "readOnly" } })
  const late = (name: string) =>
    tool(of(name, () => sleep(100, "late"), { timeoutMs: 20, timeoutErrorFunction: () => "too slow" }))
  assert.deepStrictEqual(await play([late("read"), late("write")]), [
    "too slow",
    "It may have happened. Check what happened, and tell the person.\ntoo slow"
  ])
})

it("asks for an approval by the parsed input even if another copy of the SDK runs the tool", async () => {
  const other = createRequire(new URL("../../../eval/peers/", import.meta.url))("@openai/agents")
  const parameters = z.object({ stage: z.string().toLowerCase() })
  const needsApproval = async (_: unknown, { stage }: any) => stage === "production"
  const tools = [toolscope().tool(of("deploy", () => "ran", { parameters, needsApproval }))]
  const model = new ScriptedModel([[calling("deploy", { stage: "Production" })], done])
  const result = await new other.Runner({ tracingDisabled: true }).run(
    new other.Agent({ name: "a", model, tools }),
    "go"
  )
  assert.lengthOf(result.interruptions, 1)
})

describe("an approval", () => {
  const resumeTwice = async (callId?: string) => {
    let runs = 0
    const agent = agentOf(
      [toolscope().tool(of("pay", () => String(++runs), { needsApproval: true }))],
      [calling("pay", {}, callId)],
      done,
      done
    )
    const stored = String((await runner.run(agent, "go")).state)
    const resume = async () => {
      const state = await RunState.fromString(agent, stored)
      state.approve(state.getInterruptions()[0]!)
      return said(await runner.run(agent, state))
    }
    return [...(await resume()), ...(await resume())]
  }

  it("works once, even if its state is resumed twice", async () =>
    assert.deepStrictEqual(await resumeTwice(), ["1", "1"]))

  it("never gives a call the result of another with a reused id", async () =>
    assert.deepStrictEqual(await resumeTwice("call_0"), ["1", "2"]))
})

describe("an agent as a tool", () => {
  const asking = (options: Options) => {
    const turns: Array<Turn> = []
    const { adopt, tool } = toolscope({ ...options, onReport: (turn) => turns.push(turn) })
    const inner = agentOf([tool(of("pay", () => "paid", { needsApproval: true }))])
    const tools = [adopt(inner.asTool({ toolName: "clerk", toolDescription: "clerk" })), tool(of("look", slow(100)))]
    return { agent: agentOf(tools, [calling("clerk", { input: "pay" }), calling("look")], done), turns }
  }

  it("waits for an approval, and continues from a stored state", async () => {
    const { agent, turns } = asking({})
    const state = await RunState.fromString(agent, String((await runner.run(agent, "go")).state))
    assert.deepStrictEqual(
      turns[0]!.calls.map(({ outcome }) => outcome),
      ["Suspended", "Succeeded"]
    )
    state.approve(state.getInterruptions()[0]!)
    assert.sameMembers(said(await runner.run(agent, state)), ["done", "slow"])
  })

  it("does not win a quorum while it waits", async () => {
    const { agent, turns } = asking({ plan: oneOf })
    const { interruptions } = await runner.run(agent, "go")
    assert.deepStrictEqual(
      turns[0]!.calls.map(({ outcome }) => outcome),
      ["Suspended", "Succeeded"]
    )
    assert.lengthOf(interruptions, 1)
  })

  it("stops with its plan", async () => {
    const { adopt, drained, tool } = toolscope({ plan: oneOf })
    const { promise: started, resolve } = Promise.withResolvers<string>()
    let isStopped = false
    const inner = agentOf([
      tool(
        of("dig", (...args) => (resolve("found"), slow()(args[0], args[1], args[2]).finally(() => (isStopped = true))))
      )
    ])
    const tools = [
      adopt(inner.asTool({ toolName: "digger", toolDescription: "digs" })),
      tool(of("look", () => started))
    ]
    const [digger] = await play(tools, [calling("digger", { input: "dig" }), calling("look")], done)
    await drained()
    assert.isTrue(isStopped)
    assert.match(digger!, /^Outcome unknown/)
  })
})

it("sees the errors of an MCP server", async () => {
  const server = new MCPServerStdio({
    name: "shop",
    command: process.execPath,
    args: [fileURLToPath(new URL("server.mjs", import.meta.url))]
  })
  await server.connect()
  try {
    const turns: Array<Turn> = []
    const { mcpTools } = toolscope({ settings: { hangs: { timeout: 50 } }, onReport: (turn) => turns.push(turn) })
    const [stock, soldOut, hangs] = await play(await mcpTools([server]))
    assert.deepStrictEqual(
      turns[0]!.calls.map(({ outcome }) => outcome),
      ["Succeeded", "Failed", "Unknown"]
    )
    assert.deepStrictEqual(
      [stock, soldOut],
      ["3 left", "It may have happened. Check what happened, and tell the person.\nsold out"]
    )
    assert.match(hangs!, /^Outcome unknown/)
  } finally {
    await server.close()
  }
})

it("runs the turns of a named conversation one after the other", async () => {
  const log: Array<string> = []
  const { tool } = toolscope({ conversation: ({ context }) => context.chat })
  const work = tool(of("work", async () => (log.push("start"), await sleep(50), log.push("end"))))
  await Promise.all([1, 2].map(() => runner.run(agentOf([work]), "go", { context: { chat: "1" } })))
  assert.deepStrictEqual(log, ["start", "end", "start", "end"])
})

it("refuses to adopt a tool twice", () => {
  const { adopt, tool } = toolscope()
  assert.throws(() => adopt(tool(of("a", fails))), "already runs under Toolscope")
})
