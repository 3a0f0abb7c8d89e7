/**
 * Limits may name the tools and resources inside a tool made of tools.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"

it.live.each([{ tools: { search: 2 } }, { resources: { index: 2 } }])("%j holds for its calls", (limits) =>
  Effect.gen(function* () {
    let [running, most] = [0, 0]
    const Search = Tool.make("search", {
      contract: Contract.make({ effect: "none", resource: "index" }),
      handler: () =>
        Effect.gen(function* () {
          most = Math.max(most, ++running)
          yield* Effect.sleep(10)
          running--
        })
    })
    const searches = Fanout.run(Plan.all([1, 2, 3, 4].map(() => Plan.call(Search))))
    const Inner = Tool.composite("inner", { tools: [Search], handler: () => searches })
    const Outer = Tool.composite("outer", { tools: [Inner], handler: () => Fanout.run(Plan.call(Inner)) })

    yield* Fanout.run(Plan.call(Outer), { limits })
    const session = yield* Session.make({ tools: [Outer], limits })
    yield* session.fanout(Plan.call(Outer))
    assert.strictEqual(most, 2)
  })
)
