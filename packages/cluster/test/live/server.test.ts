/**
 * The HTTP interface, over real connections.
 */
import { Contract, Question, Tool } from "@toolscope/core"
import { assert, layer } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { HttpServer } from "effect/http/HttpServer"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Client, Runner, Server } from "../../src/index.ts"

const readOnly = { contract: Contract.readOnly }
const tools = [
  Tool.make("add", {
    ...readOnly,
    parameters: Schema.Struct({ a: Schema.Number, b: Schema.Number }),
    success: Schema.Number,
    handler: ({ a, b }) => Effect.succeed(a + b)
  }),
  Tool.make("room", {
    ...readOnly,
    success: Schema.Number,
    handler: () => Question.ask({ prompt: "Which room?", schema: Schema.Number })
  }),
  Tool.make("never", { ...readOnly, handler: () => Effect.never })
]
const secrets = { alice: "alice-0123456789", bob: "bob-0123456789abc" }
const { faults, tokens } = Server.readTokens(
  Object.entries(secrets)
    .map((pair) => pair.join("="))
    .join("\n")
)
assert.deepStrictEqual(faults, [])

const url = Effect.map(HttpServer, ({ address }) => `http://127.0.0.1:${(address as { readonly port: number }).port}`)
const as = <A, E, R>(name: keyof typeof secrets, use: Effect.Effect<A, E, R | Client.Client>) =>
  Effect.flatMap(url, (at) => Effect.provide(use, Client.layer(at, secrets[name])))

const sum = { toolscope: 1, plan: { all: [{ id: "sum", call: "add", params: { a: 1, b: 2 } }] } }
const run = (id: string, document: Schema.Json) =>
  Effect.map(Stream.runCollect(Client.run(id, { document })), (lines) => {
    const end = lines.at(-1)?.end
    assert(end !== undefined && "report" in end, JSON.stringify(end))
    const events = lines.flatMap(({ event }) => (event === undefined ? [] : [event.type]))
    return { events, report: end.report }
  })

const live = Layer.provide(Server.layer({ tools, tokens, port: 0, maxBytes: 10_000 }), Runner.sqlite(":memory:"))

layer(live, { excludeTestServices: true })("a server", (it) => {
  it.effect("runs a plan, shows what happens, and ends with the report", () =>
    Effect.gen(function* () {
      const first = yield* as("alice", run("sum", sum))
      assert.deepStrictEqual(first.report.value, { sum: 3 })
      assert.includeMembers(first.events, ["fanout.opened", "attempt.started", "call.settled", "fanout.closed"])
      const again = yield* as("alice", run("sum", sum))
      assert.deepStrictEqual(again, { events: [], report: first.report })
    })
  )

  it.effect("accepts a session id of the greatest length", () =>
    Effect.map(as("alice", run("x".repeat(150), sum)), ({ report }) => {
      assert.strictEqual(report.status, "succeeded")
    })
  )

  it.effect("suspends a session that waits for a person, and continues it with the answer", () =>
    as(
      "alice",
      Effect.gen(function* () {
        const plan = { toolscope: 1, plan: { call: "room" } }
        const { report } = yield* run("room", plan)
        assert.strictEqual(report.status, "suspended")
        const { sessions } = yield* Client.Client
        const params = { id: "room" }
        const { questions } = yield* sessions.show({ params })
        const reply = sessions.reply({ params, payload: { answers: { [questions[0]!.id]: 204 }, deny: [] } })
        yield* Effect.andThen(reply, reply)
        assert.strictEqual((yield* Effect.flip(run("room", sum)))._tag, "Refused")
        assert.strictEqual((yield* run("room", plan)).report.value, 204)

        const twice = sessions.reply({ params, payload: { answers: { [questions[0]!.id]: 205 }, deny: [] } })
        assert.strictEqual((yield* Effect.flip(twice))._tag, "Refused")
      })
    )
  )

  it.effect("stops a session that waits, refuses its answer, and refuses a stop that stops nothing", () =>
    as(
      "alice",
      Effect.gen(function* () {
        const { sessions } = yield* Client.Client
        const [params, plan] = [{ id: "waits" }, { toolscope: 1, plan: { call: "room" } }]
        assert.strictEqual((yield* Effect.flip(sessions.stop({ params })))._tag, "NoSession")
        const [question] = (yield* run("waits", plan)).report.questions
        yield* sessions.stop({ params })
        const late = yield* Effect.flip(
          sessions.reply({ params, payload: { answers: { [question!.id]: 204 }, deny: [] } })
        )
        assert.include(late.message, "was withdrawn")
        assert.strictEqual((yield* run("waits", plan)).report.status, "interrupted")
        assert.include((yield* Effect.flip(sessions.stop({ params }))).message, "nothing was stopped")
      })
    )
  )

  it.effect("continues a plan after its answer, without another request", () =>
    as(
      "alice",
      Effect.gen(function* () {
        const { sessions } = yield* Client.Client
        const params = { id: "wakes" }
        const [question] = (yield* run("wakes", { toolscope: 1, plan: { call: "room" } })).report.questions
        yield* sessions.reply({ params, payload: { answers: { [question!.id]: 204 }, deny: [] } })
        const { runs } = yield* Effect.repeat(Effect.delay(sessions.show({ params }), 100), {
          until: ({ runs }) => runs[0]?.state === "ended"
        })
        assert.strictEqual(runs[0]?.report.value, 204)
      })
    )
  )

  it.effect("stops a session, and reports that", () =>
    as(
      "alice",
      Effect.gen(function* () {
        const stop = Effect.flatMap(Client.Client, ({ sessions }) => sessions.stop({ params: { id: "never" } }))
        const plan = { toolscope: 1, plan: { call: "never" } }
        const [{ report }] = yield* Effect.all([run("never", plan), Effect.delay(stop, "1500 millis")], {
          concurrency: 2
        })
        assert.strictEqual(report.status, "interrupted")
        assert.strictEqual(report.calls[0]?.outcome, "Cancelled")
      })
    )
  )

  it.effect("stores either all replies of a request, or none", () =>
    as(
      "alice",
      Effect.gen(function* () {
        const plan = { toolscope: 1, plan: { call: "room" } }
        const { id } = (yield* run("replies", plan)).report.questions[0]!
        const { sessions } = yield* Client.Client
        const reply = (answers: Record<string, Schema.Json>, deny: Array<string> = []) =>
          sessions.reply({ params: { id: "replies" }, payload: { answers, deny } })
        const deep = JSON.parse(`${"[".repeat(501)}${"]".repeat(501)}`) as Schema.Json
        for (const refused of [reply({ [id]: 1, other: 2 }), reply({ [id]: 1 }, [id]), reply({ [id]: deep })])
          assert.strictEqual((yield* Effect.flip(refused))._tag, "Refused")
        yield* reply({ [id]: 204 })
        assert.strictEqual((yield* run("replies", plan)).report.value, 204)
      })
    )
  )

  it.effect("hides the sessions of a token from the others", () =>
    Effect.gen(function* () {
      yield* as("alice", run("secret", sum))
      const look = Effect.flatMap(Client.Client, ({ sessions }) =>
        Effect.all([
          Effect.map(sessions.list(), (all) => all.map(({ id }) => id)),
          Effect.result(sessions.show({ params: { id: "secret" } })),
          Effect.result(sessions.show({ params: { id: "alice.secret" } }))
        ])
      )
      const [own, shown] = yield* as("alice", look)
      assert.include(own, "secret")
      assert.strictEqual(shown._tag, "Success")
      const [others, hidden, prefixed] = yield* as("bob", look)
      assert.deepStrictEqual(others, [])
      assert.deepStrictEqual([hidden._tag, prefixed._tag], ["Failure", "Failure"])
      // bob's session of the same name is another one
      const other = { toolscope: 1, plan: { call: "add", params: { a: 2, b: 2 } } }
      assert.strictEqual((yield* as("bob", run("secret", other))).report.value, 4)
    })
  )

  const authorization = `Bearer ${secrets.bob}`
  const json = { authorization, "content-type": "application/json" }
  const post = (body: string, headers: Record<string, string> = json) => ({ method: "POST", body, headers })
  const refusals: ReadonlyArray<readonly [what: string, path: string, RequestInit, status: number, message: string]> = [
    ["a request without a token", "/v1/sessions", {}, 401, "send the header"],
    ["a wrong token", "/v1/sessions", { headers: { authorization: "Bearer bob" } }, 401, "send the header"],
    ["a body that is not JSON", "/v1/sessions/x/run", post("{"), 400, "valid JSON"],
    ["a body without a plan", "/v1/sessions/x/run", post("{}"), 400, 'Missing key\\n  at [\\"document\\"]'],
    ["a body of another type", "/v1/sessions/x/run", post("{}", { authorization }), 415, "content-type"],
    ["a body that is too large", "/v1/sessions/x/run", post(`"${"x".repeat(10_000)}"`), 413, "at most 10000 bytes"],
    ["a name that no session can have", "/v1/sessions/x%20y", { headers: { authorization } }, 400, '[\\"id\\"]'],
    ["a name that is too long", `/v1/sessions/${"x".repeat(151)}`, { headers: { authorization } }, 400, "150"],
    [
      "a plan that is nested too deeply",
      "/v1/sessions/x/run",
      post(`{"document":{"toolscope":1,"plan":${'{"settled":'.repeat(500)}{"call":"room"}${"}".repeat(500)}}}`),
      422,
      "at most 500 levels"
    ],
    [
      "a plan with a fault",
      "/v1/sessions/x/run",
      post(JSON.stringify({ document: { toolscope: 1, plan: { call: "pay" } } })),
      422,
      "unknown tool"
    ]
  ]
  for (const [what, path, init, status, message] of refusals)
    it.effect(`refuses ${what}`, () =>
      Effect.gen(function* () {
        const at = yield* url
        const response = yield* Effect.promise(() => fetch(at + path, init))
        const text = yield* Effect.promise(() => response.text())
        assert.strictEqual(response.status, status, text)
        assert.include(text, message)
      })
    )

  it.effect("tells others without a token whether it is healthy, and what it does", () =>
    Effect.gen(function* () {
      const at = yield* url
      const get = (path: string) => Effect.promise(async () => (await fetch(at + path)).text())
      assert.deepStrictEqual(yield* Effect.all([get("/health/live"), get("/health/ready")]), ["live", "ready"])
      assert.match(yield* get("/metrics"), /^toolscope_runs\{status="succeeded"\} \d+$/m)
    })
  )
})
