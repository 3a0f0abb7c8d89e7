/**
 * Errors that the official SDK makes after a tool has acted, taken from the SDK itself: no contract may judge them.
 */
import { assert, describe, it } from "@effect/vitest"
import { Client } from "@modelcontextprotocol/sdk/client/index.js"
import { InMemoryTransport } from "@modelcontextprotocol/sdk/inMemory.js"
import { McpServer } from "@modelcontextprotocol/sdk/server/mcp.js"
import { CallToolRequestSchema, CallToolResultSchema, McpError } from "@modelcontextprotocol/sdk/types.js"
import { z } from "zod"
import { isAboutTheAnswer, refusesRequest } from "../src/internal/server/errors.ts"

const newServer = () => new McpServer({ name: "server", version: "1" }, { capabilities: { tools: {} } })
const connect = async (server: McpServer) => {
  const client = new Client({ name: "client", version: "1" })
  const [ours, theirs] = InMemoryTransport.createLinkedPair()
  await server.connect(ours)
  await client.connect(theirs)
  return client
}
const request = { method: "tools/call", params: { name: "book", arguments: {} } }
const errorText = async (server: McpServer) => {
  const { content, isError } = await (await connect(server)).request(request, CallToolResultSchema)
  assert.isTrue(isError)
  return content[0]!.type === "text" ? content[0]!.text : ""
}

describe("the SDK's error about an answer is told from a failure of the tool", () => {
  it("when the result does not fit the output schema", async () => {
    const server = newServer()
    server.registerTool("book", { outputSchema: { room: z.number() } }, () => ({
      content: [],
      structuredContent: { room: "none" }
    }))
    assert.isTrue(isAboutTheAnswer(await errorText(server)))
  })

  it("when a tool that forwards the call waits in vain", async () => {
    const silent = newServer()
    silent.registerTool("book", {}, () => new Promise(() => {}))
    const upstream = await connect(silent)
    const proxy = newServer()
    proxy.registerTool("book", {}, async () => {
      await upstream.callTool(request.params, undefined, { timeout: 1 })
      return { content: [] }
    })
    assert.isTrue(isAboutTheAnswer(await errorText(proxy)))
  })

  it("when a result has null where the protocol wants an object, though the code blames the parameters", async () => {
    const plain = newServer()
    plain.server.setRequestHandler(CallToolRequestSchema, () => ({ content: [], structuredContent: null }))
    const error = await (await connect(plain)).request(request, CallToolResultSchema).catch((e: unknown) => e)
    assert.instanceOf(error, McpError)
    assert.strictEqual(error.code, -32602)
    assert.isFalse(refusesRequest(error.code, error.message))
  })

  it("and not when the tool fails or the server refuses the parameters", async () => {
    const server = newServer()
    server.registerTool("book", { inputSchema: { room: z.number() } }, () => ({ content: [] }))
    assert.isFalse(isAboutTheAnswer(await errorText(server)))
    assert.isFalse(isAboutTheAnswer("Error executing tool book: sold out"))
    assert.isTrue(refusesRequest(-32602, "MCP error -32602: Unknown tool: book"))
  })
})

it.each([
  ["Not in the file: const timeout = 1000", { edits: [{ old: "const timeout = 1000" }] }, false],
  ['No column "session_timeout"', { sql: "UPDATE a SET session_timeout = 1" }, false],
  [`Not found: ${JSON.stringify('a = "timeout"')}`, { old: 'a = "timeout"' }, false],
  ["Writing session_timeout timed out", { name: "session_timeout" }, true],
  ["Upstream timeout", { old: "const timeout = 1000" }, true],
  ["Upstream timeout", { timeout: 5, label: " timeout " }, true]
])("a quotation is no evidence of a loss, but other words are: %s", (message, params, isLoss) =>
  assert.strictEqual(isAboutTheAnswer(message, params), isLoss)
)
