/**
 * Hosts that write and read messages as text, so that they round nothing and may send what no SDK would.
 */
import { Gateway } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { createInterface } from "node:readline"
import { PassThrough } from "node:stream"

/** Sends a request with these members of `params`, and returns the text of its answer. */
export type Send = (method: string, members?: string) => Effect.Effect<string>

type Host = (options: Gateway.Options) => Effect.Effect<Send, unknown, Scope.Scope>

const greeting = '"protocolVersion":"2025-06-18","capabilities":{},"clientInfo":{"name":"host","version":"1"}'
const messageOf = (method: string, members = "") =>
  `{"method":"${method}","params":{${members}},"jsonrpc":"2.0","id":7}`

/** Writes a line, and returns the next line with an answer. */
export const overStdio = (options: Gateway.Options, maxBufferSize?: number) =>
  Effect.gen(function* () {
    const [input, output] = [new PassThrough(), new PassThrough()]
    const limit = maxBufferSize === undefined ? {} : { maxBufferSize }
    yield* Gateway.serve(new Gateway.StdioServerTransport(input, output, limit), options)
    const lines = createInterface({ input: output })[Symbol.asyncIterator]()
    const write = (line: string) =>
      Effect.promise(async () => {
        input.write(`${line}\n`)
        for (;;) {
          const text = String((await lines.next()).value)
          if (!("method" in JSON.parse(text))) return text
        }
      })
    yield* write(messageOf("initialize", greeting))
    return write
  })

const post = ({ fetch }: Gateway.HttpGateway, body: string, more: object) => {
  const headers = { "content-type": "application/json", accept: "application/json, text/event-stream", ...more }
  return fetch(new Request("http://127.0.0.1/mcp", { method: "POST", headers, body }))
}

const envelope = JSON.stringify({
  "io.modelcontextprotocol/protocolVersion": "2026-07-28",
  "io.modelcontextprotocol/clientInfo": { name: "host", version: "1" },
  "io.modelcontextprotocol/clientCapabilities": {}
})

export const hosts: { readonly [name: string]: Host } = {
  stdio: (options) => Effect.map(overStdio(options), (write) => (method, members) => write(messageOf(method, members))),
  "HTTP with a session": Effect.fnUntraced(function* (options) {
    const gateway = yield* Gateway.serveHttp(options)
    const first = yield* Effect.promise(() => post(gateway, messageOf("initialize", greeting), {}))
    yield* Effect.promise(() => first.text())
    const headers = { "mcp-session-id": first.headers.get("mcp-session-id") }
    return (method, members) =>
      Effect.promise(async () => (await post(gateway, messageOf(method, members), headers)).text())
  }),
  "HTTP of 2026-07-28": Effect.fnUntraced(function* (options) {
    const gateway = yield* Gateway.serveHttp(options)
    return (method, members = "") =>
      Effect.promise(async () => {
        const name = /^"name":"(\w+)"/.exec(members)?.[1]
        const headers = {
          "mcp-protocol-version": "2026-07-28",
          "mcp-method": method,
          ...(name && { "mcp-name": name })
        }
        const body = messageOf(method, `${members}${members && ","}"_meta":${envelope}`)
        return (await post(gateway, body, headers)).text()
      })
  })
}
