/**
 * Tools that call other tools, such as the code mode of the AI SDK. Before each step, the AI SDK binds such a tool to the tools that it may
 * call. The bound tool joins its turn like any other, and the calls that it makes run as a part of its own call.
 */
import type { ToolSet } from "ai"
import type { ToolDefinition } from "./execute.ts"
import type { CallScope } from "./callScope.ts"

/** How a tool calls others: in this process, or at its provider. */
type ToolCaller = { readonly type: "provider" } | LocalCaller
interface LocalCaller {
  readonly type: "local"
  readonly bind: (tools: ToolSet) => ToolDefinition
}

/** Returns `undefined` for tools that call no others. The property is not enumerable, so a copy of the tool loses it. */
export const findToolCaller = (definition: object): ToolCaller | undefined =>
  (definition as { readonly experimental_toolCaller?: ToolCaller }).experimental_toolCaller

/**
 * Wraps a tool that calls others. `joinTurn` makes a tool of the AI SDK whose `execute` joins the calls of its turn.
 */
export const wrapCallerTool = <D extends ToolDefinition>(
  definition: D,
  caller: ToolCaller,
  callScope: CallScope,
  joinTurn: (definition: D) => object
): object => {
  const wrappedCaller =
    caller.type === "provider" ? caller : { ...caller, bind: wrapBind(caller, callScope, joinTurn as never) }
  // the AI SDK has a function for this, but not in every version of 7
  return Object.defineProperty(joinTurn(definition), "experimental_toolCaller", { value: wrappedCaller })
}

const wrapBind =
  (
    { bind }: LocalCaller,
    { current: findCurrentCall, run: runInCall }: CallScope,
    joinTurn: (definition: ToolDefinition) => object
  ) =>
  (tools: ToolSet) => {
    const execute: ToolDefinition["execute"] = (input, options) => {
      const parentCall = findCurrentCall()
      // The program may run in another thread, which loses the asynchronous context. So bind each tool to the current
      // call.
      const scopedEntries = Object.entries(tools).map(([name, tool]) => {
        const { execute } = tool as ToolDefinition
        if (parentCall === undefined || typeof execute !== "function") return [name, tool]
        return [
          name,
          {
            ...tool,
            execute: (...args: Parameters<typeof execute>) => runInCall(parentCall, () => execute.apply(tool, args))
          }
        ]
      })
      return bind(Object.fromEntries(scopedEntries) as ToolSet).execute(input, options)
    }
    return joinTurn({ ...bind(tools), execute })
  }
