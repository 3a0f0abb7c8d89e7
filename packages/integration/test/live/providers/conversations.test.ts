/**
 * Seeded chats with odd text, names, files and stream errors, through both provider packages, against a server that enforces the providers' rules.
 */
import { OpenRouterClient, OpenRouterLanguageModel } from "@effect/ai-openrouter"
import { assert, describe, it } from "@effect/vitest"
import { Agent, Provider } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import type { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { scaled } from "../../../../../scripts/vitest/effort.ts"
import { type Answer, models, type Request, serve } from "../../providers/completions.ts"
import { converse } from "../../providers/conversations.ts"
import { faultsOf, ownRules } from "../../providers/providerRules.ts"

const providerOf = (model: (url: string) => Layer.Layer<LanguageModel.LanguageModel>) => ({
  start: (answer: (request: Request) => Answer) => Effect.map(serve(answer), model),
  toolsIn: ({ tools = [] }: Request) => tools.map((tool) => tool.function.name),
  faultsOf,
  ownRules: Object.values(ownRules)
})

const runWith = (model: (url: string) => Layer.Layer<LanguageModel.LanguageModel>, answers: ReadonlyArray<Answer>) =>
  Effect.gen(function* () {
    const url = yield* serve((_, count) => answers[count - 1] ?? answers.at(-1)!)
    const events = Agent.stream({ prompt: "go", tools: [] })
    const last = (yield* Effect.provide(Stream.runCollect(events), model(url))).at(-1)!
    return last._tag === "Ended" ? last.end : assert.fail("no end")
  })

for (const [index, [name, model]] of Object.entries(models).entries())
  describe(`through ${name}`, () => {
    it.live(
      "each odd conversation can continue, and no call of a failed answer runs",
      () =>
        Effect.forEach(
          Array.from({ length: scaled(100) }, (_, i) => index * 100 + i + 1),
          (seed) => converse(seed, providerOf(model)),
          { discard: true }
        ),
      180_000
    )

    it.live("signed thinking returns unchanged, also from the log", () =>
      Effect.gen(function* () {
        const requests: Array<string> = []
        const look = { id: "functions.look:0", name: "users_list", arguments: "{}", signature: "c2lnbmVk" }
        const url = yield* serve((request, count) => {
          requests.push(JSON.stringify(request.messages))
          return count === 1 ? { signature: "c2lnbmVk", text: " ", calls: [look] } : { text: "Seen." }
        })
        const tools = [Tool.make("users.list", { contract: Contract.readOnly, handler: () => Effect.succeed(1) })]
        const log = Log.memory()
        for (const text of ["Look", "Thanks"]) {
          yield* Agent.send(log, "chat", text)
          yield* Effect.provide(Session.run(Agent.run({ chat: true, tools }), { id: "chat", log }), model(url))
        }
        assert.deepStrictEqual(
          requests.map((one) => one.includes('signature":"c2lnbmVk"')),
          [false, true, true]
        )
      })
    )

    it.live("a connection that drops while the model thinks is tried again", () =>
      Effect.gen(function* () {
        const end = yield* runWith(model, [{ reasoning: "First I", isBroken: true }, { text: "Monday." }])
        assert.deepInclude(end, { _tag: "Answered", text: "Monday." })
      })
    )
  })

describe("an error event that the provider package cannot read", () => {
  const watched = (apiUrl: string) =>
    OpenRouterLanguageModel.layer({ model: "m" }).pipe(
      Layer.provide(OpenRouterClient.layer({ apiUrl, transformClient: Provider.watchStreams })),
      Layer.provide(FetchHttpClient.layer)
    )
  for (const [name, model] of Object.entries({
    "by default": models["@effect/ai-openai-compat"],
    "with watchStreams": watched
  }))
    it.live(`ends the run with the provider's message ${name}, also if it comes in place of the stream`, () =>
      Effect.gen(function* () {
        const message = "engine died"
        for (const answer of [
          { text: "The total is 1", error: { code: 500, message } },
          { status: 200, message }
        ]) {
          const end = yield* runWith(model, [answer])
          assert.include(end._tag === "ModelFailed" ? end.error.message : end._tag, message)
        }
      })
    )
})
