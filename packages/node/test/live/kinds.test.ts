/**
 * `once` with the plain refusals of `request`, for tools whose errors cross a socket or a thread.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Log, Plan, Session, type Tool } from "@toolscope/core"
import { Http, Isolated } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { serve } from "../servers.ts"
import { callOf, errorOf, fixture } from "../support.ts"

const parameters = Schema.Struct({ order: Schema.String, status: Schema.Number })

const makers = {
  Http: (contract: Contract.Contract) =>
    Effect.map(
      serve(({ url }, response) => response.writeHead(Number(url.slice(1))).end('"paid"')),
      ({ url }): Tool.Any =>
        Http.tool("pay", {
          parameters,
          contract,
          request: ({ status }) => ({ method: "POST", url: `${url}/${status}` })
        })
    ),
  Isolated: (contract: Contract.Contract) =>
    Effect.sync((): Tool.Any =>
      Isolated.tool("pay", { parameters, contract, module: fixture("statuses.ts"), in: "worker" })
    )
}

for (const [name, make] of Object.entries(makers))
  it.live(`${name}: a 429 frees the identity, a success is shared, a 502 blocks it, and a wrong name is refused`, () =>
    Effect.gen(function* () {
      const Pay = yield* make(Contract.once(["order"], { isAnswer: Contract.isPlainRefusal }))
      const pay = (order: string, status: number) =>
        callOf(Plan.call(Pay as Tool.Tool<string, unknown, unknown, unknown, never>, { order, status })).pipe(
          Session.resumable(crypto.randomUUID()),
          Effect.map((call) => {
            const isBlocked = errorOf(call)?.reason?._tag === "RepeatRefused"
            return call.shared ? "shared" : isBlocked ? "blocked" : `sent ${status}`
          })
        )
      const all = yield* Effect.all([pay("a", 429), pay("a", 200), pay("a", 200), pay("b", 502), pay("b", 200)])
      assert.deepStrictEqual(all, ["sent 429", "sent 200", "shared", "sent 502", "blocked"])
      assert.include(String(yield* Effect.flip(Effect.sandbox(make(Contract.once(["id"]))))), 'names "id"')
    }).pipe(Effect.provide(Log.layerMemory))
  )
