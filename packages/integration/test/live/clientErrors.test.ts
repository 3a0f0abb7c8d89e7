/**
 * Toolscope reads the errors and responses of real clients, against a local service.
 */
import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { assert, describe, expect, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { toolscope } from "@toolscope/ai-sdk"
import { CallError, Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { tool } from "ai"
import axios from "axios"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpClient from "effect/http/HttpClient"
import * as HttpClientResponse from "effect/http/HttpClientResponse"
import * as Schema from "effect/Schema"
import got from "got"
import { mkdtempSync, readFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import createClient from "openapi-fetch"
import Stripe from "stripe"
import { request } from "undici"
import * as z from "zod"
import { http } from "./clients/servers.ts"

const freePort = async (): Promise<number> => {
  using service = await http("acts", (response) => response.end())
  return service.port
}

const at = (port: number) => `http://127.0.0.1:${port}`

const charge = (port: number) =>
  new Stripe("planted-key", {
    host: "127.0.0.1",
    port,
    protocol: "http",
    maxNetworkRetries: 0,
    telemetry: false
  }).paymentIntents.create({ amount: 500, currency: "eur" })

const following: Record<string, (port: number) => Promise<unknown>> = {
  axios: (port) => axios.post(at(port), {}, { proxy: false }),
  got: (port) => got.post(at(port)),
  fetch: async (port) => Promise.reject(new Error("failed", { cause: await fetch(at(port), { method: "POST" }) })),
  HttpClient: (port) =>
    HttpClient.post(at(port), { urlParams: { a: "b" } }).pipe(
      Effect.flatMap(HttpClientResponse.filterStatusOk),
      Effect.provide(FetchHttpClient.layer),
      Effect.runPromise
    )
}

const caught = (sent: Promise<unknown>) => sent.catch((error: unknown) => error)

const busy = () => http("refuses", (response) => response.writeHead(429, { "retry-after": "17" }).end('{"error":{}}'))

it.each(Object.entries({ ...following, stripe: charge }))("reads Retry-After in an error of %s", async (name, send) => {
  using service = await busy()
  const error = await caught(send(service.port))
  assert.strictEqual(CallError.retryAfterMillis(error), 17_000)
  assert.strictEqual(Contract.isPlainRefusal(error), name !== "stripe")
})

it.each(Object.entries(following))("a status after a redirect of %s is no refusal", async (_, send) => {
  using service = await http("acts", (response) =>
    response.writeHead(response.req.method === "POST" ? 303 : 403, { location: "/receipt" }).end()
  )
  assert.isFalse(Contract.isPlainRefusal(await caught(send(service.port))))
})

describe.each(
  Object.entries({
    fetch: FetchHttpClient.layer,
    undici: NodeHttpClient.layerUndici,
    "node:http": NodeHttpClient.layerNodeHttp
  })
)("Effect's HttpClient on %s", (_, layer) => {
  const post = (port: number) => Effect.provide(Effect.asVoid(HttpClient.post(at(port))), layer)

  it("frees an identity after a refused connection", async () => {
    const closedPort = await freePort()
    using service = await http("acts", (response) => response.end())
    const ports = [closedPort, service.port]
    const Pay = Tool.make("pay", {
      contract: Contract.once(() => "7", { isAnswer: Contract.isPlainRefusal }),
      failure: Schema.Unknown,
      handler: () => post(ports.shift()!)
    })
    const log = Log.memory()
    const pay = (id: string) => Effect.runPromiseExit(Session.run(Fanout.call(Pay), { id, log }))
    assert.deepStrictEqual([(await pay("a"))._tag, (await pay("b"))._tag], ["Failure", "Success"])
  })

  it("sees no refusal in a connection that breaks", async () => {
    using service = await http("acts", (response) => response.destroy())
    assert.isFalse(Contract.isPlainRefusal(await Effect.runPromise(Effect.flip(post(service.port)))))
  })
})

it("a status after a retry of got is no refusal", async () => {
  const statuses = [502, 422]
  using service = await http("acts", (response) => response.writeHead(statuses.shift()!).end())
  const error = await caught(got.put(at(service.port), { retry: { backoffLimit: 1 } }))
  assert.deepStrictEqual([statuses, Contract.isPlainRefusal(error)], [[], false])
})

it("Prisma's violations are refusals, and its timeouts are not", () => {
  const codes = ["P2002", "P2003", "P2025", "P2024", "P2028", "P1017"]
  expect(codes.filter((code) => Contract.isPlainRefusal({ code }))).toEqual(codes.slice(0, 3))
})

describe.each(
  Object.entries({
    undici: (port: number) => request(at(port), { method: "POST" }),
    "openapi-fetch": (port: number) => createClient<any>({ baseUrl: at(port) }).POST("/", {})
  })
)("a response that %s returns", (_, send: (port: number) => Promise<unknown>) => {
  it.each([503, 200])("is in doubt only with a status that shows a loss: %i", async (status) => {
    using service = await http("acts", (response) => response.writeHead(status).end("{}"))
    const Pay = Tool.fromPromise("pay", { contract: Contract.irreversible, execute: () => send(service.port) })
    const log = Log.memory()
    const { items } = await Session.run(Agent.run({ prompt: "Pay", tools: [Pay] }), { id: "s", log }).pipe(
      Effect.andThen(Inbox.list(log)),
      Effect.provide(ScriptedModel.layer([[{ call: "pay" }], "Done."])),
      Effect.runPromise
    )
    assert.lengthOf(items, status === 503 ? 1 : 0)
  })
})

it("a streaming tool of the AI SDK yields no request", async () => {
  using service = await busy()
  async function* execute() {
    yield { error: await caught(axios.get(at(service.port), { headers: { "x-shop": "planted" }, proxy: false })) }
    yield "done"
  }
  await using ts = await toolscope({ ask: tool({ inputSchema: z.object({}), execute }) })
  const values = ts.tools.ask.execute({}, { toolCallId: "c", messages: [], context: {} })
  let page = ""
  for await (const value of values as AsyncIterable<unknown>) page += JSON.stringify(value)
  assert.deepStrictEqual([page.includes("429"), page.includes("planted")], [true, false])
})

it("a result whose toJSON passes a client's error on shows no request", async () => {
  using service = await busy()
  const error = await caught(axios.get(at(service.port), { headers: { "x-shop": "planted" }, proxy: false }))
  class Failure {
    toJSON() {
      return { error }
    }
  }
  await using ts = await toolscope({ ask: tool({ inputSchema: z.object({}), execute: () => new Failure() }) })
  const page = JSON.stringify(await ts.tools.ask.execute({}, { toolCallId: "c", messages: [], context: {} }))
  assert.deepStrictEqual([page.includes("429"), page.includes("planted")], [true, false])
})

describe("a job that Stripe declines", () => {
  const error = {
    type: "card_error",
    code: "authentication_required",
    param: "card",
    message: "Confirm it",
    payment_intent: { id: "pi_7", client_secret: "planted-secret" }
  }
  const declining = () =>
    http("refuses", (response) =>
      response.writeHead(402, { "set-cookie": "planted-cookie" }).end(JSON.stringify({ error }))
    )
  const contract = Contract.irreversible
  const Confirm = Tool.make("confirm", {
    parameters: Schema.Struct({ id: Schema.String }),
    contract,
    approval: "always",
    handler: ({ id }) => Effect.succeed(`confirmed ${id}`)
  })
  const promised = (execute: () => Promise<unknown>) => Tool.fromPromise("charge", { contract, execute })
  const inEffect = (handler: () => Effect.Effect<unknown, unknown>) =>
    Tool.make("charge", { contract, failure: Schema.Unknown, handler })
  const forms: Record<string, (port: number) => any> = {
    thrown: (port) => promised(() => charge(port)),
    "as a cause": (port) =>
      promised(() => charge(port).catch((cause: unknown) => Promise.reject(new Error("no", { cause })))),
    returned: (port) => promised(async () => ({ cause: await caught(charge(port)) })),
    failed: (port) => inEffect(() => Effect.tryPromise({ try: () => charge(port), catch: (error) => error })),
    "in a tagged error": (port) => inEffect(() => Effect.tryPromise(() => charge(port))),
    "in plain data": (port) =>
      inEffect(() => Effect.tryPromise({ try: () => charge(port), catch: (cause) => ({ cause }) }))
  }
  const findIntent = (one: any): string => one.payment_intent?.id ?? findIntent(one.cause)
  const confirming = (Charge: ReturnType<typeof promised>) =>
    Fanout.call(Charge).pipe(
      Effect.catch(Effect.succeed),
      Effect.flatMap((result) => Fanout.call(Confirm, { id: findIntent(result) }))
    )
  const afterYes = <A, E, R>(job: Effect.Effect<A, E, R>, log: Log.Log) =>
    Effect.gen(function* () {
      const [question] = yield* Session.questions(log, "order")
      yield* Session.answer(log, "order", question!.id, true)
      return yield* Session.run(job, { id: "order", log })
    })

  it.each(Object.entries(forms))(
    "confirms the payment that its error names after a restart: %s",
    async (form, make) => {
      using service = await declining()
      const file = join(mkdtempSync(join(tmpdir(), "toolscope-")), "log.db")
      const withLog = <A, E>(use: (log: Log.Log) => Effect.Effect<A, E>) =>
        Effect.runPromise(Effect.scoped(Effect.flatMap(SqliteLog.make(file), use)))
      const job = confirming(make(service.port))
      await withLog((log) => Effect.flip(Session.run(job, { id: "order", log })))
      assert.strictEqual(await withLog((log) => afterYes(job, log)), "confirmed pi_7")
      await withLog((log) => Effect.flip(Session.run(Fanout.call(Confirm, { id: "" }), { id: "other", log })))

      assert.notMatch(JSON.stringify(await withLog((log) => log.read("order"))), /planted-(key|cookie)/)
      assert.notInclude(JSON.stringify(await withLog((log) => Session.journal(log, "order"))), "planted")
      using database = new DatabaseSync(file)
      const formats = database.prepare(
        "SELECT format FROM toolscope_sessions WHERE id IN ('order', 'other') ORDER BY id"
      )
      // a returned error is an instance inside a result, which only format 5 can store
      expect(formats.all()).toMatchObject([{ format: form === "returned" ? 5 : 3 }, { format: 2 }])
    }
  )

  it.each(Object.entries(forms))("shows its model no secret, before or after a restart: %s", async (form, make) => {
    using service = await declining()
    const read: Array<string> = []
    const turns = [[{ call: "charge" }], [{ call: "confirm", params: { id: "pi_7" } }], "Done."]
    const model = ScriptedModel.layer(({ content }) => turns[read.push(JSON.stringify(content[2] ?? "")) - 1]!)
    const job = Effect.provide(
      Agent.run({ prompt: "Pay", tools: [make(service.port) as typeof Confirm, Confirm] }),
      model
    )
    const log = Log.memory()
    await Effect.runPromise(Effect.andThen(Effect.flip(Session.run(job, { id: "order", log })), afterYes(job, log)))
    assert.notInclude(read.join(), "planted")
    if (["thrown", "returned"].includes(form)) {
      assert.include(read[1]!, '"param":"card"')
      assert.strictEqual(read[2], read[1])
    }
  })

  it.effect("continues from the golden log of format 3", () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const { append } = yield* log.open("order")
      for (const tick of JSON.parse(readFileSync(new URL("clients/format-3.json", import.meta.url), "utf8")))
        append(tick)
      assert.strictEqual(yield* afterYes(confirming(promised(() => assert.fail("ran again"))), log), "confirmed pi_7")
    })
  )
})
