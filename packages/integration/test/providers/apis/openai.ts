/**
 * OpenAI's Responses API, for a client that stores nothing there.
 */
import { createOpenAI } from "@ai-sdk/openai"
import { inTools } from "../providerRules.ts"
import { type Api, inAnyRequest, piecesOf, signature, usage } from "./api.ts"

function* inItems(items: ReadonlyArray<any>): Generator<string> {
  const [ids, open] = [new Set<string>(), new Set<string>()]
  for (const [i, item] of items.entries()) {
    if (item.type === "function_call") {
      if (item.call_id.length > 64 || ids.has(item.call_id)) yield `the id ${item.call_id} is too long or repeated`
      if (!/^[\w-]{1,64}$/.test(item.name)) yield `the name ${item.name} is invalid`
      ids.add(item.call_id)
      open.add(item.call_id)
    }
    if (item.type === "function_call_output" && !open.delete(item.call_id)) yield "an output has no call"
    if (item.type === "item_reference") yield "an item is not found, because nothing is stored"
    if (item.type !== "reasoning") continue
    if (item.encrypted_content !== signature) yield "reasoning cannot be decrypted"
    if (items[i + 1]?.role !== "assistant" && items[i + 1]?.type !== "function_call")
      yield "reasoning lacks its following item"
  }
  if (open.size > 0) yield "a call has no output"
}

let count = 0

/** The events of one item: its start, its deltas, and its end. */
const item = (output_index: number, empty: object, deltas: ReadonlyArray<object>, whole: object) => {
  const id = `item_${++count}`
  return [
    { type: "response.output_item.added", output_index, item: { id, ...empty } },
    ...deltas.map((delta) => ({ item_id: id, output_index, ...delta })),
    { type: "response.output_item.done", output_index, item: { id, ...empty, ...whole } }
  ]
}

const reasons: Record<string, string> = { length: "max_output_tokens", content_filter: "content_filter" }

export const openai: Api = {
  model: (baseURL) => createOpenAI({ baseURL, apiKey: "key" })("gpt-5"),
  toolsIn: ({ tools = [] }) => tools.map(({ name }: any) => name),
  *faultsOf(request) {
    yield* inAnyRequest(request)
    yield* inItems(request.input)
    yield* inTools((request.tools ?? []).filter(({ type }: any) => type === "function"))
  },
  eventsOf: ({ calls = [], reasoning, text }) => [
    { type: "response.created", response: { id: "resp_1", created_at: 0, model: "gpt-5" } },
    ...(reasoning === undefined
      ? []
      : item(
          0,
          { type: "reasoning" },
          [
            { type: "response.reasoning_summary_part.added", summary_index: 0 },
            { type: "response.reasoning_summary_text.delta", summary_index: 0, delta: reasoning },
            { type: "response.reasoning_summary_part.done", summary_index: 0 }
          ],
          { encrypted_content: signature }
        )),
    ...(text === undefined
      ? []
      : item(1, { type: "message" }, [{ type: "response.output_text.delta", delta: text }], {})),
    ...calls.flatMap(({ arguments: all, id, name }, i) =>
      item(
        2 + i,
        { type: "function_call", call_id: id, name, arguments: "" },
        piecesOf(all).map((delta) => ({ type: "response.function_call_arguments.delta", delta })),
        { arguments: all, status: "completed" }
      )
    )
  ],
  endOf: ({ finish = "" }) => [
    {
      type: finish in reasons ? "response.incomplete" : "response.completed",
      response: {
        incomplete_details: finish in reasons ? { reason: reasons[finish] } : null,
        usage: {
          input_tokens: usage.input,
          input_tokens_details: { cached_tokens: usage.cached },
          output_tokens: usage.output
        }
      }
    }
  ],
  errorOf: (status, message) => {
    const type = status === 429 ? "rate_limit_exceeded" : status < 500 ? "invalid_request_error" : "server_error"
    return { type: "error", sequence_number: 0, error: { type, code: type, message } }
  }
}
