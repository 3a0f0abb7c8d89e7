// A client leaves while its event stream is being prepared. The server misses that, and keeps the subscription.
import { Effect, FiberSet } from "effect"
import assert from "node:assert/strict"
import { createServer, get } from "node:http"

export const make = Effect.fnUntraced(function* (fixed, io) {
  const subscribers = new Set()
  const hangUps = []
  const handlers = yield* FiberSet.make()
  const run = yield* FiberSet.runtime(handlers)()
  const handle = Effect.fnUntraced(function* (response) {
    yield* io // here
    if (fixed && response.closed) return
    subscribers.add(response)
    response.once("close", () => subscribers.delete(response)) // here
    response.write("data: welcome\n\n")
  })
  const server = createServer((_, response) => run(handle(response)))
  server.on("connection", (socket) => hangUps.push(new Promise((resolve) => socket.once("close", resolve))))
  const close = Effect.callback((resume) => {
    server.close(() => resume(Effect.void))
    server.closeAllConnections()
  })
  yield* Effect.acquireRelease(Effect.callback((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))), () => close)
  const { port } = server.address()
  return {
    firstEvent: Effect.callback((resume) => { // here
      const request = get({ host: "127.0.0.1", port, agent: false }, (response) => response.once("data", (chunk) => {
        request.destroy()
        resume(Effect.succeed(String(chunk)))
      }))
      request.on("error", (error) => resume(Effect.fail(error)))
      return Effect.sync(() => request.destroy())
    }),
    shutDown: Effect.all([close, Effect.promise(() => Promise.all(hangUps)), FiberSet.awaitEmpty(handlers)]),
    subscribers: () => subscribers.size
  }
})

export const test = (feed) => ({
  actors: { first: feed.firstEvent, second: feed.firstEvent },
  check: function* (done) {
    for (const event of Object.values(done)) assert.match(event, /welcome/)
    yield* feed.shutDown
    assert.equal(feed.subscribers(), 0)
  }
})
