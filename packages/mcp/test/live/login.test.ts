/**
 * Login at a server over HTTP, against an authorization server in this process. The browser is a `fetch` that follows redirects.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Tool } from "@toolscope/core"
import { McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import { createHash } from "node:crypto"
import { once } from "node:events"
import { readdirSync, statSync } from "node:fs"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { config, folder, newFile, reportOf, web } from "../support.ts"

const site = Effect.acquireRelease(
  Effect.promise(async () => {
    let token = 0
    let stream: ServerResponse | undefined
    const challenges = new Map<string, string>()
    const json = (response: ServerResponse, body: object, status = 200, headers = {}) =>
      response.writeHead(status, { "content-type": "application/json", ...headers }).end(JSON.stringify(body))
    const server = createServer((request, response) => {
      void (async () => {
        const body = Buffer.concat((await request.toArray()) as Array<Buffer>).toString()
        const { pathname, searchParams } = new URL(request.url!, base)
        // only the header of the refusal leads to the metadata of /sse
        if (pathname === "/about") return json(response, { resource: `${base}/sse`, authorization_servers: [base] })
        if (pathname.startsWith("/.well-known/oauth-protected-resource")) {
          return json(response, { resource: `${base}/mcp`, authorization_servers: [base] })
        }
        if (pathname.startsWith("/.well-known/")) {
          const endpoints = {
            authorization_endpoint: `${base}/authorize`,
            token_endpoint: `${base}/token`,
            registration_endpoint: `${base}/register`
          }
          return json(response, {
            issuer: base,
            ...endpoints,
            response_types_supported: ["code"],
            code_challenge_methods_supported: ["S256"]
          })
        }
        if (pathname === "/register")
          return json(response, { ...(JSON.parse(body) as object), client_id: "toolscope" }, 201)
        if (pathname === "/authorize") {
          challenges.set("code", searchParams.get("code_challenge")!)
          const back = new URL(searchParams.get("redirect_uri")!)
          back.search = new URLSearchParams({ code: "code", state: searchParams.get("state")! }).toString()
          return response.writeHead(302, { location: back.href }).end()
        }
        if (pathname === "/token") {
          const form = new URLSearchParams(body)
          const digest = createHash("sha256")
            .update(form.get("code_verifier") ?? "")
            .digest("base64url")
          const isKnown =
            form.get("grant_type") === "refresh_token"
              ? form.get("refresh_token") === "again"
              : digest === challenges.get("code")
          if (!isKnown) return json(response, { error: "invalid_grant" }, 400)
          return json(response, {
            access_token: `token${++token}`,
            token_type: "Bearer",
            expires_in: 3_600,
            refresh_token: "again"
          })
        }
        if (token === 0 || request.headers.authorization !== `Bearer token${token}`) {
          const path = pathname === "/mcp" ? "/.well-known/oauth-protected-resource/mcp" : "/about"
          const metadata = `Bearer resource_metadata="${base}${path}"`
          return json(response, { error: "who are you?" }, 401, { "www-authenticate": metadata })
        }
        if (pathname === "/sse" && request.method === "GET") {
          stream = response.writeHead(200, { "content-type": "text/event-stream" })
          return stream.write("event: endpoint\ndata: /messages\n\n")
        }
        if (pathname === "/sse" || request.method !== "POST") return response.writeHead(405).end()
        const { id, method } = JSON.parse(body) as { id?: number; method: string }
        const results: Record<string, object> = {
          initialize: {
            protocolVersion: "2025-06-18",
            capabilities: { tools: {} },
            serverInfo: { name: "web", version: "1" }
          },
          "tools/list": { tools: [{ name: "who", inputSchema: { type: "object" } }] },
          "tools/call": { content: [{ type: "text", text: request.headers.authorization }] }
        }
        if (id === undefined) return response.writeHead(202).end()
        const result = results[method]
        const answer = {
          jsonrpc: "2.0",
          id,
          ...(result === undefined ? { error: { code: -32601, message: "no" } } : { result })
        }
        if (pathname === "/mcp") return json(response, answer)
        stream!.write(`data: ${JSON.stringify(answer)}\n\n`)
        return response.writeHead(202).end()
      })()
    })
    await once(server.listen(0, "127.0.0.1"), "listening")
    const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    /** From now on the server refuses the current token. */
    const revoke = () => {
      token++
    }
    return { revoke, server, url: `${base}/mcp` }
  }),
  ({ server }) => Effect.sync(() => server.close())
)

describe("a server that requires a login", () => {
  it.live("shows the address once, keeps the tokens in a file of the user, and refreshes them", () =>
    Effect.gen(function* () {
      process.env.XDG_CONFIG_HOME = join(folder, "config")
      const { revoke, url } = yield* site
      const shown: Array<string> = []
      const login = (server: string, address: string) => {
        shown.push(server)
        void fetch(address)
      }
      const who = (tools: ReadonlyArray<Tool.Any>) =>
        Effect.map(reportOf(tools, { call: "s__who" }), ({ value }) => value)
      const first = yield* McpTools.connect(config({ s: { url } }), { login })
      assert.strictEqual(yield* who(first), "Bearer token1")
      revoke()
      assert.strictEqual(yield* who(first), "Bearer token3")
      revoke()
      const second = yield* McpTools.connect(config({ s: { url } }), { login })
      assert.strictEqual(yield* who(second), "Bearer token5")
      assert.deepStrictEqual(shown, ["s"])
      const kept = join(folder, "config", "toolscope", "mcp-login")
      assert.deepStrictEqual(
        readdirSync(kept).map((file) => statSync(join(kept, file)).mode & 0o777),
        [0o600]
      )
    })
  )

  for (const type of [{}, { type: "sse" }] as const) {
    it.live(`may use SSE, and name its metadata only in a header: ${JSON.stringify(type)}`, () =>
      Effect.gen(function* () {
        process.env.XDG_CONFIG_HOME = `${newFile()}-config`
        const { revoke, url } = yield* site
        const login = (_: string, address: string) => void fetch(address)
        const tools = yield* McpTools.connect(config({ s: { url: url.replace("/mcp", "/sse"), ...type } }), { login })
        revoke()
        assert.strictEqual((yield* reportOf(tools, { call: "s__who" })).value, "Bearer token3")
      })
    )
  }

  it.live("but offers none is refused with the reason", () =>
    Effect.gen(function* () {
      const { url } = yield* web("token", newFile(), { TOKEN: "sesame-opens" })
      const error = yield* Effect.flip(Effect.scoped(McpTools.connect(config({ s: { url } }), { login: () => {} })))
      assert.include(error.message, 'MCP server "s": cannot log in: ')
    })
  )

  it.live("behind mcp-remote gets the time that it needs, and its address is shown", () =>
    Effect.gen(function* () {
      const { url } = yield* site
      const bridge = {
        command: process.execPath,
        args: [fileURLToPath(import.meta.resolve("mcp-remote/dist/proxy.js")), url],
        // without a path it finds no browser
        env: { MCP_REMOTE_CONFIG_DIR: join(folder, "remote"), PATH: "" }
      }
      const shown: Array<readonly [string, boolean]> = []
      const login = (server: string, address: string, opens: boolean) => {
        shown.push([server, opens])
        void fetch(address)
      }
      // too short for any process: the bridge gets five minutes
      const servers = yield* McpTools.open(config({ s: bridge }), { login, startTimeout: "100 millis" })
      assert.match(String((yield* reportOf(yield* servers.tools, { call: "s__who" })).value), /^Bearer token/)
      assert.deepStrictEqual(shown, [["s", false]])
    })
  )
})
