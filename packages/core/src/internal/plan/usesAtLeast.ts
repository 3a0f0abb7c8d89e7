/**
 * Finds a quorum with `atLeast` in the JSON of a plan, such as `{ "quorum": 3, "atLeast": 1, "of": […] }`.
 */
import { isRecord } from "../data/json/json.ts"
import { childKeyByPolicy } from "./node.ts"

/** The keys under which a node holds its child or its list of children. */
const childKeys = [...new Set(Object.values(childKeyByPolicy))].filter((key) => key !== undefined)

/** Looks only at the nodes of the plan, so a tool's parameter with that name does not count. */
export const usesAtLeast = (plan: unknown): boolean => {
  // a work list instead of recursion, because a plan can have any depth
  const nodes: Array<unknown> = [plan]
  while (nodes.length > 0) {
    const node = nodes.pop()
    if (!isRecord(node) || "call" in node) continue
    if ("atLeast" in node) return true
    for (const child of childKeys.flatMap((key) => node[key] ?? [])) nodes.push(child)
  }
  return false
}
