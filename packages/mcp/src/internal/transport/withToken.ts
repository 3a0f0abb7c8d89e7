/**
 * Sends a request with the entry's token. If the server refuses that token, nothing has happened, so the request goes once more after
 * a refresh.
 */
import { extractWWWAuthenticateParams, type FetchLike } from "@modelcontextprotocol/client"
import type { Secrets } from "../config/secrets.ts"
import { type Credentials, NoToken } from "../login/credentials.ts"
import { type Challenge, TokenRefused } from "./connection.ts"
import type { Outbox } from "./outbox.ts"
import { patientFetch } from "./patientFetch.ts"
import { type Send, textOf } from "./watchRequests.ts"

/** `undefined` unless another token may help. */
const challengeOf = (response: Response, token: string | undefined): Challenge | undefined => {
  const { status } = response
  if (status !== 401 && status !== 403) return undefined
  const { error, resourceMetadataUrl, scope } = extractWWWAuthenticateParams(response)
  return status === 401 || error === "insufficient_scope" ? { status, token, scope, resourceMetadataUrl } : undefined
}

/** Rejects with {@link TokenRefused} if no token helps. */
export const withToken =
  (credentials: Credentials, secrets: Secrets, outbox: Outbox): Send =>
  async (url, init, id) => {
    const release: FetchLike = (to, request = {}) => outbox.release(id, () => patientFetch(to, request))
    const send = credentials.prove?.(release) ?? release
    // the process may end right after its session, and would lose the new refresh token
    const endsSession = init.method === "DELETE"
    for (let mayRefresh = !endsSession; ; mayRefresh = false) {
      const token = await credentials.token().catch(refuse(undefined))
      const headers = new Headers(init.headers)
      if (token !== undefined) {
        secrets.addToken(token)
        setBearer(headers, token)
      }
      const response = await send(url, { ...init, headers })
      const challenge = challengeOf(response, token)
      if (challenge === undefined) return response
      outbox.takeBack(id)
      const refusal = new Response(await textOf(response), { status: challenge.status, headers: response.headers })
      const isBetter = mayRefresh && (await credentials.refresh(challenge, refusal).catch(refuse(challenge)))
      if (!isBetter) throw new TokenRefused(challenge.status, credentials.explain(challenge.status), { challenge })
    }
  }

/** The error of `Headers` would quote the token. */
const setBearer = (headers: Headers, token: string): void => {
  try {
    headers.set("authorization", `Bearer ${token}`)
  } catch {
    throw new TokenRefused(401, "the token has characters that a header cannot have")
  }
}

const refuse =
  (challenge: Challenge | undefined) =>
  (error: unknown): never => {
    const code = (error as NodeJS.ErrnoException).code ?? "unknown reason"
    const why = error instanceof NoToken ? error.message : `the file of the login cannot be written (${code})`
    throw new TokenRefused(challenge?.status ?? 401, why, { challenge, mayPass: true })
  }
