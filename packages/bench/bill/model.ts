/**
 * Anthropic's package in front of a model that plays a task, without a socket. It records each request with its response.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { type Block, type Body, type Exchange, textOfBlock } from "./price.ts"
import type { Task } from "./tasks.ts"

export type Model = ReturnType<ReturnType<typeof createAnthropic>>

const modelId = "claude-sonnet-5-5"

const listBlockEvents = ({ input, name, text }: Block, index: number, id: string): ReadonlyArray<object> => {
  const [start, delta] =
    text === undefined
      ? [
          { type: "tool_use", id, name, input: {} },
          { type: "input_json_delta", partial_json: JSON.stringify(input) }
        ]
      : [
          { type: "text", text: "" },
          { type: "text_delta", text }
        ]
  return [
    { type: "content_block_start", index, content_block: start },
    { type: "content_block_delta", index, delta },
    { type: "content_block_stop", index }
  ]
}

/** The usage is a placeholder, because `price.ts` counts the tokens afterwards. */
const streamResponse = (blocks: ReadonlyArray<Block>, requestNumber: number): Response => {
  const stop_reason = blocks.some(({ name }) => name !== undefined) ? "tool_use" : "end_turn"
  const events = [
    {
      type: "message_start",
      message: { id: `msg_${requestNumber}`, model: modelId, role: "assistant", usage: { input_tokens: 1 } }
    },
    ...blocks.flatMap((block, index) => listBlockEvents(block, index, `toolu_${requestNumber}_${index}`)),
    { type: "message_delta", delta: { stop_reason }, usage: { output_tokens: 1 } },
    { type: "message_stop" }
  ]
  return new Response(events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(""), {
    headers: { "content-type": "text/event-stream" }
  })
}

const hasRunningCall = ({ messages }: Body): boolean =>
  messages.at(-1)!.content.some((block) => textOfBlock(block).includes('"Running"'))

export const playTask = ({
  answer,
  turns
}: Task): { readonly model: Model; readonly exchanges: ReadonlyArray<Exchange> } => {
  const exchanges: Array<Exchange> = []
  const remainingTurns = [...turns]
  const respond = (body: Body): ReadonlyArray<Block> => {
    // The model has nothing else to do while a call runs, so it spends a request on waiting.
    const calls = hasRunningCall(body) ? [{ name: "toolscope_wait", input: {} }] : remainingTurns.shift()
    if (calls === undefined) return [{ text: answer }]
    return [{ text: "I will check that next." }, ...calls.map(({ input, name }) => ({ name, input }))]
  }
  const fetch: typeof globalThis.fetch = (_, init) => {
    const body = JSON.parse(init!.body as string) as Body
    const response = respond(body)
    exchanges.push({ body, response })
    return Promise.resolve(streamResponse(response, exchanges.length))
  }
  return { exchanges, model: createAnthropic({ apiKey: "none", baseURL: "http://model.invalid", fetch })(modelId) }
}
