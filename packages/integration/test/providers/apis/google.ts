/**
 * Gemini's `streamGenerateContent`.
 */
import { createGoogle } from "@ai-sdk/google"
import { type Api, inAnyRequest, isObject, signature, usage } from "./api.ts"

const name = /^[a-zA-Z_][\w.:-]{0,63}$/

function* inContents(contents: ReadonlyArray<any>): Generator<string> {
  if (contents[0].role !== "user") yield "a call must follow a user's turn"
  let open = 0
  for (const { parts } of contents) {
    if (parts.length === 0) yield "a turn has no parts"
    if (parts.some(({ text }: any) => text === "")) yield "a text is empty"
    if (parts.filter((part: any) => part.functionResponse).length !== open) yield "each call needs one response"
    const calls = parts.filter((part: any) => part.functionCall)
    if (calls.length > 0 && calls[0].thoughtSignature !== signature) yield "a call lacks its thought signature"
    if (calls.some(({ functionCall: { args } }: any) => !isObject(args))) yield "args must be an object"
    open = calls.length
  }
  if (open > 0) yield "a call has no response"
}

const declared = ({ tools = [] }: any): Array<any> => tools.flatMap((tool: any) => tool.functionDeclarations ?? [])

const chunk = (parts: ReadonlyArray<object>, more = {}) => ({
  candidates: [{ content: { role: "model", parts }, ...more }]
})

/** Gemini sends arguments as values, so they are always an object. */
const argsOf = (text: string): unknown => (/^\{.*\}$/.test(text) ? JSON.parse(text) : {})

const reasons: Record<string, string> = { length: "MAX_TOKENS", content_filter: "SAFETY" }
const errors: Record<number, string> = { 400: "INVALID_ARGUMENT", 429: "RESOURCE_EXHAUSTED" }

export const google: Api = {
  model: (baseURL) => createGoogle({ baseURL, apiKey: "key" })("gemini-3-pro-preview"),
  toolsIn: (request) => declared(request).map(({ name }) => name),
  *faultsOf(request) {
    yield* inAnyRequest(request)
    yield* inContents(request.contents)
    for (const tool of declared(request)) {
      if (!name.test(tool.name)) yield `the name ${tool.name} is invalid`
      const { type = "object" } = tool.parametersJsonSchema ?? tool.parameters ?? {}
      if (type !== "object") yield `${tool.name}: the top must be an object`
    }
  },
  eventsOf: ({ calls = [], reasoning, text }) => [
    ...(reasoning === undefined ? [] : [chunk([{ text: reasoning, thought: true }])]),
    ...(text === undefined ? [] : [chunk([{ text }])]),
    ...calls.map(({ arguments: all, name }, i) =>
      chunk([{ functionCall: { name, args: argsOf(all) }, ...(i === 0 && { thoughtSignature: signature }) }])
    )
  ],
  endOf: ({ finish = "" }) => [
    {
      ...chunk([], { finishReason: reasons[finish] ?? "STOP" }),
      usageMetadata: {
        promptTokenCount: usage.input,
        cachedContentTokenCount: usage.cached,
        candidatesTokenCount: usage.output
      }
    }
  ],
  errorOf: (code, message) => ({ error: { code, message, status: errors[code] ?? "INTERNAL" } })
}
