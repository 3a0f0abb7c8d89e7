/**
 * A scripted model of the AI SDK, which writes slowly enough to be interrupted. Replace it with that of a provider.
 */
import { simulateReadableStream } from "ai"
import { MockLanguageModelV4 } from "ai/test"

type Prompt = Parameters<MockLanguageModelV4["doStream"]>[0]["prompt"]
type Answer = readonly [text: string, calls?: { readonly [tool: string]: object }]

export const explanation =
  "One invoice is open: the town hall asks 120 euros for the room in which the club met last month. The amount matches the booking, and the account covers it, so I will pay it as soon as you agree."

const answerTo = (prompt: Prompt): Answer => {
  const last = prompt.at(-1)!
  if (/search/i.test(JSON.stringify(last.content)))
    return last.role === "tool"
      ? ["Without the archive, I know of one invoice: 120 euros for the town hall."]
      : ["Let me search.", { invoices: {}, search: { query: "town hall" } }]
  if (last.role !== "tool")
    return /pay/i.test(JSON.stringify(last.content))
      ? ["Let me look.", { invoices: {}, balance: {} }]
      : ['I only follow a script. Try "Pay the hall" or "Search the archive".']
  const insists = /anyway/i.test(JSON.stringify(prompt.findLast(({ role }) => role === "user")))
  const nothingIsOpen = JSON.stringify(last.content).includes('"value":[]')
  if (nothingIsOpen && !insists)
    return ['No invoice is open. Write "Pay anyway" to see that a second payment is blocked.']
  const paid = last.content.find((part) => part.type === "tool-result" && part.toolName === "pay")
  const reason = nothingIsOpen ? "No invoice is open, but I will try the last one again." : explanation
  if (paid?.type !== "tool-result") return [reason, { pay: { invoice: "H-7", to: "the town hall", euros: 120 } }]
  if (/"outcome":"Unknown"/.test(JSON.stringify(paid.output)))
    return ["The payment may have happened. Please check the account."]
  if (/done before/.test(JSON.stringify(paid.output))) return ["The hall was paid before, so I have not paid again."]
  return [paid.output.type.startsWith("error") ? "I have made no payment." : "The hall is paid."]
}

const usage = {
  inputTokens: { total: 10, noCache: 10, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 5, text: 5, reasoning: 0 }
}

/** `pause` is the time between two words, in milliseconds. */
export const modelOf = (pause: number | null): MockLanguageModelV4 =>
  new MockLanguageModelV4({
    doStream: ({ prompt }) => {
      const [text, calls] = answerTo(prompt)
      const chunks = [
        { type: "text-start", id: "text" },
        ...text.split(/(?<= )/).map((delta) => ({ type: "text-delta", id: "text", delta }) as const),
        { type: "text-end", id: "text" },
        ...Object.entries(calls ?? {}).map(
          ([toolName, input]) =>
            ({ type: "tool-call", toolCallId: crypto.randomUUID(), toolName, input: JSON.stringify(input) }) as const
        ),
        { type: "finish", finishReason: { unified: calls ? "tool-calls" : "stop", raw: undefined }, usage }
      ] as const
      return Promise.resolve({ stream: simulateReadableStream({ chunks: [...chunks], chunkDelayInMs: pause }) })
    }
  })

export const model = modelOf(100)
