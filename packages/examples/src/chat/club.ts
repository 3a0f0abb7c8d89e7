/**
 * The treasurer of a club: a tool that pays, and a scripted model that writes slowly enough to be interrupted.
 */
import { ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { appendFileSync } from "node:fs"

/** Each payment is a line in the file `ledger`. */
export const payInto = (ledger: string) =>
  Tool.make("pay", {
    description: "Pays an invoice from the club's account",
    parameters: Schema.Struct({ to: Schema.String, euros: Schema.Finite }),
    contract: Contract.irreversible,
    approval: "always",
    handler: ({ euros, to }) =>
      Effect.sync(() => {
        appendFileSync(ledger, `${euros} to ${to}\n`)
        return `paid ${euros} euros to ${to}`
      })
  })

export const explanation =
  "One invoice is open: the town hall asks 120 euros for the room in which the club met last month. The amount matches the booking, and the account covers it, so I will pay it as soon as you agree."

const script = ScriptedModel.layer(({ content }) => {
  const last = content.at(-1)!
  if (last.role === "tool")
    return last.content.some((part) => part.type === "tool-result" && part.isFailure)
      ? "I have paid nothing."
      : "The hall is paid."
  if (!/pay/i.test(JSON.stringify(last.content))) return 'I only follow a script. Try "Pay the hall".'
  return {
    text: explanation,
    calls: [{ call: "pay", params: { to: "the town hall", euros: 120 } }]
  }
})

/** Replace this with the layer of a provider. */
export const model: Layer.Layer<LanguageModel.LanguageModel> = Layer.effect(
  LanguageModel.LanguageModel,
  Effect.map(Effect.service(LanguageModel.LanguageModel), (scripted) => {
    const slowly = (options: { readonly prompt: string }) =>
      Stream.tap(scripted.streamText(options), () => Effect.sleep(100))
    return { ...scripted, streamText: slowly }
  })
).pipe(Layer.provide(script))
