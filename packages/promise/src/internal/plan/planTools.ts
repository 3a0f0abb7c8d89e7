/**
 * Remembers the tool from which each call was made, so that `run` needs no list of tools. The plan stays plain data.
 */
import { isObject } from "../arguments.ts"
import type { Tool } from "../tool/tool.ts"

const tools = new WeakMap<object, Tool>()

export const madeFrom = <N extends object>(tool: Tool, node: N): N => {
  tools.set(node, tool)
  return node
}

/** Copies a node, and gives it an id. */
export const withId = (id: string, node: object): { readonly id: string } => {
  const tool = tools.get(node)
  return tool === undefined ? { id, ...node } : madeFrom(tool, { id, ...node })
}

/** The tools of all calls that `call()` made. A plan that went through JSON has none. */
export const toolsIn = (plan: unknown): ReadonlyArray<Tool> => {
  const found = new Set<Tool>()
  const nodes = new Set([plan])
  for (const node of nodes) {
    if (!isObject(node) && !Array.isArray(node)) continue
    const tool = tools.get(node)
    if (tool !== undefined) found.add(tool)
    else if (!("call" in node)) for (const child of Object.values(node)) nodes.add(child)
  }
  return [...found]
}
