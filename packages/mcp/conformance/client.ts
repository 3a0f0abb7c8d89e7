/**
 * The client that the suite judges: `client.ts URL`. It writes the entry that a user would, connects, and calls each tool once. The
 * person's browser is a `fetch` that follows redirects.
 */
import { ClientCredentialsProvider, PrivateKeyJwtProvider } from "@modelcontextprotocol/client"
import { Fanout, PlanDocument } from "@toolscope/core"
import { Config, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

interface Given {
  readonly client_id: string
  readonly client_secret: string
  readonly issuer: string
  readonly private_key_pem: string
  readonly signing_algorithm: string
}

const given = JSON.parse(process.env.MCP_CONFORMANCE_CONTEXT ?? "{}") as Given
const { client_id: clientId, client_secret: clientSecret, issuer: expectedIssuer } = given

/** What the operator of each server has told the user. */
const entries: { readonly [scenario: string]: (() => object) | undefined } = {
  "auth/basic-cimd": () => ({ oauth: { clientId: "https://conformance-test.local/client-metadata.json" } }),
  "auth/pre-registration": () => ({ oauth: { clientId, clientSecret } }),
  "auth/client-credentials-basic": () => ({
    authProvider: new ClientCredentialsProvider({ clientId, clientSecret, expectedIssuer })
  }),
  "auth/client-credentials-jwt": () => ({
    authProvider: new PrivateKeyJwtProvider({
      clientId,
      expectedIssuer,
      privateKey: given.private_key_pem,
      algorithm: given.signing_algorithm
    })
  })
}

const folder = (process.env.XDG_CONFIG_HOME = mkdtempSync(join(tmpdir(), "toolscope-login-")))
const entry = { url: process.argv.at(-1), ...entries[process.env.MCP_CONFORMANCE_SCENARIO ?? ""]?.() }

await Effect.gen(function* () {
  const config = yield* Config.decode({ mcpServers: { suite: entry } })
  const tools = yield* McpTools.connect(config, { login: (_, url) => void fetch(url) })
  for (const { name } of tools) {
    const { plan, settings } = yield* PlanDocument.decode({ toolscope: 1, plan: { call: name } }, tools)
    yield* Fanout.run(plan, settings)
  }
}).pipe(Effect.scoped, Effect.ensuring(Effect.sync(() => rmSync(folder, { recursive: true }))), Effect.runPromise)
