/**
 * Reads the plan of `fanout.opened` into a list of nodes in plan order. Does not use the core's code, so that the laws depend only on the
 * format.
 */
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"

export type Policy = "call" | "all" | "quorum" | "firstSuccess" | "advisory" | "settled" | "atomic" | "deadline"

export interface PlanNode {
  readonly policy: Policy
  /** JSON Pointer, from `/plan`. */
  readonly pointer: string
  /** The ids that lead to the node. `/` at the root. */
  readonly path: string
  readonly parent: PlanNode | undefined
  readonly children: ReadonlyArray<PlanNode>
  /** For `call`: the name of the tool, and its parameters as JSON. */
  readonly tool: string
  readonly params: unknown
  /** For `quorum`: the number of successes that it needs. */
  readonly need: number
  /** For `quorum`: the number of successes that is enough once all children have ended. */
  readonly atLeast: number
  /** For `quorum`: must the values agree, and does the journal show if they do? */
  readonly agree: "no" | "equal" | "custom"
  /** For `quorum`: are the effects of surplus children undone? */
  readonly undoesSurplus: boolean
  /** For `firstSuccess`: do the children run one after the other? */
  readonly isSerial: boolean
  /** The grace of an `advisory`, or the duration of a `deadline`, in milliseconds. */
  readonly millis: number
  /** For `call`: the `timeout` that the plan sets, in milliseconds. */
  readonly timeout: number
}

type NodeDraft = { -readonly [K in keyof PlanNode]: PlanNode[K] } & { children: Array<PlanNode> }

interface Visit {
  readonly json: any
  readonly pointer: string
  readonly path: string
  readonly parent: NodeDraft | undefined
}

const defaultGraceMillis = 250

/** By policy: the JSON key that holds a node's list of children, or its only child. */
const childListKeys = { all: "all", quorum: "of", firstSuccess: "firstSuccess" } as const
const singleChildKeys = { advisory: "advisory", settled: "settled", atomic: "atomic", deadline: "of" } as const
const policies: ReadonlyArray<Policy> = [
  "call",
  "all",
  "quorum",
  "firstSuccess",
  "advisory",
  "settled",
  "atomic",
  "deadline"
]

const toMillis = (input: unknown, ifAbsent: number): number =>
  input === undefined
    ? ifAbsent
    : Option.match(Duration.fromInput(input as Duration.Input), {
        onNone: () => ifAbsent,
        onSome: Duration.toMillis
      })

/**
 * The nodes of a plan in plan order, parents before children. `undefined` if the plan is invalid. `caller` is the path of the call that runs it.
 */
export const readPlan = (plan: unknown, caller = "/"): ReadonlyArray<PlanNode> | undefined => {
  const nodes: Array<NodeDraft> = []
  const stack: Array<Visit> = [{ json: plan, pointer: "/plan", path: caller === "/" ? "" : caller, parent: undefined }]
  for (let visit = stack.pop(); visit !== undefined; visit = stack.pop()) {
    const { json, parent, path, pointer } = visit
    if (typeof json !== "object" || json === null) return undefined
    const policy = policies.find((name) => name in json)
    if (policy === undefined) return undefined
    const node: NodeDraft = {
      policy,
      pointer,
      path: path === "" ? "/" : path,
      parent,
      children: [],
      tool: policy === "call" ? String(json.call) : "",
      params: policy === "call" ? json.params : undefined,
      need: policy === "quorum" ? Number(json.quorum) : 0,
      atLeast: policy === "quorum" ? Number(json.atLeast ?? json.quorum) : 0,
      agree: json.agree === true ? "equal" : json.agree === undefined || json.agree === false ? "no" : "custom",
      undoesSurplus: policy === "quorum" && json.surplus === "undo",
      isSerial: policy === "firstSuccess" && (json.stagger === "infinity" || toMillis(json.stagger, 0) === Infinity),
      millis: policy === "advisory" ? toMillis(json.grace, defaultGraceMillis) : toMillis(json.deadline, Infinity),
      timeout: toMillis(json.timeout, Infinity)
    }
    nodes.push(node)
    parent?.children.push(node)
    if (policy === "all" || policy === "quorum" || policy === "firstSuccess") {
      const key = childListKeys[policy]
      const list: unknown = json[key]
      if (!Array.isArray(list)) return undefined
      for (let i = list.length - 1; i >= 0; i--) {
        const child = list[i] as { readonly id?: unknown } | null
        stack.push({
          json: child,
          pointer: `${pointer}/${key}/${i}`,
          path: `${path}/${String(child?.id)}`,
          parent: node
        })
      }
    } else if (policy !== "call") {
      const key = singleChildKeys[policy]
      stack.push({ json: json[key], pointer: `${pointer}/${key}`, path, parent: node })
    }
  }
  return nodes
}

/** The node itself, its parent, and so on up to the root. */
export function* selfAndAncestors(node: PlanNode): Generator<PlanNode> {
  for (let current: PlanNode | undefined = node; current !== undefined; current = current.parent) yield current
}

/** The calls at and below a node, in plan order. */
export const callsBelow = (node: PlanNode): ReadonlyArray<PlanNode> => {
  const calls: Array<PlanNode> = []
  const stack = [node]
  for (let current = stack.pop(); current !== undefined; current = stack.pop()) {
    if (current.policy === "call") calls.push(current)
    for (let i = current.children.length - 1; i >= 0; i--) stack.push(current.children[i]!)
  }
  return calls
}

/** Must this call start and succeed for the plan to succeed? */
export const isEssentialCall = (call: PlanNode): boolean =>
  [...selfAndAncestors(call)].slice(1).every(({ atLeast, children, policy }) => {
    if (policy === "quorum") return atLeast === children.length
    if (policy === "firstSuccess") return children.length === 1
    return policy === "all" || policy === "atomic" || policy === "deadline"
  })
