/**
 * The table of real clients. A model repeats a write that has failed, and the ledger of the service judges.
 */
import { afterAll, describe, expect, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Inbox, Log, Session, Tool } from "@toolscope/core"
import axios from "axios"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpClient from "effect/http/HttpClient"
import * as HttpClientResponse from "effect/http/HttpClientResponse"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import type { ServerResponse } from "node:http"
import { createTransport } from "nodemailer"
import Stripe from "stripe"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { database, http, losing, query, type Service, smtp } from "./clients/servers.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())
const url = postgres.newDatabase()
const host = "127.0.0.1"

type Services = Record<string, () => Promise<Service>>

interface Client {
  /** `timeout` is in milliseconds. */
  readonly send: (port: number, id: string, timeout: number) => Promise<unknown>
  readonly losses: Services
  readonly refusals: Services
}

const status = (code: number, message: string) => (response: ServerResponse) =>
  response.writeHead(code, { "content-type": "application/json" }).end(JSON.stringify({ error: { message } }))

const overHttp = (send: Client["send"]): Client => ({
  send,
  losses: {
    reset: () => http("acts", (response) => response.destroy()),
    silence: () => http("acts", () => {}),
    "half an answer": () => http("acts", (response) => response.write('{"id":', () => response.destroy())),
    "HTTP 408": () => http("acts", status(408, "Please try again.")),
    "HTTP 409": () => http("acts", status(409, "This request is in progress.")),
    "HTTP 500": () => http("acts", status(500, "Something went wrong.")),
    "the page of a proxy": () => http("acts", (response) => response.writeHead(502).end("<html>Sorry</html>"))
  },
  refusals: {
    "HTTP 402": () => http("refuses", status(402, "The card was declined.")),
    "HTTP 400 that speaks of a timeout": () => http("refuses", status(400, "The field timeout must be a number."))
  }
})

const lossesOf = (start: () => Promise<Service>, confirmation: string): Services =>
  Object.fromEntries(
    (["reset", "close", "silence"] as const).map((how) => [how, async () => losing(await start(), confirmation, how)])
  )

const clients: Record<string, Client> = {
  fetch: overHttp(async (port, id, timeout) => {
    const request = { method: "POST", headers: { "idempotency-key": id }, signal: AbortSignal.timeout(timeout) }
    const response = await fetch(`http://${host}:${port}`, request)
    const body = await response.text()
    if (!response.ok) throw Object.assign(new Error(body), { status: response.status })
  }),
  HttpClient: overHttp((port, id, timeout) =>
    HttpClient.post(`http://${host}:${port}`, { headers: { "idempotency-key": id } }).pipe(
      Effect.flatMap(HttpClientResponse.filterStatusOk),
      Effect.flatMap((response) => response.json),
      Effect.timeout(timeout),
      Effect.provide(FetchHttpClient.layer),
      Effect.runPromise
    )
  ),
  axios: overHttp((port, id, timeout) =>
    axios.post(`http://${host}:${port}`, {}, { headers: { "idempotency-key": id }, proxy: false, timeout })
  ),
  stripe: overHttp((port, id, timeout) => {
    const stripe = new Stripe("test", { host, port, protocol: "http", maxNetworkRetries: 0, telemetry: false, timeout })
    return stripe.refunds.create({ charge: "c" }, { idempotencyKey: id })
  }),
  pg: {
    send: (port, id, timeout) => {
      const connectionString = Object.assign(new URL(url), { hostname: host, port, search: "" }).href
      return query({ connectionString, query_timeout: timeout }, "INSERT INTO payments VALUES ($1)", id)
    },
    losses: lossesOf(() => database(url), "INSERT 0 1"),
    refusals: { "a constraint": () => database(url, "CHECK (id = '')") }
  },
  nodemailer: {
    send: (port, id, timeout) =>
      createTransport({ host, port, socketTimeout: timeout }).sendMail({
        from: "a@example.com",
        to: "b@example.com",
        text: id
      }),
    losses: lossesOf(smtp, "queued"),
    refusals: { "SMTP 550": () => smtp("the recipient"), "SMTP 554": () => smtp("the message") }
  }
}

const Failed = Schema.TaggedStruct("Failed", {
  cause: Schema.optional(Schema.Defect()),
  message: Schema.optional(Schema.String)
})
const declared = (fields: (error: Error) => object) => ({
  failure: Failed,
  catch: (error: unknown) => Failed.make(fields(error as Error))
})

/** How a tool passes the client's error on. */
const wrappings = {
  raw: {},
  cause: declared((cause) => ({ cause })),
  message: declared(({ message }) => ({ message })),
  tag: declared(() => ({}))
}

const naming = Contract.make({ effect: "additive", isAnswer: Contract.isPlainRefusal })

/** For each wrapping: how often the tool has sent its request, how often the service has acted, and whether a person is paged. */
const play = async ({ send }: Client, service: Service, contract: Contract.Contract, timeout = 60_000) => {
  const cells = Object.entries(wrappings).map(async ([name, wrapping]) => {
    const sent: Array<string> = []
    const Pay = Tool.fromPromise("pay", {
      ...wrapping,
      contract,
      execute: (_, { requestId }) => (sent.push(requestId), send(service.port, requestId, timeout))
    })
    const log = Log.memory()
    const { items } = await Session.run(Agent.run({ prompt: "Pay", tools: [Pay] }), { id: "s", log }).pipe(
      Effect.andThen(Inbox.list(log)),
      Effect.provide([ScriptedModel.layer([[{ call: "pay" }], [{ call: "pay" }], "Done."]), Logger.layer([])]),
      Effect.runPromise
    )
    const acted = (await Promise.all(sent.map(async (id) => service.hasActed(id)))).filter(Boolean).length
    return [name, { sent: sent.length, acted, pages: items.length > 0 }] as const
  })
  return Object.fromEntries(await Promise.all(cells))
}

describe.each(Object.entries(clients))("%s", (_, client) => {
  it.each(Object.entries(client.losses))("holds the repeat after %s", async (loss, start) => {
    using service = await start()
    const timeout = loss === "silence" ? 1_000 : undefined
    // on a busy machine, the timeout may come before the service has acted
    const held = timeout === undefined ? { sent: 1, acted: 1 } : { sent: 1 }
    const paged = { ...held, pages: true }
    const [named, plain] = await Promise.all(
      [naming, Contract.irreversible].map((one) => play(client, service, one, timeout))
    )
    expect(named).toMatchObject({ raw: paged, cause: paged, message: paged, tag: paged })
    expect(plain).toMatchObject({ raw: paged, cause: paged, message: held, tag: held })
  })

  it.each(Object.entries(client.refusals))(
    "allows the repeat after %s, if the error keeps its data and the contract says so",
    async (_, start) => {
      using service = await start()
      const [runs, held] = [
        { sent: 2, acted: 0, pages: false },
        { sent: 1, acted: 0 }
      ]
      expect(await play(client, service, naming)).toMatchObject({ raw: runs, cause: runs, message: held, tag: held })
      expect(await play(client, service, Contract.irreversible)).toMatchObject({
        raw: held,
        cause: held,
        message: held,
        tag: held
      })
    }
  )
})
