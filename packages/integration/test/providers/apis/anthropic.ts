/**
 * Anthropic's Messages API.
 */
import { createAnthropic } from "@ai-sdk/anthropic"
import { inTools } from "../providerRules.ts"
import { type Api, inAnyRequest, isObject, piecesOf, signature, usage } from "./api.ts"

function* inMessages(messages: ReadonlyArray<any>): Generator<string> {
  if (messages[0].role !== "user") yield "the first message must be a user's"
  const ids = new Set<string>()
  let open: Array<string> = []
  for (const { content, role } of messages) {
    if (content.length === 0) yield "a message is empty"
    const results = content.filter(({ type }: any) => type === "tool_result").map((block: any) => block.tool_use_id)
    if (results.toSorted().join() !== open.toSorted().join()) yield "each call needs one result in the next message"
    if (content.slice(0, results.length).some(({ type }: any) => type !== "tool_result"))
      yield "results must come first"
    open = []
    for (const block of content.flatMap((one: any) => [one, ...(Array.isArray(one.content) ? one.content : [])])) {
      if (block.type === "text" && block.text.trim() === "") yield "a text is blank"
      if (block.type === "thinking" && block.signature !== signature) yield "thinking has an invalid signature"
      if (block.type === "image" && !/^image\/(png|jpeg|gif|webp)$/.test(block.source.media_type ?? "image/png"))
        yield "an image has an unknown type"
      if (block.type !== "tool_use") continue
      if (role !== "assistant" || !/^[\w-]+$/.test(block.id) || ids.has(block.id)) yield `the id ${block.id} is invalid`
      if (!isObject(block.input)) yield "an input must be an object"
      ids.add(block.id)
      open.push(block.id)
    }
  }
  if (open.length > 0) yield "a call has no result"
}

export const start = {
  type: "message_start",
  message: {
    id: "msg_1",
    model: "claude-sonnet-4-5",
    role: "assistant",
    usage: { input_tokens: usage.input - usage.cached, cache_read_input_tokens: usage.cached, output_tokens: 0 }
  }
}

/** The events of blocks, each of which is its start and its deltas. */
export const blocks = (...all: ReadonlyArray<ReadonlyArray<object>>): ReadonlyArray<object> =>
  all.flatMap(([content_block, ...deltas], index) => [
    { type: "content_block_start", index, content_block },
    ...deltas.map((delta) => ({ type: "content_block_delta", index, delta })),
    { type: "content_block_stop", index }
  ])

export const end = (stop_reason: string): ReadonlyArray<object> => [
  { type: "message_delta", delta: { stop_reason, stop_sequence: null }, usage: { output_tokens: usage.output } },
  { type: "message_stop" }
]

const reasons: Record<string, string> = { length: "max_tokens", content_filter: "refusal" }
const errors: Record<number, string> = {
  400: "invalid_request_error",
  429: "rate_limit_error",
  529: "overloaded_error"
}

export const anthropic: Api = {
  model: (baseURL) => createAnthropic({ baseURL, apiKey: "key" })("claude-sonnet-4-5"),
  toolsIn: ({ tools = [] }) => tools.map(({ name }: any) => name),
  *faultsOf(request) {
    yield* inAnyRequest(request)
    yield* inMessages(request.messages)
    const own = (request.tools ?? []).filter((tool: any) => "input_schema" in tool)
    yield* inTools(own.map((tool: any) => ({ ...tool, parameters: tool.input_schema })))
    if (typeof request.max_tokens !== "number") yield "max_tokens is required"
    if (JSON.stringify(request).split('"cache_control"').length > 5) yield "more than 4 blocks have cache_control"
  },
  eventsOf: ({ calls = [], reasoning, text }) => [
    start,
    ...blocks(
      ...(reasoning === undefined
        ? []
        : [
            [
              { type: "thinking", thinking: "" },
              { type: "thinking_delta", thinking: reasoning },
              { type: "signature_delta", signature }
            ]
          ]),
      ...(text === undefined
        ? []
        : [
            [
              { type: "text", text: "" },
              { type: "text_delta", text }
            ]
          ]),
      ...calls.map(({ arguments: all, id, name }) => [
        { type: "tool_use", id, name, input: {} },
        ...piecesOf(all).map((partial_json) => ({ type: "input_json_delta", partial_json }))
      ])
    )
  ],
  endOf: ({ calls = [], finish = "" }) => end(reasons[finish] ?? (calls.length > 0 ? "tool_use" : "end_turn")),
  errorOf: (status, message) => ({ type: "error", error: { type: errors[status] ?? "api_error", message } })
}
