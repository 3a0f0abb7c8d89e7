/**
 * Reads the input of a call: with the digits of its long integers, and as its tool will get it.
 */
import type { ToolCall } from "@langchain/core/messages"
import { toJsonSchema } from "@langchain/core/utils/json_schema"
import { interopParseAsync, isInteropZodSchema } from "@langchain/core/utils/types"
import { exactInput, type ExactInput } from "@toolscope/adapter/internal/shared/portable"

/** `message` is the model's message with this call. */
export const inputOf = (call: ToolCall, tool: unknown, message: () => any): ExactInput<ToolCall["args"]> =>
  exactInput(call.args, {
    schema: () => toJsonSchema(Object(tool).schema),
    text: () => textOf(call, message()),
    // a person who reviews the call sees `args`, so we must not run other digits
    restores: false
  })

/** Some providers keep the text of a call, and so does a message that was streamed. */
const textOf = ({ id }: ToolCall, message: any): string | undefined => {
  const isOwn = (each: any): boolean => each.id === id
  return (
    message.tool_call_chunks?.find(isOwn)?.args ??
    message.additional_kwargs?.tool_calls?.find(isOwn)?.function.arguments
  )
}

/** For the check of an `identity`. Any schema of zod but an object may read parameters that it does not declare. */
export const parametersOf = (tool: unknown): unknown => {
  const { schema } = Object(tool)
  return isInteropZodSchema(schema) && !("shape" in schema) ? undefined : schema
}

/** LangChain applies the defaults and transforms of zod, and none of a JSON Schema. */
export const parseInput = (tool: unknown, input: unknown): unknown => {
  const { schema } = Object(tool)
  return isInteropZodSchema(schema) ? interopParseAsync(schema, input) : input
}
