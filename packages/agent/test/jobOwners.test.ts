import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"

const owners = [
  ["ada", "bob", 1],
  ["ada", "ada", 2],
  ["ada", undefined, 2],
  [undefined, "bob", 2]
] as const

for (const [first, second, requests] of owners)
  it.effect(
    `after a lost charge of ${first}, a job of ${second} ${requests === 1 ? "is blocked" : "reuses its key"}`,
    () =>
      Effect.gen(function* () {
        const keys: Array<string> = []
        const Charge = Tool.fromPromise("charge", {
          parameters: Schema.Struct({ month: Schema.String }),
          contract: Contract.make({
            effect: "destructive",
            identity: ({ month }, owner) => `${owner} ${month}`,
            repeat: "keyed"
          }),
          execute: async (_, { requestId }) =>
            keys.push(requestId) === 1 ? Promise.reject({ status: 502 }) : "receipt"
        })
        const bill = (id: string, owner: string | undefined) =>
          Agent.make("clerk", { tools: [Charge] })
            .run("Bill May")
            .pipe(
              Session.resumable(id, owner === undefined ? {} : { owner }),
              Effect.provide(ScriptedModel.layer([[{ call: "charge", params: { month: "May" } }], "Done."]))
            )
        yield* bill("a", first)
        yield* bill("b", second)
        assert.deepStrictEqual([keys.length, new Set(keys).size], [requests, 1])
      }).pipe(Effect.provide(Log.layerMemory))
  )
