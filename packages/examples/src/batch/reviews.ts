/** Made-up reviews, and a scripted model that reads and answers them for a cent an answer. */
import { Agent, ScriptedModel } from "@toolscope/agent"
import type { LanguageModel, Prompt } from "effect/ai"
import type * as Layer from "effect/Layer"

export interface Review {
  readonly id: string
  readonly text: string
}

const products = ["kettle", "lamp", "toaster", "radio", "blender", "fan", "clock", "iron", "scale", "torch"]
const remarks = [
  "broke after a week",
  "works well",
  "looks great",
  "arrived early",
  "broke on arrival",
  "is good value"
]

export const reviews: ReadonlyArray<Review> = products
  .flatMap((product) => remarks.map((remark) => `The ${product} ${remark}.`))
  .map((text, i) => ({ id: `review-${i + 1}`, text }))

const answer = (prompt: Prompt.Prompt): ScriptedModel.Turn => {
  const said = JSON.stringify(prompt.content)
  const after = 200 + 40 * (said.length % 7)
  if (said.includes("Apologise")) return { text: "We are sorry. A new one is on its way.", after }
  return { text: JSON.stringify({ isComplaint: said.includes("broke") }), after }
}

export const model: Layer.Layer<LanguageModel.LanguageModel> = Agent.priced(ScriptedModel.layer(answer), {
  ceiling: { usd: 0.01 },
  charge: () => ({ usd: 0.01 })
})
