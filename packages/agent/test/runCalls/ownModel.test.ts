/**
 * `runCalls` around a `LanguageModel` service that the application wrote, such as a cache or a test's double.
 */
import { assert, describe, it } from "@effect/vitest"
import { AiTools } from "@toolscope/agent"
import { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"

const ask = (prompt: string | Array<{ role: "user"; content: string }>, answer: (prompt: unknown) => object) =>
  LanguageModel.generateText({ prompt }).pipe(
    AiTools.runCalls(),
    Effect.provideService(LanguageModel.LanguageModel, {
      generateText: (request: { readonly prompt: unknown }) => Effect.sync(() => answer(request.prompt))
    } as never)
  )

describe("the application's own model", () => {
  it.effect("gets a prompt that needs no mending as it was passed", () =>
    Effect.forEach(["Title?", [{ role: "user" as const, content: "Title?" }]], (prompt) =>
      ask(prompt, (received) => {
        assert.strictEqual(received, prompt)
        return { content: [] }
      })
    )
  )

  it.effect("may answer a request without tools with nothing but text", () =>
    Effect.gen(function* () {
      assert.strictEqual((yield* ask("Title?", () => ({ text: "A title" }))).text, "A title")
    })
  )
})
