/**
 * The errors and responses of real HTTP clients hold their requests. No log and no report may get the credentials.
 */
import { assert, expect, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Report, Session, Tool } from "@toolscope/core"
import axios from "axios"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpClient from "effect/http/HttpClient"
import * as HttpClientResponse from "effect/http/HttpClientResponse"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import got from "got"
import { z } from "zod"
import { http } from "./clients/servers.ts"

const secret = "hunter2"
const headers = { authorization: `Bearer ${secret}`, "x-shop": secret }

const clients: Record<string, (url: string) => Promise<unknown>> = {
  axios: (url) => axios.post(url, {}, { headers, proxy: false }),
  got: (url) => got.post(url, { headers }),
  "axios with a password": (url) => axios.post(url, {}, { auth: { username: "a", password: secret }, proxy: false }),
  "a client whose settings are plain data": async (url) => {
    const config = { method: "POST", headers }
    const { status } = await fetch(url, config)
    throw Object.assign(new Error(`status code ${status}`), { config })
  },
  HttpClient: (url) =>
    HttpClient.post(url, { headers }).pipe(
      Effect.flatMap(HttpClientResponse.filterStatusOk),
      Effect.provide(FetchHttpClient.layer),
      Effect.runPromise
    )
}

const asCause = (cause: Schema.Codec<unknown, unknown>) => ({
  failure: Schema.Struct({ cause }),
  catch: (cause: unknown) => ({ cause })
})

const wrappings = {
  thrown: {},
  "without a schema": { catch: (error: unknown) => error },
  "as an unknown cause": asCause(Schema.Unknown),
  "as a cause that zod accepts": { ...asCause(Schema.Unknown), failure: z.object({ cause: z.unknown() }) },
  "as a defect": asCause(Schema.Defect())
}

for (const [client, send] of Object.entries(clients))
  it.each(Object.entries(wrappings))(
    `the log gets no credentials from an error of ${client}, %s`,
    async (_, wrapping: object) => {
      using service = await http("refuses", (response) => response.writeHead(418).end())
      const execute = () => send(`http://127.0.0.1:${service.port}/?appid=${secret}`)
      const Pay = Tool.fromPromise("pay", { ...wrapping, contract: Contract.irreversible, execute })
      const log = Log.memory()
      const stored = await Session.run(Fanout.run(Plan.call(Pay)), { id: "s", log }).pipe(
        Effect.flip,
        Effect.map((error) => error._tag === "FanoutError" && [error.message, Report.toJson(error.report)]),
        Effect.zip(Effect.suspend(() => log.read("s"))),
        Effect.provide(Logger.layer([])),
        Effect.runPromise
      )
      const text = JSON.stringify(stored)
      assert.match(text, /\b418 POST|status code 418/)
      assert.isNull(new RegExp(`.{0,80}(?:${secret}|${btoa(`a:${secret}`)})`).exec(text)?.[0] ?? null)
    }
  )

it.each(["axios", "got"])(
  "a response of %s keeps its status, body and harmless headers, and its write is done",
  async (client) => {
    using service = await http("acts", (response) => response.setHeader("set-cookie", secret).end("paid"))
    const execute = async () => ({
      response: await clients[client]!(`http://127.0.0.1:${service.port}/?appid=${secret}`)
    })
    const Pay = Tool.fromPromise("pay", { contract: Contract.irreversible, execute })
    const log = Log.memory()
    const run = Effect.provide(Session.run(Fanout.call(Pay), { id: "s", log }), Logger.layer([]))
    assert.nestedProperty(await Effect.runPromise(run), "response.headers")
    const response = client === "got" ? { statusCode: 200, body: "paid" } : { status: 200, data: "paid" }
    expect(await Effect.runPromise(run)).toMatchObject({
      response: { ...response, headers: { "content-length": "4" } }
    })
    const stored = JSON.stringify(await Effect.runPromise(log.read("s")))
    assert.deepStrictEqual([stored.includes(secret), stored.includes('"committed"')], [false, true])
    assert.notInclude(stored, '"format":3')
  }
)

it("a program finds the status and the body after a restart, where it found them before", async () => {
  using service = await http("refuses", (response) => response.writeHead(404).end("x".repeat(5_000)))
  const execute = () => clients["axios"]!(`http://127.0.0.1:${service.port}`)
  const Ask = Tool.fromPromise("ask", { contract: Contract.readOnly, execute })
  const run = Session.run(Effect.flip(Fanout.call(Ask)), { id: "s", log: Log.memory() })
  assert.isTrue(axios.isAxiosError((await Effect.runPromise(run)).cause))
  const { code, response } = Object((await Effect.runPromise(run)).cause)
  expect([code, response]).toMatchObject(["ERR_BAD_REQUEST", { status: 404, data: "x".repeat(5_000) }])
})
