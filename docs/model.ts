// The model of the manual's examples for the AI SDK. Save it beside them, or use a real one, such as `anthropic("claude-sonnet-5-5")`.
// For Claude, also pass `providerOptions: { anthropic: { cacheControl: { type: "ephemeral" } } }` beside the model, so that it caches the prompt.
import { convertArrayToReadableStream, MockLanguageModelV4 } from "ai/test"

type Calls = { readonly [tool: string]: object }
type Prompt = Parameters<MockLanguageModelV4["doStream"]>[0]["prompt"]

const usage = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 }
}

/**
 * Answers each message of the user with these turns, and then with "Done.". A turn is a text, or the inputs of its calls by tool:
 * `modelOf({ pay: { order: "1042" } }, "Paid.")`.
 */
export const modelOf = (...turns: ReadonlyArray<Calls | string>): MockLanguageModelV4 => {
  const answer = (prompt: Prompt) => {
    const sinceUser = prompt.slice(prompt.findLastIndex(({ role }) => role === "user"))
    const turn = turns[sinceUser.filter(({ role }) => role === "assistant").length] ?? "Done."
    const calls = Object.entries(typeof turn === "string" ? {} : turn).map(
      ([toolName, input]) =>
        ({ type: "tool-call", toolCallId: crypto.randomUUID(), toolName, input: JSON.stringify(input) }) as const
    )
    const texts = typeof turn === "string" ? [{ type: "text", text: turn } as const] : []
    return {
      calls,
      texts,
      finishReason: { unified: calls.length > 0 ? "tool-calls" : "stop", raw: undefined } as const
    }
  }
  return new MockLanguageModelV4({
    doGenerate: ({ prompt }) => {
      const { calls, finishReason, texts } = answer(prompt)
      return Promise.resolve({ content: [...texts, ...calls], finishReason, usage, warnings: [] })
    },
    doStream: ({ prompt }) => {
      const { calls, finishReason, texts } = answer(prompt)
      const written = texts.flatMap(({ text: delta }) => [
        { type: "text-start", id: "text" } as const,
        { type: "text-delta", id: "text", delta } as const,
        { type: "text-end", id: "text" } as const
      ])
      const finish = { type: "finish", finishReason, usage } as const
      return Promise.resolve({ stream: convertArrayToReadableStream([...written, ...calls, finish]) })
    }
  })
}
