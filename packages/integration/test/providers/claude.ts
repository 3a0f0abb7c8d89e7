/**
 * Anthropic's package in front of a model that calls `look` a few times and then answers, without a socket.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { blocks, end, start } from "./apis/anthropic.ts"
import { eventStream } from "./endpoints.ts"

export interface Script {
  /** How many requests one conversation takes. */
  readonly requests: number
  /** What each response reports. */
  readonly inputTokens: number
  /** With `"unreported"`, a response has no count of its cache, not even zero. */
  readonly cachedTokens?: number | "unreported"
  readonly modelId?: string
}

export const claude = ({ cachedTokens = 0, inputTokens, modelId = "claude-sonnet-5-5", requests }: Script) => {
  const bodies: Array<any> = []
  const fetch: typeof globalThis.fetch = async (_, init) => {
    const isLast = bodies.push(JSON.parse(init!.body as string)) % requests === 0
    const usage =
      cachedTokens === "unreported"
        ? { input_tokens: inputTokens, output_tokens: 0 }
        : { input_tokens: inputTokens - cachedTokens, cache_read_input_tokens: cachedTokens, output_tokens: 0 }
    const block = isLast
      ? [
          { type: "text", text: "" },
          { type: "text_delta", text: "Done." }
        ]
      : [{ type: "tool_use", id: `c${bodies.length}`, name: "look", input: {} }]
    const message = { ...start.message, model: modelId, usage }
    return eventStream({ ...start, message }, ...blocks(block), ...end(isLast ? "end_turn" : "tool_use")) as Response
  }
  return { bodies, fetch, model: createAnthropic({ apiKey: "key", fetch })(modelId) }
}
