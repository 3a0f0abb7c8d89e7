import { assert, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { connect, reportOf } from "./host.ts"

it.live("the calls of a host's plan keep their order on a resource while the first waits for its approval", () =>
  Effect.gen(function* () {
    let price = 1
    const seen: Array<number> = []
    const Set = Tool.make("set", {
      parameters: Schema.Struct({ euros: Schema.Finite }),
      contract: Contract.make({ effect: "mutating", resource: "price" }),
      approval: ({ euros }) => euros > 100,
      handler: ({ euros }) => Effect.sync(() => (price = euros))
    })
    const contract = Contract.make({ effect: "none", resource: "price" })
    const Get = Tool.make("get", { contract, handler: () => Effect.sync(() => seen.push(price)) })
    const { fanout } = yield* connect([Set, Get], { elicit: () => ({ action: "accept", content: { approved: true } }) })
    const set = (euros: number) => ({ id: `set${euros}`, call: "set", params: { euros } })
    const result = yield* fanout({ all: [set(400), { id: "get", call: "get" }, set(40)] })
    assert.deepStrictEqual([reportOf(result).status, seen, price], ["succeeded", [400], 40])
  })
)
