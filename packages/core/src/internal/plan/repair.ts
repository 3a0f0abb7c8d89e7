/**
 * Corrects the formalities of a plan that a model wrote: it names the children that have no id, and drops each `retry`
 * that a contract forbids. Everything else is left to the checks. Pure.
 */
import * as Contract from "../../Contract.ts"
import { isRecord, omitKey } from "../data/json/json.ts"
import * as ContractRules from "../data/contractRules.ts"

type FindContract = (tool: string) => Contract.Contract | undefined

const childKeys = ["plan", "all", "of", "firstSuccess", "advisory", "settled", "atomic"]

/** Limits the recursion. Deeper parts of a plan stay as they were written. */
const maxDepth = 500

/** A child is named after its tool, so that the model recognises it in the results. */
const suggestId = (child: unknown): string => {
  let node = child
  while (isRecord(node) && typeof node["call"] !== "string")
    node = node["settled"] ?? node["advisory"] ?? node["atomic"] ?? node["of"]
  const name = isRecord(node) ? String(node["call"]) : ""
  return /^[A-Za-z][\w.-]{0,99}$/.test(name) && !["constructor", "prototype"].includes(name) ? name : "part"
}

const addIds = (children: ReadonlyArray<unknown>): ReadonlyArray<unknown> => {
  const usedIds = new Set(children.map((child) => (isRecord(child) ? child["id"] : undefined)))
  return children.map((child, index) => {
    if (!isRecord(child) || (child["id"] ?? undefined) !== undefined) return child
    let id = suggestId(child)
    while (usedIds.has(id)) id += `_${index + 1}`
    usedIds.add(id)
    return { ...child, id }
  })
}

/** `node` is a document, or any part of its plan. */
export const repairPlan = (node: unknown, findContract: FindContract, depth: number = 0): unknown => {
  const repairChild = (child: unknown): unknown => repairPlan(child, findContract, depth + 1)
  if (depth > maxDepth) return node
  if (Array.isArray(node)) return addIds(node).map(repairChild)
  if (!isRecord(node)) return node
  const { call } = node
  if (typeof call !== "string")
    return {
      ...node,
      ...Object.fromEntries(childKeys.filter((key) => key in node).map((key) => [key, repairChild(node[key])]))
    }
  const contract = findContract(call)
  return contract === undefined || ContractRules.canRetry(contract) ? node : omitKey(node, "retry")
}
