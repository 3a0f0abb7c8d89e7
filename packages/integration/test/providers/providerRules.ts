/**
 * The rules by which OpenAI, Anthropic or Gemini refuse a request to their chat completions API, all at once. They are written from the providers'
 * documented limits, and share no code with the agent.
 */
const name = /^[a-zA-Z_][a-zA-Z0-9_-]{0,63}$/
const id = /^[a-zA-Z0-9_-]{1,40}$/

const bounds = ["minimum", "maximum", "exclusiveMinimum", "multipleOf", "minLength", "maxLength", "maxItems"]

/** The data of a picture that the server cannot decode. */
export const brokenPicture = "QlJPS0VO"

/** A value, and everything in it. */
export const everything = (u: any): Array<any> =>
  typeof u === "object" && u !== null
    ? [u, ...Object.entries(u).flatMap(([key, one]) => [key, ...everything(one)])]
    : [u]

function* inMessages(messages: ReadonlyArray<any>): Generator<string> {
  if (messages.find(({ role }) => role !== "system")?.role !== "user") yield "the first message must be a user's"
  if (messages.at(-1).role === "assistant") yield "the conversation must not end with the assistant"
  const ids = new Set<string>()
  let open = new Set<string>()
  for (const { content, role, tool_call_id: answered, tool_calls: calls = [] } of messages) {
    const parts: Array<any> = typeof content === "string" ? [{ type: "text", text: content }] : (content ?? [])
    if (calls.length === 0 && parts.length === 0) yield "a message is empty"
    // beside calls, an empty string means no content
    if ((calls.length === 0 || content !== "") && parts.some(({ text, type }) => type === "text" && text.trim() === ""))
      yield "a text is blank"
    if (JSON.stringify(parts).includes(brokenPicture)) yield "an image cannot be decoded"
    if (role === "tool") {
      if (!open.delete(answered)) yield `the result ${answered} has no call`
      continue
    }
    if (open.size > 0) yield "a call has no result"
    open = new Set()
    for (const call of calls) {
      if (!id.test(call.id) || ids.has(call.id)) yield `the id ${call.id} is invalid or repeated`
      if (!name.test(call.function.name)) yield `the name ${call.function.name} is invalid`
      const params = JSON.parse(call.function.arguments)
      if (typeof params !== "object" || params === null || Array.isArray(params)) yield "arguments must be an object"
      if (everything(params).some(isHalf)) yield "arguments have half a character"
      ids.add(call.id)
      open.add(call.id)
    }
  }
  if (open.size > 0) yield "a call has no result"
}

export function* inTools(tools: ReadonlyArray<any>): Generator<string> {
  if (new Set(tools.map((tool) => tool.name)).size < tools.length) yield "two tools have one name"
  for (const { name: own, parameters } of tools) {
    if (!name.test(own)) yield `the name ${own} is invalid`
    if (parameters.type !== "object" || ["anyOf", "oneOf", "allOf", "enum", "not"].some((key) => key in parameters))
      yield `${own}: the top must be an object`
    for (const schema of everything(parameters)) {
      if (schema?.type === "array" && (typeof schema.items !== "object" || Array.isArray(schema.items)))
        yield `${own}: an array has no items`
      if (Array.isArray(schema?.type) && "enum" in schema) yield `${own}: an enum has a list of types`
      if (schema?.const !== undefined || schema?.$schema !== undefined) yield `${own}: unknown keyword`
    }
  }
  const strict = tools.filter((tool) => tool.strict === true)
  const schemas = strict.flatMap(({ parameters }) => everything(parameters))
  if (schemas.some((one) => bounds.some((key) => typeof one?.[key] === "number"))) yield "a strict schema has a bound"
  if (strict.length > 20) yield "too many strict tools"
  if (schemas.filter((one) => one?.anyOf !== undefined || Array.isArray(one?.type)).length > 16) yield "too many unions"
  for (const { additionalProperties, properties = {}, required = [] } of schemas.filter(
    (one) => one?.type === "object"
  ))
    if (additionalProperties !== false || Object.keys(properties).length !== required.length)
      yield "a strict object must be closed, and require all"
}

export const isHalf = (u: unknown): boolean => typeof u === "string" && Buffer.from(u).toString() !== u

/** A text that the content filter refuses. */
export const forbiddenText = "forbidden words"

/** Rules that only some providers have, or that no client can know in advance. Each returns the words of its provider if it refuses. */
export const ownRules: Readonly<Record<string, (request: any) => { status: number; message: string } | undefined>> = {
  "Mistral's order of roles": ({ messages }) =>
    refusal(
      messages.some(({ role }: any, i: number) => role === "user" && messages[i - 1]?.role === "tool"),
      "Unexpected role 'user' after role 'tool'"
    ),
  "a chat template that wants alternating roles": ({ messages }) =>
    refusal(
      messages.some(
        ({ role }: any, i: number) => ["user", "assistant"].includes(role) && messages[i - 1]?.role === role
      ),
      "After the optional system message, conversation roles must alternate user/assistant/user/assistant/..."
    ),
  "Anthropic's limit of the grammar": ({ tools = [] }) =>
    refusal(
      tools.some((tool: any) => tool.function.strict === true),
      "Schema is too complex for compilation."
    ),
  "Anthropic's names of properties": ({ tools = [] }) =>
    refusal(
      tools.some((tool: any) =>
        Object.keys(tool.function.parameters.properties).some((key) => !/^[\w.-]{1,64}$/.test(key))
      ),
      "tools.0.custom.input_schema.properties: Property keys should match pattern '^[a-zA-Z0-9_.-]{1,64}$'"
    ),
  "llama.cpp without a model for pictures": ({ messages }) =>
    refusal(JSON.stringify(messages).includes('"image_url"'), "image input is not supported", 500),
  "a content filter": ({ messages }) =>
    refusal(JSON.stringify(messages).includes(forbiddenText), "Your input was flagged for moderation", 403)
}

const refusal = (isRefused: boolean, message: string, status = 400) => (isRefused ? { status, message } : undefined)

/** Why every provider might refuse the request. */
export const faultsOf = (request: any): ReadonlyArray<string> => [
  ...(everything(request).some(isHalf) ? ["a text has half a character"] : []),
  ...inMessages(request.messages),
  ...inTools((request.tools ?? []).map((tool: any) => tool.function))
]
