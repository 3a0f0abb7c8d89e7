/**
 * The HTTP client of your services.
 */
import { Context, Effect, Layer, Schema } from "effect"
import { FetchHttpClient, HttpBody, HttpClient, type HttpClientError, type HttpClientResponse } from "effect/http"

/** The model reads `message`, such as why a card was declined. Toolscope finds the status in `cause`. */
export class ShopError extends Schema.TaggedError<ShopError>()("ShopError", {
  message: Schema.String,
  cause: Schema.Defect()
}) {}

type Headers = Record<string, string | undefined>

export class Shop extends Context.Service<
  Shop,
  {
    readonly get: (path: string, headers?: Headers) => Effect.Effect<string, ShopError>
    readonly post: (path: string, body: object, headers?: Headers) => Effect.Effect<string, ShopError>
  }
>()("Shop") {}

const failWithReason = Effect.fn(function* (cause: HttpClientError.HttpClientError) {
  const body = cause.response?.text ?? Effect.succeed("The shop did not respond.")
  return yield* new ShopError({ message: yield* Effect.orElseSucceed(body, () => cause.message), cause })
})

const readText = (request: Effect.Effect<HttpClientResponse.HttpClientResponse, HttpClientError.HttpClientError>) =>
  Effect.flatMap(request, (response) => response.text).pipe(Effect.catch(failWithReason))

export const shopAt = (url: string): Layer.Layer<Shop> =>
  Effect.gen(function* () {
    // FACT: this client never retries. Only a tool's contract knows whether a request is safe to repeat.
    const http = HttpClient.filterStatusOk(yield* HttpClient.HttpClient)
    return Shop.of({
      get: (path, headers) => readText(http.get(url + path, { headers })),
      post: (path, body, headers) => readText(http.post(url + path, { headers, body: HttpBody.jsonUnsafe(body) }))
    })
  }).pipe(Layer.effect(Shop), Layer.provide(FetchHttpClient.layer))
