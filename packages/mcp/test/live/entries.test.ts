/**
 * The keys `autoApprove` and `timeout` of an entry, with the reference server for files behind the gateway.
 */
import { assert, it } from "@effect/vitest"
import { Client } from "@modelcontextprotocol/client"
import { InMemoryTransport } from "@modelcontextprotocol/server"
import { Config, Gateway, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { fileURLToPath } from "node:url"
import { folder } from "../support.ts"

const filesystem = fileURLToPath(import.meta.resolve("@modelcontextprotocol/server-filesystem/dist/index.js"))
const list = { autoApprove: ["read_text_file"] }

it.live.each([
  { entry: list, canAsk: false, options: {}, result: /^Allowed/, warnings: 1 },
  { entry: list, canAsk: true, options: {}, result: /the user declined/, warnings: 0 },
  { entry: { ...list, approval: "always" }, canAsk: false, options: {}, result: /denied/, warnings: 0 },
  { entry: list, canAsk: false, options: { approval: "always" as const }, result: /denied/, warnings: 1 },
  { entry: { timeout: 60_000 }, canAsk: false, options: { timeout: 1 }, result: /^Allowed/, warnings: 0 }
])("a call through the gateway (%#)", ({ canAsk, entry, options, result, warnings }) => {
  const logged: Array<string> = []
  return Effect.gen(function* () {
    const files = { command: process.execPath, args: [filesystem, folder], ...entry }
    const tools = yield* McpTools.connect(yield* Config.decode({ mcpServers: { files } }))
    const [ours, theirs] = InMemoryTransport.createLinkedPair()
    yield* Gateway.serve(ours, { tools, ...options })
    const host = new Client({ name: "host", version: "1" }, { capabilities: canAsk ? { elicitation: {} } : {} })
    if (canAsk) host.setRequestHandler("elicitation/create", () => ({ action: "decline" }))
    yield* Effect.promise(() => host.connect(theirs))
    for (const _ of [1, 2]) {
      const { content } = yield* Effect.promise(() => host.callTool({ name: "files__list_allowed_directories" }))
      assert.match(Object(content[0]).text, result)
    }
    assert.lengthOf(
      logged.filter((line) => line.includes('"approval"')),
      warnings
    )
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => logged.push(String(message)))])))
})
