/**
 * The HTTP server of `toolscope mcp --http`. By default, only this machine can connect. At any other address, hosts need a token.
 */
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import type * as Scope from "effect/Scope"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { Readable } from "node:stream"
import { pipeline } from "node:stream/promises"
import { fault, Refusal } from "../refusal.ts"
import type { Output } from "../terminal/output.ts"

type Handler = (request: Request) => Promise<Response>

const loopback = ["127.0.0.1", "::1", "localhost"]

/** Serves `/mcp` at `[HOST:]PORT` until the scope closes. */
export const listen = (at: string, fetch: Handler, output: Output): Effect.Effect<void, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const [, host = "127.0.0.1", port = ""] = /^(?:\[?(.+?)\]?:)?(\d{1,5})$/.exec(at) ?? []
    const { Server } = yield* Effect.promise(() => import("@toolscope/cluster"))
    const { Gateway } = yield* Effect.promise(() => import("@toolscope/mcp"))
    const { faults, tokens } = Server.readTokens(process.env["TOOLSCOPE_TOKENS"] ?? "")
    const isLocal = loopback.includes(host)
    const wrong = [
      ...(port === "" || Number(port) > 65_535 ? [`--http ${at}: write PORT or HOST:PORT`] : []),
      ...faults.map((message) => `TOOLSCOPE_TOKENS: ${message}`),
      ...(isLocal || tokens.length > 0 || faults.length > 0
        ? []
        : [
            `--http ${at}: other machines can connect, so name at least one token in TOOLSCOPE_TOKENS, such as me=SECRET`
          ])
    ]
    if (wrong.length > 0) return yield* new Refusal({ faults: wrong.map((message) => fault(message, "BadUsage")) })

    const nameOf = Server.tokenNames(tokens)
    const handler: Handler = async (request) => {
      const refused = isLocal ? Gateway.refusePages(request) : undefined
      if (refused !== undefined) return refused
      const [, token = ""] = /^Bearer (.+)$/i.exec(request.headers.get("authorization") ?? "") ?? []
      if (tokens.length > 0 && nameOf(Redacted.make(token)) === undefined)
        return new Response("send the header `authorization: Bearer TOKEN` with a token of this gateway", {
          status: 401,
          headers: { "www-authenticate": "Bearer" }
        })
      return new URL(request.url).pathname === "/mcp" ? fetch(request) : new Response("serving /mcp", { status: 404 })
    }
    const answers = new Set<Promise<unknown>>()
    const server = createServer((incoming, outgoing) => {
      const answered = answer(handler, incoming, outgoing)
        .catch(() => outgoing.destroy())
        .finally(() => answers.delete(answered))
      answers.add(answered)
    })
    const listening = Effect.callback<void, Refusal>((resume) => {
      server.once("error", ({ message }) => {
        resume(Effect.fail(new Refusal({ faults: [fault(`--http ${at}: ${message}`, "BadUsage")] })))
      })
      server.listen(Number(port), host, () => {
        resume(Effect.void)
      })
    })
    yield* Effect.acquireRelease(listening, () =>
      Effect.promise(() => {
        server.close()
        // the process ends next, and would cut them off
        return Promise.all(answers)
      })
    )
    const { address, family, port: chosen } = server.address() as AddressInfo
    output.error(`toolscope: listening on http://${family === "IPv6" ? `[${address}]` : address}:${chosen}/mcp`)
  })

/**
 * Ends the response at once when its host closes the connection. Effect's own adapter does so only at the next write, and until then the SDK refuses a host
 * that reconnects.
 */
const answer = async (handler: Handler, incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> => {
  const gone = new AbortController()
  outgoing.once("close", () => {
    gone.abort()
  })
  const request = new Request(new URL(incoming.url!, "http://localhost"), {
    method: incoming.method!,
    signal: gone.signal,
    headers: incoming.headers as Record<string, string>,
    ...(incoming.method === "POST" ? { body: Readable.toWeb(incoming) as ReadableStream, duplex: "half" } : {})
  })
  const response = await handler(request)
  outgoing.writeHead(response.status, Object.fromEntries(response.headers))
  outgoing.flushHeaders()
  if (response.body === null) outgoing.end()
  else await pipeline(Readable.fromWeb(response.body as never), outgoing)
}
