/**
 * Only an end that is known to be good is complete, whichever package reads it.
 */
import { createGoogleGenerativeAI } from "@ai-sdk/google"
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiSdkModel, AiTools } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { Effect, Stream } from "effect"
import { LanguageModel } from "effect/ai"
import { calling, endpoint, eventStream, providers, type Reply, run, says } from "./endpoints.ts"

const endingWith = (reply: Reply, finish_reason: string, more: object = {}): Reply => ({
  ...(reply as { readonly message: object }),
  finish: { finish_reason, ...more }
})

const makeMail = () => {
  const sent: Array<string> = []
  const Mail = Tool.make("mail", { contract: Contract.request(), handler: () => Effect.sync(() => sent.push("mail")) })
  return { sent, Mail }
}

/** Returns the answer and the number of mails, if the first response is `first`, and the second a whole text. */
const answerAfter = async (first: Reply, provider: (typeof providers)[number]) => {
  const { layers } = endpoint((_, count) => (count === 1 ? first : says("The whole letter.")))
  const { Mail, sent } = makeMail()
  const { value } = await run(Agent.make("writer", { tools: [Mail] }).run("Write"), layers[provider])
  return [value, sent.length]
}

describe.each(providers)("over %s", (provider) => {
  // OpenRouter's package refuses a response whose reason its schema lacks, so there the run fails
  const secondAnswer = provider === "openRouter" ? undefined : "The whole letter."

  it("a text that ends for an unknown reason is no answer", async () => {
    const half = endingWith(says("The wh"), "insufficient_system_resource")
    assert.deepStrictEqual(await answerAfter(half, provider), [secondAnswer, 0])
  })

  it("a call that ends for an unknown reason does not run", async () => {
    assert.deepStrictEqual(await answerAfter(endingWith(calling(["mail", {}]), "abort"), provider), [secondAnswer, 0])
  })

  it("a call that ends for an unknown reason does not run in the application's own loop", async () => {
    const { layers } = endpoint(() => endingWith(calling(["mail", {}]), "abort"))
    const { Mail, sent } = makeMail()
    const { layer, toolkit } = AiTools.toToolkit([Mail])
    const request = { prompt: "Go", toolkit }
    for (const ask of [
      Effect.asVoid(LanguageModel.generateText(request)),
      Stream.runDrain(LanguageModel.streamText(request))
    ])
      await run(ask.pipe(AiTools.runCalls(), Effect.provide(layer)), layers[provider])
    assert.isEmpty(sent)
  })
})

describe.each(providers.filter((provider) => provider !== "openRouter"))("over %s", (provider) => {
  it.each(["eos", "end_turn", "STOP"])("a server's own word %s ends a whole response", async (reason) => {
    assert.deepStrictEqual(await answerAfter(endingWith(says("Whole."), reason), provider), ["Whole.", 0])
    assert.strictEqual((await answerAfter(endingWith(calling(["mail", {}]), reason), provider))[1], 1)
  })
})

it.each([
  ["OTHER", "The whole letter."],
  ["a_word_of_its_own", "The wh"]
])("a gateway's stop beside the native reason %s gives %j", async (native_finish_reason, text) => {
  const first = endingWith(says("The wh"), "stop", { native_finish_reason })
  assert.strictEqual((await answerAfter(first, "compat"))[0], text)
})

it.each(["OTHER", "UNEXPECTED_TOOL_CALL", "LANGUAGE"])("Gemini's %s is no answer", async (finishReason) => {
  const parts = [{ text: "The wh" }, { functionCall: { name: "mail", args: {} } }]
  const fetch = async () =>
    eventStream({ candidates: [{ content: { role: "model", parts }, finishReason }] }) as Response
  const model = AiSdkModel.layer(createGoogleGenerativeAI({ apiKey: "key", fetch })("gemini-2.5-flash"))
  const { Mail, sent } = makeMail()
  const { value } = await run(Agent.run({ prompt: "Write", tools: [Mail] }), model)
  assert.deepStrictEqual([value._tag, sent], ["ModelFailed", []])
})
