/** The help desk of src/service, as a real process. Its database and the provider's record of requests are the judges. */
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { assert, it } from "@effect/vitest"
import { Inbox } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Context, Effect, Layer } from "effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"

const refund = { index: 0, id: "c1", type: "function", function: { name: "refund", arguments: '{"order":"17"}' } }
const deltas = {
  call: { tool_calls: [refund] },
  settle: { content: '{"refundedEuros":40}' },
  write: { content: "Sorry!" }
}

const stepOf = (body: string): keyof typeof deltas => {
  if (body.includes("short reply")) return "write"
  return body.includes('"role":"tool"') ? "settle" : "call"
}

/** `answers` gets the model and the step of each request. */
const provider = Effect.fnUntraced(function* (answers: (request: string) => boolean) {
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const [step, { model }] = [stepOf(body), JSON.parse(body) as { model: string }]
      if (!answers(`${model} ${step}`)) return response.writeHead(401).end("{}")
      const choices = [{ index: 0, delta: deltas[step], finish_reason: step === "call" ? "tool_calls" : "stop" }]
      const chunk = JSON.stringify({ id: "a", object: "chat.completion.chunk", created: 1, model, choices })
      return response.writeHead(200, { "content-type": "text/event-stream" }).end(`data: ${chunk}\n\ndata: [DONE]\n\n`)
    })
  })
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})

const start = Effect.fnUntraced(function* (DATABASE: string, OPENAI_BASE_URL: string) {
  const env = {
    ...process.env,
    DATABASE,
    OPENAI_BASE_URL,
    PORT: "0",
    OPENAI_API_KEY: "none",
    OPENAI_MODEL: "main",
    SPARE_MODEL: "spare"
  }
  const child = spawn(
    process.execPath,
    ["--conditions=@toolscope/source", join(import.meta.dirname, "../../src/service/main.ts")],
    { env }
  )
  const exited = once(child, "exit")
  const kill = () => child.kill("SIGKILL")
  yield* Effect.addFinalizer(() => Effect.promise(() => (kill(), exited)))
  const url = yield* Effect.callback<string>((resume) => {
    let printed = ""
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (chunk) => {
        const found = /Listening on (http:[/\d.:]+)/.exec((printed += String(chunk)))
        if (found !== null) resume(Effect.succeed(found[1]!))
      })
    void exited.then(() => resume(Effect.die(printed)))
  })
  const send = (method: string, path: string, token: string, body: object) =>
    Effect.promise(() =>
      fetch(url + path, {
        method,
        headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
        body: JSON.stringify(body)
      }).then(
        async (response) => (response.ok ? await response.text() : response.status),
        () => "lost"
      )
    )
  const put = (token: string, text = "Order 17 arrived broken") => send("PUT", "/tickets/t1", token, { text })
  return { kill, put, send }
})

it.live("a ticket survives an outage of both models and a kill, and refunds its own user once", () =>
  Effect.gen(function* () {
    const folder = mkdtempSync(join(tmpdir(), "desk-"))
    yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
    const filename = join(folder, "desk.db")
    const asked: Array<string> = []
    let answers: (request: string) => boolean = () => true
    const url = yield* provider((request) => (asked.push(request), answers(request)))
    const first = yield* start(filename, url)
    const sql = Context.get(yield* Layer.build(SqliteClient.layer({ filename })), SqliteClient.SqliteClient)
    yield* sql`INSERT INTO customers VALUES ('ada', 'a', 0), ('bob', 'b', 0)`
    yield* sql`INSERT INTO orders VALUES (17, 'ada', 40, 0)`
    const credits = Effect.map(sql`SELECT credit FROM customers ORDER BY id`.values, String)

    assert.strictEqual(yield* first.put("nobody"), 401)
    yield* first.put("b")
    assert.deepStrictEqual([yield* credits, asked.splice(0).length], ["0,0", 3])

    answers = (request) => request.endsWith("call")
    assert.strictEqual(yield* first.put("a"), 503)
    assert.deepStrictEqual(asked.splice(0), ["main call", "main settle", "spare settle"])
    // from here on, a repeated call would show in the credit
    yield* sql`UPDATE orders SET refunded = 0`
    yield* sql`DELETE FROM refunds`

    answers = (request) => (request.endsWith("write") ? first.kill() : request.startsWith("spare"))
    assert.strictEqual(yield* first.put("a"), "lost")
    assert.deepStrictEqual(asked.splice(0), ["main settle", "spare settle", "main write"])

    answers = () => true
    const second = yield* start(filename, url)
    for (let i = 0; i < 2; i++) assert.strictEqual(yield* second.put("a"), '{"reply":"Sorry!"}')
    assert.strictEqual(yield* second.put("a", "Another matter"), 409)
    assert.deepStrictEqual([yield* credits, asked], ["40,0", ["main write"]])
  })
)

it.live("a reviewer approves after a restart, the customer gets the refund, and the reply is streamed", () =>
  Effect.gen(function* () {
    const folder = mkdtempSync(join(tmpdir(), "desk-"))
    yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
    const filename = join(folder, "desk.db")
    let isUp = false
    const url = yield* provider(() => isUp)
    const first = yield* start(filename, url)
    const sql = Context.get(yield* Layer.build(SqliteClient.layer({ filename })), SqliteClient.SqliteClient)
    yield* sql`INSERT INTO customers VALUES ('ada', 'a', 0), ('bob', 'b', 0), ('reviewer', 'r', 0)`
    yield* sql`INSERT INTO reviewers VALUES ('reviewer')`
    yield* sql`INSERT INTO orders VALUES (17, 'ada', 400, 0)`
    const credits = Effect.map(sql`SELECT credit FROM customers ORDER BY id`.values, String)
    const stream = ({ send }: typeof first, token: string) =>
      send("PUT", "/tickets/t1/stream", token, { text: "Broken" })

    assert.include(String(yield* stream(first, "a")), "ServiceUnavailable")
    isUp = true
    assert.strictEqual(yield* stream(first, "a"), '{"inReview":true}\n')
    first.kill()

    const second = yield* start(filename, url)
    const { items } = yield* Inbox.list(yield* SqliteLog.make(filename))
    const review = (token: string) =>
      second.send("POST", "/reviews/ada/t1", token, { question: items[0]!.question!.id, approved: true })
    assert.deepStrictEqual([yield* review("a"), yield* review("b"), yield* credits], [403, 403, "0,0,0"])
    assert.strictEqual(yield* review("r"), '{"reply":"Sorry!"}')
    // one reply comes from the log, and the other from the model
    for (const token of ["a", "b"])
      assert.strictEqual(yield* stream(second, token), '{"delta":"Sorry!"}\n{"reply":"Sorry!"}\n')
    assert.strictEqual(yield* credits, "400,0,0")
  })
)
