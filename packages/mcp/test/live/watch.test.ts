/**
 * Requests over HTTP: only a request that never reached its tool may be sent again.
 */
import { assert, describe, it } from "@effect/vitest"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { Lost, NotSent, Refused, TooLarge } from "../../src/internal/transport/connection.ts"
import { verdictOf, Watch } from "../../src/internal/transport/watchRequests.ts"

const request = { jsonrpc: "2.0", id: 7, method: "tools/call" }

/** The requests that the last response has ended with an error. */
const unread: Array<[id: number, error: unknown]> = []

/** Sends a request to a server with this answer. Returns the error, or the body that the SDK reads. */
const post = async (status: number, body: string, type = "application/json", method = "POST"): Promise<unknown> => {
  const server = createServer((_, response) => response.writeHead(status, { "content-type": type }).end(body))
  await once(server.listen(0, "127.0.0.1"), "listening")
  unread.length = 0
  const onUnread = (id: number, error: Error) => unread.push([id, error.constructor])
  const watch = new Watch(1_000, (url, init) => fetch(url, init), {
    onUnread,
    onSessionOver: () => {},
    onBusy: () => {}
  })
  const headers = { "mcp-session-id": "abc" }
  try {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
    const body = method === "POST" ? JSON.stringify(request) : null
    return await (await watch.fetch(url, { method, body, headers })).text()
  } catch (error) {
    return error
  } finally {
    server.close()
  }
}

const error = (id: number | null, message = "no session") =>
  JSON.stringify({ jsonrpc: "2.0", id, error: { code: -32000, message } })

describe("a request over HTTP", () => {
  it("is sent again when the server does not know the session", async () => {
    assert.instanceOf(await post(404, error(null)), NotSent)
    assert.instanceOf(await post(400, error(null)), NotSent)
  })

  it("is not sent again when an error 400 answers it, though that speaks of a session", async () => {
    assert.instanceOf(await post(400, error(7)), Refused)
  })

  it("is sent again after an error 404 that answers it only if that speaks of a session", async () => {
    for (const message of [
      "Session not found",
      "Session abc not found",
      "Invalid or expired session ID",
      "Not Found: Session has been terminated"
    ])
      assert.instanceOf(await post(404, error(7, message)), NotSent)
    for (const message of [
      "Not Found",
      "checkout session cs_1 not found",
      "Receipt failed: No such session: cs_1",
      "Session cs_1 not found"
    ])
      assert.instanceOf(await post(404, error(7, message)), Refused)
  })

  it("is lost at once if its response is an error without an id", async () => {
    await post(200, error(null))
    assert.deepStrictEqual(unread, [[7, Lost]])
  })

  it("is sent again when the connection was refused, and not when the network failed afterwards", () => {
    const failure = (code: string, syscall: string) =>
      verdictOf(new TypeError("fetch failed", { cause: Object.assign(new Error(code), { code, syscall }) }))
    assert.instanceOf(failure("EHOSTUNREACH", "connect"), NotSent)
    assert.instanceOf(failure("EHOSTUNREACH", "read"), Lost)
    assert.instanceOf(failure("ERR_SSL_BAD_RECORD_TYPE", "read"), Lost)
  })
})

describe("a message over HTTP", () => {
  const nulls = '{"jsonrpc":"2.0","id":7,"error":null,"result":{"_meta":null,"structuredContent":{"a":null}}}'
  const clean = '{"jsonrpc":"2.0","id":7,"result":{"structuredContent":{"a":null}}}'

  it("that is too large fails only its own request, on a stream that all requests share", async () => {
    const large = `data: {"jsonrpc":"2.0","id":3,"result":{"text":"${"x".repeat(2_000)}"}}\n\n`
    assert.include(await post(200, `${large}data:${clean}\n\n`, "text/event-stream", "GET"), clean)
    assert.deepStrictEqual(unread, [[3, TooLarge]])
  })

  it("has no null in optional fields, and keeps those of the tool's data", async () => {
    assert.strictEqual(await post(200, nulls), clean)
    const events = (data: string) => `id: 1\r\ndata: ${data}\r\n\r\n: null\n\n`
    const seen = await post(200, events(nulls), "text/event-stream")
    assert.strictEqual(String(seen).replace(/\r/g, ""), events(clean).replace(/\r|(?<=data:) /g, ""))
  })
})
