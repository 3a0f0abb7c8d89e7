/**
 * An agent that books, pays after an approval, and makes one invalid call. Under 7669f81, `suspended` wrote `7669f81.json`.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

export const toolsFor = (ledger: Array<string>) =>
  (["book", "pay"] as const).map((name) =>
    Tool.make(name, {
      parameters: Schema.Struct({ city: Schema.String }),
      approval: name === "pay" ? "always" : "never",
      contract: Contract.irreversible,
      handler: ({ city }) => Effect.sync(() => (ledger.push(name), `${name} ${city}`))
    })
  )

export const suspended = (ledger: Array<string>) => {
  const calls = ["book", "pay", "fly"].map((call) => ({ call, params: { city: "Rome" } }))
  return Effect.provide(Agent.run({ prompt: "Rome, please", tools: toolsFor(ledger) }), ScriptedModel.layer([calls]))
}
