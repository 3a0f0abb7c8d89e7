/**
 * A session with a server over HTTP. We try the SDK's streamable transport first, then the older one, HTTP with SSE.
 *
 * A session ends when the server no longer knows it or cannot be reached, or when the only stream of the older transport breaks. The next call opens
 * another session. If the stream of an answer breaks, we resume it where the server supports that; otherwise the answer is lost.
 */
import {
  isJSONRPCRequest,
  type JSONRPCMessage,
  SdkHttpError,
  SSEClientTransport,
  SseError,
  StreamableHTTPClientTransport,
  type Transport,
  type TransportSendOptions
} from "@modelcontextprotocol/client"
import { setTimeout as sleep } from "node:timers/promises"
import type { Http } from "../../Config.ts"
import type { Secrets } from "../config/secrets.ts"
import { type Credentials, ofProvider } from "../login/credentials.ts"
import { cleaned } from "../text.ts"
import {
  closeMillis,
  type Connection,
  type EndOf,
  failed,
  Lost,
  NotSent,
  Refused,
  TokenRefused,
  withType,
  Withheld
} from "./connection.ts"
import { Outbox } from "./outbox.ts"
import { patientFetch } from "./patientFetch.ts"
import { verdictOf, Watch } from "./watchRequests.ts"
import { unmarked, writable } from "./wire.ts"
import { withToken } from "./withToken.ts"

/** How often, and after how many milliseconds, we try to resume a broken stream. */
const resumption = {
  initialReconnectionDelay: 250,
  reconnectionDelayGrowFactor: 2,
  maxReconnectionDelay: 5_000,
  maxRetries: 4
}
const maxWords = 300

const needsLogin = `the server wants a login or a token: run the command on a terminal, or give the entry "authProvider" or "headers"`

export class HttpConnection implements Connection {
  onclose?: () => void
  onerror?: (error: Error) => void
  onmessage?: (message: JSONRPCMessage) => void
  readonly canStayBeside = true
  /** Since 2026-07-28 a request is cancelled by closing the stream of its answer. */
  readonly hasPerRequestStream = true
  readonly garbage = undefined
  /** Called when the server wants to be left alone for so many milliseconds. */
  onBusy: (millis: number) => void = () => {}

  private readonly server: Http
  private readonly secrets: Secrets
  private readonly credentials: Credentials | undefined
  private readonly outbox = new Outbox()
  private readonly watch: Watch
  private inner: Transport | undefined
  private readonly url: URL
  private readonly headers: Headers
  /** Why we can no longer send calls. */
  private downFor: string | undefined
  private closed = false
  /** The older transport reports only the words of the error for which its stream did not open. */
  private refusal: TokenRefused | undefined

  /** `limit`: bytes of a message. */
  constructor(server: Http, secrets: Secrets, limit: number, login?: Credentials) {
    this.server = server
    this.secrets = secrets
    this.url = new URL(server.url)
    this.headers = new Headers(server.headers)
    const { password, username } = this.url
    if (username + password !== "") {
      // fetch refuses credentials in a URL
      const credentials = Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`)
      if (!this.headers.has("authorization"))
        this.headers.set("authorization", `Basic ${credentials.toString("base64")}`)
      this.url.username = this.url.password = ""
    }
    this.credentials = server.authProvider === undefined ? login : ofProvider(server.authProvider, this.url)
    const send = this.credentials === undefined ? patientFetch : withToken(this.credentials, secrets, this.outbox)
    this.watch = new Watch(limit, send, {
      onUnread: (id, error) => {
        this.onmessage?.(failed(id, error))
      },
      onSessionOver: (status) => {
        this.goDown(`its session has ended (HTTP ${status})`)
      },
      onBusy: (millis) => {
        this.onBusy(millis)
      }
    })
  }

  async start(): Promise<void> {
    await this.open(this.server.type === "sse" ? this.older() : this.streamable())
  }

  async send(message: JSONRPCMessage, options: TransportSendOptions = {}): Promise<void> {
    const id = isJSONRPCRequest(message) && typeof message.id === "number" ? message.id : undefined
    try {
      if (!this.isUp) throw new NotSent("the connection was closed")
      const onRequestStreamEnd = () => {
        // nobody listens if the request has been answered
        if (options.onRequestStreamEnd !== undefined) options.onRequestStreamEnd()
        else if (id !== undefined) this.onmessage?.(failed(id, new Lost("the stream of the answer broke")))
      }
      await this.outbox.keep(id, () => this.inner!.send(writable(message), { ...options, onRequestStreamEnd }))
    } catch (error) {
      // from the refusal of its first question the SDK learns which revisions the server speaks
      if (isDiscover(message) && error instanceof SdkHttpError && ![401, 403].includes(error.status)) throw error
      const verdict = this.verdict(error)
      if (this.isOld(message, verdict)) {
        await this.inner!.close().catch(() => {})
        await this.open(this.older())
        return this.send(message, options)
      }
      throw verdict
    }
  }

  withdraw(id: number): boolean {
    // without credentials, no request waits
    const isWithheld = this.credentials !== undefined && this.outbox.withdraw(id)
    if (isWithheld) this.onmessage?.(failed(id, new Withheld()))
    return isWithheld
  }

  setProtocolVersion(version: string): void {
    this.inner?.setProtocolVersion?.(version)
  }

  get isUp(): boolean {
    return this.downFor === undefined && !this.closed
  }

  endsWithin(): Promise<boolean> {
    return Promise.resolve(!this.isUp)
  }

  end(): EndOf {
    return { stderr: [] }
  }

  describeEnd(): string {
    return this.downFor ?? "the connection was closed"
  }

  hasDied(): boolean {
    return false
  }

  kill(): number {
    this.finish()
    return 0
  }

  async close(millis = closeMillis): Promise<void> {
    const { inner } = this
    if (this.isUp && inner instanceof StreamableHTTPClientTransport) {
      await Promise.race([inner.terminateSession().catch(() => {}), sleep(millis / 2, undefined, { ref: false })])
    }
    this.finish()
  }

  private finish(): void {
    if (this.closed) return
    this.closed = true
    const { inner } = this
    this.inner = undefined
    if (inner !== undefined) void inner.close().catch(() => {})
    this.onclose?.()
  }

  private goDown(why: string): void {
    this.downFor ??= why
  }

  private get options() {
    const fetch: Watch["fetch"] = (url, init) =>
      this.watch.fetch(url, init).catch((error: unknown) => {
        if (error instanceof TokenRefused) this.refusal = error
        throw error
      })
    return { fetch, requestInit: { headers: this.headers } }
  }

  private streamable(): Transport {
    return new StreamableHTTPClientTransport(this.url, { ...this.options, reconnectionOptions: resumption })
  }

  private older(): Transport {
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- some servers know no other transport
    return new SSEClientTransport(this.url, this.options)
  }

  private async open(inner: Transport): Promise<void> {
    this.inner = inner
    const hidesTokens = this.credentials?.isOfApplication === true
    inner.onmessage = (message) =>
      this.onmessage?.(withType(unmarked(hidesTokens ? this.secrets.redactTokens(message) : message)))
    let isOpen = false
    inner.onerror = (error) => {
      this.onerror?.(error)
      // all answers of the older transport come on this one stream
      if (isOpen && error instanceof SseError && this.inner === inner) {
        this.goDown("the stream of its answers broke")
        this.finish()
      }
    }
    try {
      await inner.start()
      isOpen = true
    } catch (error) {
      void inner.close().catch(() => {})
      throw this.refusal ?? this.verdict(error)
    }
  }

  /** Does the server answer like one that only knows the older transport? */
  private isOld(message: JSONRPCMessage, error: Error): boolean {
    return (
      this.server.type === undefined &&
      "method" in message &&
      message.method === "initialize" &&
      this.inner instanceof StreamableHTTPClientTransport &&
      error instanceof Refused &&
      [400, 404, 405].includes(error.status)
    )
  }

  private verdict(error: unknown): Error {
    const verdict = verdictOf(error)
    if (verdict instanceof NotSent && verdict.message !== "" && this.isUp) this.goDown(verdict.message)
    if (verdict instanceof Refused && !(verdict instanceof TokenRefused)) {
      const { message, retryAfterMillis, status } = verdict
      if (status === 401 || status === 403) return new TokenRefused(status, this.explain(status))
      return new Refused(status, cleaned(this.secrets.redactAnswer(message), maxWords), retryAfterMillis)
    }
    return verdict
  }

  private explain(status: 401 | 403): string | undefined {
    if (this.credentials !== undefined) return this.credentials.explain(status)
    const hasHeaders = !this.headers.keys().next().done
    return hasHeaders || status === 403 ? undefined : needsLogin
  }
}

const isDiscover = (message: JSONRPCMessage): boolean => "method" in message && message.method === "server/discover"
