/**
 * Tools that call other tools, such as the code mode of the AI SDK. Before each step, the AI SDK binds such a tool to the tools that it may
 * call. The bound tool joins its turn like any other, and the calls that it makes run as a part of its own call.
 */
import type { ToolSet } from "ai"
import type { Definition } from "./execute.ts"
import type { Around } from "./scope.ts"

/** How a tool calls others: in this process, or at its provider. */
type Caller = { readonly type: "provider" } | Local
interface Local {
  readonly type: "local"
  readonly bind: (tools: ToolSet) => Definition
}

/** Returns `undefined` for tools that call no others. The property is not enumerable, so a copy of the tool loses it. */
export const callerOf = (definition: object): Caller | undefined =>
  (definition as { readonly experimental_toolCaller?: Caller }).experimental_toolCaller

/** `join` makes a tool of the AI SDK whose `execute` joins the calls of its turn. */
export const wrapCaller = <D extends Definition>(
  definition: D,
  caller: Caller,
  around: Around,
  join: (definition: D) => object
): object => {
  const given = caller.type === "provider" ? caller : { ...caller, bind: binding(caller, around, join as never) }
  // the AI SDK has a function for this, but not in every version of 7
  return Object.defineProperty(join(definition), "experimental_toolCaller", { value: given })
}

const binding =
  ({ bind }: Local, { current, run }: Around, join: (definition: Definition) => object) =>
  (tools: ToolSet) => {
    const execute: Definition["execute"] = (input, options) => {
      const inside = current()
      // the code may run in a thread that does not know whose it is
      const known = Object.entries(tools).map(([name, tool]) => {
        const { execute } = tool as Definition
        if (inside === undefined || typeof execute !== "function") return [name, tool]
        return [
          name,
          { ...tool, execute: (...given: Parameters<typeof execute>) => run(inside, () => execute.apply(tool, given)) }
        ]
      })
      return bind(Object.fromEntries(known) as ToolSet).execute(input, options)
    }
    return join({ ...bind(tools), execute })
  }
