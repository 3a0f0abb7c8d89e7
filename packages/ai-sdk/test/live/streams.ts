/**
 * A mock model that plays the raw parts of a provider.
 */
import { MockLanguageModelV4 } from "ai/test"

export type RawPart =
  Awaited<ReturnType<MockLanguageModelV4["doStream"]>>["stream"] extends ReadableStream<infer P> ? P : never

export const text = (delta: string, end: object = {}): Array<RawPart> => [
  { type: "text-start", id: "t" },
  { type: "text-delta", id: "t", delta },
  { type: "text-end", id: "t", ...end }
]

export const call = (toolCallId: string, toolName: string, more: object = {}): RawPart => ({
  type: "tool-call",
  toolCallId,
  toolName,
  input: "{}",
  ...more
})

/** Gives these answers in order, and then says "Done.". `check` may refuse a request, which it gets as JSON. */
export const playing = (
  [...answers]: ReadonlyArray<ReadonlyArray<RawPart>>,
  check?: (prompt: string) => void
): MockLanguageModelV4 =>
  new MockLanguageModelV4({
    doStream: async ({ prompt }) => {
      check?.(JSON.stringify(prompt))
      const parts = structuredClone(answers.shift() ?? text("Done."))
      const unified = parts.some((part) => part.type === "tool-call" && !part.providerExecuted) ? "tool-calls" : "stop"
      const usage = { inputTokens: { total: 10 }, outputTokens: { total: 5 } }
      return { stream: ReadableStream.from([...parts, { type: "finish", finishReason: { unified }, usage }]) as never }
    }
  })
