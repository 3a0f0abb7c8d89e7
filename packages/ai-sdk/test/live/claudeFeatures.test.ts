/**
 * Async calls beside Claude's other features, and on hosts that lack them.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { describe, expect, it } from "vitest"
import { gate, open } from "./chats.ts"
import { type Blocks, claude, marked, plain } from "./claude.ts"

const contracts = { tests: "readOnly" } as const
const hasWait = ({ tools }: any): boolean => tools.some(({ type }: any) => type === "wait_20261101")

/** `tests` ends while the model writes the response that `during` returns. */
const suite = () => {
  const tested = gate()
  const during = (response: Blocks) => () => (tested.open(), sleep(300, response))
  return { during, tested, tests: plain(() => tested.then(() => "green")) }
}

const ask = async (options: object, texts = ["Go"]) => {
  const { chats } = await open([], { contracts, asyncAfter: 50, ...options })
  const answers: Array<string> = []
  for (const text of texts) answers.push((await chats.send("7", text, { owner: "ada", id: text })).text)
  return answers
}

describe.each(["neutral", "own"])("in the %s form", (form) => {
  const waitIn = ({ wait }: ReturnType<typeof claude>) => (form === "own" ? { wait } : {})

  it("a program of Claude gets the value of its slow call, and no late result beside it", async () => {
    const { during, tests } = suite()
    const caller = { type: "code_execution_20260120", tool_id: "srvtoolu_1" }
    const program = { type: "server_tool_use", id: "srvtoolu_1", name: "code_execution", input: { code: "count()" } }
    const call = { type: "tool_use", id: "toolu_count", name: "count", input: {}, caller }
    const content = { type: "code_execution_result", stdout: "3", stderr: "", return_code: 0, content: [] }
    const printed = { type: "code_execution_tool_result", tool_use_id: "srvtoolu_1", content }
    const api = claude([
      [["tests"]],
      during({ blocks: [program, call], stop: "tool_use" }),
      { blocks: [printed, { type: "text", text: "Three." }], stop: "end_turn" }
    ])
    const code_execution = api.anthropic.tools.codeExecution_20260120()
    const count = plain(() => sleep(300, "three"))
    const answers = await ask({ model: api.model, tools: { tests, count, code_execution, ...waitIn(api) } })
    expect(api.bodies[2].messages.at(-1).content).toMatchObject([{ type: "tool_result", content: "three" }])
    expect([answers, api.faults, JSON.stringify(api.bodies[3]).includes("green")]).toEqual([["Done."], [], true])
  })

  it("a paused turn continues before a late result comes", async () => {
    const { during, tests } = suite()
    const search = { type: "server_tool_use", id: "srvtoolu_1", name: "web_search", input: { query: "news" } }
    const found = { type: "web_search_tool_result", tool_use_id: "srvtoolu_1", content: [] }
    const api = claude([
      [["tests"]],
      during({ blocks: [search], stop: "pause_turn" }),
      { blocks: [found, { type: "text", text: "No news." }], stop: "end_turn" }
    ])
    const web_search = api.anthropic.tools.webSearch_20250305()
    const answers = await ask({ model: api.model, tools: { tests, web_search, ...waitIn(api) } })
    expect(api.bodies[2].messages.at(-1).role).toBe("assistant")
    expect([answers, api.faults, JSON.stringify(api.bodies[3]).includes("green")]).toEqual([["Done."], [], true])
  })
})

describe("a host that refuses the wait tool", () => {
  it.each([
    "this model does not support tool types: wait_20261101.",
    "tools.1: Input tag does not match any of the expected tags"
  ])("gets the neutral form from then on: %s", async (words) => {
    const { bodies, faults, model, wait } = claude([[["tests"]], [["toolscope_wait"]]], (body) =>
      hasWait(body) ? words : undefined
    )
    const tools = { tests: marked(() => sleep(400, "green")), wait }
    expect([await ask({ model, tools, asyncAfter: undefined }), faults]).toEqual([["Done."], [words]])
    expect(JSON.stringify(bodies.at(-1))).toContain("green")
  })

  it("is not assumed after a fault of another tool", async () => {
    let isBroken = true
    const { bodies, model, wait } = claude([], () => (isBroken ? "tools.0.name: too long" : undefined))
    const { chats } = await open([], { model, tools: { tests: plain(() => "green"), wait }, contracts, asyncAfter: 50 })
    await chats.send("7", "Go", { owner: "ada", id: "m1" }).catch(() => undefined)
    isBroken = false
    await chats.send("8", "Go", { owner: "ada", id: "m1" })
    expect(hasWait(bodies.at(-1))).toBe(true)
  })
})

it("forces a tool after an async call, and then returns to Claude's form", async () => {
  const { bodies, model, wait } = claude([[["tests"]], [["wait"]], [["report"]]])
  const prepareStep = ({ stepNumber }: { readonly stepNumber: number }) =>
    stepNumber === 2 ? { toolChoice: { type: "tool", toolName: "report" } } : undefined
  const tools = { tests: plain(() => sleep(400, "green")), report: plain(() => "filed"), wait }
  expect(await ask({ model, tools, prepareStep })).toEqual(["Done."])
  expect([hasWait(bodies.at(-1)), JSON.stringify(bodies.at(-1)).includes("filed")]).toEqual([true, true])
})
