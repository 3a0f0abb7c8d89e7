/**
 * Applies `experimental_transform`. Calls may run days after their step, so each step and each value gets new instances.
 */
import type { ToolSet } from "ai"
import * as Arr from "effect/Array"
import type { StepOptions } from "./options.ts"
import type { Part } from "./results.ts"

export const applyTransforms = (
  parts: AsyncIterable<Part>,
  { experimental_transform: transforms }: StepOptions,
  tools: ToolSet
): AsyncIterable<Part> => {
  if (transforms === undefined) return parts
  let stopStream = (): void => {}
  const stoppable = new TransformStream<Part, Part>({
    start: (controller) => void (stopStream = () => controller.terminate())
  })
  return Arr.ensure(transforms).reduce(
    (stream, makeTransform) => stream.pipeThrough(makeTransform({ tools, stopStream })),
    ReadableStream.from(parts).pipeThrough(stoppable)
  )
}

/** A transform that drops the result leaves `null`. */
export const transformResult = async (
  result: Extract<Part, { readonly type: "tool-result" }>,
  options: StepOptions & { readonly tools?: object }
): Promise<unknown> => {
  if (options.experimental_transform === undefined) return result.output
  let value: unknown = null
  for await (const part of applyTransforms(ReadableStream.from([result]), options, options.tools as ToolSet))
    if (part.type === "tool-result") value = part.output
  return value
}
