import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Log, Session, Tool } from "@toolscope/core"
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

const Failed = Schema.TaggedStruct("Failed", { status: Schema.optionalKey(Schema.Number) })
const declared = Effect.fail(Failed.make({}))
const perOwner = ({ order }: { order: string }, owner: string | undefined) => `${owner} ${order}`

for (const [name, failure, terms, card, requests] of [
  ["a declared error", declared, {}, "visa", 1],
  ["a declared 502", Effect.fail(Failed.make({ status: 502 })), {}, "visa", 1],
  ["a defect", Effect.die(new Error("boom")), {}, "visa", 1],
  ["a plain refusal", Effect.fail(Failed.make({ status: 402 })), {}, "visa", 2],
  ["an error that isAnswer names", declared, { isAnswer: () => true }, "visa", 2],
  ["a declared error with another card", declared, {}, "amex", 2],
  ["a declared error under an identity for each owner", declared, { identity: perOwner }, "visa", 2]
] as const)
  it.effect(`after ${name}, another owner's job ${requests === 1 ? "is blocked" : "pays under its own key"}`, () =>
    Effect.gen(function* () {
      const keys: Array<string> = []
      const Pay = Tool.make("pay", {
        parameters: Schema.Struct({ order: Schema.String, card: Schema.String }),
        failure: Failed,
        contract: Contract.make({ effect: "destructive", identity: ["order"], repeat: "keyed", ...terms }),
        handler: () =>
          Effect.flatMap(Attempt.current, ({ requestId }) => (keys.push(requestId) === 1 ? failure : Effect.void))
      })
      const pay = (owner: string, card: string) => {
        const languageModel = ScriptedModel.byPlace([[{ call: "pay", params: { order: "1042", card } }], "Done."])
        return Session.resumable(Agent.make("clerk", { tools: [Pay], languageModel }).run("Pay"), owner, { owner })
      }
      yield* pay("ada", "visa")
      yield* pay("bob", card)
      assert.deepStrictEqual([keys.length, new Set(keys).size], [requests, requests])
    }).pipe(Effect.provide(Log.layerMemory))
  )
