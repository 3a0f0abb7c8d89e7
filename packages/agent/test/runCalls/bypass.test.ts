/**
 * The refusal of a tool with `once` whose calls nothing guards.
 */
import { assert, it } from "@effect/vitest"
import { Agent, AiTools } from "@toolscope/agent"
import { Authorize, Contract, Log, Tool } from "@toolscope/core"
import { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { type Around, call, declare, makeShop, script, shape, test } from "./shop.ts"

const contract = Contract.once(["order"])
const bare = () => makeShop([declare("pay", contract)])
const kits = {
  "bare handlers": bare,
  guarded: () => {
    const { handlers, toolkit } = bare()
    return { toolkit, handlers: AiTools.guarded(toolkit)(handlers) }
  },
  toToolkit: () => {
    const { layer, toolkit } = AiTools.toToolkit([
      Tool.make("pay", { ...shape, contract, handler: () => Effect.succeed("paid") })
    ])
    return { toolkit, handlers: layer }
  }
}

const named: Around = AiTools.conversation("chat")
const running: Around = AiTools.runCalls()
const ask = (toolkit: any, more = {}) => LanguageModel.generateText({ prompt: "Pay", toolkit, ...more })
const ownCalls = { disableToolCallResolution: true }

const loops: ReadonlyArray<readonly [string, Around, remedy?: string]> = [
  ["its own resolution", (kit) => named(running(ask(kit, ownCalls))), "remove disableToolCallResolution"],
  ["no runCalls", (kit) => named(ask(kit)), "put AiTools.runCalls() around"],
  ["both operators", (kit) => named(running(ask(kit)))],
  ["swapped operators", (kit) => running(named(ask(kit)))],
  [
    "plans of its own",
    (kit) => Effect.andThen(AiTools.fromToolkit(kit), named(ask(kit, ownCalls)) as Effect.Effect<void>)
  ],
  ["an agent", (kit) => named(Agent.run({ prompt: "Pay", tools: kit }))]
]

for (const [how, loop, remedy] of loops)
  for (const [what, make] of Object.entries(kits)) {
    const refuses = remedy !== undefined && make === bare
    it.effect(
      `${refuses ? "refuses" : "runs"} a loop with ${how} and ${what}`,
      test(function* (warnings) {
        const { handlers, toolkit } = make()
        const twice = Effect.replicateEffect(loop(toolkit) as Effect.Effect<unknown>, 2)
        const exit = yield* Effect.exit(
          Effect.provide(twice, [handlers, script([call("pay")], "Done."), Log.layerMemory])
        )
        assert.deepStrictEqual([Exit.isFailure(exit), warnings], [refuses, []])
        if (refuses) assert.include(String(exit), `uses Contract.once, but may run twice: ${remedy}`)
      })
    )
  }

for (const [safeguard, contractOfPay, around] of [
  ["Contract.once", contract, named],
  ["Authorize", Contract.irreversible, Effect.provide(Authorize.layer(() => "deny")) as Around]
] as const)
  it.effect(
    `refuses a model that is provided inside runCalls, where ${safeguard} would not hold`,
    test(function* () {
      const { handlers, toolkit } = makeShop([declare("pay", contractOfPay)])
      const model = script([call("pay")], "Done.")
      const reply = around(running(Effect.provide(ask(toolkit), model))) as Effect.Effect<unknown>
      const exit = yield* Effect.exit(Effect.provide(reply, [handlers, model, Log.layerMemory]))
      assert.match(String(exit), new RegExp(`${safeguard}.*provide the model outside`))
    })
  )
