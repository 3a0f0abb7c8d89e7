/**
 * Claude refuses its thinking once the instructions before it have changed. That costs one request for each change, on every path.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { assert, describe, it, onTestFinished } from "@effect/vitest"
import { Agent, AiSdkModel, AiTools } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import { Contract, Log, Session } from "@toolscope/core"
import { Effect, type Layer, Schema, Stream } from "effect"
import { Tool as AiTool, LanguageModel, Prompt, Toolkit } from "effect/ai"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { endpoint, relayedRefusal, run } from "./endpoints.ts"

const words = "messages.1.content.0: Invalid `signature` in `thinking` block."

/** A signature has the version of the instructions and the number of its request. `sent` has the signatures of each request. */
const judge = (sent: Array<string>, request: object): string | undefined => {
  const text = JSON.stringify(request)
  const version = /Version (\w)/.exec(text)![1]!
  const signatures = Array.from(text.matchAll(/"signature":"(\w+)"/g), ([, signature]) => signature!)
  sent.push(signatures.join(" "))
  return signatures.every((one) => one.startsWith(version)) ? `${version}${sent.length}` : undefined
}

const anthropic = (sent: Array<string>) => {
  const fetch: typeof globalThis.fetch = async (_, init) => {
    const signature = judge(sent, JSON.parse(init!.body as string))
    if (signature === undefined)
      return Response.json({ type: "error", error: { type: "invalid_request_error", message: words } }, { status: 400 })
    const block = (index: number, content_block: object, delta: object) => [
      { type: "content_block_start", index, content_block },
      { type: "content_block_delta", index, delta },
      { type: "content_block_stop", index }
    ]
    const events = [
      { type: "message_start", message: { id: "m", model: "m", role: "assistant", usage: { input_tokens: 10 } } },
      ...block(0, { type: "thinking", thinking: "" }, { type: "signature_delta", signature }),
      ...block(1, { type: "text", text: "" }, { type: "text_delta", text: "Yes." }),
      { type: "message_delta", delta: { stop_reason: "end_turn" }, usage: { output_tokens: 5 } },
      { type: "message_stop" }
    ]
    return new Response(events.map((event) => `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`).join(""))
  }
  return createAnthropic({ baseURL: "http://model.invalid", apiKey: "key", fetch })("claude-sonnet-4-5")
}

const call = { index: 0, id: "a", type: "function", function: { name: "look", arguments: "{}" } }

const openRouter = (sent: Array<string>, rest: object = { content: "Yes." }) =>
  endpoint((request) => {
    const signature = judge(sent, request)
    const detail = { type: "reasoning.text", text: `Hm ${signature}`, signature, format: "anthropic-claude-v1" }
    return signature === undefined ? relayedRefusal(words) : { message: { reasoning_details: [detail], ...rest } }
  }).layers.openRouter

const deploys = ["A", "B", "B", "A", "A"].map((version) => `Version ${version}`)
const expected = ["", "A1", "", "B3", "B3 B4", "", "A6"]

const toolkit = Toolkit.make(AiTool.make("look").annotate(AiTools.Contract, Contract.readOnly))
const Stored = Schema.fromJsonString(Schema.toCodecJson(Prompt.Prompt))
const generations = {
  generateText: (prompt: Prompt.Prompt) =>
    Effect.map(LanguageModel.generateText({ prompt, toolkit }), ({ content }) => content),
  streamText: (prompt: Prompt.Prompt) => Stream.runCollect(LanguageModel.streamText({ prompt, toolkit }))
}

const models: Record<string, (sent: Array<string>) => Layer.Layer<LanguageModel.LanguageModel>> = {
  Anthropic: (sent) => AiSdkModel.layer(anthropic(sent)),
  OpenRouter: openRouter,
  "OpenRouter, which signs calls too": (sent) => openRouter(sent, { tool_calls: [call] })
}

describe.each(Object.entries(models))("at %s", (_, modelOf) => {
  it("a stored chat drops the refused thinking for good, and keeps it in its history", async () => {
    const [log, sent] = [Log.memory(), [] as Array<string>]
    for (const instructions of deploys) {
      const agent = Session.run(Agent.run({ chat: true, tools: [], maxTurns: 1, instructions }), { id: "c", log })
      const { value } = await run(Effect.andThen(Agent.send(log, "c", "Well?"), agent), modelOf(sent))
      assert.include(JSON.stringify(value.history), '"A1"')
    }
    assert.deepStrictEqual(sent, expected)
  })

  it.each(Object.entries(generations))(
    "%s under runCalls remembers that in the application's history",
    async (_, generate) => {
      const sent: Array<string> = []
      let history = Prompt.empty
      for (const instructions of deploys) {
        history = Prompt.concat(history, "Well?")
        const loop = (generate(Prompt.setSystem(history, instructions)) as Effect.Effect<unknown>).pipe(
          AiTools.runCalls(),
          Effect.provide(toolkit.toLayer({ look: () => Effect.void }))
        )
        const { value } = await run(loop, modelOf(sent))
        history = Schema.decodeSync(Stored)(
          Schema.encodeSync(Stored)(Prompt.concat(history, Prompt.fromResponseParts(value)))
        )
      }
      assert.deepStrictEqual(sent, expected)
    }
  )
})

/** The ticks of a chat after the versions A and B, whose second answer has the mark `dropsThinking`. The file never changes. */
const golden = new URL("../../../agent/test/golden/0.10.0/dropsThinking.json", import.meta.url)

it("a chat that 0.10.0 stored still leaves out the thinking that was refused", async () => {
  const [log, sent] = [Log.memory(), [] as Array<string>]
  const ticks: Array<Schema.Json> = JSON.parse(readFileSync(golden, "utf8"))
  const restore = Effect.flatMap(log.open("c"), ({ append, flush }) => (ticks.forEach(append), flush))
  const agent = Session.run(Agent.run({ chat: true, tools: [], instructions: "Version B" }), { id: "c", log })
  const chat = Effect.andThen(restore, Effect.andThen(Agent.send(log, "c", "Well?"), agent))
  const { value } = await run(chat, models["Anthropic"]!(sent))
  assert.deepStrictEqual([value._tag, sent], ["Answered", ["B3"]])
  assert.include(JSON.stringify(value.history), '"A1"')
})

it("createChats survives each deploy", async () => {
  const folder = mkdtempSync(join(tmpdir(), "chats-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [log, sent] = [join(folder, "chats.db"), [] as Array<string>]
  for (const instructions of deploys) {
    const chats = await createChats({ model: anthropic(sent), instructions, log })
    await chats.send("7", "Well?", { owner: "ada", id: `message-${sent.length}` }).finally(() => chats.close())
  }
  assert.deepStrictEqual(sent, expected)
})

it("the reasoning of another provider stays, and a second refusal is the answer", async () => {
  const gemini = { type: "reasoning.encrypted", data: "of-gemini", format: "google-gemini-v1" } as const
  const reasoning = Prompt.reasoningPart({ text: "", options: { openrouter: { reasoningDetails: [gemini] } } })
  const answer = Prompt.assistantMessage({ content: [reasoning, Prompt.textPart({ text: "Hello." })] })
  const prompt = Prompt.concat(Prompt.fromMessages([...Prompt.make("Hi").content, answer]), "Well?")
  const { layers, requests } = endpoint(() => relayedRefusal(words))
  const { value } = await run(Agent.run({ prompt, tools: [] }), layers.openRouter)
  assert.deepStrictEqual([value._tag, requests.length], ["ModelFailed", 2])
  assert.include(JSON.stringify(requests[1]), "of-gemini")
})
