/**
 * Tells from an answer whether the call may have acted. The tool here adds something, must never be repeated, and promises that nothing happened when
 * it fails. Each call asks for a retry, which only a reliable answer allows.
 */
import { assert, describe, it } from "@effect/vitest"
import { McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import { once } from "node:events"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import { config, errorOf, outcomesOf, reportOf, serverOf, unwrap } from "../support.ts"

const raw = serverOf("raw.ts")
const promises = { effect: "additive", repeat: "never", failure: "nothing" } as const

const tool = (message: string) => ({ result: { isError: true, content: [{ type: "text", text: message }] } })
const error = (code: number, message: string) => ({ error: { code, message } })

/** Calls the tool once for each answer, and returns outcome, effects, attempts and error of each call. */
const outcomes = (answers: { readonly [why: string]: object }) =>
  Effect.gen(function* () {
    const extra = { toolscope: { tools: { answers: promises } } }
    const tools = yield* McpTools.connect(config({ s: raw("plain", undefined, extra) }))
    const ids = Object.keys(answers)
    const all = ids.map((id) => ({ id, settled: { call: "s__answers", params: { answer: answers[id] }, retry: 1 } }))
    const { calls } = yield* reportOf(tools, { all })
    return Object.fromEntries(
      calls.map(({ attempts, effects, outcome }, i) => {
        const tag = "error" in outcome ? unwrap(outcome.error)?._tag : undefined
        return [ids[i]!, [outcome._tag, effects.map(({ state }) => state).join(), attempts, tag]]
      })
    )
  })

const every = (names: object, expected: ReadonlyArray<unknown>) =>
  Object.fromEntries(Object.keys(names).map((name) => [name, expected]))

describe("a call whose contract promises that failures change nothing", () => {
  it.live("is Unknown and not repeated when its answer is lost, unreadable, or an error that somebody else made", () =>
    Effect.gen(function* () {
      const answers = {
        "proxy timed out": error(-32001, "Request timed out"),
        "proxy lost its connection": error(-32000, "Connection closed"),
        "proxy passes an HTTP status on": error(504, "Gateway Timeout"),
        "internal error": error(-32603, "Internal error"),
        "no code": error(0, "list index out of range"),
        "parse error": error(-32700, "Parse error"),
        "the server's SDK refused the result": error(-32602, "Invalid tools/call result: expected record"),
        "proxy timed out, as a tool error": tool("MCP error -32001: Request timed out"),
        "the server's SDK refused the result, as a tool error": tool("Output validation error: expected string"),
        "proxy passes an HTTP status on, as a tool error": tool("504 Gateway Time-out"),
        "proxy in Go timed out": tool("context deadline exceeded"),
        "HTTP client of a proxy timed out": tool("timeout of 5000ms exceeded"),
        "socket of a proxy timed out": tool("read ETIMEDOUT"),
        "socket of a proxy broke": tool("socket hang up"),
        "our own gateway lost the answer": tool("book: OUTCOME UNKNOWN; it may have acted: check before you repeat it"),
        "the server's SDK hides the exception": tool("Error executing tool answers"),
        "neither result nor error": {},
        "error without a code": { error: "no" },
        "result is text": { result: "done" },
        "result is null": { result: null },
        "content is text": { result: { content: "done" } },
        "text is missing": { result: { content: [{ type: "text" }] } }
      }
      assert.deepStrictEqual(yield* outcomes(answers), every(answers, ["Unknown", "unknown", 1, "McpAnswerLost"]))
    })
  )

  it.live(
    "has failed without an effect and is repeated when the tool reports its own failure or the server refuses the request",
    () =>
      Effect.gen(function* () {
        const failures = { "sold out": tool("sold out") }
        const refusals = {
          "wrong parameters": error(-32602, "Unknown room"),
          "unknown method": error(-32601, "Method not found")
        }
        assert.deepStrictEqual(yield* outcomes({ ...failures, ...refusals }), {
          ...every(failures, ["Failed", "", 2, "McpToolError"]),
          ...every(refusals, ["Failed", "", 2, "McpRequestError"])
        })
      })
  )
})

type Answer = (response: ServerResponse, id: number) => unknown

const sends =
  (body: object): Answer =>
  (response, id) =>
    response.setHeader("content-type", "application/json").end(JSON.stringify({ jsonrpc: "2.0", id, ...body }))

/** Calls a server of 2026-07-28 over HTTP. `first` answers a new call, and `later` a call that continues after a question. */
const overHttp = (first: Answer, later: Answer = first) =>
  Effect.gen(function* () {
    let acted = 0
    const result = {
      supportedVersions: ["2026-07-28"],
      capabilities: { tools: {} },
      tools: [{ name: "book", inputSchema: {} }],
      ttlMs: 0,
      cacheScope: "private"
    }
    const server = createServer((request, response) => {
      void json(request).then((body) => {
        const { id, method, params } = body as { id: number; method: string; params: object }
        if (method !== "tools/call") return sends({ result })(response, id)
        if ("requestState" in params) return later(response, id)
        acted++
        return first(response, id)
      })
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
    yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
    const tools = yield* McpTools.connect(config({ s: { url, toolscope: { tools: { book: promises } } } }))
    const report = yield* reportOf(tools, { call: "s__book", retry: 1 })
    return [outcomesOf(report)[0], errorOf(report)?._tag, acted]
  })

describe("a call that may have acted before its question is Unknown and not repeated", () => {
  const asks = sends({ result: { resultType: "input_required", requestState: "booked" } })
  for (const [when, later] of Object.entries<Answer>({
    "the token has expired": (response) => response.writeHead(401).end(),
    "the server is busy": (response) => response.writeHead(429).end(),
    "the server has forgotten the question": sends(error(-32602, "Invalid requestState")),
    "the questions never end": asks
  })) {
    it.live(`when ${when}`, () =>
      Effect.map(overHttp(asks, later), (seen) => {
        assert.deepStrictEqual(seen, ["Unknown", "McpAnswerLost", 1])
      })
    )
  }
})

describe("an answer in a stream that stays open ends its call", () => {
  for (const [when, result, expected] of [
    ["is not JSON", '{"price":NaN}', ["Unknown", "McpAnswerLost", 1]],
    ["is not JSON-RPC", '"done"', ["Unknown", "McpAnswerLost", 1]],
    ["spans two lines", '\r\ndata: {"content":[]}', ["Succeeded", undefined, 1]]
  ] as const) {
    const streams: Answer = (response, id) =>
      response
        .setHeader("content-type", "text/event-stream")
        .write(`data: {"jsonrpc":"2.0","id":${id},"result":${result}}\r\n\r\n`)
    it.live(`when it ${when}`, () =>
      Effect.map(overHttp(streams), (seen) => {
        assert.deepStrictEqual(seen, [...expected])
      })
    )
  }
})

describe("null for an optional field", () => {
  it.live("counts as absent in the greeting, the list of tools and results", () =>
    Effect.gen(function* () {
      const report = yield* reportOf(yield* McpTools.connect(config({ s: raw("nulls") })), { call: "s__nulls" })
      assert.deepStrictEqual([outcomesOf(report), report.value], [["Succeeded"], "fine"])
    })
  )
})
