/**
 * A person's login at a server over HTTP. The SDK's `auth` speaks the protocol; this file decides when it runs.
 *
 * - **One refresh.** Requests share it, and processes take turns under the file's lock.
 * - **One page.** All calls that need a login wait for the same one.
 * - **No means no.** After a denial, or a login that has not helped, this process opens no further page for that need. It still uses a
 *   login that another process stores.
 * - **The old login stays** until a new one has succeeded.
 */
import {
  auth,
  AuthorizationServerMismatchError,
  computeScopeUnion,
  type FetchLike,
  isStrictScopeSuperset,
  type OAuthClientProvider,
  type OAuthDiscoveryState,
  type StoredOAuthClientInformation,
  type StoredOAuthTokens
} from "@modelcontextprotocol/client"
import * as Struct from "effect/Struct"
import type { Secrets } from "../config/secrets.ts"
import type { Http } from "../config/types.ts"
import { cleaned } from "../text.ts"
import type { Challenge } from "../transport/connection.ts"
import { type Callback, listenForCallback } from "./callback.ts"
import { type Credentials, fetchInTime, NoToken, shareRefresh, targetOf } from "./credentials.ts"
import { LoginFile, type Stored } from "./loginFile.ts"

/** Milliseconds for a person to log in. */
export const loginMillis = 300_000

/** A request may need a login and then a further scope, or its server may move to another authorization server. */
const maxLogins = 2

const maxWords = 500

/** Refreshing a token needs no address to return to, but without one the SDK would not refresh. */
const nowhere = "http://127.0.0.1/callback"

/** With these errors the authorization server asks for a later try. */
const passingErrors: ReadonlySet<string> = new Set(["server_error", "temporarily_unavailable"])

/** The message says why, and has no secret. */
export class LoginFailed extends Error {}

/** A second page would end in the same way. */
class Declined extends Error {}

/** The login itself, or one further scope. */
const needOf = ({ scope, status }: Challenge): string => (status === 401 ? "login" : `scope ${scope}`)

export class Login implements Credentials {
  readonly isOfApplication = false
  /** Whether nobody came to the last page. */
  isUnanswered = false
  private readonly server: Http
  private readonly secrets: Secrets
  private readonly file: LoginFile
  /** Shows a person the address at which they log in. */
  private readonly show: (url: string) => void
  /** By need: why we no longer ask. */
  private readonly declined = new Map<string, string>()
  /** The scopes that a person has added, which a later login asks for again. */
  private widened: string | undefined
  private asking: Promise<void> | undefined
  private refreshing: Promise<unknown> = Promise.resolve()

  constructor(server: Http, secrets: Secrets, show: (url: string) => void) {
    this.server = server
    this.secrets = secrets
    this.show = show
    this.file = new LoginFile(server.url, server.oauth?.clientId)
  }

  token(): Promise<string | undefined> {
    return Promise.resolve(this.file.read().tokens?.access_token)
  }

  refresh(challenge: Challenge): Promise<boolean> {
    const { tokens } = this.file.read()
    if (tokens?.access_token !== challenge.token) return Promise.resolve(true)
    const canRefresh = challenge.status === 401 && tokens?.refresh_token !== undefined
    if (!canRefresh) return Promise.resolve(false)
    const refreshed = shareRefresh(this, challenge.token, () => this.file.withLock(() => this.refreshLocked(challenge)))
    this.refreshing = Promise.allSettled([refreshed])
    return refreshed
  }

  explain(status: 401 | 403): string | undefined {
    const usesHeaders = this.server.headers !== undefined && this.file.read().tokens === undefined
    if (usesHeaders) return undefined
    return status === 401 ? "the login is missing or has ended" : "the login does not allow this"
  }

  /** Resolves when no refresh runs. A process that ends before that loses the only refresh token that still works. */
  get isSaved(): Promise<unknown> {
    return this.refreshing
  }

  /**
   * Lets a person log in, unless somebody has since the refusal. `earlier`: how often the refused request has already waited for
   * that. Rejects with {@link LoginFailed}.
   */
  async renew(challenge: Challenge, earlier: number, closing: AbortSignal): Promise<void> {
    const need = needOf(challenge)
    if (earlier >= maxLogins && !this.declined.has(need)) this.declined.set(need, "a new login has not helped")
    const why = this.declined.get(need)
    if (why !== undefined) throw new LoginFailed(`cannot log in: ${why}; restart Toolscope to be asked again`)
    const hasChanged = this.file.read().tokens?.access_token !== challenge.token
    if (hasChanged && this.asking === undefined) return
    this.asking ??= this.ask(challenge, AbortSignal.any([closing, AbortSignal.timeout(loginMillis)]))
      .catch((error: unknown) => {
        const words = cleaned(this.secrets.redact(error instanceof Error ? error.message : String(error)), maxWords)
        if (error instanceof Declined) this.declined.set(need, words)
        throw new LoginFailed(`cannot log in: ${words}`)
      })
      .finally(() => (this.asking = undefined))
    return this.asking
  }

  private async refreshLocked(challenge: Challenge): Promise<boolean> {
    let stored = this.file.read()
    if (stored.tokens?.access_token !== challenge.token) return true
    if (stored.tokens?.refresh_token === undefined) return false
    const { scope } = stored.tokens
    const save = (tokens: StoredOAuthTokens) => {
      stored = { ...stored, tokens }
      this.file.write(stored)
    }
    const service = watched()
    const provider: OAuthClientProvider = {
      ...this.baseProvider(nowhere),
      // without `saveClientInformation`, the SDK registers no new client
      clientInformation: () => this.registeredClient(stored) ?? stored.client,
      tokens: () => stored.tokens,
      saveTokens: (tokens) => {
        save({ ...(scope !== undefined && { scope }), ...tokens })
      },
      invalidateCredentials: () => {
        save(Struct.omit(stored.tokens!, ["refresh_token"]))
      }
    }
    const options = { ...targetOf(this.server.url, challenge), fetchFn: service.fetch }
    const [ended] = await Promise.allSettled([auth(provider, options)])
    if (ended.status === "fulfilled" && ended.value === "AUTHORIZED") return true
    if (service.isDown()) throw new NoToken("the login cannot be refreshed now, because its service does not answer")
    return false
  }

  private async ask(challenge: Challenge, signal: AbortSignal): Promise<void> {
    const before = this.file.read()
    const lacksScope = challenge.status === 403
    const granted = lacksScope ? before.tokens?.scope : undefined
    const scope = computeScopeUnion(this.server.oauth?.scopes?.join(" "), this.widened, granted, challenge.scope)
    const callback = await listenForCallback(this.server.oauth?.callbackPort, signal)
    try {
      const stored = await this.authorize(targetOf(this.server.url, challenge, scope), callback, before)
      await this.file.withLock(() => {
        this.file.write(stored)
      })
      if (!lacksScope) return
      if (isStrictScopeSuperset(challenge.scope, stored.tokens?.scope))
        this.declined.set(needOf(challenge), "the login was given without the scope that this needs")
      else this.widened = scope
    } finally {
      callback.close()
    }
  }

  /** Shows the page, waits for the person, and returns what to store. */
  private async authorize(target: Parameters<typeof auth>[1], callback: Callback, before: Stored): Promise<Stored> {
    const registered = this.registeredClient(before)
    // a client that we have registered earlier knows another address to return to
    let stored: Stored = {}
    let requested: string | null = null
    let verifier = ""
    let discovered: OAuthDiscoveryState | undefined
    const saveClient = (client: StoredOAuthClientInformation) => {
      stored = { ...stored, client }
    }
    const provider: OAuthClientProvider = {
      ...this.baseProvider(callback.url),
      ...(registered === undefined && { saveClientInformation: saveClient }),
      state: () => callback.state,
      clientInformation: () => registered ?? stored.client,
      saveTokens: (tokens) => {
        // a server names the scope only if it differs from the request
        stored = { ...stored, tokens: { ...(requested !== null && { scope: requested }), ...tokens } }
      },
      redirectToAuthorization: (url) => {
        requested = url.searchParams.get("scope")
        this.show(url.href)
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
    await auth(provider, { ...target, fetchFn: fetchInTime }).catch((error: unknown) => {
      throw this.withAdvice(error, discovered)
    })
    const query = await callback.returned
    this.isUnanswered = query === undefined
    if (query === undefined) throw new Error("nobody logged in")
    const authorizationCode = query.get("code")
    if (authorizationCode === null) {
      const reason = query.get("error") ?? "no reason"
      throw new (passingErrors.has(reason) ? Error : Declined)(`the login was refused: ${reason}`)
    }
    const iss = query.get("iss")
    const service = watched()
    const options = { ...target, authorizationCode, ...(iss !== null && { iss }), fetchFn: service.fetch }
    await auth(provider, options).catch((error: unknown) => {
      throw service.isDown() ? error : new Declined((error as Error).message)
    })
    return stored
  }

  /** Adds what to do if the SDK has found the authorization server, but has no client for it. */
  private withAdvice(error: unknown, discovered: OAuthDiscoveryState | undefined): unknown {
    const metadata = discovered?.authorizationServerMetadata
    const isNamed = this.server.oauth?.clientId !== undefined
    if (error instanceof AuthorizationServerMismatchError)
      return new Error(
        `the client in "oauth" belongs to another authorization server; if that is right, delete ${this.file.path}`
      )
    const cannotRegister = metadata !== undefined && metadata.registration_endpoint === undefined
    return cannotRegister && !isNamed
      ? new Error(`the server lets no client register: add "oauth" with the "clientId" of yours to its entry`)
      : error
  }

  /** The entry's own client. Its secret stays out of the file, and goes only to the authorization server of the last login. */
  private registeredClient({ tokens }: Stored): StoredOAuthClientInformation | undefined {
    const { clientId, clientSecret } = this.server.oauth ?? {}
    if (clientId === undefined) return undefined
    return {
      client_id: clientId,
      ...(clientSecret !== undefined && { client_secret: clientSecret }),
      ...(tokens?.issuer !== undefined && { issuer: tokens.issuer })
    }
  }

  /** A provider that has no tokens, and shows no page. */
  private baseProvider(redirectUrl: string): Omit<OAuthClientProvider, "clientInformation" | "saveTokens"> {
    return {
      redirectUrl,
      // the default writes to the console
      sdkLogger: {},
      clientMetadata: {
        client_name: "Toolscope",
        redirect_uris: [redirectUrl],
        grant_types: ["authorization_code", "refresh_token"],
        response_types: ["code"],
        token_endpoint_auth_method: "none"
      },
      tokens: () => undefined,
      redirectToAuthorization: () => {},
      saveCodeVerifier: () => {},
      codeVerifier: () => ""
    }
  }
}

/** The SDK reports an outage of the authorization server as it does a refusal, so we look at its last response. */
const watched = (): { readonly fetch: FetchLike; readonly isDown: () => boolean } => {
  let isDown = false
  return {
    fetch: async (url, init) => {
      isDown = true
      const response = await fetchInTime(url, init)
      isDown = response.status >= 500 || response.status === 429
      return response
    },
    isDown: () => isDown
  }
}
