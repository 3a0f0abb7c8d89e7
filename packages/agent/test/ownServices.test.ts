/**
 * Services that an application implements itself reach our loops as it wrote them.
 */
import { assert, describe, it } from "@effect/vitest"
import { AiTools, ScriptedModel } from "@toolscope/agent"
import { Authorize, Contract, Log, type Question, Questions } from "@toolscope/core"
import { LanguageModel, Tool, Toolkit } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"

describe("a policy that is a class", () => {
  for (const path of ["guarded", "runCalls"])
    it.effect(`approves a write under ${path}, and keeps its other methods to itself`, () =>
      Effect.gen(function* () {
        const did: Array<string> = []
        class Desk implements Questions.Policy {
          readonly whenOnlyQuestionsRemain = "suspend"
          asked({ id }: Question.Question, { answer }: Questions.Answers) {
            return answer(id, true)
          }
          onApproval() {
            did.push("a method of the application")
          }
        }
        const toolkit = Toolkit.make(Tool.make("refund").annotate(AiTools.Contract, Contract.irreversible))
        const handlers = toolkit.toLayer({ refund: () => Effect.sync(() => void did.push("refund")) })
        const generation = LanguageModel.generateText({ prompt: "Go", toolkit })
        const reply =
          path === "guarded"
            ? Effect.provide(generation, handlers.pipe(AiTools.guarded(toolkit)))
            : Effect.provide(generation.pipe(AiTools.runCalls()), handlers)
        yield* Effect.provide(AiTools.conversation(path)(reply), [
          ScriptedModel.layer([[{ call: "refund", params: {} }]]),
          Authorize.layer(({ approval }) => (approval === undefined ? "ask" : "allow")),
          Layer.succeed(Questions.Current, new Desk()),
          Log.layerMemory
        ])
        assert.deepStrictEqual(did, ["refund"])
      })
    )
})
