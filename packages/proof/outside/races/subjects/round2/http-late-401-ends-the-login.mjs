// All requests share one guard against refresh loops. A late 401 for the old token is taken as a refusal of the new one.
import { Effect, FiberSet, Semaphore } from "effect"
import assert from "node:assert/strict"
import { createServer, get } from "node:http"

const serve = Effect.fnUntraced(function* (io) {
  let valid = 1
  const run = yield* FiberSet.makeRuntime()
  const server = createServer((request, response) => run(Effect.map(io, () => {
    if (request.url === "/token") response.setHeader("token", ++valid)
    else if (request.headers.token !== String(valid)) response.statusCode = 401
    response.end()
  })))
  yield* Effect.acquireRelease(
    Effect.callback((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
    () => Effect.callback((resume) => {
      server.close(() => resume(Effect.void))
      server.closeAllConnections()
    })
  )
  return server.address().port
})

export const make = Effect.fnUntraced(function* (fixed, io) {
  const port = yield* serve(io)
  const lock = yield* Semaphore.make(1)
  let current = "expired"
  let untried = false
  const send = (path, token) => Effect.callback((resume) => {
    const request = get({ host: "127.0.0.1", port, path, headers: { token }, agent: false }, (response) => resume(Effect.succeed(response.resume())))
    request.on("error", (error) => resume(Effect.fail(error)))
    return Effect.sync(() => request.destroy())
  })
  const replace = (refused) => lock.withPermit(Effect.uninterruptible(Effect.gen(function* () {
    if (current !== refused) return
    current = (yield* send("/token", refused)).headers.token // here
    untried = true // here
  })))
  return {
    call: Effect.gen(function* () {
      for (let attempt = 0; ; attempt++) {
        const token = current
        const { statusCode } = yield* send("/tool", token) // here
        if (statusCode !== 401) {
          untried = false
          return statusCode
        }
        if (fixed ? attempt > 0 : untried) return yield* Effect.fail("sign in again") // here
        yield* replace(token)
      }
    })
  }
})

export const test = (client) => ({
  actors: { first: client.call, second: client.call },
  check: function* () {
    assert.equal(yield* client.call, 200)
  }
})
