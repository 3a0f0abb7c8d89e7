/** Recognises what people bring from other libraries, and says what to write instead. */
import { hasProperty, isObject } from "effect/Predicate"

/** The end of a message about a tool, or a record of tools, that is none of ours. */
export const adviseOnForeignTool = (toolOrTools: unknown): string =>
  [toolOrTools, ...(isObject(toolOrTools) ? Object.values(toolOrTools) : [])].some((candidate) =>
    hasProperty(candidate, "inputSchema")
  )
    ? ". For a tool of the AI SDK, write Tool.fromPromise(name, { parameters: inputSchema, contract, execute }), or pass it to createChats"
    : ""

export const isAsyncFunction = (u: unknown): boolean => Object.prototype.toString.call(u) === "[object AsyncFunction]"

/**
 * Throws if `handler` is an async function. It would have its side effects, and its call would then die because it
 * returned no Effect.
 */
export const refuseAsyncHandler = (name: string, handler: unknown, constructor: string): void => {
  if (!isAsyncFunction(handler)) return
  const quoted = JSON.stringify(name)
  throw new TypeError(
    `tool ${quoted}: handler must return an Effect. For an async function, write ${constructor}(${quoted}, { execute, … })`
  )
}
