/**
 * Makes tools from descriptions of **HTTP requests**. Their errors say whether the request may have changed something.
 *
 * A request that may be repeated carries the `Idempotency-Key` header. A stop closes the connection.
 *
 * @category Define tools
 * @since 0.1.0
 */
import { CallError, Tool } from "@toolscope/core"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import { JsonMeter, maxJsonValues } from "@toolscope/core/internal/shared/platform"
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type { Agent } from "node:http"
import type { Agent as SecureAgent } from "node:https"
import { BadOptions, HttpError, MaybeDone, NotDone } from "./HttpError.ts"
import { withMeaning } from "./internal/contract.ts"
import { type Answer, Broken, Cut, exchange, isSuccess, TooLarge } from "./internal/http/exchange.ts"
import * as fields from "./internal/http/fields.ts"
import { fitIntegers } from "./internal/http/integers.ts"
import { fail, isPassing, type Knowledge, type Meaning, ofBroken, ofStatus, textOf } from "./internal/http/meaning.ts"
import { Invalid, prepare, type Prepared, type Request } from "./internal/http/prepare.ts"

export type { Request } from "./internal/http/prepare.ts"

/**
 * The second argument of `request`.
 *
 * @since 0.1.0
 */
export interface Context {
  readonly runId: string
  readonly epoch: number
  readonly call: string
  readonly attempt: number
  /** Use this if the server does not expect the key in the standard header. */
  readonly idempotencyKey: string
  /**
   * `idempotencyKey` as a UUID. Send this one, because services limit the length and the characters of a key.
   *
   * @since 0.4.0
   */
  readonly requestId: string
  /** Aborts when the attempt must stop. */
  readonly signal: AbortSignal
}

/**
 * @since 0.1.0
 */
export interface Options<P extends Tool.AnySchema, S extends Tool.AnySchema> extends Omit<
  Tool.Options<P, S, typeof Schema.Never>,
  "failure" | "retry"
> {
  /** Describes the request. Runs in every attempt, and must not change anything. */
  readonly request: (params: Tool.Value<P>, context: Context) => Request | PromiseLike<Request>
  /** `true` sends the `Idempotency-Key` header. Default: only if `repeat` of the contract is `"keyed"`. */
  readonly idempotencyKey?: boolean
  /** Overrides what a status of this server means, such as `{ 503: "nothing" }`. */
  readonly statuses?: { readonly [status: number]: "nothing" | "maybe" }
  /** The maximum size of an answer, in bytes. Default 10 MiB. */
  readonly maxBytes?: number
  /** An agent of Node, for certificates and proxies. Default: a new connection for each request. */
  readonly agent?: Agent | SecureAgent
  readonly retry?: Tool.Retry<HttpError>
}

const defaultMaxBytes = 10 * 1024 * 1024
/** `JSON.stringify` runs out of stack after a few thousand levels. */
const maxDepth = 500
const maxRedirects = 5

/**
 * Makes a tool from the description of a request. A successful answer (2xx) must be JSON, which `success` decodes. An empty
 * body is `null`. An integer that a number cannot hold arrives as text or as a bigint. It is never rounded: where `success`
 * accepts nothing but a number, the call fails with `MalformedResult`.
 *
 * After `HttpNotDone` nothing has changed, after `HttpMaybeDone` something may have. Write `failure: "nothing"` in the
 * contract if the server never changes anything when it answers with an error. Answers that were lost stay in doubt,
 * and so do a redirect and `StillRunning`.
 *
 * An error describes only one attempt: if the first response is lost and the server refuses the retry, the call fails
 * with `HttpNotDone`, but the report still lists its write as `unknown`.
 *
 * The header `Idempotency-Key` follows the
 * [IETF draft](https://datatracker.ietf.org/doc/html/draft-ietf-httpapi-idempotency-key-header-07). For another header,
 * or a service that needs a UUID, set it in `request` from `context.requestId`, and pass `idempotencyKey: false`.
 *
 * - Requests carry `User-Agent: toolscope`, unless `headers` sets another.
 * - A read-only `GET` or `HEAD` follows up to five redirects, never from `https` to `http`, and sends your headers to
 *   no other host. Any other redirect is an error.
 * - There is no HTTP/2 and no compression, because the tool uses Node's own client, which tells whether a connection
 *   existed.
 * - If you pass an `agent` that reuses connections, and the server closes one, the error is `AnswerLost`, although the
 *   request may never have arrived.
 *
 * A call that is stopped before there is a connection is `Cancelled`. A later stop closes the connection, and a write
 * is then `Unknown`, because most servers finish a request anyway. With `interruption: "never"`, Toolscope waits for
 * the response until shortly before `drain` ends.
 *
 * With `commit: "marked"`, the request runs inside `Commit.run`: a stop then waits for the answer instead of closing the connection.
 *
 * `compensate` and `probe` may stand beside `request`, with typed parameters, as in `Tool.make`.
 *
 * Throws `HttpBadOptions` if options are invalid.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan } from "@toolscope/core"
 * import { Http } from "@toolscope/node"
 * import * as Effect from "effect/Effect"
 * import * as Schema from "effect/Schema"
 * import { createServer } from "node:http"
 * import type { AddressInfo } from "node:net"
 *
 * const server = createServer((request, response) => {
 *   response.end(JSON.stringify({ id: 7, key: request.headers["idempotency-key"] }))
 * }).listen(0, "127.0.0.1")
 * await new Promise((listening) => server.once("listening", listening))
 *
 * const Order = Http.tool("order", {
 *   parameters: Schema.Struct({ item: Schema.String }),
 *   success: Schema.Struct({ id: Schema.Number, key: Schema.String }),
 *   contract: Contract.make({ effect: "additive", repeat: "keyed" }),
 *   retry: Http.retryAfter({ times: 3 }),
 *   request: (body) => ({
 *     method: "POST",
 *     url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/orders`,
 *     body
 *   })
 * })
 * const plan = Plan.call(Order, { item: "teapot" }, { idempotencyKey: "order-17" })
 * console.log(await Effect.runPromise(Fanout.run(plan))) // => { id: 7, key: '"order-17"' }
 * server.close()
 * ```
 *
 * @category Define tools
 * @since 0.1.0
 */
export const tool = <
  const Name extends string,
  P extends Tool.AnySchema = Schema.Struct<{}>,
  S extends Tool.AnySchema = typeof Schema.Unknown,
  RCompensate = never,
  RProbe = never
>(
  name: Name,
  options: Options<P, S> & Tool.UndoOptions<Tool.Value<P>, RCompensate, RProbe, NoInfer<Tool.Input<S>>>
): Tool.Tool<Name, Tool.Input<P>, Tool.Value<S>, HttpError, Tool.UndoServices<RCompensate, RProbe>> => {
  const { agent, maxBytes = defaultMaxBytes, request: describe, statuses = {}, ...rest } = options
  const faults = [
    ...(typeof (describe as unknown) === "function" ? [] : ["request: expected a function that describes it"]),
    ...(maxBytes > 0 ? [] : [`maxBytes: expected a number above 0, got ${maxBytes}`]),
    ...Object.entries(statuses).flatMap(([status, meaning]) =>
      /^[1-5]\d\d$/.test(status) && ["nothing", "maybe"].includes(meaning)
        ? []
        : [`statuses: expected "nothing" or "maybe" for a status, got ${JSON.stringify({ [status]: meaning })}`]
    )
  ]
  if (faults.length > 0) throw new BadOptions({ tool: name, faults })
  const given = rest.contract
  const acts = given.effect !== "none"
  const isKeyed = rest.idempotencyKey ?? (acts && given.repeat === "keyed")
  const answered: Meaning | undefined = acts && given.failure === "nothing" ? "nothing" : undefined
  const knowledge: Knowledge = { keyed: isKeyed, statuses, answered }
  const marked = acts && given.commit === "marked"
  /** If a stop does not close the connection, we wait for the answer, but not longer than the bound. */
  const cutBefore = !acts || given.interruption !== "never"
  const cutWithin = !acts || given.interruption === "anywhere" || (given.interruption === "beforeCommit" && !marked)

  const execute = async (params: unknown, context: Tool.PromiseContext): Promise<unknown> => {
    const { attempt, call, commit, epoch, idempotencyKey, onBound, requestId, runId, signal } = context
    const stoppedBefore = (request?: Prepared): unknown =>
      acts ? fail("nothing", request, { _tag: "StoppedBefore" }) : signal.reason
    if (cutBefore && signal.aborted) throw stoppedBefore()

    /** Ends the current step: first the description of the request, then the request. */
    let cut = (): void => {}
    const describing = new Promise<never>((_resolve, reject) => {
      cut = () => {
        reject(stoppedBefore())
      }
    })
    let isSending = false
    const onStop = (): void => {
      if (isSending ? cutWithin : cutBefore) cut()
    }

    const build = async (): Promise<(key: string) => Prepared> => {
      try {
        const request = await describe(params as Tool.Value<P>, {
          runId,
          epoch,
          call,
          attempt,
          idempotencyKey,
          requestId,
          signal
        })
        const withKey = (key: string) => prepare(request, isKeyed ? fields.idempotencyKey(key) : undefined)
        // find all mistakes before the request reaches the gate
        withKey(idempotencyKey)
        return withKey
      } catch (error) {
        throw fail("nothing", undefined, { _tag: "InvalidRequest", detail: detailOf(error) })
      }
    }

    const send = async (request: Prepared): Promise<unknown> => {
      isSending = true
      let trips = 0
      const trip = async (to: Prepared): Promise<Answer> => {
        // a stop may come between two redirects
        if (cutWithin && signal.aborted) throw new Cut(trips > 0)
        trips++
        return exchange(to, {
          agent,
          maxBytes,
          onCut: (own) => {
            cut = own
          }
        })
      }
      try {
        const [last, answer] = await follow(request, !acts, trip)
        if (!isSuccess(answer.status)) throw ofStatus(last, answer, knowledge)
        return valueOf(last, answer, rest.success)
      } catch (error) {
        if (error instanceof Cut) throw error.connected ? signal.reason : stoppedBefore(request)
        if (error instanceof Broken || error instanceof TooLarge) throw ofBroken(request, error, maxBytes)
        throw error
      }
    }

    signal.addEventListener("abort", onStop, { once: true })
    onBound(() => {
      cut()
    })
    try {
      const withKey = await Promise.race([build(), describing])
      return await (marked ? commit((key) => send(withKey(key))) : send(withKey(idempotencyKey)))
    } finally {
      signal.removeEventListener("abort", onStop)
    }
  }

  return Tool.fromPromise(name, {
    ...(rest as Tool.Options<any, any, any>),
    contract: withMeaning(given, { HttpNotDone: "nothing" }),
    failure: HttpError,
    execute,
    catch: (rejection) => {
      if (rejection instanceof NotDone || rejection instanceof MaybeDone) return rejection
      // a bug, not a failed request
      throw rejection
    }
  }) as never
}

const detailOf = (error: unknown): string => {
  if (error instanceof Invalid) return error.message
  return `the function request failed: ${error instanceof Error ? error.message : String(error)}`
}

/** Follows redirects if the request only reads. Returns the last request and its answer. */
const follow = async (
  first: Prepared,
  mayFollow: boolean,
  trip: (request: Prepared) => Promise<Answer>
): Promise<readonly [Prepared, Answer]> => {
  let request = first
  for (let left = maxRedirects; ; left--) {
    const answer = await trip(request)
    const next = mayFollow && left > 0 ? redirected(request, answer) : undefined
    if (next === undefined) return [request, answer]
    request = next
  }
}

const redirects = new Set([301, 302, 303, 307, 308])
/** The headers that another host may receive. */
const harmless = ["accept", "accept-encoding", "accept-language", "user-agent"]

const redirected = (request: Prepared, { headers, status }: Answer): Prepared | undefined => {
  const isRead = request.method === "GET" || request.method === "HEAD"
  if (!isRead || !redirects.has(status) || headers.location === undefined) return undefined
  let url: URL
  try {
    url = new URL(headers.location, request.url)
  } catch {
    return undefined
  }
  const isSafe = url.protocol === "https:" || url.protocol === request.url.protocol
  if (!isSafe || !["http:", "https:"].includes(url.protocol)) return undefined
  if (url.origin === request.url.origin) return { ...request, url }
  const few = Object.entries(request.headers).filter(([name]) => harmless.includes(name))
  return { ...request, url, headers: Object.fromEntries(few), body: undefined }
}

const valueOf = (
  request: Prepared,
  { body, headers, status }: Answer,
  success: Tool.AnySchema | undefined
): unknown => {
  if (body.length === 0) return success === undefined || Schema.isSchema(success) ? null : undefined
  const text = textOf(body)
  const notJson = (detail: string) =>
    fail("maybe", request, { _tag: "NotJson", status, detail, body: text.slice(0, 2_000) })
  const encoding = headers["content-encoding"] ?? "identity"
  if (encoding !== "identity") throw notJson(`unexpected encoding ${encoding}`)
  const maxValues = maxJsonValues()
  const { depth, hasTooManyValues } = new JsonMeter(maxValues).add(body)
  if (hasTooManyValues) throw fail("maybe", request, { _tag: "TooLarge", status, limit: maxValues, unit: "values" })
  if (depth > maxDepth) throw fail("maybe", request, { _tag: "TooLarge", status, limit: maxDepth, unit: "levels" })
  try {
    return fitIntegers(ExactJson.parse(text), success)
  } catch (error) {
    throw notJson((error as Error).message)
  }
}

/**
 * A schedule for retries after temporary failures: no connection, a lost answer, 408, 409 with a key, 429, 5xx, a timeout, an
 * open circuit, or a rate limit.
 *
 * The pause doubles each time, and is never shorter than the server (`Retry-After`) or the circuit asks for. It is up to a
 * quarter longer, at random. If the server asks for more than `max`, there is no further attempt. The contract decides whether a retry is allowed at all.
 *
 * @example
 * ```ts
 * import { Http } from "@toolscope/node"
 *
 * const patient = Http.retryAfter({ times: 5, base: "500 millis", max: "2 minutes" })
 * console.log(typeof patient) // => object
 * ```
 *
 * @category Define tools
 * @since 0.1.0
 */
export const retryAfter = (
  options: {
    /** The maximum number of further attempts. Default 3. */
    readonly times?: number
    /** The first pause. Default 200 ms. */
    readonly base?: Duration.Input
    /** The longest pause. Default 1 minute. */
    readonly max?: Duration.Input
  } = {}
): Schedule.Schedule<Duration.Duration, HttpError | CallError.CallError> => {
  const { base = "200 millis", max = "1 minute", times = 3 } = options
  const first = Duration.toMillis(Duration.fromInputUnsafe(base))
  const longest = Duration.toMillis(Duration.fromInputUnsafe(max))
  return Schedule.fromStepWithMetadata(
    Effect.succeed(({ attempt, input }: Schedule.InputMetadata<HttpError | CallError.CallError>) => {
      const asked = pauseOf(input)
      if (attempt > times || asked === undefined || asked > longest) return Cause.done(Duration.zero)
      const least = Math.max(asked, Math.min(first * 2 ** (attempt - 1), longest))
      return Effect.map(Random.next, (random): [Duration.Duration, Duration.Duration] => {
        const pause = Duration.millis(Math.ceil(least * (1 + random / 4)))
        return [pause, pause]
      })
    })
  )
}

/** Returns the minimum pause in milliseconds, or `undefined` if a retry cannot help. */
const pauseOf = (error: HttpError | CallError.CallError): number | undefined => {
  if (CallError.isCallError(error)) {
    const { reason } = error
    if (reason._tag === "NotReached") return reason.retryAfterMillis ?? 0
    return reason._tag === "TimedOut" ? 0 : undefined
  }
  if (!isPassing(error.reason)) return undefined
  return "retryAfterMillis" in error.reason ? (error.reason.retryAfterMillis ?? 0) : 0
}
