/**
 * Describes a request of `effect/ai` as plain data.
 */
import type { ProviderOptions } from "effect/ai/LanguageModel"
import * as Tool from "effect/ai/Tool"
import * as Result from "effect/Result"

/** A test may offer a schema that JSON Schema cannot express. */
const orNull = (describe: () => unknown): unknown => Result.getOrNull(Result.try(describe))

const describeTool = (tool: Tool.Any): object => ({
  name: tool.name,
  description: Tool.getDescription(tool),
  parameters: orNull(() => Tool.getJsonSchema(tool)),
  strict: Tool.getStrictMode(tool)
})

export const describeRequest = ({ prompt, responseFormat, toolChoice, tools }: ProviderOptions): object => ({
  prompt: prompt.content,
  tools: tools.map(describeTool),
  toolChoice,
  responseFormat:
    responseFormat.type === "json"
      ? { name: responseFormat.objectName, schema: orNull(() => Tool.getJsonSchemaFromSchema(responseFormat.schema)) }
      : undefined
})

/** The agent tries a model of its own with this prompt once in each process, in whichever test comes first. */
export const isProbe = ({ prompt: { content } }: ProviderOptions): boolean => {
  const [message] = content
  const part = content.length === 1 && message?.role === "user" ? message.content[0] : undefined
  return part?.type === "text" && part.text === "sample"
}
