/**
 * The job of a `Program` meets one failure of a real client. Its next request would succeed.
 */
import { PgClient } from "@effect/sql-pg"
import { afterAll, assert, describe, it } from "@effect/vitest"
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Refusal, Tool } from "@toolscope/core"
import axios from "axios"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as SqlClient from "effect/sql/SqlClient"
import got from "got"
import type { ServerResponse } from "node:http"
import { createTransport } from "nodemailer"
import Stripe from "stripe"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { closedPort, http, losing, query, type Service, smtp } from "./clients/servers.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())
const database = postgres.newDatabase()
const host = "127.0.0.1"

type Send = (port: number) => Promise<unknown>
type Failure = () => Promise<unknown>

const against =
  (start: () => Promise<Service>, send: Send): Failure =>
  async () => {
    using service = await start()
    return await send(service.port)
  }
const refused = (send: Send): Failure => against(closedPort, send)
const answered = (send: Send, answer: (response: ServerResponse) => unknown): Failure =>
  against(() => http("acts", answer), send)
const status =
  (code: number, headers: Record<string, string> = {}, message = "No") =>
  (response: ServerResponse) =>
    response
      .writeHead(code, { "content-type": "application/json", ...headers })
      .end(JSON.stringify({ error: { message } }))

/** The service acts, and is gone when its client follows the redirect. */
const redirected =
  (send: Send): Failure =>
  async () =>
    answered(send, status(303, { location: `http://${host}:${(await closedPort()).port}` }))()

/** The service acts and crashes, so the client's own retry finds no connection. */
const crashed =
  (send: Send): Failure =>
  async () => {
    const service: Service = await http("acts", (response) => (service[Symbol.dispose](), response.destroy()))
    return send(service.port)
  }

const viaFetch: Send = (port) =>
  fetch(`http://${host}:${port}`, { method: "POST" }).catch((cause: unknown) => {
    throw new Error("The ticket was not opened", { cause })
  })
const viaAxios: Send = (port) => axios.post(`http://${host}:${port}`, {}, { proxy: false })
const viaGot: Send = (port) => got.post(`http://${host}:${port}`)
const viaRetryingGot: Send = (port) => got.post(`http://${host}:${port}`, { retry: { limit: 1, methods: ["POST"] } })
const viaStripe: Send = (port) =>
  new Stripe("test", { host, port, protocol: "http", maxNetworkRetries: 0, telemetry: false }).refunds.create({})
const viaNodemailer: Send = (port) =>
  createTransport({ host, port }).sendMail({ from: "a@example.com", to: "b@example.com", text: "Hello" })

const sqlFailures = (run: (url: string, statement: string) => Promise<unknown>) => {
  const raise = (code: string) => () => run(database, `DO $$ BEGIN RAISE EXCEPTION USING ERRCODE = '${code}'; END $$`)
  return {
    unsent: {
      "a refused connection": refused((port) => run(`postgres://app@${host}:${port}/app`, "SELECT 1")),
      "a deadlock": raise("40P01"),
      "a conflict of transactions": raise("40001")
    },
    doubtful: { "a restart": () => run(database, "SELECT pg_terminate_backend(pg_backend_pid())") },
    final: { "a constraint": raise("23505") }
  }
}

const httpFailures = (send: Send) => ({
  unsent: {
    "a refused connection": refused(send),
    "a 403 with Retry-After": answered(send, status(403, { "retry-after": "1" }))
  },
  doubtful: {
    "half an answer": answered(send, (response) => response.write('{"id":', () => response.destroy())),
    "a refused connection after a redirect": redirected(send)
  },
  final: { "a plain 403": answered(send, status(403)), "a 409": answered(send, status(409)) }
})

/** How often a read, a write without a key and a keyed write are sent. */
const expectedRequests = { unsent: [2, 2, 2], doubtful: [2, 1, 2], final: [1, 1, 1] }

const clients: Record<string, Partial<Record<keyof typeof expectedRequests, Record<string, Failure>>>> = {
  "a wrapped fetch": { unsent: { "a refused connection": refused(viaFetch) } },
  axios: httpFailures(viaAxios),
  got: httpFailures(viaGot),
  "got with a retry": { doubtful: { "a crash": crashed(viaRetryingGot) } },
  stripe: {
    unsent: {
      "a Refusal with the cause 503": () =>
        answered(viaStripe, status(503))().catch((cause: unknown) => {
          throw new Refusal("The payment could not begin", { cause })
        })
    },
    doubtful: {
      "a crash": crashed(viaStripe),
      "the page of a gateway": answered(viaStripe, (response) => response.writeHead(502).end("<html>Sorry</html>"))
    },
    final: { "a 410 that says timed out": answered(viaStripe, status(410, {}, "The reservation has timed out")) }
  },
  nodemailer: {
    unsent: {
      "a refused connection": refused(viaNodemailer),
      "a deferred recipient": against(() => smtp("the recipient", 450), viaNodemailer),
      "a deferred message": against(() => smtp("the message", 451), viaNodemailer)
    },
    doubtful: { "a lost confirmation": against(async () => losing(await smtp(), "queued", "close"), viaNodemailer) },
    final: { "a rejected message": against(() => smtp("the message"), viaNodemailer) }
  },
  pg: sqlFailures((connectionString, statement) => query({ connectionString }, statement)),
  "@effect/sql-pg": sqlFailures((url, statement) =>
    SqlClient.SqlClient.use((sql) => sql.unsafe(statement)).pipe(
      Effect.provide(PgClient.layer({ url: Redacted.make(url) })),
      Effect.runPromise
    )
  )
}

const Job = Program.make("Job", { input: Schema.Int })

/** Runs one job for each contract, until it has ended or needs a person. Its requests meet `failures` in turn. */
const countRequests = (contracts: ReadonlyArray<Contract.Contract>, failures: ReadonlyArray<Failure>) => {
  const requests = contracts.map(() => 0)
  const call = (index: number) => {
    const contract = contracts[index]!
    const send = async () => {
      await failures[requests[index]!++]?.()
    }
    const isGated = contract.effect !== "none" && contract.commit === "marked"
    const Send = Tool.fromPromise("send", { contract, execute: (_, { commit }) => (isGated ? commit(send) : send()) })
    return Effect.asVoid(Effect.orDie(Fanout.call(Send)))
  }
  const settle = (index: number) =>
    Effect.andThen(
      Job.start(String(index), index),
      Effect.repeat(Effect.delay(Job.status(String(index)), "100 millis"), {
        until: (status) => status?._tag === "Succeeded" || status?._tag === "AwaitsOperator"
      })
    )
  return Effect.forEach(contracts.keys(), settle, { concurrency: "unbounded" }).pipe(
    Effect.provide(Layer.provideMerge(Job.layer(call), Runner.sqlite(":memory:"))),
    Effect.provide(Logger.layer([])),
    Effect.as(requests),
    Effect.runPromise
  )
}

describe.concurrent.each(Object.entries(clients))("%s", (_, kinds) => {
  const keyed = Contract.request({ repeat: "keyed", landsWithin: 50 })
  const contracts = [Contract.readOnly, Contract.request({ landsWithin: 50 }), keyed]
  for (const [kind, expected] of Object.entries(expectedRequests))
    it.each(Object.entries(kinds[kind as keyof typeof kinds] ?? {}))(`%s is ${kind}`, async (_, failure) => {
      assert.deepStrictEqual(await countRequests(contracts, [failure]), expected)
    })
})

describe.concurrent.each(["atStart", "marked"] as const)("a keyed write that meets a 409 (commit: %s)", (commit) => {
  const keyed = Contract.request({ repeat: "keyed", commit, landsWithin: 50 })
  const [lost, throttled, conflict] = [504, 429, 409].map((code) => answered(viaAxios, status(code)))

  it("asks again if its own request may still be at work", async () => {
    assert.deepStrictEqual(await countRequests([keyed], [lost!, conflict!, conflict!]), [4])
  })

  it("does not if its earlier request was refused", async () => {
    assert.deepStrictEqual(await countRequests([keyed], [throttled!, conflict!]), [2])
  })

  it("does not at its first request", async () => {
    assert.deepStrictEqual(await countRequests([keyed], [conflict!]), [1])
  })
})
