/**
 * An MCP server that confirms each stop and goes on, as Python's `mcp` does with a tool that runs in a thread. The official TypeScript SDK sends no such answer.
 */
import { once } from "node:events"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import type { Fixture } from "../Runner.ts"
import type { Step } from "../Scenario.ts"

export const usesMcp = (step: Step): boolean => "turn" in step && step.mcp === true

interface Message {
  readonly id?: string | number
  readonly method: string
  readonly params?: { readonly name?: string; readonly requestId?: string | number }
}

const resultOf = async (tools: ReadonlyArray<Fixture>, { method, params }: Message): Promise<object | undefined> => {
  const tool = tools.find(({ name }) => name === params?.name)
  if (method === "tools/call" && tool !== undefined) {
    const said = (text: string, isError: boolean): object => ({ content: [{ type: "text", text }], isError })
    return tool.execute({}).then(
      (value) => ({ ...said(JSON.stringify(value), false), structuredContent: value }),
      (error: unknown) => said(String(error), true)
    )
  }
  if (method === "initialize")
    return { protocolVersion: "2025-11-25", capabilities: { tools: {} }, serverInfo: { name: "eval", version: "1" } }
  if (method !== "tools/list") return method === "ping" ? {} : undefined
  const inputSchema = { type: "object" }
  return {
    tools: tools.map(({ acts, description, name, result }) => ({
      name,
      description,
      inputSchema,
      outputSchema: result,
      annotations: { readOnlyHint: !acts }
    }))
  }
}

/** Serves the tools until the process ends. Returns the URL. */
export const serve = async (tools: ReadonlyArray<Fixture>): Promise<string> => {
  const open = new Map<Message["id"], ServerResponse>()
  const answer = (id: Message["id"], fields: object): void => {
    const headers = { "content-type": "application/json", "mcp-session-id": "eval" }
    open
      .get(id)
      ?.writeHead(200, headers)
      .end(JSON.stringify({ jsonrpc: "2.0", id, ...fields }))
    open.delete(id)
  }
  const receive = async (message: Message, response: ServerResponse): Promise<void> => {
    const { id, method, params } = message
    if (method === "notifications/cancelled")
      answer(params?.requestId, { error: { code: 0, message: "Request cancelled" } })
    if (id === undefined) return void response.writeHead(202).end()
    open.set(id, response)
    const result = await resultOf(tools, message)
    answer(id, result === undefined ? { error: { code: -32601, message: "Method not found" } } : { result })
  }
  const server = createServer((request, response) => {
    if (request.method !== "POST") return void response.writeHead(405).end()
    json(request)
      .then((message) => receive(message as Message, response))
      .catch(() => response.writeHead(400).end())
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/mcp`
}
