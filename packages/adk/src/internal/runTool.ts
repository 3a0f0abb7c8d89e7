/**
 * Runs a tool of ADK. A `FunctionTool` replaces every error with a plain one that has only its message. That would hide
 * a `Refusal`, and the status or cause that shows a lost answer, so we watch its function.
 */
import { type BaseTool, FunctionTool, LongRunningFunctionTool } from "@google/adk"
import { isRefusal } from "@toolscope/adapter/internal/shared/portable"

const hasOnlyMessage = (error: unknown): boolean =>
  error instanceof Error && error.constructor === Error && error.cause === undefined && Object.keys(error).length === 0

export const runTool = async (tool: BaseTool, request: Parameters<BaseTool["runAsync"]>[0]): Promise<unknown> => {
  const execute: unknown = Reflect.get(tool, "execute")
  // a stand-in would lack the private fields of another subclass
  const isOfAdk = tool.constructor === FunctionTool || tool.constructor === LongRunningFunctionTool
  if (!isOfAdk || typeof execute !== "function") return tool.runAsync(request)
  let thrown: unknown
  const watched = async (...given: ReadonlyArray<unknown>): Promise<unknown> => {
    try {
      return await Reflect.apply(execute, tool, given)
    } catch (error) {
      thrown = error
      throw error
    }
  }
  try {
    return await (Object.create(tool, { execute: { value: watched } }) as BaseTool).runAsync(request)
  } catch (error) {
    if (isRefusal(thrown)) throw thrown
    if (error instanceof Error && thrown !== undefined && thrown !== error && !hasOnlyMessage(thrown))
      Object.defineProperty(error, "cause", { value: thrown, configurable: true, writable: true })
    throw error
  }
}
