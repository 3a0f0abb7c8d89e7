/**
 * HTTP tools: what they send, which redirects they follow, when they retry, and what a stop does.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Plan } from "@toolscope/core"
import { Http, HttpError } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { Agent } from "node:http"
import { idempotencyKey } from "../../src/internal/http/fields.ts"
import { answers, call, get, keyed, post, raw, said, serve } from "../servers.ts"
import { callOf, errorOf, eventually, reportOf, valueOf } from "../support.ts"

describe("a request", () => {
  it.live("is sent as described: text and bytes unchanged, everything else as JSON", () =>
    Effect.gen(function* () {
      const server = yield* answers(200, "1")
      const send = (request: Omit<Http.Request, "url">) =>
        callOf(call(post(server.url, { request: () => ({ url: `${server.url}/a?b=c`, ...request }) })))
      yield* send({ method: "PUT", body: { a: [1, "é"] }, headers: { Authorization: "Bearer x" } })
      yield* send({ method: "POST", body: "text" })
      yield* send({ method: "PATCH", body: new Uint8Array([104, 105]), headers: { "content-type": "text/x" } })
      yield* send({ method: "DELETE" })
      yield* send({ method: "POST" })
      assert.deepStrictEqual(
        server.got.map(({ body, headers, method, url }) => [
          method,
          url,
          headers["content-type"],
          headers["content-length"],
          body
        ]),
        [
          ["PUT", "/a?b=c", "application/json", "14", `{"a":[1,"é"]}`],
          ["POST", "/a?b=c", "text/plain; charset=utf-8", "4", "text"],
          ["PATCH", "/a?b=c", "text/x", "2", "hi"],
          ["DELETE", "/a?b=c", undefined, undefined, ""],
          ["POST", "/a?b=c", undefined, "0", ""]
        ]
      )
      assert.strictEqual(server.got[0]!.headers.authorization, "Bearer x")
    })
  )

  it.live("sends an ArrayBuffer as bytes, and refuses a body that JSON would turn into {}", () =>
    Effect.gen(function* () {
      const server = yield* answers(200, "1")
      const send = (body: unknown) =>
        callOf(call(post(server.url, { request: () => ({ method: "PUT", url: server.url, body }) })))
      const { buffer } = new TextEncoder().encode("hello")
      yield* send(buffer)
      yield* send(new DataView(buffer, 1, 3))
      for (const body of [new URLSearchParams("a=b"), new FormData(), new Blob(["a"]), new ReadableStream()]) {
        assert.deepStrictEqual(said(yield* send(body)), ["Failed", "HttpNotDone", "InvalidRequest"])
      }
      assert.deepStrictEqual(
        server.got.map(({ body }) => body),
        ["hello", "ell"]
      )
    })
  )

  it.live("contains the key as a quoted string if the contract makes it safe to repeat under that key", () =>
    Effect.gen(function* () {
      const server = yield* answers(200, "1")
      const send = (options: Parameters<typeof post>[1]) =>
        callOf(call(post(server.url, options), { idempotencyKey: `o"1` }))
      const request = { method: "POST", url: server.url, headers: { "Idempotency-Key": "own" } }
      yield* send({})
      yield* send({ idempotencyKey: false })
      yield* send({ contract: Contract.idempotent })
      yield* send({ contract: Contract.irreversible, idempotencyKey: true })
      yield* send({ contract: Contract.readOnly })
      yield* send({ request: () => request })
      yield* send({
        request: (_params, { idempotencyKey, requestId }) => ({
          ...request,
          headers: { "x-request-id": idempotencyKey, "x-uuid": requestId }
        })
      })
      assert.deepStrictEqual(
        server.got.map(({ headers }) => headers["idempotency-key"]),
        [`"o\\"1"`, undefined, undefined, `"o\\"1"`, undefined, "own", `"o\\"1"`]
      )
      assert.strictEqual(server.got[6]!.headers["x-request-id"], `o"1`)
      assert.strictEqual(server.got[6]!.headers["x-uuid"], Commit.requestIdOf(`o"1`))
    })
  )
})

describe("a redirect", () => {
  it.live("of a read is followed a few times, without sending secrets to another host", () =>
    Effect.gen(function* () {
      const other = yield* answers(200, `"there"`)
      const server = yield* serve(({ url }, response) => {
        if (url === "/away") response.writeHead(302, { location: `${other.url}/x` }).end()
        else if (url === "/near") response.writeHead(307, { location: "/end" }).end()
        else if (url === "/end") response.end(`"here"`)
        else if (url === "/bad") response.writeHead(302, { location: "ftp://127.0.0.1/" }).end()
        else response.writeHead(301, { location: "/round" }).end()
      })
      const read = (path: string) =>
        callOf(
          call(
            get(server.url, {
              request: () => ({
                url: `${server.url}${path}`,
                headers: { authorization: "secret", "x-key": "secret", "accept-language": "eo" }
              })
            })
          )
        )
      assert.strictEqual(valueOf(yield* read("/near")), "here")
      assert.strictEqual(server.got.at(-1)!.headers.authorization, "secret")
      assert.strictEqual(valueOf(yield* read("/away")), "there")
      const { headers } = other.got[0]!
      assert.strictEqual(headers["accept-language"], "eo")
      assert.notInclude(JSON.stringify(headers), "secret")
      assert.strictEqual(errorOf(yield* read("/bad")).reason._tag, "Redirected")
      const before = server.got.length
      assert.strictEqual(errorOf(yield* read("/round")).reason._tag, "Redirected")
      assert.strictEqual(server.got.length - before, 6)
    })
  )

  it.live("is not followed for anything but a GET, nor for a tool that acts", () =>
    Effect.gen(function* () {
      const server = yield* serve((_got, response) => {
        response.writeHead(308, { location: "/other" }).end()
      })
      const search = get(server.url, { request: (body) => ({ method: "POST", url: server.url, body }) })
      assert.strictEqual(errorOf(yield* callOf(call(search))).reason._tag, "Redirected")
      const acting = post(server.url, { request: () => ({ url: server.url }) })
      assert.strictEqual(errorOf(yield* callOf(call(acting))).reason._tag, "Redirected")
      assert.strictEqual(server.got.length, 2)
    })
  )
})

describe("Retry-After", () => {
  it.live("is respected", () =>
    Effect.gen(function* () {
      const at: Array<number> = []
      const server = yield* serve((_got, response, count) => {
        at.push(performance.now())
        if (count === 1) response.writeHead(429, { "retry-after": "1" }).end()
        else response.end(`"now"`)
      })
      const tool = post(server.url, { contract: Contract.irreversible, retry: Http.retryAfter({ base: "10 millis" }) })
      const there = yield* callOf(call(tool))
      assert.strictEqual(valueOf(there), "now")
      assert.isAtLeast(at[1]! - at[0]!, 1_000)
    })
  )

  it.live("for a request that is still running leads to its answer, under the same key", () =>
    Effect.gen(function* () {
      const done = new Map<string, number>()
      const server = yield* serve(({ headers }, response, count) => {
        const key = String(headers["idempotency-key"])
        if (count === 1) {
          // the server carries out the request, but its answer is lost
          done.set(key, 1)
          response.socket?.resetAndDestroy()
        } else if (count === 2) response.writeHead(409).end()
        else response.end(JSON.stringify({ orders: done.get(key), keys: done.size }))
      })
      const there = yield* callOf(call(post(server.url, { retry: Http.retryAfter({ base: "10 millis" }) })))
      assert.deepStrictEqual(valueOf(there), { orders: 1, keys: 1 })
      assert.strictEqual(there.attempts, 3)
    })
  )
})

describe("a stop", () => {
  /** Runs the tool beside a call that fails as soon as `when` holds, which stops the tool. */
  const stopped = (
    tool: ReturnType<typeof post>,
    when: () => boolean,
    settings: Fanout.Options = { drain: "1 minute" }
  ) => {
    const enough = Plan.effect(Effect.andThen(eventually(when), Effect.fail("enough")), Contract.readOnly)
    return Effect.map(reportOf(Plan.all({ it: call(tool), enough }), settings), ({ calls, drainMillis }) => ({
      there: calls[0]!,
      drainMillis
    }))
  }

  it.live("closes the connection at once, and leaves the request in doubt", () =>
    Effect.gen(function* () {
      const server = yield* serve(() => {})
      const got = () => server.got.length > 0
      const { drainMillis, there } = yield* stopped(post(server.url), got)
      assert.deepStrictEqual(said(there), ["Unknown", "unknown"])
      assert.isFalse(there.leftBehind)
      assert.isBelow(drainMillis, 45_000, "nobody waited for the bound")
      yield* eventually(() => server.open() === 0)
      assert.strictEqual((yield* stopped(get(server.url), () => server.got.length > 1)).there.outcome._tag, "Cancelled")
    })
  )

  it.live("during an answer does the same", () =>
    Effect.gen(function* () {
      let sent = false
      const server = yield* serve((_got, response) => {
        response.writeHead(200, { "content-length": "100" })
        response.write("{", () => {
          sent = true
        })
      })
      const { there } = yield* stopped(post(server.url), () => sent)
      assert.deepStrictEqual(said(there), ["Unknown", "unknown"])
    })
  )

  it.live("before there is a connection means that nothing happened", () =>
    Effect.gen(function* () {
      let asked = false
      // an agent that never supplies a connection
      const agent = new Agent({
        lookup: () => {
          asked = true
        }
      })
      const { there } = yield* stopped(post("http://nowhere.invalid/", { agent }), () => asked)
      assert.deepStrictEqual(said(there), ["Cancelled"])
      assert.deepInclude(there.afterStop as object, { _tag: "HttpNotDone" })
    })
  )

  it.live("while the request is queued in its HTTP agent means that nothing happened", () =>
    Effect.gen(function* () {
      const server = yield* serve(() => {})
      const agent = new Agent({ maxSockets: 1 })
      const tool = post(server.url, { agent })
      yield* Effect.forkChild(callOf(call(tool)))
      yield* eventually(() => server.got.length > 0)
      const { there } = yield* stopped(tool, () => Object.keys(agent.requests).length > 0, { drain: "2 seconds" })
      assert.deepStrictEqual(said(there), ["Cancelled"])
      assert.isFalse(there.leftBehind)
    })
  )

  it.live("before the request has been described does not wait for the description, and nothing has happened", () =>
    Effect.gen(function* () {
      let asked = false
      const request = () => {
        asked = true
        return new Promise<never>(() => {})
      }
      const { drainMillis, there } = yield* stopped(post("", { request }), () => asked)
      assert.deepStrictEqual(said(there), ["Cancelled"])
      assert.isBelow(drainMillis, 45_000, "nobody waited for the bound")
    })
  )

  it.live("before a request passes the gate does not wait for its description either", () =>
    Effect.gen(function* () {
      let asked = false
      const request = () => {
        asked = true
        return new Promise<never>(() => {})
      }
      const contract = Contract.make({ effect: "additive", commit: "marked" })
      const { drainMillis, there } = yield* stopped(post("", { request, contract }), () => asked)
      assert.deepStrictEqual(said(there), ["Cancelled"])
      assert.isBelow(drainMillis, 45_000, "nobody waited for the bound")
    })
  )

  it.live("waits for the answer, up to the bound, if the contract forbids interruption", () =>
    Effect.gen(function* () {
      const contract = Contract.make({ effect: "additive", interruption: "never" })
      const slow = yield* serve((_got, response) => {
        setTimeout(() => response.end(`"late"`), 100)
      })
      const late = yield* stopped(post(slow.url, { contract }), () => slow.got.length > 0)
      assert.deepStrictEqual(said(late.there), ["Succeeded", "committed"])
      assert.isFalse(late.there.used)

      const silent = yield* serve(() => {})
      const { drainMillis, there } = yield* stopped(post(silent.url, { contract }), () => silent.got.length > 0, {
        drain: "2 seconds"
      })
      assert.deepStrictEqual(said(there), ["Unknown", "unknown"])
      assert.isFalse(there.leftBehind)
      assert.isAtLeast(drainMillis, 1_450)
      yield* eventually(() => silent.open() === 0)
    })
  )

  it.live("waits for a request that has passed the gate, and its probe settles any doubt", () =>
    Effect.gen(function* () {
      const asked: Array<string> = []
      const contract = Contract.make({
        effect: "additive",
        repeat: "keyed",
        commit: "marked",
        probe: ({ key }) => Effect.sync(() => asked.push(key) > 0)
      })
      const slow = yield* serve((_got, response) => {
        setTimeout(() => response.end(`"late"`), 100)
      })
      const late = yield* stopped(post(slow.url, { contract }), () => slow.got.length > 0)
      assert.deepStrictEqual(said(late.there), ["Succeeded", "committed"])
      const loses = yield* serve((_got, response) => {
        response.socket?.resetAndDestroy()
      })
      const there = yield* callOf(call(post(loses.url, { contract })))
      assert.deepStrictEqual(said(there), ["Failed", "HttpMaybeDone", "AnswerLost", "committed"])
      assert.deepStrictEqual(
        loses.got.map(({ headers }) => headers["idempotency-key"]),
        asked.map(idempotencyKey)
      )
      const refuses = yield* answers(400)
      assert.deepStrictEqual(said(yield* callOf(call(post(refuses.url, { contract })))), [
        "Failed",
        "HttpNotDone",
        "Refused"
      ])
    })
  )

  it.live("by a timeout leaves the call Unknown only if the request may have been carried out", () =>
    Effect.gen(function* () {
      const silent = yield* serve(() => {})
      const there = yield* callOf(call(post(silent.url), { timeout: "50 millis" }))
      assert.strictEqual(there.outcome._tag, "Unknown")
      assert.strictEqual(errorOf(there).reason._tag, "TimedOut")
      const agent = new Agent({ lookup: () => {} })
      const never = yield* callOf(call(post("http://nowhere.invalid/", { agent }), { timeout: "50 millis" }))
      assert.strictEqual(never.outcome._tag, "Failed")
      assert.deepStrictEqual(never.effects, [])
    })
  )

  it.live("by the owner closes the connection", () =>
    Effect.gen(function* () {
      const silent = yield* serve(() => {})
      const fiber = yield* Effect.forkChild(Fanout.run(call(post(silent.url))))
      yield* eventually(() => silent.got.length > 0)
      yield* Fiber.interrupt(fiber)
      yield* eventually(() => silent.open() === 0)
    })
  )
})

describe("many requests", () => {
  it.live("leave no connection open, however they ended", () =>
    Effect.gen(function* () {
      const server = yield* serve((_got, response, count) => {
        if (count % 4 === 0) response.socket?.destroy()
        else if (count % 4 === 1) response.writeHead(500).end()
        else if (count % 4 === 2) response.end(`"ok"`)
      })
      const tool = post(server.url, { timeout: "3 seconds" })
      const plan = Plan.all(
        Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`c${i}`, Plan.settled(call(tool))]))
      )
      const { calls } = yield* reportOf(plan, { concurrency: 25 })
      const count = (tag: string) => calls.filter(({ outcome }) => outcome._tag === tag).length
      assert.deepStrictEqual([count("Succeeded"), count("Failed"), count("Unknown")], [25, 50, 25])
      yield* eventually(() => server.open() === 0)
    })
  )

  it.live("leave no listener on a kept connection", () =>
    Effect.gen(function* () {
      const agent = new Agent({ keepAlive: true, maxSockets: 1 })
      const server = yield* raw((socket) => {
        socket.on("data", () => socket.write(`HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n1`))
      })
      yield* Effect.replicateEffect(callOf(call(post(server.url, { agent }))), 3)
      const [socket] = Object.values({ ...agent.sockets, ...agent.freeSockets }).flat()
      assert.strictEqual(socket?.listenerCount("connect"), 0)
      agent.destroy()
    })
  )

  it.live("over an agent that keeps connections recognize a kept connection as established", () =>
    Effect.gen(function* () {
      const agent = new Agent({ keepAlive: true, maxSockets: 1 })
      let connections = 0
      const server = yield* raw((socket) => {
        connections++
        let requests = 0
        socket.on("data", () => {
          if (++requests === 1) socket.write(`HTTP/1.1 200 OK\r\ncontent-length: 1\r\n\r\n1`)
          else socket.resetAndDestroy()
        })
      })
      const tool = post(server.url, { agent, contract: keyed })
      assert.strictEqual(valueOf(yield* callOf(call(tool))), 1)
      assert.deepStrictEqual(said(yield* callOf(call(tool))), ["Failed", "HttpMaybeDone", "AnswerLost", "unknown"])
      assert.strictEqual(connections, 1)
      agent.destroy()
    })
  )
})

it("the types of an HTTP tool follow from its schemas", () => {
  const tool = Http.tool("typed", {
    parameters: Schema.Struct({ id: Schema.Number }),
    success: Schema.Struct({ name: Schema.String }),
    contract: Contract.readOnly,
    request: ({ id }) => ({ url: `http://127.0.0.1/${id.toFixed()}` })
  })
  const plan: Plan.Plan<{ readonly name: string }, HttpError.HttpError> = Plan.call(tool, { id: 1 })
  assert.isDefined(plan)
})
