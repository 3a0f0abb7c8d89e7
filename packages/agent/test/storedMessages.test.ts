/**
 * Logs hold the messages of an answer in the format of `Prompt.Prompt`, although a faster schema writes them.
 */
import { assert, it } from "@effect/vitest"
import { Prompt } from "effect/ai"
import * as Schema from "effect/Schema"
import { Messages } from "../src/internal/provider/answer.ts"

const [ours, theirs] = [Schema.toCodecJson(Messages), Schema.toCodecJson(Prompt.Prompt)]
const options = { anthropic: { signature: "s" }, other: null }
const file = (data: string | Uint8Array | URL, fileName?: string) =>
  Prompt.filePart({ mediaType: "image/png", data, fileName })
const result = { id: "a", name: "t", isFailure: false, providerExecuted: true }
const results = [
  Prompt.toolResultPart({ ...result, result: { n: [1, null] } }),
  Prompt.toolResultPart({ ...result, result: null, modelOutput: undefined }),
  Prompt.toolResultPart({ ...result, result: "x", modelOutput: [Prompt.textPart({ text: "y" }), file("AQ==")] })
]
const parts = [
  Prompt.textPart({ text: "plain" }),
  Prompt.textPart({ text: "", options }),
  Prompt.reasoningPart({ text: "hm", options }),
  file("https://example.com/a.png", "a.png"),
  file(new URL("https://example.com/a.png")),
  file(Uint8Array.of(1, 2)),
  Prompt.toolCallPart({ id: "a", name: "t", params: { b: 1, a: { _tag: "URL" } }, providerExecuted: false }),
  Prompt.toolApprovalRequestPart({ approvalId: "p", toolCallId: "a" }),
  ...results
]
const messages = [
  ...parts.map((part) => Prompt.assistantMessage({ content: [part] })),
  Prompt.assistantMessage({ content: parts, options }),
  Prompt.assistantMessage({ content: [] }),
  Prompt.toolMessage({ content: results })
]

it("writes the same text as Prompt.Prompt, and reads the same messages from it", () => {
  for (const prompt of [[], messages, ...messages.map((message) => [message])].map(Prompt.fromMessages)) {
    const json = Schema.encodeSync(theirs)(prompt)
    assert.strictEqual(JSON.stringify(Schema.encodeSync(ours)(prompt)), JSON.stringify(json))
    assert.deepStrictEqual(Schema.decodeSync(ours)(json), Schema.decodeSync(theirs)(json))
  }
})

it("refuses what Prompt.Prompt refuses", () => {
  const wrong = [Prompt.toolResultPart({ ...result, result: new Map() }), Prompt.textPart({ text: 1 as never })]
  for (const part of wrong) {
    const prompt = Prompt.fromMessages([Prompt.assistantMessage({ content: [part] })])
    for (const codec of [ours, theirs]) assert.throws(() => Schema.encodeSync(codec)(prompt))
  }
})
