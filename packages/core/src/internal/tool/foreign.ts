/** Recognises what people bring from other libraries, and says what to write instead. */
import { hasProperty, isObject } from "effect/Predicate"

/** The end of a message about a tool, or a record of tools, that is none of ours. */
export const adviseOnForeignTool = (given: unknown): string =>
  [given, ...(isObject(given) ? Object.values(given) : [])].some((one) => hasProperty(one, "inputSchema"))
    ? ". For a tool of the AI SDK, write Tool.fromPromise(name, { parameters: inputSchema, contract, execute }), or pass it to createChats"
    : ""

export const isAsyncFunction = (u: unknown): boolean => Object.prototype.toString.call(u) === "[object AsyncFunction]"

/** Such a handler would act, and its call would then die. */
export const refuseAsyncHandler = (name: string, handler: unknown, constructor: string): void => {
  if (!isAsyncFunction(handler)) return
  const quoted = JSON.stringify(name)
  throw new TypeError(
    `tool ${quoted}: handler must return an Effect. For an async function, write ${constructor}(${quoted}, { execute, … })`
  )
}
