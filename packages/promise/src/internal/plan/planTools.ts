/**
 * Remembers which nodes a builder made, and the tool from which each call was made, so that `run` needs no list of tools. The plan stays plain data.
 */
import { isObject } from "../arguments.ts"
import type { Tool } from "../tool/toolType.ts"

/** A constructor that returns an object makes it the `this` of its subclasses, which then add their private fields to it. */
const Adopter = function (node: object) {
  return node
} as unknown as new (node: object) => object

/** A private field is as invisible as an entry in a `WeakMap`, and far cheaper. */
class Built extends Adopter {
  readonly #tool: Tool | undefined

  constructor(node: object, tool: Tool | undefined) {
    super(node)
    this.#tool = tool
  }

  static readonly has = (node: object): boolean => #tool in node
  static readonly toolOf = (node: object): Tool | undefined => (#tool in node ? node.#tool : undefined)
}

/** Marks a new node. */
export const built = <N extends object>(node: N, tool: Tool | undefined): N => new Built(node, tool) as object as N

/** Whether a builder made this plan. The limits of documents do not apply to it. */
export const wasBuilt = (plan: unknown): boolean => isObject(plan) && Built.has(plan)

/** Copies a node, and gives it an id. */
export const withId = (id: string, node: object): { readonly id: string } => {
  const tool = Built.toolOf(node)
  return tool === undefined ? { id, ...node } : built({ id, ...node }, tool)
}

/** The tools of all calls that `call()` made. A plan that went through JSON has none. */
export const toolsIn = (plan: unknown): ReadonlyArray<Tool> => {
  const found = new Set<Tool>()
  const nodes = new Set([plan])
  for (const node of nodes) {
    if (!isObject(node) && !Array.isArray(node)) continue
    const tool = Built.toolOf(node)
    if (tool !== undefined) found.add(tool)
    else if (!("call" in node)) for (const child of Object.values(node)) nodes.add(child)
  }
  return [...found]
}
