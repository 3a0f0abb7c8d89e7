/**
 * Hosts over HTTP. A host of 2026-07-28 has no connection: each of its requests stands alone. An older host has a session with a server of its own.
 */
import {
  createMcpHandler,
  isLegacyRequest,
  type McpHttpHandler,
  type McpServer,
  type Notification,
  WebStandardStreamableHTTPServerTransport
} from "@modelcontextprotocol/server"
import { randomUUID } from "node:crypto"
import { type Body, readBody } from "./body.ts"
import { Missed } from "./missed.ts"
import { opensStream, SseTransport } from "./sse.ts"
import { serverOf, type Shared, subscribe } from "./server.ts"

/** Few hosts say that they leave. After this time without a request, a session ends unless its host answers a ping. */
const maxIdle = 24 * 60 * 60_000

interface Session {
  readonly transport: WebStandardStreamableHTTPServerTransport | SseTransport
  readonly server: McpServer["server"]
  readonly idle: NodeJS.Timeout
  readonly subscribed: ReadonlySet<unknown>
}

export class HttpHosts {
  private readonly shared: Shared
  private readonly newer: McpHttpHandler
  private readonly sessions = new Map<string, Session>()
  private isClosed = false

  constructor(shared: Shared) {
    this.shared = shared
    // streams keep hosts from giving up on a long call
    this.newer = createMcpHandler(({ era }) => serverOf(shared, era), { legacy: "reject", responseMode: "sse" })
  }

  readonly fetch = async (request: Request): Promise<Response> => {
    if (this.isClosed) return new Response("the gateway was closed", { status: 503 })
    const body = await readBody(request)
    if (body instanceof Response) return body
    if (await isLegacyRequest(request, body.parsedBody)) return this.older(request, body)
    if (request.headers.get("mcp-method") === "subscriptions/listen") subscribe(this.shared, body.parsedBody)
    return this.newer.fetch(request, body)
  }

  tell(notice: Notification): void {
    const isForAll = notice.method !== "notifications/resources/updated"
    for (const { server, subscribed } of this.sessions.values())
      if (isForAll || subscribed.has(notice.params!.uri)) void server.notification(notice).catch(() => {})
    const { notify } = this.newer
    switch (notice.method) {
      case "notifications/tools/list_changed":
        notify.toolsChanged()
        break
      case "notifications/prompts/list_changed":
        notify.promptsChanged()
        break
      case "notifications/resources/list_changed":
        notify.resourcesChanged()
        break
      case "notifications/resources/updated":
        notify.resourceUpdated(notice.params!.uri as string)
    }
  }

  readonly close = async (): Promise<void> => {
    this.isClosed = true
    await Promise.all([this.newer.close(), ...[...this.sessions.values()].map(({ transport }) => transport.close())])
  }

  private async older(request: Request, body: Body): Promise<Response> {
    const id = request.headers.get("mcp-session-id") ?? new URL(request.url).searchParams.get("session")
    if (id === null) return this.open(request, body)
    const session = this.sessions.get(id)
    if (session === undefined) return new Response("Session not found", { status: 404 })
    session.idle.refresh()
    return session.transport.handleRequest(request, body)
  }

  private async open(request: Request, body: Body): Promise<Response> {
    const subscribed = new Set<string>()
    const server = serverOf(this.shared, "legacy", subscribed)
    const transport = opensStream(request)
      ? new SseTransport()
      : new WebStandardStreamableHTTPServerTransport({ sessionIdGenerator: randomUUID, eventStore: new Missed() })
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- right for the revisions before 2026-07-28
    const idle = setTimeout(() => void server.ping().catch(() => transport.close()), maxIdle).unref()
    transport.onclose = () => {
      clearTimeout(idle)
      this.sessions.delete(transport.sessionId ?? "")
    }
    await server.connect(transport)
    const response = await transport.handleRequest(request, body)
    // the host cannot send more before it has read its session
    if (transport.sessionId === undefined) await transport.close()
    else this.sessions.set(transport.sessionId, { transport, server, idle, subscribed })
    return response
  }
}
