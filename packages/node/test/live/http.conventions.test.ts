/**
 * Conventions of HTTP that servers rely on.
 */
import { assert, it } from "@effect/vitest"
import { Http } from "@toolscope/node"
import * as Effect from "effect/Effect"
import { answers, call, get, post, serve } from "../servers.ts"
import { callOf } from "../support.ts"

it.live("a request has a User-Agent, which the tool may replace", () =>
  Effect.gen(function* () {
    const { got, url } = yield* answers(200, "1")
    yield* callOf(call(get(url)))
    yield* callOf(call(post(url, { request: () => ({ url, headers: { "User-Agent": "shop/2" } }) })))
    assert.deepStrictEqual(
      got.map(({ headers }) => headers["user-agent"]),
      ["toolscope", "shop/2"]
    )
  })
)

it.live("a request is repeated after 408, unless Retry-After is too long, and not after 400", () =>
  Effect.gen(function* () {
    const requestsAfter = Effect.fnUntraced(function* (status: number, headers = {}) {
      const { got, url } = yield* serve((_, response, count) =>
        response.writeHead(count === 1 ? status : 200, headers).end("1")
      )
      yield* callOf(call(post(url, { retry: Http.retryAfter({ base: "1 millis" }) })))
      return got.length
    })
    assert.strictEqual(yield* requestsAfter(408), 2)
    assert.strictEqual(yield* requestsAfter(408, { "retry-after": "3600" }), 1)
    assert.strictEqual(yield* requestsAfter(400), 1)
  })
)
