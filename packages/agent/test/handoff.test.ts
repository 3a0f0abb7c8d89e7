/**
 * Tests which parts of earlier runs an agent's model reads.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Prompt } from "effect/ai"

const Triage = Agent.make("triage", { input: Prompt.Prompt, instructions: "Name a desk." })
const Billing = Agent.make("billing", { input: Prompt.Prompt, instructions: "Explain invoices." })
const Repairs = Agent.make("repairs", { input: Prompt.Prompt, instructions: () => "Mend kettles." })

const PromptJson = Schema.fromJsonString(Schema.toCodecJson(Prompt.Prompt))

const listSystemTexts = ({ content }: Prompt.Prompt) =>
  content.flatMap((message) => (message.role === "system" ? [message.content] : []))

describe("a handoff", () => {
  it.effect.each([false, true])("gives each model only its own instructions (history stored as JSON: %s)", (isStored) =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(() => "Fine.")
      let history = Prompt.make([{ role: "system", content: "It is Friday." }])
      for (const agent of [Triage, Billing, Repairs, Triage]) {
        const events = yield* Effect.provide(
          Stream.runCollect(agent.stream(Prompt.concat(history, "Well?"))),
          model.layer
        )
        history = events.find((event) => event._tag === "Output")!.history
        if (isStored) history = Schema.decodeSync(PromptJson)(Schema.encodeSync(PromptJson)(history))
      }
      assert.deepStrictEqual(
        model.prompts().map(listSystemTexts),
        ["Name a desk.", "Explain invoices.", "Mend kettles.", "Name a desk."].map((own) => [own, "It is Friday."])
      )
    })
  )

  it.effect("to Agent.run replaces the instructions, if that run has any", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(() => "Fine.")
      const events = yield* Effect.provide(Stream.runCollect(Triage.stream(Prompt.make("Well?"))), model.layer)
      const prompt = Prompt.concat(events.find((event) => event._tag === "Output")!.history, "And now?")
      for (const instructions of ["Sell kettles.", "Name a desk.", undefined])
        yield* Effect.provide(Agent.run({ prompt, tools: [], instructions }), model.layer)
      assert.deepStrictEqual(model.prompts().slice(1).map(listSystemTexts), [
        ["Sell kettles."],
        ["Name a desk."],
        ["Name a desk."]
      ])
    })
  )

  it.effect("keeps a system message of a new conversation, even if an agent has the same instructions", () =>
    Effect.gen(function* () {
      const model = ScriptedModel.make(["Fine."])
      const prompt = Prompt.concat(Prompt.make([{ role: "system", content: "Name a desk." }]), "Well?")
      yield* Effect.provide(Billing.run(prompt), model.layer)
      assert.deepStrictEqual(model.prompts().map(listSystemTexts), [["Explain invoices.", "Name a desk."]])
    })
  )
})

it.effect("the next tenant of a batch does not continue a failed run that has written", () =>
  Effect.gen(function* () {
    const Close = Tool.make("close", { contract: Contract.request(), handler: () => Effect.succeed("Acme's revenue") })
    const Clerk = Agent.make("clerk", { tools: [Close] })
    const model = ScriptedModel.make([[{ call: "close" }], { text: "Re", finish: "length" }, "Done."])
    const report = Effect.exit(Clerk.run("Close the day"))
    const [, second] = yield* Effect.provide(Effect.all([report, report]), model.layer)
    assert.include(String(second), "Session.resumable")
    assert.lengthOf(model.prompts(), 2)
  })
)
