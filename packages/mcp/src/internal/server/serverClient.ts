/**
 * A running server: its connection, and the requests that wait for an answer.
 *
 * The SDK's client speaks the protocol. But it forgets a request that it cancels, while we still wait for the answer, so we cancel by ourselves. Each request
 * ends in one of four ways: answered, refused, not sent, or lost.
 *
 * We also replace the SDK in these places:
 *
 * - We read results ourselves, because its client refuses a whole result for one odd part.
 * - Over stdio, we send `initialize` first (`transport/negotiateVersion.ts`). We write one line at a time, so that a
 *   failed write names one call.
 * - We add tokens ourselves (`login/`), because its transports refresh once for each refused request.
 */
import {
  Client,
  type ElicitRequestFormParams,
  type ElicitResult,
  isJSONRPCRequest,
  LOG_LEVEL_META_KEY,
  type Notification,
  type Progress,
  ProtocolError,
  ProtocolErrorCode,
  SdkError,
  SdkErrorCode,
  SdkHttpError,
  type SubscriptionFilter,
  SUPPORTED_PROTOCOL_VERSIONS
} from "@modelcontextprotocol/client"
import { setTimeout as sleep } from "node:timers/promises"
import {
  BadAnswer,
  CannotStart,
  DiedAtStart,
  NoHandshake,
  NotFound,
  type ServerReason,
  Unreachable,
  UnsupportedVersion
} from "../../McpError.ts"
import { version } from "@toolscope/support/version"
import { type Item, type List, type Listed, listOf, lists } from "../catalog/lists.ts"
import type { Secrets } from "../config/secrets.ts"
import { cleaned } from "../text.ts"
import { type Connection, failed, Lost, NotSent, Refused, TokenRefused } from "../transport/connection.ts"
import { initializeFirst } from "../transport/negotiateVersion.ts"
import { explained, unsupportedMethod } from "../unsupported.ts"
import type { RootList, Roots } from "./roots.ts"

/** The longest timer that Node allows. The timeout of the attempt decides instead. */
const noTimeout = 2 ** 31 - 1
const maxWords = 2_000
/**
 * Over HTTP, we send `initialize` after these milliseconds without an answer to `server/discover`, because some older servers are silent before that.
 */
const patience = 15_000
/** Pause before we subscribe again to a server that has ended the subscription. */
const subscribeMillis = 1_000
/** Each try with a token that the server refuses may cost a refresh, so those pauses grow up to this length. */
const longestSubscribeMillis = 30_000
const info = { name: "toolscope", version }
const capabilities = { elicitation: { form: {} } }

const withRoots = { ...capabilities, roots: { listChanged: true } }

const late = Symbol("late")

/** Takes every result, because we read odd ones, too. */
const anything = {
  "~standard": { version: 1, vendor: "toolscope", validate: (value: unknown) => ({ value }) }
} as const

/** Asks the person behind a request. `key`: the name of the question, since 2026-07-28. */
export type Ask = (form: ElicitRequestFormParams, withdrawn?: AbortSignal, key?: string) => Promise<ElicitResult>

export interface Listener {
  readonly onProgress?: (progress: Progress) => void
  readonly ask?: Ask
  /** Headers of the request, over HTTP. */
  readonly headers?: { readonly [name: string]: string }
}

interface Waiting {
  /** `undefined` if nobody can be asked for this request, or if we have cancelled it. */
  ask: Ask | undefined
  readonly isCall: boolean
  readonly stop: AbortController
  /** Closes the HTTP connection on which the answer would arrive. */
  readonly stream: AbortController
}

const isCancelled = ({ ask }: Waiting): boolean => ask === undefined

export interface Sent {
  readonly id: number
  readonly answer: Promise<unknown>
}

/** A call, compared by identity, because paths repeat. */
interface CallOf {
  readonly call: string
}

export class Live {
  readonly connection: Connection
  readonly secrets: Secrets
  /** The call for which we killed the server, and the number of killed processes. */
  killedFor: { readonly call: CallOf; readonly processes: number } | undefined
  wasKilled = false
  /** Called when the server reports that its list of tools has changed. */
  onListChanged: () => void = () => {}
  /** Called with everything else that the server tells without being asked. */
  onNotice: (notice: Notification) => void = () => {}
  /** Sends the requests during which a server asks no questions. */
  readonly client = new Client(info, {
    capabilities,
    // the default writes to our standard output
    logger: {}
  })
  private readonly waiting = new Map<number, Waiting>()
  /** The request that was sent last. */
  private last = { id: -1, stream: new AbortController() }
  private onIdle = () => {}
  /** Has nobody started the server yet? */
  isNew = true
  /** Present if we have offered roots to the server. */
  listRoots: (() => Promise<RootList>) | undefined

  constructor(connection: Connection, secrets: Secrets) {
    this.connection = connection
    this.secrets = secrets
    // errors between calls concern nobody
    this.client.onerror = () => {}
    this.client.fallbackNotificationHandler = (notice) => {
      if (notice.method === "notifications/tools/list_changed") this.onListChanged()
      else this.onNotice(notice)
      return Promise.resolve()
    }
    this.client.setRequestHandler("elicitation/create", ({ params }, { mcpReq }) =>
      "requestedSchema" in params ? this.elicit(params, mcpReq.signal) : { action: "cancel" }
    )
    this.client.fallbackRequestHandler = ({ method }) =>
      Promise.reject(
        new ProtocolError(ProtocolErrorCode.MethodNotFound, unsupportedMethod(method) ?? "Method not found")
      )
    for (const method of [
      "tools/call",
      "prompts/get",
      "resources/read",
      ...Object.values(lists).map(({ method }) => method)
    ]) {
      for (const type of ["complete", "input_required"]) this.client.acceptResultType(method, type)
    }
    const send = connection.send.bind(connection)
    connection.send = (message, options) => {
      if (!isJSONRPCRequest(message)) return send(message, options)
      const { stream } = (this.last = { id: Number(message.id), stream: new AbortController() })
      return send(message, { ...options, requestSignal: options?.requestSignal ?? stream.signal })
    }
  }

  /** Call this before `start`. */
  offerRoots(server: string, roots: Roots): void {
    this.listRoots = roots.askHost
    this.client.registerCapabilities(withRoots)
    this.client.setRequestHandler("roots/list", () => roots.list())
    roots.followers.set(server, async () => {
      // a newer server asks within each call
      if (!this.isModern) await this.client.notification({ method: "notifications/roots/list_changed" })
    })
  }

  /** Does the server speak the revision of 2026-07-28? */
  get isModern(): boolean {
    return this.client.getProtocolEra() === "modern"
  }

  /** Tells that all resources and prompts may have changed. */
  announce(): void {
    const { prompts, resources } = this.client.getServerCapabilities() ?? {}
    if (prompts !== undefined) this.onNotice({ method: "notifications/prompts/list_changed" })
    if (resources !== undefined) this.onNotice({ method: "notifications/resources/list_changed" })
  }

  /** Lets the server report changes of this resource. */
  async watch(uri: string): Promise<void> {
    if (!this.isModern) await this.client.subscribeResource({ uri })
    else {
      void this.subscribe({ resourceSubscriptions: [uri] }, () => {
        this.onNotice({ method: "notifications/resources/updated", params: { uri } })
      })
    }
  }

  /**
   * Starts the server and lists its tools. `isOlder`: we know that it speaks only revisions before 2026-07-28. Rejects with a
   * {@link ServerReason}, {@link TokenRefused} or {@link Misunderstood}.
   */
  async start(millis: number, signal: AbortSignal, isOlder: boolean): Promise<Listed> {
    const { connection } = this
    this.isNew = false
    const overHttp = connection.hasPerRequestStream === true
    const timeoutMs = overHttp ? patience : noTimeout
    this.client.setVersionNegotiation({ mode: "auto", probe: { timeoutMs } })
    if (!overHttp) {
      const [protocolVersion] = SUPPORTED_PROTOCOL_VERSIONS
      initializeFirst(connection, {
        protocolVersion,
        capabilities: this.listRoots === undefined ? capabilities : withRoots,
        clientInfo: info
      })
    }
    const work = async () => {
      const prior = isOlder ? { prior: { kind: "legacy" as const } } : {}
      await this.client.connect(connection, { timeout: noTimeout, signal, ...prior })
      void this.subscribeToLists()
      return this.listTools(signal)
    }
    try {
      const tools = await Promise.race([work(), sleep(millis, late, { ref: false })])
      if (tools !== late) return tools
    } catch (error) {
      const original = originalOf(error)
      if (original instanceof TokenRefused) throw original
      const reason = await this.startReason(error)
      throw !isOlder && this.hasMisunderstood(error) ? new Misunderstood() : reason
    }
    throw new NoHandshake({ millis, garbage: connection.garbage, stderr: connection.end().stderr })
  }

  /** Reads a list of the server. */
  async list(list: List, signal: AbortSignal): Promise<Listed<Item>> {
    const { capability, method } = lists[list]
    if (this.client.getServerCapabilities()?.[capability] === undefined) return { items: [], leftOut: [] }
    return listOf(list, (cursor) => this.ask(method, cursor === undefined ? {} : { cursor }, signal))
  }

  async listTools(signal: AbortSignal): Promise<Listed> {
    return (await this.list("tools", signal)) as Listed
  }

  /** Sends a request, and stops waiting for the answer when the signal aborts. */
  async ask(method: string, params: Item, signal: AbortSignal): Promise<unknown> {
    const { answer, id } = this.request(method, params)
    const forget = () => {
      this.forget(id)
    }
    if (signal.aborted) forget()
    signal.addEventListener("abort", forget, { once: true })
    return answer.finally(() => {
      signal.removeEventListener("abort", forget)
    })
  }

  /**
   * The answer rejects with {@link NotSent}, {@link Refused}, {@link Lost}, `TooLarge`, or the error that the server reported.
   */
  request(method: string, params: Item, { ask, headers, onProgress }: Listener = {}): Sent {
    if (!this.connection.isUp) return { id: -1, answer: Promise.reject(new NotSent()) }
    const stop = new AbortController()
    // each host reads the log messages that it wants
    // oxlint-disable-next-line typescript/no-deprecated -- the protocol still has it
    const _meta = { ...(params._meta as object | undefined), [LOG_LEVEL_META_KEY]: "debug" }
    const answer = this.client.request({ method, params: this.isModern ? { ...params, _meta } : params }, anything, {
      signal: stop.signal,
      timeout: noTimeout,
      ...(headers === undefined ? {} : { headers }),
      ...(onProgress === undefined ? {} : { onprogress: onProgress })
    })
    const { id, stream } = this.last
    this.waiting.set(id, { ask, isCall: method === "tools/call", stop, stream })
    const done = () => {
      this.waiting.delete(id)
      if (this.waiting.size === 0) this.onIdle()
    }
    return {
      id,
      answer: answer.finally(done).catch((error: unknown) => {
        throw explained(causeOf(error))
      })
    }
  }

  /** Tells the server that we no longer need an answer. Resolves when that has reached it, as far as we can know. */
  async cancel(id: number, reason: string): Promise<void> {
    const request = this.waiting.get(id)
    if (request !== undefined) request.ask = undefined
    if (!this.isModern || this.connection.hasPerRequestStream !== true) {
      await this.client.notification({ method: "notifications/cancelled", params: { requestId: id, reason } })
    } else request?.stop.abort("the call was stopped, which closes the stream of its answer")
  }

  /** Resolves when the server has answered, and so has read everything that we sent before. */
  async ping(): Promise<void> {
    await this.request(this.isModern ? "server/discover" : "ping", {}).answer
  }

  /**
   * Before 2026-07-28, the protocol does not say which call a question belongs to, so we assign it to the latest
   * call. If the server finishes that call without withdrawing the question, we move the question to an earlier call.
   * Requests for prompts and resources come after all calls.
   */
  private async elicit(form: ElicitRequestFormParams, withdrawn: AbortSignal): Promise<ElicitResult> {
    const candidates = [...this.waiting].reverse().sort(([, a], [, b]) => Number(b.isCall) - Number(a.isCall))
    for (const [id, request] of candidates) {
      if (request.ask === undefined || !this.waiting.has(id) || withdrawn.aborted) continue
      const said = await request.ask(form, withdrawn)
      const hasOutlivedCall = said.action === "cancel" && !this.waiting.has(id) && !isCancelled(request)
      if (!hasOutlivedCall) return said
    }
    return { action: "cancel" }
  }

  private async subscribeToLists(): Promise<void> {
    const { prompts, resources, tools } = this.client.getServerCapabilities() ?? {}
    const filter = {
      toolsListChanged: tools?.listChanged === true,
      promptsListChanged: prompts?.listChanged === true,
      resourcesListChanged: resources?.listChanged === true
    }
    if (!this.isModern || !Object.values(filter).includes(true)) return
    await this.subscribe(filter, () => {
      this.onListChanged()
      this.announce()
    })
  }

  /** Since 2026-07-28 a server reports changes only to subscribers, and may end a subscription. `onMissed`: we may have missed a change. */
  private async subscribe(filter: SubscriptionFilter, onMissed: () => void): Promise<void> {
    let millis = subscribeMillis
    for (let isFirst = true; this.connection.isUp; isFirst = false) {
      try {
        const { closed } = await this.client.listen(filter)
        millis = subscribeMillis
        if (!isFirst) onMissed()
        if ((await closed) !== "remote") return
      } catch (error) {
        // the server may be busy: try again
        if (originalOf(error) instanceof TokenRefused) millis = Math.min(2 * millis, longestSubscribeMillis)
      }
      await sleep(millis, undefined, { ref: false })
    }
  }

  /** Stops waiting for this answer. Also closes its stream, which would stay open if the server never answered. */
  forget(id: number): void {
    this.waiting.get(id)?.stream.abort()
    this.connection.onmessage?.(failed(id, new Lost("nobody waited for the answer")))
  }

  /** Resolves when no request waits for an answer. */
  get isIdle(): Promise<void> {
    return new Promise((resolve) => {
      this.onIdle = resolve
      if (this.waiting.size === 0) resolve()
    })
  }

  /** Kills the server, because `call` did not end, or else because the server no longer reads its input. */
  kill(call?: CallOf): void {
    if (!this.connection.isUp) return
    const processes = this.connection.kill()
    this.wasKilled = true
    this.killedFor = call && { call, processes }
  }

  /** May a server over HTTP have failed only because we asked for the newest revision? */
  private hasMisunderstood(error: unknown): boolean {
    const { code } = error as { readonly code?: SdkErrorCode }
    const isUnclear = code === SdkErrorCode.EraNegotiationFailed || code === SdkErrorCode.RequestTimeout
    return this.connection.hasPerRequestStream === true && isUnclear && originalOf(error) === error
  }

  private async startReason(thrown: unknown): Promise<ServerReason> {
    const { connection, secrets } = this
    const error = originalOf(thrown)
    const known = [NotFound, CannotStart, BadAnswer].find((reason) => error instanceof reason)
    if (known !== undefined) return error as ServerReason
    const words = (text: string) => cleaned(secrets.redact(text), maxWords)
    const message = error instanceof Error ? error.message : String(error)
    const [, version] = /protocol version is not supported: (.*)/.exec(message) ?? []
    if (version !== undefined) {
      return new UnsupportedVersion({ version: words(version), supported: SUPPORTED_PROTOCOL_VERSIONS })
    }
    const said = words(message)
    if (error instanceof Refused) return new BadAnswer({ detail: said, stderr: [] })
    const reported = () => new BadAnswer({ detail: `reported an error: ${said}`, stderr: connection.end().stderr })
    if (error instanceof ProtocolError) return reported()
    // we notice the broken pipe before the exit that caused it
    const hasEnded = await connection.endsWithin(500)
    const { exitCode, signal, stderr } = connection.end()
    if (hasEnded && connection.hasDied()) return new DiedAtStart({ exitCode, signal, stderr })
    return error instanceof NotSent || error instanceof Lost ? new Unreachable({ detail: said }) : reported()
  }
}

/** The SDK hides what we threw at its first question behind an error of its own. */
const originalOf = (error: unknown): unknown => {
  const own = [NotFound, CannotStart, BadAnswer, Refused, NotSent, Lost]
  let at = error
  while (typeof at === "object" && at !== null && !own.some((one) => at instanceof one)) at = (at as Error).cause
  return at ?? error
}

/** The reason for which a request has no answer. */
const causeOf = (error: unknown): unknown => {
  if (error instanceof ProtocolError && error.data instanceof Error) return error.data
  if (!(error instanceof SdkError) || error instanceof SdkHttpError) return error
  return new Lost(error.code === SdkErrorCode.ConnectionClosed ? "" : error.message)
}

/** We have to connect again, because the server did not understand our question for the newest revision. */
export class Misunderstood extends Error {}
