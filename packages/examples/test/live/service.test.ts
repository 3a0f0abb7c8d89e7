/** The help desk of src/service, as a real process. Its database and the services' record of requests are the judges. */
import * as PgClient from "@effect/sql-pg/PgClient"
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { assert, it } from "@effect/vitest"
import { Inbox, Session } from "@toolscope/core"
import { PostgresLog, SqliteLog } from "@toolscope/durable"
import { Context, Effect, Fiber, Layer, Redacted, Schedule } from "effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { startPostgres } from "../../../durable/test/postgres.ts"

const listOrders = { index: 0, id: "c1", type: "function", function: { name: "orders", arguments: "{}" } }
const deltas = {
  call: { tool_calls: [listOrders] },
  decide: { content: '{"damagedOrder":17}' },
  write: { content: "Sorry!" }
}

const stepOf = (body: string): keyof typeof deltas => {
  if (body.includes("short reply")) return "write"
  return body.includes('"role":"tool"') ? "decide" : "call"
}

/** Plays the provider and the mail service. `statusOf` gets the model and the step of each request, or the mail's addressee. */
const serveServices = Effect.fnUntraced(function* (statusOf: (request: string) => number) {
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const [step, { model, to }] = [stepOf(body), JSON.parse(body) as { model: string; to?: string }]
      const status = statusOf(to === undefined ? `${model} ${step}` : `mail ${to}`)
      if (status !== 200 || to !== undefined) return response.writeHead(status).end("{}")
      const choices = [{ index: 0, delta: deltas[step], finish_reason: step === "call" ? "tool_calls" : "stop" }]
      const chunk = JSON.stringify({ id: "a", object: "chat.completion.chunk", created: 1, model, choices })
      return response.writeHead(200, { "content-type": "text/event-stream" }).end(`data: ${chunk}\n\ndata: [DONE]\n\n`)
    })
  })
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})

const waitUntil = <A>(read: Effect.Effect<A>, isDone: (value: A) => boolean): Effect.Effect<A> =>
  Effect.repeat(read, { until: isDone, schedule: Schedule.spaced(50) }).pipe(Effect.timeout("40 seconds"), Effect.orDie)

const start = Effect.fnUntraced(function* (DATABASE: string, servicesUrl: string, more: object = {}) {
  const env = {
    ...process.env,
    SURVEYS_AT: "0 0 29 2 *",
    ...more,
    DATABASE,
    OPENAI_BASE_URL: servicesUrl,
    MAIL_URL: servicesUrl,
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
  const killAndWait = Effect.promise(() => (kill(), exited))
  yield* Effect.addFinalizer(() => killAndWait)
  let printed = ""
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (printed += String(chunk)))
  const findPrinted = (pattern: RegExp): Effect.Effect<string> =>
    waitUntil(
      Effect.sync(() => (assert.isNull(child.exitCode, printed), pattern.exec(printed)?.[1] ?? "")),
      (found) => found !== ""
    )
  const url = yield* findPrinted(/Listening on (http:[/\d.:]+)/)
  const send = (method: string, path: string, token: string, body?: object, headers?: object) =>
    Effect.promise(() =>
      fetch(url + path, {
        method,
        headers: { authorization: `Bearer ${token}`, "content-type": "application/json", ...headers },
        ...(body !== undefined && { body: JSON.stringify(body) })
      }).then(
        async (response) => (response.ok ? await response.text() : response.status),
        () => "lost"
      )
    )
  const put = (token: string, text = "Order 17 arrived broken") => send("PUT", "/tickets/t1", token, { text })
  const list = (token: string) => send("GET", "/tickets", token)
  const awaitList = (token: string, ...tickets: ReadonlyArray<object>) =>
    waitUntil(list(token), (body) => body === JSON.stringify({ tickets }))
  const awaitState = (token: string, state: string) => awaitList(token, { id: "t1", state })
  const awaitReply = (token: string) => awaitList(token, answered)
  return {
    awaitList,
    awaitReply,
    awaitState,
    findPrinted,
    kill,
    killAndWait,
    list,
    put,
    send,
    waitForExit: Effect.promise(() => exited)
  }
})

const answered = { id: "t1", state: "answered", reply: "Sorry!" }

/** Starts a desk at which Ada has the order 17. */
const openDesk = Effect.fnUntraced(function* (euros: number) {
  const folder = mkdtempSync(join(tmpdir(), "desk-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
  const filename = join(folder, "desk.db")
  const services = { asked: new Array<string>(), statusOf: (_request: string): number => 200 }
  const url = yield* serveServices((request) => (services.asked.push(request), services.statusOf(request)))
  const first = yield* start(filename, url)
  const sql = Context.get(yield* Layer.build(SqliteClient.layer({ filename })), SqliteClient.SqliteClient)
  yield* sql`INSERT INTO customers VALUES ('ada', 'a', 0), ('bob', 'b', 0), ('reviewer', 'r', 0)`
  yield* sql`INSERT INTO reviewers VALUES ('reviewer')`
  yield* sql`INSERT INTO orders VALUES (17, 'ada', ${euros}, 0)`
  const credits = Effect.map(sql`SELECT credit FROM customers ORDER BY id`.values, String)
  return {
    credits,
    first,
    log: yield* SqliteLog.make(filename),
    restart: start(filename, url),
    services,
    sql,
    startWith: (more: object) => start(filename, url, more)
  }
})

it.live(
  "a ticket finishes without its client after a kill and a busy mail service, and refunds its own user once",
  () =>
    Effect.gen(function* () {
      const { credits, first, restart, services, sql } = yield* openDesk(40)
      assert.strictEqual(yield* first.put("nobody"), 401)
      yield* Effect.andThen(first.put("b"), first.awaitReply("b"))
      assert.deepStrictEqual([yield* credits, services.asked.splice(0).at(-1)], ["0,0,0", "mail bob"])
      assert.deepStrictEqual(
        [yield* first.list("a"), yield* first.send("GET", "/tickets/t1/events", "a")],
        ['{"tickets":[]}', 404]
      )

      services.statusOf = (request) => {
        if (request.endsWith("write")) first.kill()
        return request === "main decide" ? 401 : 200
      }
      yield* Effect.andThen(first.put("a"), first.waitForExit)
      assert.deepStrictEqual(services.asked.splice(0), ["main call", "main decide", "spare decide", "main write"])
      // from here on, a repeated refund would show in the credit
      yield* sql`UPDATE orders SET refunded = 0`
      yield* sql`DELETE FROM refunds`

      services.statusOf = () => (services.asked.length === 2 ? 429 : 200)
      const second = yield* restart
      yield* second.awaitReply("a")
      assert.strictEqual(yield* second.put("a"), "")
      assert.strictEqual(yield* second.put("a", "Another matter"), 409)
      assert.deepStrictEqual([yield* credits, services.asked], ["40,0,0", ["main write", "mail ada", "mail ada"]])
    })
)

it.live("a customer cancels a ticket in review and one behind it, and only then do their rows say so", () =>
  Effect.gen(function* () {
    const { credits, first, sql } = yield* openDesk(400)
    const states = Effect.map(sql`SELECT state FROM tickets ORDER BY id`.values, String)
    yield* Effect.andThen(first.put("a"), first.awaitState("a", "inReview"))
    yield* first.send("PUT", "/tickets/t2", "a", { text: "Any news?" })
    const cancel = (ticket: string, token = "a") => first.send("DELETE", `/tickets/${ticket}`, token)
    assert.deepStrictEqual([yield* cancel("t1", "b"), yield* states], [409, "accepted,accepted"])
    assert.deepStrictEqual([yield* cancel("t2"), yield* cancel("t1")], ["", ""])
    yield* first.awaitList("a", { id: "t2", state: "stopped" }, { id: "t1", state: "stopped" })
    assert.deepStrictEqual([yield* states, yield* credits, yield* cancel("t1")], ["cancelled,cancelled", "0,0,0", 409])
  })
)

it.live("a reviewer approves after a restart, and an operator settles a mail whose response was lost", () =>
  Effect.gen(function* () {
    const { credits, first, log, restart, services } = yield* openDesk(400)
    yield* Effect.andThen(first.put("a"), first.awaitState("a", "inReview"))
    yield* first.killAndWait

    const second = yield* restart
    const { items } = yield* Inbox.list(log)
    const review = (token: string) =>
      second.send("POST", "/reviews/ada/t1", token, { question: items[0]!.question!.id, approved: true })
    assert.deepStrictEqual([yield* review("a"), yield* review("b"), yield* credits], [403, 403, "0,0,0"])
    services.statusOf = (request) => (request.startsWith("mail") ? 504 : 200)
    assert.strictEqual(yield* review("r"), "")

    const entry = yield* second.findPrinted(/job ada:t1 needs a person: toolscope inbox show (\w+)/)
    yield* second.awaitState("a", "withOperator")
    assert.strictEqual(yield* review("r"), 409)
    assert.include((yield* Inbox.get(log, entry)).error, "mail: MailError (status 504) (cause: StatusCodeError")
    yield* Inbox.close(log, entry, "happened")
    yield* second.awaitReply("a")
    const mails = services.asked.filter((request) => request.startsWith("mail"))
    assert.deepStrictEqual([yield* credits, mails], ["400,0,0", ["mail ada"]])
  })
)

it.live("a denied refund pays nothing, and the customer still gets a mail", () =>
  Effect.gen(function* () {
    const { credits, first, log, services } = yield* openDesk(400)
    yield* Effect.andThen(first.put("a"), first.awaitState("a", "inReview"))
    const { items } = yield* Inbox.list(log)
    yield* first.send("POST", "/reviews/ada/t1", "r", { question: items[0]!.question!.id, approved: false })
    yield* first.awaitReply("a")
    assert.deepStrictEqual([yield* credits, services.asked.at(-1)], ["0,0,0", "mail ada"])
  })
)

for (const [euros, credit] of [
  [150, 150],
  [401, 0]
])
  it.live(`a refund of 400 euros that a reviewer has changed to ${euros} pays ${credit}`, () =>
    Effect.gen(function* () {
      const { credits, first, log } = yield* openDesk(400)
      yield* Effect.andThen(first.put("a"), first.awaitState("a", "inReview"))
      const { items } = yield* Inbox.list(log)
      const decision = { question: items[0]!.question!.id, approved: true, params: { order: 17, euros } }
      assert.strictEqual(yield* first.send("POST", "/reviews/ada/t1", "r", decision), "")
      yield* first.awaitReply("a")
      assert.strictEqual(yield* credits, `${credit},0,0`)
    })
  )

it.live("the nightly job survives a survey that an operator stops, and so do the other surveys", () =>
  Effect.gen(function* () {
    const { first, log, services, sql, startWith } = yield* openDesk(40)
    yield* first.killAndWait
    yield* sql`INSERT INTO customers VALUES ('ratings', 'w', 0)`
    for (const id of ["ada:t1", "ada:t2", "ada:t3"])
      yield* sql`INSERT INTO tickets VALUES (${id}, 'ada', 'Hello', ${Date.now() - 60_000}, 'accepted')`
    const nightly = yield* startWith({ SURVEYS_AT: "*/5 * * * * *" })
    yield* waitUntil(Effect.void, () => services.asked.length === 3)
    assert.isTrue(yield* Session.stop(log, "ada:t2/survey"))
    yield* waitUntil(Effect.orDie(Session.status(log, "ada:t2/survey")), (status) => status === "interrupted")
    yield* nightly.send("POST", "/ratings/ada/t1", "w", { event: "1", stars: 5 })
    yield* nightly.send("POST", "/ratings/ada/t3", "w", { event: "3", stars: 3 })
    assert.strictEqual(yield* nightly.findPrinted(/ratings of the day: (\S+)/), "[5,null,3]")
  })
)

it.live("two desks on PostgreSQL run a customer's tickets in turn, stream their progress, and survey each once", () =>
  Effect.gen(function* () {
    const database = (yield* Effect.acquireDisposable(Effect.promise(startPostgres))).newDatabase()
    const asked: Array<string> = []
    const url = yield* serveServices((request) => (asked.push(request), 200))
    const first = yield* start(database, url)
    const second = yield* start(database, url)
    const sql = Context.get(yield* Layer.build(PgClient.layer({ url: Redacted.make(database) })), PgClient.PgClient)
    yield* sql`INSERT INTO customers VALUES ('ada', 'a', 0), ('reviewer', 'r', 0), ('ratings', 'w', 0)`
    yield* sql`INSERT INTO reviewers VALUES ('reviewer')`
    yield* sql`INSERT INTO orders VALUES (17, 'ada', 400, 0)`

    for (const text of ["a NUL: \0", "half an emoji: \ud83d"]) assert.strictEqual(yield* first.put("a", text), 400)
    yield* first.put("a")
    const follow = (headers?: object) => second.send("GET", "/tickets/t1/events", "a", undefined, headers)
    const following = yield* Effect.forkChild(follow())
    yield* second.awaitState("a", "inReview")
    assert.strictEqual(yield* second.put("a", "Another matter"), 409)
    yield* second.send("PUT", "/tickets/t2", "a", { text: "Order 17 is still broken" })
    yield* first.awaitList("a", { id: "t2", state: "working" }, { id: "t1", state: "inReview" })
    // the stream may skip a state that lasts only a moment
    yield* Effect.sleep("2 seconds")
    const { items } = yield* Inbox.list(yield* PostgresLog.make(database))
    assert.lengthOf(items, 1)
    yield* second.send("POST", "/reviews/ada/t1", "r", { question: items[0]!.question!.id, approved: true })
    yield* first.awaitList("a", { ...answered, id: "t2" }, answered)
    assert.strictEqual(String(yield* sql`SELECT credit FROM customers WHERE id = 'ada'`.values), "400")

    const events = String(yield* Fiber.join(following))
    assert.match(events, /"inReview"[^]*event: draft\ndata: Sorry![^]*"answered"/, events)
    assert.notInclude(events, "damagedOrder")
    const lastId = [...events.matchAll(/^id: (\d+)/gm)].at(-1)![1]
    assert.notInclude(String(yield* follow({ "last-event-id": lastId })), "draft")
    assert.strictEqual(yield* follow({ "last-event-id": "soon" }), 400)

    yield* Effect.all([first.killAndWait, second.killAndWait])
    asked.length = 0
    const nightly = yield* start(database, url, { SURVEYS_AT: "*/5 * * * * *" })
    yield* waitUntil(Effect.void, () => asked.length === 2)
    const rate = (token: string, ticket: string, stars: number) =>
      nightly.send("POST", `/ratings/ada/${ticket}`, token, { event: ticket, stars })
    const answers = yield* Effect.all([rate("a", "t1", 1), rate("w", "t1", 5), rate("w", "t1", 5), rate("w", "t2", 3)])
    assert.deepStrictEqual(answers, [403, "", "", ""])
    assert.strictEqual(yield* nightly.findPrinted(/ratings of the day: (\S+)/), "[5,3]")
    assert.deepStrictEqual(asked, ["mail ada", "mail ada"])
  })
)
