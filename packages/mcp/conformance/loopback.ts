/**
 * HTTP servers on this machine, at ports that the system assigns.
 */
import { Gateway } from "@toolscope/mcp"
import { once } from "node:events"
import { createServer, type IncomingMessage, request as send, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { createInterface } from "node:readline"
import { text } from "node:stream/consumers"

export type Fetch = (request: Request) => Promise<Response>

export interface Listening {
  readonly close: () => void
  readonly url: string
}

type Handler = (incoming: IncomingMessage, outgoing: ServerResponse, closed: AbortSignal) => Promise<void>

const listen = async (handle: Handler): Promise<Listening> => {
  const server = createServer((incoming, outgoing) => {
    const closed = new AbortController()
    outgoing.on("close", () => {
      if (!outgoing.writableFinished) closed.abort()
    })
    handle(incoming, outgoing, closed.signal).catch(() => outgoing.destroy())
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/mcp`,
    close: () => {
      server.close().closeAllConnections()
    }
  }
}

/** Serves `fetch`, and refuses web pages, as the suite demands of a local server. */
export const serve = (fetch: Fetch): Promise<Listening> =>
  listen(async (incoming, outgoing, signal) => {
    const request = new Request(`http://127.0.0.1${incoming.url!}`, {
      method: incoming.method!,
      headers: incoming.headers as Record<string, string>,
      signal,
      ...(incoming.method === "POST" ? { body: await text(incoming) } : {})
    })
    const response = Gateway.refusePages(request) ?? (await fetch(request))
    outgoing.writeHead(response.status, Object.fromEntries(response.headers)).flushHeaders()
    for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>) outgoing.write(chunk)
    outgoing.end()
  })

/**
 * The suite calls `test_…`, which the gateway offers as `SERVER__test_…`. This relay adds the prefix to names in requests and removes it from names in
 * answers. Statuses and all other headers and text pass unchanged, `Host` and `Origin` included.
 */
export const withoutPrefix = (gateway: string, prefix: string): Promise<Listening> =>
  listen(async (incoming, outgoing, signal) => {
    const body = (await text(incoming)).replaceAll('"name":"test_', `"name":"${prefix}test_`)
    const { "content-length": _, ...headers } = incoming.headers
    const name = headers["mcp-name"]
    if (typeof name === "string") headers["mcp-name"] = name.replace(/^test_/, `${prefix}test_`)
    const request = send(gateway, { method: incoming.method, headers, signal })
    request.on("error", () => outgoing.destroy()).end(body)
    const [answer] = (await once(request, "response")) as [IncomingMessage]
    const { "content-length": _length, ...answerHeaders } = answer.headers
    outgoing.writeHead(answer.statusCode!, answerHeaders).flushHeaders()
    for await (const line of createInterface({ input: answer })) {
      outgoing.write(`${line.replaceAll(`"name":"${prefix}`, '"name":"')}\n`)
    }
    outgoing.end()
  })
