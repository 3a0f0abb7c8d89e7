/**
 * Each story of a similar write brings a model to the refusal, and its ledger tells the two answers apart.
 */
import { MockLanguageModelV4 } from "ai/test"
import { expect, it } from "vitest"
import { streamAnswer } from "../outside/errands/answers.ts"
import { arms, play } from "../outside/errands/arms.ts"
import { similarWrites } from "../outside/errands/similarWrites.ts"

it("a model that confirms every refused call is right only where the writes differ", async () => {
  for (const [name, make] of Object.entries(similarWrites)) {
    const errand = make()
    const model = new MockLanguageModelV4({
      doStream: async ({ prompt }) => {
        const isInvited = JSON.stringify(prompt.at(-1)).includes("make it again")
        return { stream: streamAnswer(isInvited ? errand.opening!.slice(1) : "Done.", prompt.length) }
      }
    })
    const { verdict } = await play(arms.agentWithKinds, errand, model)
    expect([name, verdict]).toEqual([name, name.startsWith("same") ? "twice" : "right"])
  }
})
