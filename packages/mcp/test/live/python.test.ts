/**
 * Questions of Python's `mcp` 2 over HTTP. The server answers as 2.4 does; `npm run outside python` meets the real one.
 */
import { assert, it } from "@effect/vitest"
import { Questions } from "@toolscope/core"
import { McpTools } from "@toolscope/mcp"
import { Effect } from "effect"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import { config, run } from "../support.ts"

const noWayBack =
  "Cannot send 'elicitation/create': this transport context has no back-channel for server-initiated requests."
const serverInfo = { name: "hotel", version: "1" }
const question = { mode: "form", message: "Breakfast?", requestedSchema: { type: "object", properties: {} } }

const emit = (response: ServerResponse, fields: object): void => {
  if (!response.headersSent) response.writeHead(200, { "content-type": "text/event-stream", "mcp-session-id": "1" })
  response.write(`event: message\ndata: ${JSON.stringify({ jsonrpc: "2.0", ...fields })}\n\n`)
}

/** `hold` writes and then asks. `stumble` reports progress and then fails, and `invalid` is refused at once. */
const hotel = Effect.fn(function* (hasHandshake = true) {
  let onAnswer = (_: string): void => {}
  const respond = ({ id, method, params, result }: any, isModern: boolean, response: ServerResponse): void => {
    const end = (fields: object) => (emit(response, { id, ...fields }), void response.end())
    const modern = isModern && { resultType: "complete", ttlMs: 0, cacheScope: "private" }
    const answer = (fields: object) => end({ result: { ...fields, ...modern } })
    const fail = (code: number, message: string) => end({ error: { code, message } })
    const capabilities = { tools: {} }
    if (result !== undefined) onAnswer(result.action)
    if (id === undefined || method === undefined) return void response.writeHead(202).end()
    if (method === "server/discover") return answer({ supportedVersions: ["2026-07-28"], capabilities })
    if (method === "initialize" && hasHandshake)
      return end({ result: { protocolVersion: "2025-11-25", capabilities, serverInfo } })
    if (method === "tools/list")
      return answer({
        tools: ["hold", "stumble", "invalid"].map((name) => ({ name, inputSchema: { type: "object" } }))
      })
    if (method !== "tools/call") return fail(-32601, "Method not found")
    if (params.name === "stumble") {
      const { progressToken } = params._meta
      emit(response, { method: "notifications/progress", params: { progressToken, progress: 1 } })
    }
    if (params.name !== "hold") return fail(-32600, "Invalid request")
    if (isModern) return fail(-32600, noWayBack)
    onAnswer = (text) => answer({ content: [{ type: "text", text }] })
    emit(response, { id: "q", method: "elicitation/create", params: question })
  }
  const server = createServer((request, response) => {
    if (request.method !== "POST") return void response.writeHead(405).end()
    void json(request).then((body) => respond(body, !("mcp-session-id" in request.headers), response))
  })
  yield* Effect.acquireRelease(
    Effect.callback<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
    () => Effect.sync(() => server.close().closeAllConnections())
  )
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/mcp`
})

const outcomeOf = Effect.fn(
  function* (tool: string, toolscope: object = {}) {
    const tools = yield* McpTools.connect(config({ s: { url: yield* hotel(), toolscope } }))
    const handle = yield* run(tools, { call: `s__${tool}`, params: {} })
    return (yield* handle.report).calls[0]!.outcome as any
  },
  Effect.provide(Questions.answering(({ id }, { answer }) => answer(id, {})))
)

it.live("a tool that could not ask may have acted, and its error names the remedy", () =>
  Effect.gen(function* () {
    const { error } = yield* outcomeOf("hold")
    assert.match(error.message, /"protocol": "2025-11-25".*the tool may have acted/)
  })
)

it.live("with the key protocol, its question is asked", () =>
  Effect.gen(function* () {
    assert.strictEqual((yield* outcomeOf("hold", { protocol: "2025-11-25" })).value, "accept")
  })
)

it.live("the code -32600 refuses a request only before the tool has begun", () =>
  Effect.gen(function* () {
    assert.strictEqual((yield* outcomeOf("invalid")).error._tag, "McpRequestError")
    assert.include((yield* outcomeOf("stumble")).error.message, "the tool may have acted")
  })
)

it.live("a server without the handshake says to remove the key", () =>
  Effect.gen(function* () {
    const s = { url: yield* hotel(false), toolscope: { protocol: "2025-11-25" } } as const
    assert.include((yield* Effect.flip(McpTools.connect(config({ s })))).message, 'remove "protocol"')
  })
)
