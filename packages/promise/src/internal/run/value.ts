/**
 * The value of a run in its plain form: a list where the plan was built with a list, `null` for an advisory that gave nothing, and outcomes
 * with plain errors. Nothing here recurses, because a plan may be nested as deep as memory allows.
 */
import { expand } from "@toolscope/core/PlanDocument"
import type * as CoreReport from "@toolscope/core/Report"
import * as Option from "effect/Option"
import { wasList } from "../plan/plan.ts"
import type { CallReport } from "./report.ts"

/** The key under which each policy keeps its children. A node without one of these keys is a call. */
const below = {
  all: "all",
  quorum: "of",
  firstSuccess: "firstSuccess",
  advisory: "advisory",
  settled: "settled",
  atomic: "atomic",
  deadline: "of"
} as const
const policies = Object.keys(below) as ReadonlyArray<keyof typeof below>

/** A node of the plan, as far as the shape of the value depends on it. */
export interface Part {
  readonly policy: keyof typeof below | "call"
  readonly id: string
  /** Index of the node above; -1 for the root. */
  readonly parent: number
  /** JSON Pointer into the plan document. */
  readonly pointer: string
  /** Were the children given as a list? The data of a plan does not say that. */
  readonly isList: boolean
  /** Does its value consist of outcomes, because it is below a `settled`? */
  readonly isOutcome: boolean
}

type Data = Readonly<Record<string, unknown>>

/** All nodes of a plan without faults, in plan order. */
export const partsOf = (plan: unknown): ReadonlyArray<Part> => {
  const parts: Array<Part> = []
  const pending = [{ data: expand({ plan }).plan as Data, parent: -1, pointer: "/plan" }]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const { data, parent, pointer } = next
    const above = parts[parent]
    const isOutcome = above !== undefined && (above.isOutcome || above.policy === "settled")
    const policy = policies.find((name) => Object.hasOwn(data, name)) ?? "call"
    const inside = policy === "call" ? [] : (data[below[policy]] as Data | ReadonlyArray<Data>)
    const index = parts.length
    parts.push({ policy, id: data.id as string, parent, pointer, isList: wasList(inside), isOutcome })
    if (policy === "call") continue
    const to = `${pointer}/${below[policy]}`
    if (!isGroup(policy)) pending.push({ data: inside as Data, parent: index, pointer: to })
    else {
      const children = inside as ReadonlyArray<Data>
      for (let i = children.length - 1; i >= 0; i--) {
        pending.push({ data: children[i]!, parent: index, pointer: `${to}/${i}` })
      }
    }
  }
  return parts
}

const isGroup = (policy: Part["policy"]): boolean =>
  policy === "all" || policy === "quorum" || policy === "firstSuccess"

/** Stands for the value of a node that the value of the plan does not include. */
const absent = Symbol("absent")

/** The value of the core's report in the plain form. `calls` are those of the plain report. */
export const plainValue = (
  parts: ReadonlyArray<Part>,
  report: CoreReport.Report,
  calls: ReadonlyArray<CallReport>
): unknown => {
  const decidedBy = new Map(report.nodes.map((node) => [node.node, node.decidedBy]))
  // From the root down: each node takes its part of the value above it.
  const raw: Array<unknown> = []
  for (const part of parts) {
    const above = parts[part.parent]
    raw.push(above === undefined ? report.value : partOf(raw[part.parent], above, part, decidedBy))
  }
  // From the end back, children come before their parents. Each hands its finished value up, the last child first.
  const handedUp: Array<Array<readonly [id: string, value: unknown]>> = parts.map(() => [])
  let call = calls.length
  let value: unknown
  for (let i = parts.length - 1; i >= 0; i--) {
    const part = parts[i]!
    if (part.policy === "call") call--
    if (raw[i] === absent) continue
    value = part.policy === "call" ? valueOfCall(part, raw[i], calls[call]!) : gather(part, handedUp[i]!)
    handedUp[part.parent]?.push([part.id, value])
  }
  return value
}

const partOf = (
  raw: unknown,
  above: Part,
  { id, isOutcome }: Part,
  decidedBy: ReadonlyMap<string, CoreReport.NodeReport["decidedBy"]>
): unknown => {
  if (raw === absent) return absent
  if (above.policy === "firstSuccess" && !isOutcome) {
    const [winner = ""] = decidedBy.get(above.pointer) ?? []
    return winner.slice(winner.lastIndexOf("/") + 1) === id ? raw : absent
  }
  if (isGroup(above.policy)) {
    return Object.hasOwn(raw as object, id) ? (raw as Readonly<Record<string, unknown>>)[id] : absent
  }
  return above.policy === "advisory" && !isOutcome ? Option.getOrElse(raw as Option.Option<unknown>, () => absent) : raw
}

const gather = ({ isList, isOutcome, policy }: Part, handedUp: ReadonlyArray<readonly [string, unknown]>): unknown => {
  if (!isGroup(policy) || (policy === "firstSuccess" && !isOutcome)) return handedUp[0]?.[1] ?? null
  const children = handedUp.toReversed()
  return isList ? children.map(([, value]) => value) : Object.fromEntries(children)
}

const valueOfCall = ({ isOutcome }: Part, raw: unknown, { error }: CallReport): unknown =>
  isOutcome && error !== undefined ? { _tag: (raw as { readonly _tag: string })._tag, error } : raw
