/**
 * Login of a person at a server over HTTP, with the SDK's OAuth client. The tokens are kept in a file that only the user can read.
 */
import {
  auth,
  type AuthProvider,
  extractWWWAuthenticateParams,
  type OAuthClientProvider,
  type OAuthDiscoveryState,
  type StoredOAuthClientInformation,
  type StoredOAuthTokens,
  UnauthorizedError
} from "@modelcontextprotocol/client"
import { createHash, randomUUID } from "node:crypto"
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { homedir } from "node:os"
import { dirname, isAbsolute, join } from "node:path"

/** Refreshing a token needs no address to return to, but without one the SDK would not refresh. */
const nowhere = "http://127.0.0.1/callback"

interface Stored {
  readonly client?: StoredOAuthClientInformation
  readonly tokens?: StoredOAuthTokens
}

export class Login {
  /** The server, with the metadata address and the scope that its last refusal named. */
  private target: { readonly serverUrl: string; readonly resourceMetadataUrl?: URL; readonly scope?: string }
  /** Shows a person the address at which they log in. */
  private readonly show: (url: string) => void
  private readonly path: string

  constructor(url: string, show: (url: string) => void) {
    this.target = { serverUrl: url }
    this.show = show
    const { XDG_CONFIG_HOME = "" } = process.env
    const folder = isAbsolute(XDG_CONFIG_HOME) ? XDG_CONFIG_HOME : join(homedir(), ".config")
    const digest = createHash("sha256").update(url).digest("hex").slice(0, 32)
    this.path = join(folder, "toolscope", "mcp-login", `${digest}.json`)
  }

  /** Gives the SDK's transport the token, and refreshes it when the server refuses it. Asks nobody. */
  readonly tokens: AuthProvider = {
    token: () => Promise.resolve(this.read().tokens?.access_token),
    onUnauthorized: async ({ response }) => {
      const { resourceMetadataUrl, scope } = extractWWWAuthenticateParams(response)
      if (resourceMetadataUrl !== undefined) this.target = { ...this.target, resourceMetadataUrl }
      if (scope !== undefined) this.target = { ...this.target, scope }
      const provider = this.provider(nowhere, () => {})
      const refresh = () => auth(provider, this.target).catch(() => "REDIRECT")
      const canRefresh = this.read().tokens?.refresh_token !== undefined
      if (!canRefresh || (await refresh()) !== "AUTHORIZED") throw new UnauthorizedError()
    }
  }

  /** Waits until a person has logged in. */
  async run(signal: AbortSignal): Promise<void> {
    const state = randomUUID()
    let onReturn: (query: URLSearchParams) => void = () => {}
    const returned = new Promise<URLSearchParams>((resolve) => (onReturn = resolve))
    const server = createServer((request, response) => {
      const { pathname, searchParams } = new URL(request.url ?? "/", "http://127.0.0.1")
      const isOurs = pathname === "/callback" && searchParams.get("state") === state
      response.writeHead(isOurs ? 200 : 404, { "content-type": "text/plain", connection: "close" })
      response.end(isOurs ? "You can close this window and return to Toolscope." : "Not found")
      if (isOurs) onReturn(searchParams)
    })
    try {
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
      const redirectUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}/callback`
      // the old tokens were refused, and the old client knows another address to return to
      this.write({})
      const provider = this.provider(redirectUrl, this.show, state)
      if ((await auth(provider, this.target)) === "AUTHORIZED") return
      const stopped = new Promise<never>((_, reject) => {
        signal.addEventListener(
          "abort",
          () => {
            reject(new Error("nobody logged in"))
          },
          { once: true }
        )
      })
      const query = await Promise.race([returned, stopped])
      const code = query.get("code")
      if (code === null) throw new Error(`the login was refused: ${query.get("error") ?? "no reason"}`)
      const iss = query.get("iss") ?? undefined
      await auth(provider, { ...this.target, authorizationCode: code, ...(iss === undefined ? {} : { iss }) })
    } finally {
      server.close()
    }
  }

  private provider(redirectUrl: string, show: (url: string) => void, state = ""): OAuthClientProvider {
    let verifier = ""
    let discovered: OAuthDiscoveryState | undefined
    return {
      redirectUrl,
      clientMetadata: {
        client_name: "Toolscope",
        redirect_uris: [redirectUrl],
        grant_types: ["authorization_code", "refresh_token"],
        response_types: ["code"],
        token_endpoint_auth_method: "none"
      },
      state: () => state,
      clientInformation: () => this.read().client,
      saveClientInformation: (client) => {
        this.write({ ...this.read(), client })
      },
      tokens: () => this.read().tokens,
      saveTokens: (tokens) => {
        this.write({ ...this.read(), tokens })
      },
      redirectToAuthorization: (url) => {
        show(url.href)
      },
      saveCodeVerifier: (code) => {
        verifier = code
      },
      codeVerifier: () => verifier,
      saveDiscoveryState: (state) => {
        discovered = state
      },
      discoveryState: () => discovered
    }
  }

  private read(): Stored {
    try {
      return JSON.parse(readFileSync(this.path, "utf8")) as Stored
    } catch {
      return {}
    }
  }

  private write(stored: Stored): void {
    mkdirSync(dirname(this.path), { recursive: true, mode: 0o700 })
    writeFileSync(this.path, JSON.stringify(stored), { mode: 0o600 })
    // a file that was there keeps its mode
    chmodSync(this.path, 0o600)
  }
}
