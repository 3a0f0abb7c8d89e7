/**
 * The model reads shortened values, and the program receives them in full.
 */
import { assert, describe, it } from "@effect/vitest"
import { toolscope } from "@toolscope/ai-sdk"
import { convertToModelMessages, tool } from "ai"
import { setTimeout as sleep } from "node:timers/promises"
import { inspect } from "node:util"
import * as z from "zod"
import { both, generate, modelOf, said } from "./support.ts"

const log = Array.from({ length: 50_000 }, (_, i) => `line ${i}`).join("\n")
const inputSchema = z.object({})
const returning = (value: unknown) => tool({ inputSchema, execute: async () => value })
const tools = {
  read: returning(log),
  list: returning({ lines: log.split("\n") }),
  short: returning("all of it"),
  fails: tool({ inputSchema, execute: () => Promise.reject<string>(new Error(log)) }),
  shows: tool({
    inputSchema,
    execute: async () => log,
    toModelOutput: ({ output }) => ({
      type: "content",
      value: output.split("\n").map((text) => ({ type: "text" as const, text }))
    })
  })
}

/** The results of the last turn, as the model reads them. */
const readIn = (prompt: ReadonlyArray<any>): ReadonlyArray<string> =>
  prompt
    .at(-1)
    .content.map(({ output }: any) =>
      typeof output.value === "string"
        ? output.value
        : output.type === "content"
          ? output.value.map(({ text }: any) => text).join("\n")
          : JSON.stringify(output.value)
    )

for (const [name, generate] of both)
  describe(`with ${name}, the model`, () => {
    it("never reads more of a turn than its limit, and your program gets everything", async () => {
      await using ts = await toolscope(tools, { resultLimits: { call: undefined as never, turn: 60_000 } })
      const names = Object.keys(tools)
      const { model, shown } = modelOf([...names, ...names].map((name, i) => said(`${name}${i}`, name)))
      const { results } = await generate({ model, tools: ts.tools })
      const texts = readIn(shown[1]!)
      assert.strictEqual(texts.length, names.length * 2)
      assert.isAtMost(texts.join("").length, 60_000)
      assert.strictEqual(texts[2], "all of it")
      assert.deepStrictEqual(results["read0"], [log])
    })

    it("reads that a call was stopped by its timeout, and what it answered all the same", async () => {
      const slow = tool({ inputSchema, execute: () => sleep(60, { found: 3 }) })
      await using ts = await toolscope({ slow }, { contracts: { slow: "readOnly" }, timeout: 20 })
      const { model, shown } = modelOf([said("slow")])
      const { results } = await generate({ model, tools: ts.tools })
      assert.deepStrictEqual(results["slow"], [{ found: 3 }])
      assert.deepStrictEqual(JSON.parse(readIn(shown[1]!)[0]!), {
        message: "Stopped: no answer within 20 ms. The call answered after that. Its value may be incomplete.",
        value: { found: 3 }
      })
    })
  })

it("the model can read a long result to its last character", async () => {
  await using ts = await toolscope(tools, { resultLimits: { call: 20_000 } })
  let [messages, text, part]: [Array<any>, string, string | undefined] = [
    [{ role: "user", content: "go" }],
    "",
    undefined
  ]
  for (let i = 0; part === undefined || part.includes("are left out"); i++) {
    const found = /"id": "(.+?)", "from": (\d+)/.exec(part ?? "")
    const next =
      found === null
        ? said("r", "read")
        : said(`r${i}`, "toolscope_read_more", { id: found[1], from: Number(found[2]) })
    const { model, shown } = modelOf([next])
    // each message of a person starts a new generation
    const { messages: more } = await generate({ model, tools: ts.tools, messages })
    messages = [...messages, ...more, { role: "user", content: "more" }]
    part = readIn(shown[1]!)[0]!
    text += part.split("\n[Characters")[0]!
  }
  assert.isTrue(text === log)
})

it("the model reads the rest of the right result, even if its provider reuses call ids", async () => {
  const long = { a: returning("a".repeat(3_000)), b: returning("b".repeat(3_000)) }
  await using ts = await toolscope(long, { resultLimits: { call: 1_000 } })
  const first = modelOf([said("0", "a")], [said("0", "b")])
  await generate({ model: first.model, tools: ts.tools })
  const ids = first.shown.slice(1).map((prompt) => /"id": "(.+?)"/.exec(readIn(prompt).at(-1)!)![1])
  const { model, shown } = modelOf(ids.map((id, i) => said(`${i}`, "toolscope_read_more", { id, from: 2_997 })))
  await generate({ model, tools: ts.tools })
  assert.deepStrictEqual(readIn(shown[1]!), ["aaa", "bbb"])
})

it("the limit holds for the messages of a user interface, which have whole results", async () => {
  await using ts = await toolscope(tools, { resultLimits: { call: 20_000 } })
  const part = { type: "tool-read", toolCallId: "r", state: "output-available", input: {}, output: log } as const
  const before = [
    { role: "user" as const, parts: [{ type: "text" as const, text: "go" }] },
    { role: "assistant" as const, parts: [part] },
    { role: "user" as const, parts: [{ type: "text" as const, text: "and the rest?" }] }
  ]
  const messages = await convertToModelMessages(before, { tools: ts.tools })
  const [read] = readIn(messages.filter(({ role }) => role === "tool"))
  assert.isAtMost(read!.length, 20_000)
  const { model, shown } = modelOf([said("more", "toolscope_read_more", { id: "r", from: 30_000 })])
  await generate({ model, tools: ts.tools, messages })
  assert.isTrue(readIn(shown[1]!)[0]!.startsWith(log.slice(30_000, 49_000)))
})

it("keeps the error type and the provider options of an output that it shortens", async () => {
  const providerOptions = { any: { kept: true } }
  const outputs = {
    "error-text": log,
    "error-json": { log },
    text: log
  }
  const showing = Object.entries(outputs).map(([type, value]) => [
    type,
    tool({ inputSchema, execute: async () => 1, toModelOutput: () => ({ type, value, providerOptions }) as never })
  ])
  await using ts = await toolscope(Object.fromEntries(showing))
  const { model, shown } = modelOf(Object.keys(outputs).map((type) => said(type)))
  await generate({ model, tools: ts.tools })
  assert.isAtMost(readIn(shown[1]!).join("").length, 200_000)
  assert.deepStrictEqual(
    shown[1]!.at(-1).content.map(({ output }: any) => [output.type, output.providerOptions]),
    Object.keys(outputs).map((type) => [type, providerOptions])
  )
})

describe("toModelOutput", () => {
  class ApiError extends Error {
    readonly status = 404
    readonly headers = { "retry-after": "7" }
    readonly config = { url: "/orders", headers: { authorization: "not-for-models" } }
  }
  const execute = async () => ({
    pages: [{ response: new Response("[]", { headers: { "x-total": "42" } }) }],
    error: new ApiError("no such order")
  })
  const read = async (toModelOutput: (value: Awaited<ReturnType<typeof execute>>) => object) => {
    const orders = tool({ inputSchema, execute, toModelOutput: ({ output }) => toModelOutput(output) as never })
    await using ts = await toolscope({ orders })
    const { model, shown } = modelOf([said("orders")])
    await generate({ model, tools: ts.tools })
    return shown[1]!.at(-1).content[0].output.value
  }

  it("reads the fields of a client's objects by name", async () => {
    const text = await read(({ error, pages: [page] }) => ({
      type: "text",
      value: [page!.response.headers.get("x-total"), page!.response.clone().ok, error.headers["retry-after"]].join()
    }))
    assert.strictEqual(text, "42,true,7")
  })

  it.each<[string, (value: any) => object]>([
    ["as JSON", (value) => ({ type: "json", value })],
    ["as text", (value) => ({ type: "text", value: JSON.stringify(value) + inspect(value, { depth: 9 }) })],
    ["after a spread", ({ error }) => ({ type: "json", value: { ...error } })]
  ])("shows no credential if it passes the value on %s", async (_, toModelOutput) => {
    const shown = inspect(await read(toModelOutput), { depth: 9, getters: true, showHidden: true })
    assert.include(shown, "no such order")
    assert.notInclude(shown, "not-for-models")
  })
})
