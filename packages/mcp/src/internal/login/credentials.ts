/**
 * Where the token of an entry comes from: a person's login (`login.ts`), or the application's `authProvider`.
 *
 * The SDK's transports would refresh once for each refused request. But a refresh token works once, and its second use may end the
 * login. So the transports get no provider, and all requests that were refused with one token share one refresh.
 */
import {
  auth,
  type AuthProvider,
  computeScopeUnion,
  type FetchLike,
  isStrictScopeSuperset,
  type Middleware,
  type OAuthClientProvider,
  OAuthError,
  OAuthErrorCode,
  withDpopFromProvider
} from "@modelcontextprotocol/client"
import type { Challenge } from "../transport/connection.ts"

export interface Credentials {
  /** Whether the application owns the tokens, so that not even a tool's result may show one. */
  readonly isOfApplication: boolean
  /** Rejects with {@link NoToken}. */
  readonly token: () => Promise<string | undefined>
  /** Gets a better token without a person. Returns whether to send the request again. Rejects with {@link NoToken}. */
  readonly refresh: (challenge: Challenge, response: Response) => Promise<boolean>
  /** Says why the server has refused. `undefined` if the entry's `headers` are to blame. */
  readonly explain: (status: 401 | 403) => string | undefined
  /** Adds the proof that a token needs if it is bound to a key (DPoP). */
  readonly prove?: Middleware
}

/** We cannot get a token now, and a login would not help. The message has no secret. */
export class NoToken extends Error {}

/** How long one request to an authorization server may take. */
const requestMillis = 30_000

export const fetchInTime: FetchLike = (url, init) => fetch(url, { signal: AbortSignal.timeout(requestMillis), ...init })

interface Refresh {
  readonly owner: object
  readonly done: Promise<boolean>
}

/** By the refused token, because an application may make several providers for one login. Without a token, by the owner. */
const refreshes = new Map<unknown, Refresh>()

/** After this time, a refresh that hangs no longer holds up the next one. */
const refreshMillis = 60_000

/**
 * Joins the refresh that `owner` runs for this token. Waits for that of another owner, and then runs `work`, which must first look
 * whether the token has changed.
 */
export const shareRefresh = async (
  owner: object,
  refused: string | undefined,
  work: () => Promise<boolean>
): Promise<boolean> => {
  const key = refused ?? owner
  for (let running = refreshes.get(key); running !== undefined; running = refreshes.get(key)) {
    if (running.owner === owner) return running.done
    await Promise.allSettled([running.done])
  }
  const late = Promise.withResolvers<never>()
  const timer = setTimeout(late.reject, refreshMillis, new NoToken("the refresh of the token did not end")).unref()
  const done = Promise.race([work(), late.promise]).finally(() => {
    clearTimeout(timer)
    refreshes.delete(key)
  })
  refreshes.set(key, { owner, done })
  return done
}

export type Provider = AuthProvider | OAuthClientProvider

const isOAuthClient = (provider: object): provider is OAuthClientProvider =>
  typeof Reflect.get(provider, "tokens") === "function" &&
  typeof Reflect.get(provider, "clientInformation") === "function"

export const isProvider = (value: unknown): value is Provider =>
  typeof value === "object" &&
  value !== null &&
  (isOAuthClient(value) || typeof Reflect.get(value, "token") === "function")

const oauthCodes: ReadonlySet<string> = new Set(Object.values(OAuthErrorCode))

/** A model reads the result, and the message of the application's error may quote a token. So we name only its kind. */
const providerFailed = (error: unknown): NoToken => {
  const hasCode = error instanceof OAuthError && oauthCodes.has(error.code)
  const kind = hasCode ? error.code : error instanceof Error ? error.name : typeof error
  return new NoToken(`its "authProvider" has failed (${kind})`)
}

const guarded = async <A>(work: () => Promise<A>): Promise<A> => {
  try {
    return await work()
  } catch (error) {
    throw providerFailed(error)
  }
}

/** Uses the provider as the SDK's transports do. */
export const ofProvider = (provider: Provider, serverUrl: URL): Credentials => {
  const read = async (): Promise<string | undefined> => {
    const token = isOAuthClient(provider) ? (await provider.tokens())?.access_token : await provider.token()
    // a database says `null`
    return typeof token === "string" && token !== "" ? token : undefined
  }
  const refresh = async (challenge: Challenge, response: Response): Promise<boolean> => {
    if ((await read()) !== challenge.token) return true
    if (isOAuthClient(provider)) return authorize(provider, serverUrl, challenge)
    if (provider.onUnauthorized === undefined) return false
    await provider.onUnauthorized({ response, serverUrl, fetchFn: fetchInTime })
    return true
  }
  const canProve = isOAuthClient(provider) && provider.dpop !== undefined
  return {
    isOfApplication: true,
    token: () => guarded(read),
    refresh: async (challenge, response) => {
      const canWidenScope = isOAuthClient(provider)
      if (challenge.status === 403 && !canWidenScope) return false
      return shareRefresh(provider, challenge.token, () => guarded(() => refresh(challenge, response)))
    },
    explain: (status) =>
      status === 401
        ? `the token of its "authProvider" is missing, wrong or expired`
        : `the token of its "authProvider" does not allow this`,
    ...(canProve && { prove: withDpopFromProvider(provider) })
  }
}

const authorize = async (provider: OAuthClientProvider, serverUrl: URL, challenge: Challenge): Promise<boolean> => {
  const granted = (await provider.tokens())?.scope
  const lacksScope = challenge.status === 403
  const scope = lacksScope ? computeScopeUnion(granted, challenge.scope) : challenge.scope
  // a refresh cannot widen the scope
  const forceReauthorization = lacksScope && isStrictScopeSuperset(scope, granted)
  const options = { ...targetOf(serverUrl, challenge, scope), forceReauthorization, fetchFn: fetchInTime }
  return (await auth(provider, options)) === "AUTHORIZED"
}

/** The options with which the SDK's `auth` finds the authorization server. */
export const targetOf = (
  serverUrl: string | URL,
  { resourceMetadataUrl }: Challenge,
  scope?: string
): Parameters<typeof auth>[1] => ({
  serverUrl,
  ...(resourceMetadataUrl !== undefined && { resourceMetadataUrl }),
  ...(scope !== undefined && { scope })
})
