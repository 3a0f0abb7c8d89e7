/**
 * Long integers in requests, and clients that leave, over real connections.
 */
import { assert, layer } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as Effect from "effect/Effect"
import { HttpServer } from "effect/http/HttpServer"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import digits from "../../../cli/test/fixtures/digits.ts"
import { hotelOf, race } from "../../../core/test/hotel.ts"
import { Client, Runner, Server } from "../../src/index.ts"

const id = 4100200300400500601n
const secret = "alice-0123456789"
const { tokens } = Server.readTokens(`alice=${secret}`)
const { isDraining, ledger, tools } = hotelOf(1_500)
let invoiceRequests = 0
const Invoice = Tool.fromPromise("invoice", {
  contract: Contract.request(),
  execute: async () => (++invoiceRequests === 1 ? Promise.reject({ status: 403 }) : "sent")
})
const live = Layer.provide(
  Server.layer({ tools: [...tools, ...digits, Invoice], tokens, port: 0 }),
  Runner.sqlite(":memory:")
)

const url = Effect.map(HttpServer, ({ address }) => `http://127.0.0.1:${(address as { readonly port: number }).port}`)
const asClient = <A, E>(use: Effect.Effect<A, E, Client.Client>) =>
  Effect.flatMap(url, (at) => Effect.provide(use, Client.layer(at, secret)))

const run = (session: string, document: ExactJson.Value) =>
  Effect.map(
    asClient(Stream.runCollect(Client.run(session, { document }))),
    (lines) => (lines.at(-1)!.end as any).report
  )

/** As a client in another language would. */
const post = (path: string, body: unknown) =>
  Effect.flatMap(url, (at) =>
    Effect.promise(async () => {
      const headers = { authorization: `Bearer ${secret}`, "content-type": "application/json" }
      return (
        await fetch(`${at}/v1/sessions/${path}`, { method: "POST", headers, body: ExactJson.stringify(body) })
      ).text()
    })
  )

const calling = (call: string, params = {}) => ({ toolscope: 1, plan: { call, params } })

layer(live, { excludeTestServices: true })("a server", (it) => {
  it.effect("passes a long integer to a tool exactly, or refuses it with its place", () =>
    Effect.gen(function* () {
      assert.include(yield* post("a/run", { document: calling("big", { id }) }), `"value":"bigint ${id}"`)
      assert.strictEqual((yield* run("b", calling("big", { id }))).value, `bigint ${id}`)
      const refusal = new RegExp(`/plan/params/id.*cannot hold ${id}`)
      assert.match(yield* post("c/run", { document: calling("number", { id }) }), refusal)
      assert.match((yield* Effect.flip(run("c", calling("number", { id })))).message, refusal)
    })
  )

  it.effect("passes a long integer in an answer exactly, or leaves the question open", () =>
    Effect.gen(function* () {
      const answered = Effect.fnUntraced(function* (tool: string) {
        const { questions } = yield* run(tool, calling(tool))
        yield* post(`${tool}/replies`, { answers: { [questions[0].id]: { id } }, deny: [] })
        return yield* run(tool, calling(tool))
      })
      assert.strictEqual((yield* answered("ask_big")).value, `bigint ${id}`)
      assert.strictEqual((yield* answered("ask_number")).status, "suspended")
    })
  )

  it.effect("continues a failed plan after a retry, and refuses a second one", () =>
    Effect.gen(function* () {
      assert.strictEqual((yield* run("retried", { toolscope: 1, plan: { call: "invoice" } })).status, "failed")
      assert.strictEqual(yield* post("retried/retry", {}), "")
      assert.deepStrictEqual(
        [(yield* run("retried", { toolscope: 1, plan: { call: "invoice" } })).status, invoiceRequests],
        ["succeeded", 2]
      )
      assert.include(yield* post("retried/retry", {}), "session retried cannot be retried: it has not failed")
    })
  )

  const whileDraining = (session: string) =>
    Effect.gen(function* () {
      ledger.length = 0
      yield* isDraining.close
      yield* Effect.raceFirst(run(session, race), isDraining.await)
    })

  it.effect("keeps a booking for a client that disconnects, because the same request gets its report", () =>
    Effect.gen(function* () {
      yield* whileDraining("left")
      assert.deepStrictEqual([(yield* run("left", race)).status, ledger], ["succeeded", ["book"]])
    })
  )

  it.effect("undoes a booking if its session is stopped while a loser drains", () =>
    Effect.gen(function* () {
      yield* whileDraining("stopped")
      yield* post("stopped/stop", {})
      assert.deepStrictEqual([(yield* run("stopped", race)).status, ledger], ["interrupted", ["book", "undo"]])
    })
  )
})
