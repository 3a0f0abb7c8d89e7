/**
 * Runs the callbacks around a tool in ADK's order: those of the plugins, then those of the agent. ADK skips them for a call that our plugin answers.
 */
import type { BaseTool, Context } from "@google/adk"
import { callbacksOf } from "./private.ts"

export type Response = Record<string, unknown>

export interface ToolCall {
  readonly tool: BaseTool
  readonly toolArgs: Record<string, unknown>
  readonly toolContext: Context
}

/** The contexts whose callbacks we are running. Our plugin lets those pass. */
const passing = new WeakSet<Context>()

export const isPassing = (context: Context): boolean => passing.has(context)

const run = async (
  { tool, toolArgs: args, toolContext: context }: ToolCall,
  ofPlugins: () => Promise<Response | undefined>,
  when: "before" | "after" | "error",
  more: object
): Promise<Response | undefined> => {
  passing.add(context)
  try {
    let response: unknown = await ofPlugins()
    if (response === undefined || response === null) {
      for (const callback of callbacksOf(context.invocationContext, when)) {
        response = await callback({ tool, args, context, ...more })
        if (response) break
      }
    }
    return response === undefined || response === null ? undefined : responseOf(response)
  } finally {
    passing.delete(context)
  }
}

/** Returns the response with which a callback answers in place of the tool. */
export const beforeTool = (call: ToolCall): Promise<Response | undefined> =>
  run(call, () => call.toolContext.invocationContext.pluginManager.runBeforeToolCallback(call), "before", {})

/** Returns the response with which a callback answers in place of the error. */
export const onToolError = (call: ToolCall, error: Error): Promise<Response | undefined> => {
  const ofPlugins = () => call.toolContext.invocationContext.pluginManager.runOnToolErrorCallback({ ...call, error })
  return run(call, ofPlugins, "error", { error })
}

/** Returns the response as the callbacks have changed it. */
export const afterTool = async (call: ToolCall, result: Response): Promise<Response> => {
  const ofPlugins = () => call.toolContext.invocationContext.pluginManager.runAfterToolCallback({ ...call, result })
  return (await run(call, ofPlugins, "after", { response: result })) ?? result
}

/** ADK needs an object. */
export const responseOf = (value: unknown): Response =>
  typeof value !== "object" || value === null
    ? { result: value }
    : Array.isArray(value)
      ? { results: value }
      : (value as Response)
