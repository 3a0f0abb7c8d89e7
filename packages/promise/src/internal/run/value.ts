/**
 * The value of a run in its plain form: a list where the plan was built with a list, `null` for an advisory that gave nothing, and outcomes
 * with plain errors. Nothing here recurses, because a plan may be nested as deep as memory allows.
 *
 * Below a `settled`, the value consists of the calls' outcomes. A *raw* value is one as the core has it, and
 * `decidedBy` has the paths of the children that decided each node.
 */
import { expand } from "@toolscope/core/PlanDocument"
import type * as CoreReport from "@toolscope/core/Report"
import * as Option from "effect/Option"
import { wasList } from "../plan/plan.ts"
import type { CallReport } from "./report.ts"

/** The key under which each policy keeps its children. A node without one of these keys is a call. */
const childrenKeyByPolicy = {
  all: "all",
  quorum: "of",
  firstSuccess: "firstSuccess",
  advisory: "advisory",
  settled: "settled",
  atomic: "atomic",
  deadline: "of"
} as const
const policies = Object.keys(childrenKeyByPolicy) as ReadonlyArray<keyof typeof childrenKeyByPolicy>

/** A node of the plan, as far as the shape of the value depends on it. */
export interface PlanNodeInfo {
  readonly policy: keyof typeof childrenKeyByPolicy | "call"
  readonly id: string
  /** The index of the parent node, or -1 for the root. */
  readonly parent: number
  /** JSON Pointer into the plan document. */
  readonly pointer: string
  /** Were the children given as a list? The data of a plan does not say that. */
  readonly isList: boolean
  /** Does its value consist of outcomes, because it is below a `settled`? */
  readonly isOutcome: boolean
}

type NodeData = Readonly<Record<string, unknown>>

/** All nodes of a plan without faults, in plan order. */
export const flattenPlan = (plan: unknown): ReadonlyArray<PlanNodeInfo> => {
  const nodes: Array<PlanNodeInfo> = []
  const pending = [{ data: expand({ plan }).plan as NodeData, parent: -1, pointer: "/plan" }]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const { data, parent, pointer } = next
    const parentNode = nodes[parent]
    const isOutcome = parentNode !== undefined && (parentNode.isOutcome || parentNode.policy === "settled")
    const policy = policies.find((name) => Object.hasOwn(data, name)) ?? "call"
    const childData = policy === "call" ? [] : (data[childrenKeyByPolicy[policy]] as NodeData | ReadonlyArray<NodeData>)
    const index = nodes.length
    nodes.push({ policy, id: data.id as string, parent, pointer, isList: wasList(childData), isOutcome })
    if (policy === "call") continue
    const childPointer = `${pointer}/${childrenKeyByPolicy[policy]}`
    if (!hasChildList(policy)) pending.push({ data: childData as NodeData, parent: index, pointer: childPointer })
    else {
      const children = childData as ReadonlyArray<NodeData>
      for (let i = children.length - 1; i >= 0; i--) {
        pending.push({ data: children[i]!, parent: index, pointer: `${childPointer}/${i}` })
      }
    }
  }
  return nodes
}

const hasChildList = (policy: PlanNodeInfo["policy"]): boolean =>
  policy === "all" || policy === "quorum" || policy === "firstSuccess"

/** Marks a node whose value is not part of the plan's value, such as the loser of a race. */
const absent = Symbol("absent")

/** The value of the core's report in the plain form. `calls` are those of the plain report. */
export const plainValue = (
  nodes: ReadonlyArray<PlanNodeInfo>,
  report: CoreReport.Report,
  calls: ReadonlyArray<CallReport>
): unknown => {
  const decidedBy = new Map(report.nodes.map((node) => [node.node, node.decidedBy]))
  // First pass, from the root down: each node extracts its raw value from that of its parent.
  const raw: Array<unknown> = []
  for (const planNode of nodes) {
    const parentNode = nodes[planNode.parent]
    raw.push(
      parentNode === undefined ? report.value : extractChildValue(raw[planNode.parent], parentNode, planNode, decidedBy)
    )
  }
  // Second pass, backwards, so that children come before their parents. Each node passes its converted value to its
  // parent, the last child first.
  const childValues: Array<Array<readonly [id: string, value: unknown]>> = nodes.map(() => [])
  let callIndex = calls.length
  let value: unknown
  for (let i = nodes.length - 1; i >= 0; i--) {
    const planNode = nodes[i]!
    if (planNode.policy === "call") callIndex--
    if (raw[i] === absent) continue
    value =
      planNode.policy === "call"
        ? valueOfCall(planNode, raw[i], calls[callIndex]!)
        : combineChildValues(planNode, childValues[i]!)
    childValues[planNode.parent]?.push([planNode.id, value])
  }
  return value
}

const extractChildValue = (
  raw: unknown,
  parentNode: PlanNodeInfo,
  { id, isOutcome }: PlanNodeInfo,
  decidedBy: ReadonlyMap<string, CoreReport.NodeReport["decidedBy"]>
): unknown => {
  if (raw === absent) return absent
  if (parentNode.policy === "firstSuccess" && !isOutcome) {
    // Only the winner has a value. Its id is the last segment of its path.
    const [winnerPath = ""] = decidedBy.get(parentNode.pointer) ?? []
    return winnerPath.slice(winnerPath.lastIndexOf("/") + 1) === id ? raw : absent
  }
  if (hasChildList(parentNode.policy)) {
    return Object.hasOwn(raw as object, id) ? (raw as Readonly<Record<string, unknown>>)[id] : absent
  }
  return parentNode.policy === "advisory" && !isOutcome
    ? Option.getOrElse(raw as Option.Option<unknown>, () => absent)
    : raw
}

/** Builds the value of a node from those of its children, which come last child first. */
const combineChildValues = (
  { isList, isOutcome, policy }: PlanNodeInfo,
  childValues: ReadonlyArray<readonly [string, unknown]>
): unknown => {
  const hasSingleValue = !hasChildList(policy) || (policy === "firstSuccess" && !isOutcome)
  if (hasSingleValue) {
    const [, onlyValue] = childValues[0] ?? []
    return onlyValue ?? null
  }
  const children = childValues.toReversed()
  return isList ? children.map(([, value]) => value) : Object.fromEntries(children)
}

const valueOfCall = ({ isOutcome }: PlanNodeInfo, raw: unknown, { error }: CallReport): unknown =>
  isOutcome && error !== undefined ? { _tag: (raw as { readonly _tag: string })._tag, error } : raw
