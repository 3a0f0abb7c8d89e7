/**
 * HTTP with SSE, the only HTTP transport of hosts from before 2025-03-26. The SDK no longer has its server's side. One stream brings all our messages, and
 * the host posts each of its own.
 */
import { type JSONRPCMessage, parseJSONRPCMessage, type Transport } from "@modelcontextprotocol/server"
import { randomUUID } from "node:crypto"
import type { Body } from "./body.ts"

/** Milliseconds between signs of life, by which we notice that a host has gone. */
const beatMillis = 15_000

/** Does this request open such a stream? */
export const opensStream = ({ headers, method }: Request): boolean =>
  method === "GET" && (headers.get("accept") ?? "").includes("text/event-stream")

export class SseTransport implements Transport {
  onclose?: () => void
  onmessage?: (message: JSONRPCMessage) => void
  readonly sessionId = randomUUID()
  private controller!: ReadableStreamDefaultController<Uint8Array>
  private beat: NodeJS.Timeout | undefined
  private readonly stream = new ReadableStream<Uint8Array>({
    start: (controller) => {
      this.controller = controller
    },
    cancel: () => this.close()
  })

  start(): Promise<void> {
    this.write(`event: endpoint\ndata: ?session=${this.sessionId}`)
    this.beat = setInterval(() => {
      this.write(":")
    }, beatMillis).unref()
    return Promise.resolve()
  }

  send(message: JSONRPCMessage): Promise<void> {
    this.write(`event: message\ndata: ${JSON.stringify(message)}`)
    return Promise.resolve()
  }

  handleRequest(request: Request, { parsedBody }: Body): Response {
    if (request.method === "GET") {
      return new Response(this.stream, {
        headers: { "content-type": "text/event-stream", "cache-control": "no-cache, no-transform" }
      })
    }
    try {
      this.onmessage?.(parseJSONRPCMessage(parsedBody))
    } catch {
      return new Response("the body is no JSON-RPC message", { status: 400 })
    }
    return new Response("accepted", { status: 202 })
  }

  close(): Promise<void> {
    if (this.beat === undefined) return Promise.resolve()
    clearInterval(this.beat)
    this.beat = undefined
    try {
      this.controller.close()
    } catch {
      // the host has closed the stream
    }
    this.onclose?.()
    return Promise.resolve()
  }

  private write(event: string): void {
    this.controller.enqueue(Buffer.from(`${event}\n\n`))
  }
}
