/**
 * Watches the HTTP requests of the SDK's transports: tells which requests were refused and why, and limits the size of answers.
 */
import { readRetryAfter } from "@toolscope/core/internal/shared/clients"
import { SdkErrorCode, SdkHttpError } from "@modelcontextprotocol/client"
import { adviceOnBody } from "../unsupported.ts"
import { Lost, NotSent, Refused, TooLarge } from "./connection.ts"
import { messagesOf } from "./nulls.ts"

const maxErrorBytes = 64 * 1024

/** The words that servers use to report an unknown MCP session. */
const sessionWords =
  /^(?:a|bad|been|could|does|ended|error|exist|expired|find|for|found|has|id|invalid|is|mcp|no|not|or|please|provided|reinitialize|request|session|such|terminated|the|unknown|valid|was|with)$/i

/**
 * Accepts only messages made up of `sessionWords`. Any other message, such as "Receipt failed: no such session: cs_1",
 * may come from a tool that has acted.
 */
const isAboutSession = (reason: string, session: string): boolean => {
  const words = reason.replace(session, " ").match(/[\p{L}\d]+/gu) ?? []
  return /\bsession\b/i.test(reason) && words.every((word) => sessionWords.test(word))
}

interface Listener {
  /** Called when the answer to the request with this id is too large or invalid. */
  readonly onUnread: (id: number, error: Lost | TooLarge) => void
  /** Called when the server no longer knows the session. */
  readonly onSessionOver: (status: number) => void
  /** Called when the server wants to be left alone for so many milliseconds. */
  readonly onBusy: (millis: number) => void
}

/** `id`: of the JSON-RPC request in the body. */
export type Send = (url: string | URL, init: RequestInit, id?: number) => Promise<Response>

export class Watch {
  private readonly limit: number
  private readonly send: Send
  private readonly listener: Listener

  /** `limit`: bytes of a message. */
  constructor(limit: number, send: Send, listener: Listener) {
    this.limit = limit
    this.send = send
    this.listener = listener
  }

  readonly fetch = async (url: string | URL, init: RequestInit = {}): Promise<Response> => {
    const headers = new Headers(init.headers)
    if (init.method === "POST") return this.post(url, init, headers)
    const response = await this.send(url, init)
    if (init.method === "GET") this.noteSession(response.status, headers)
    return this.prepared(response, undefined)
  }

  private async post(url: string | URL, init: RequestInit, headers: Headers): Promise<Response> {
    const id = idOfRequest(init.body)
    const response = await this.send(url, init, id)
    const isDiscover = headers.get("mcp-method") === "server/discover"
    // some older servers accept a request that they do not know, and never answer it
    if (isDiscover && response.status === 202) return new Response(null, { status: 400 })
    if (response.status < 400) return this.prepared(response, id)
    const later = readRetryAfter(response.headers, Date.now())
    if (later !== undefined) this.listener.onBusy(later)
    const words = await textOf(response)
    const { status } = response
    // the SDK reads the refusal of its first question itself; if the server is busy, it would ask on
    const isQuestion = isDiscover && ![401, 403].includes(status) && !later
    if (isQuestion) return new Response(words, { status, headers: response.headers })
    const said = words.trim() === "" ? "" : `: ${reasonIn(words)}${adviceOnBody(words)}`
    const isOver = this.noteSession(status, headers, words)
    // if the error has the id of the request, the tool may have run, unless a 404 names the session as the cause
    const isUnsent =
      !answers(words, id) || (status === 404 && isAboutSession(reasonIn(words), headers.get("mcp-session-id") ?? ""))
    if (isOver && isUnsent) throw new NotSent(`its session has ended (HTTP ${status})`)
    throw new Refused(status, `HTTP ${status}${said}`, later)
  }

  private noteSession(status: number, headers: Headers, words = ""): boolean {
    // servers that follow the SDK's examples answer 400 instead of 404
    const isOver = headers.has("mcp-session-id") && (status === 404 || (status === 400 && /session/i.test(words)))
    if (isOver) this.listener.onSessionOver(status)
    return isOver
  }

  /** Prepares a response for the SDK. `id`: the request that it answers. */
  private prepared(response: Response, id: number | undefined): Response {
    const { body, headers, status, statusText } = response
    if (body === null || status >= 300) return response
    const isStream = (headers.get("content-type") ?? "").includes("text/event-stream")
    const messages = messagesOf(
      isStream ? (id === undefined ? "shared" : "own") : "none",
      this.limit,
      (error, answered = id) => {
        if (answered !== undefined) this.listener.onUnread(answered, error)
      }
    )
    return new Response(body.pipeThrough(messages), { status, statusText, headers })
  }
}

const idOfRequest = (body: unknown): number | undefined => {
  if (typeof body !== "string") return undefined
  const { id, method } = JSON.parse(body) as { readonly id?: unknown; readonly method?: unknown }
  return typeof id === "number" && typeof method === "string" ? id : undefined
}

const answers = (words: string, id: number | undefined): boolean => {
  try {
    return id !== undefined && (JSON.parse(words) as { readonly id?: unknown } | null)?.id === id
  } catch {
    return false
  }
}

export const textOf = async (response: Response): Promise<string> => {
  const chunks: Array<Uint8Array> = []
  let size = 0
  try {
    for await (const chunk of (response.body ?? []) as AsyncIterable<Uint8Array>) {
      chunks.push(chunk)
      size += chunk.length
      if (size > maxErrorBytes) break
    }
  } catch {
    // use the part that arrived
  }
  return Buffer.concat(chunks).toString("utf8")
}

/** The message of a JSON-RPC error; else the body, unless it is a web page. */
const reasonIn = (words: string): string => {
  try {
    const { error, message } = JSON.parse(words) as { readonly error?: unknown; readonly message?: unknown }
    const inner =
      typeof error === "object" && error !== null ? (error as { readonly message?: unknown }).message : error
    const said = inner ?? message
    if (typeof said === "string") return said
  } catch {
    // not JSON
  }
  return /^\s*</.test(words) ? "a web page instead of an MCP answer" : words
}

/** Errors of requests that never had a connection. */
const unconnected = new Set([
  "bad port",
  "ECONNREFUSED",
  "ENOTFOUND",
  "EAI_AGAIN",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "EADDRNOTAVAIL",
  "UND_ERR_CONNECT_TIMEOUT",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "ERR_SSL_WRONG_VERSION_NUMBER"
])

const badPort = "bad port"

const codeOf = (error: unknown): string => {
  for (let at = error, depth = 0; at instanceof Error && depth < 5; at = at.cause, depth++) {
    const { code } = at as { readonly code?: unknown }
    if (typeof code === "string") return code
    // fetch refuses some ports and gives this error no code
    if (at.message === badPort) return badPort
  }
  return error instanceof Error ? error.name : "unknown reason"
}

/** A network that goes away during a request reports the same codes as one that was never there. */
const hadConnection = (error: unknown): boolean => {
  const { syscall } = ((error as Error | undefined)?.cause ?? error) as { readonly syscall?: unknown }
  return syscall === "read" || syscall === "write"
}

/** Tells from an error of the transport whether our message may have arrived. */
export const verdictOf = (error: unknown): Error => {
  if (error instanceof NotSent || error instanceof Refused || error instanceof TooLarge || error instanceof Lost) {
    return error
  }
  const code = codeOf(error)
  if ((unconnected.has(code) || /^(?:CERT_|ERR_TLS_CERT)/.test(code)) && !hadConnection(error)) {
    return new NotSent(`cannot be reached (${code})`)
  }
  const status = error instanceof SdkHttpError ? error.status : (error as { readonly code?: unknown }).code
  if (typeof status === "number" && status >= 300) {
    const words = status < 400 ? ", but redirects are not followed: correct the url" : ""
    return new Refused(status, `HTTP ${status}${words}`)
  }
  // the SDK, or a parser, could not read the answer
  if (
    status === SdkErrorCode.ClientHttpUnexpectedContent ||
    error instanceof SyntaxError ||
    (error instanceof Error && error.name === "ZodError")
  ) {
    return new Lost("the answer is not MCP")
  }
  return new Lost(`the connection broke (${code})`)
}
