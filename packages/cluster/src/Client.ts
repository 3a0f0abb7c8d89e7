/**
 * Sends plans to `toolscope serve`, and follows them.
 *
 * @category Serve over HTTP
 * @since 0.1.0
 */
import type * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as HttpApiClient from "effect/http-api/HttpApiClient"
import * as HttpApiMiddleware from "effect/http-api/HttpApiMiddleware"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpClient from "effect/http/HttpClient"
import { HttpClientError } from "effect/http/HttpClientError"
import * as HttpClientRequest from "effect/http/HttpClientRequest"
import * as Layer from "effect/Layer"
import type * as Redacted from "effect/Redacted"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { Api, Authorization, type PlanRequest, Unavailable } from "./Api.ts"
import { pack, unpack } from "./internal/document.ts"

/**
 * Each endpoint of the API as a method: `client.sessions.run({ params: { id: "trip-7" }, payload: { document } })`.
 *
 * @category Services
 * @since 0.1.0
 */
export class Client extends Context.Service<Client, HttpApiClient.ForApi<typeof Api>>()("@toolscope/cluster/Client") {}

/**
 * Connects to the server at `url`, with a token of its configuration.
 *
 * @category Layers
 * @since 0.1.0
 */
export const layer = (url: string, token: string | Redacted.Redacted): Layer.Layer<Client> =>
  Layer.effect(
    Client,
    HttpApiClient.make(Api, { transformClient: HttpClient.mapRequest(HttpClientRequest.prependUrl(url)) })
  ).pipe(
    Layer.provide(
      HttpApiMiddleware.layerClient(Authorization, ({ next, request }) =>
        next(HttpClientRequest.bearerToken(request, token))
      )
    ),
    Layer.provide(FetchHttpClient.layer)
  )

/**
 * The server ended the response before the session had ended, for example because it restarts.
 *
 * @category Errors
 * @since 0.1.0
 */
export class Disconnected extends Data.TaggedError("Disconnected")<{ readonly session: string }> {
  override get message(): string {
    return `the server closed the connection. Session ${this.session} continues: run the same plan again to follow it`
  }
}

const mayPass = (error: unknown): boolean =>
  error instanceof Disconnected ||
  error instanceof Unavailable ||
  (error instanceof HttpClientError &&
    // the same report would be too large again
    !error.message.includes("maxElementBytes") &&
    error.response?.status !== 413 &&
    (error.reason._tag !== "StatusCodeError" || error.reason.response.status >= 500))

/**
 * Returns the fields `document` and `longIntegers` of a request, for a plan document that may have bigints. {@link run} does this itself.
 *
 * @example
 * ```ts
 * import { Client } from "@toolscope/cluster"
 *
 * const { longIntegers } = Client.documentOf({ toolscope: 1, plan: { call: "find", params: { id: 4100200300400500601n } } })
 * console.log(longIntegers) // => [ '/plan/params/id' ]
 * ```
 *
 * @category Plan and run
 * @since 0.2.0
 */
export const documentOf: (document: ExactJson.Value) => Pick<typeof PlanRequest.Type, "document" | "longIntegers"> =
  pack

type Request = Omit<typeof PlanRequest.Type, "document"> & { readonly document: ExactJson.Value }

/**
 * Runs a plan in the session `id`, or continues it, and streams its events. The last element has `end`. The document may have bigints.
 *
 * If the connection is lost, the session runs on. The client connects again, to whichever runner answers at this URL, for up to a minute. It may miss
 * events meanwhile. A report of more than 64 MiB fails the stream with an `HttpClientError`.
 *
 * @category Plan and run
 * @since 0.1.0
 */
export const run = (id: string, request: Request) =>
  Stream.unwrap(
    Effect.flatMap(Client, (client) =>
      client.sessions.run({ params: { id }, payload: { ...request, ...pack(unpack(request)) } })
    )
  ).pipe(
    Stream.concat(Stream.fail(new Disconnected({ session: id }))),
    Stream.takeUntil(({ end }) => end !== undefined),
    Stream.retry(
      Schedule.spaced("1 second").pipe(
        Schedule.upTo({ duration: "1 minute" }),
        Schedule.while(({ input }) => mayPass(input))
      )
    )
  )
