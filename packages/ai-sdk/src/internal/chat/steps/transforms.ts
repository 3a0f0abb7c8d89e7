/**
 * Applies `experimental_transform`. Calls may run days after their step, so each step and each value gets new instances.
 */
import type { ToolSet } from "ai"
import * as Arr from "effect/Array"
import type { StepOptions } from "./options.ts"
import type { Part } from "./results.ts"

export const transformed = (
  parts: AsyncIterable<Part>,
  { experimental_transform: given }: StepOptions,
  tools: ToolSet
): AsyncIterable<Part> => {
  if (given === undefined) return parts
  let stopStream = (): void => {}
  const gate = new TransformStream<Part, Part>({
    start: (controller) => void (stopStream = () => controller.terminate())
  })
  return Arr.ensure(given).reduce(
    (stream, make) => stream.pipeThrough(make({ tools, stopStream })),
    ReadableStream.from(parts).pipeThrough(gate)
  )
}

/** A transform that drops the result leaves `null`. */
export const transformedValue = async (
  result: Extract<Part, { readonly type: "tool-result" }>,
  options: StepOptions & { readonly tools?: object }
): Promise<unknown> => {
  if (options.experimental_transform === undefined) return result.output
  let value: unknown = null
  for await (const part of transformed(ReadableStream.from([result]), options, options.tools as ToolSet))
    if (part.type === "tool-result") value = part.output
  return value
}
