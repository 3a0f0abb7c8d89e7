/**
 * A server's request to its client reaches the host of the gateway, or is refused with a reason. The server is that of the conformance suite.
 */
import { assert, describe, it } from "@effect/vitest"
import { Client, type ElicitResult, InMemoryTransport, type InputRequiredResult } from "@modelcontextprotocol/client"
import { McpServer, WebStandardStreamableHTTPServerTransport } from "@modelcontextprotocol/server"
import { Gateway, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import { type Fetch, serve } from "../../conformance/loopback.ts"
import { newer, older } from "../../conformance/upstream.ts"
import { answerQuestions } from "../../src/internal/server/elicitation.ts"
import { config } from "../support.ts"

const connect = (upstream: Fetch, mode: "auto" | "legacy", answer?: (message: string) => ElicitResult) =>
  Effect.gen(function* () {
    const { url } = yield* Effect.acquireRelease(
      Effect.promise(() => serve(upstream)),
      ({ close }) => Effect.sync(close)
    )
    const servers = yield* McpTools.open(config({ up: { url } }))
    const [ours, theirs] = InMemoryTransport.createLinkedPair()
    yield* Gateway.serve(ours, { tools: [], servers })
    const capabilities = answer === undefined ? {} : { elicitation: { form: {} } }
    const host = new Client({ name: "host", version: "1" }, { capabilities, versionNegotiation: { mode } })
    if (answer !== undefined) host.setRequestHandler("elicitation/create", ({ params }) => answer(params.message))
    yield* Effect.acquireRelease(
      Effect.promise(() => host.connect(theirs)),
      () => Effect.promise(() => host.close())
    )
    return host
  })

const prompt = { name: "up__test_input_required_result_prompt" }
const accepted = { action: "accept", content: { context: "travel" } } as const

for (const [upstream, ofServer] of [
  [newer, "2026-07-28"],
  [older, "2025-11-25"]
] as const) {
  for (const [mode, ofHost] of [
    ["auto", "2026-07-28"],
    ["legacy", "2025-11-25"]
  ] as const) {
    describe(`a server of ${ofServer} behind a host of ${ofHost}`, () => {
      it.live("asks the user before it returns a prompt or a resource", () =>
        Effect.gen(function* () {
          const messages: Array<string> = []
          const host = yield* connect(upstream(), mode, (message) => (messages.push(message), accepted))
          const text = JSON.stringify(accepted)
          const got = yield* Effect.promise(() => host.getPrompt(prompt))
          assert.deepStrictEqual(got.messages, [{ role: "user", content: { type: "text", text } }])
          const read = yield* Effect.promise(() => host.readResource({ uri: "test://asking" }))
          assert.deepStrictEqual(read.contents, [{ uri: "test://asking", text }])
          assert.deepStrictEqual(messages, Array(2).fill('Please fill in this form. (asked by MCP server "up")'))
        })
      )

      it.live("learns that the question of its prompt was cancelled if the host cannot ask", () =>
        Effect.gen(function* () {
          const host = yield* connect(upstream(), mode)
          const { messages } = yield* Effect.promise(() => host.getPrompt(prompt))
          assert.deepStrictEqual(messages[0]!.content, { type: "text", text: '{"action":"cancel"}' })
        })
      )
    })
  }
}

describe("the key of a server's question", () => {
  const asks = "up__test_input_required_result_elicitation"
  const send = (host: Client, params: { readonly name: string } & Record<string, unknown>) =>
    Effect.promise(
      () => host.request({ method: "tools/call", params }, { allowInputRequired: true }) as Promise<unknown>
    ).pipe(Effect.map((result) => result as InputRequiredResult))

  it.live("reaches the host, and is never used twice in a request", () =>
    Effect.gen(function* () {
      const host = yield* connect(newer(), "auto", () => accepted)
      const first = yield* send(host, { name: asks })
      assert.hasAllKeys(first.inputRequests, ["user_name"])
      const invalid = { user_name: { action: "accept", content: { name: 5 } } }
      const second = yield* send(host, { name: asks, inputResponses: invalid, requestState: first.requestState })
      assert.hasAllKeys(second.inputRequests, ["user_name-2"])
      const inputResponses = { ...invalid, "user_name-2": { action: "accept", content: { name: "Ada" } } }
      const last = yield* send(host, { name: asks, inputResponses, requestState: second.requestState })
      assert.include(JSON.stringify(last), "Ada")
    })
  )

  it.live("keeps the answers apart if two calls of a plan use it", () =>
    Effect.gen(function* () {
      const host = yield* connect(newer(), "auto", (message) => ({
        action: "accept",
        content: { name: message.includes("(call /a)") ? "Ada" : "Bob" }
      }))
      const plan = { all: ["a", "b"].map((id) => ({ id, call: asks })) }
      const result = yield* Effect.promise(() => host.callTool({ name: "fanout", arguments: { plan } }))
      const { value } = result.structuredContent as { value: Record<string, string> }
      assert.include(value.a, "Ada")
      assert.include(value.b, "Bob")
    })
  )
})

for (const [feature, tool, method] of [
  ["sampling", "test_sampling", "sampling/createMessage"],
  ["roots", "test_input_required_result_list_roots", "roots/list"]
] as const) {
  describe(`${feature} is refused in clear words`, () => {
    const refusal = `Toolscope does not support ${feature}: `
    const failureOf = (upstream: Fetch, name: string) =>
      Effect.gen(function* () {
        const host = yield* connect(upstream, "auto")
        const { content, isError } = yield* Effect.promise(() => host.callTool({ name: `up__${name}` }))
        assert.isTrue(isError)
        return JSON.stringify(content)
      })

    it.live("if a server of 2026-07-28 demands the capability", () =>
      Effect.map(failureOf(newer(), tool), (text) => assert.include(text, refusal))
    )

    it.live("if it does so in a stream, whose status is 200", () =>
      Effect.gen(function* () {
        const fetch = newer()
        const streamed: Fetch = async (request) => {
          const response = await fetch(request)
          if (response.status !== 400) return response
          return new Response(`data: ${await response.text()}\n\n`, {
            headers: { "content-type": "text/event-stream" }
          })
        }
        assert.include(yield* failureOf(streamed, tool), refusal)
      })
    )

    it("if a server of 2026-07-28 asks without looking at our capabilities", async () => {
      const result = { resultType: "input_required", inputRequests: { one: { method, params: {} } } }
      const never = () => Promise.reject(new Error("nothing should be asked or sent"))
      assert.include(String(await answerQuestions(result, never, never).catch((error: unknown) => error)), refusal)
    })

    it.live("if an older server asks", () =>
      Effect.gen(function* () {
        const { server } = new McpServer({ name: "bold", version: "1" }, { capabilities: { tools: {} } })
        server.setRequestHandler("tools/list", () => ({ tools: [{ name: "ask", inputSchema: { type: "object" } }] }))
        server.setRequestHandler("tools/call", async (_, { mcpReq }) => {
          await mcpReq.send({ method, params: { messages: [], maxTokens: 1 } })
          return { content: [] }
        })
        const transport = new WebStandardStreamableHTTPServerTransport({ sessionIdGenerator: () => "only" })
        yield* Effect.promise(() => server.connect(transport))
        assert.include(yield* failureOf((request) => transport.handleRequest(request), "ask"), refusal)
      })
    )
  })
}
