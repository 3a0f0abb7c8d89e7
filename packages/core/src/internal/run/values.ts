/**
 * Composes the value of a plan from those of its calls.
 *
 * Calls and policies are given by their index in the plan, whose nodes are in pre-order: a subtree is the `size` nodes
 * from its root on. A child is **counted** if its parent's decision rests on it.
 *
 * A `settled` node has the outcomes of its calls as its value, whether or not they succeeded. An `advisory` node is
 * decided as `some` if it has a value, and otherwise as `none`.
 */
import * as Equal from "effect/Equal"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Decision from "../decision/decision.ts"
import type { Encoded } from "../data/json/codec.ts"
import { toComparable } from "../data/json/json.ts"
import { requireSync } from "../plan/faults.ts"
import { type CompiledPlan, type CompiledNode, functionPlaceholder, rootNode } from "../plan/node.ts"
import type { QuorumResults } from "./agreements.ts"
import type { CallFacts } from "./facts.ts"
import type { Calls } from "./calls.ts"

interface Run {
  readonly calls: Calls
  readonly compiled: CompiledPlan
  readonly decisionState: Decision.State
}

/** The value of a subtree that has succeeded. */
export const planValueOf = ({ calls, compiled, decisionState }: Run, root: number): unknown =>
  composeValue(compiled, decisionState, root, {
    value: (call) => calls.valueAt(call),
    outcome: (call) => calls.at(call).conclusion?.outcome,
    some: Option.some,
    none: Option.none()
  })

/** The calls whose outcomes are part of the value: those below a `settled` that every policy above has counted. */
export const callsInValue = ({ compiled: { nodes }, decisionState }: Run): Array<number> => {
  const calls: Array<number> = []
  // The nodes from the current one up to this index lie below a counted `settled`.
  let settledEnd = 0
  for (let i = 0; i < nodes.length; i++) {
    const { policy, size } = nodes[i]!
    if (i < settledEnd) {
      if (policy === "call") calls.push(i)
    } else if (i !== rootNode && !Decision.isCounted(decisionState, i)) i += size - 1
    else if (policy === "settled") settledEnd = i + size
  }
  return calls
}

/** Like `planValueOf`, but as JSON. The result contains secrets unless `readJson` masks them. */
export const planJsonOf = (
  { calls, compiled, decisionState }: Run,
  root: number,
  outcome: (call: CallFacts) => unknown,
  readJson = ({ json }: Encoded): unknown => json
): unknown =>
  composeValue(compiled, decisionState, root, {
    value: (call) => {
      const { end } = calls.at(call)
      return end?._tag === "success" ? readJson(end) : undefined
    },
    outcome: (call) => outcome(calls.at(call)),
    some: (value) => value,
    none: null
  })

/**
 * Whether two succeeded children of a quorum agree. `agree: true` compares their values as JSON. Otherwise `agree` is
 * the user's `Equivalence`, and this throws if that does.
 */
export const doChildrenAgree = (run: Run, quorum: number, a: number, b: number): boolean => {
  const { node } = run.compiled.nodes[quorum]!
  // a plan that was read from the log lacks the function
  if (node.policy !== "quorum" || node.agree === functionPlaceholder) return false
  if (node.agree !== true) return requireSync(node.agree!(planValueOf(run, a) as never, planValueOf(run, b) as never))
  return Equal.equals(comparableResultOf(run, quorum, a), comparableResultOf(run, quorum, b))
}

/** `compile` allows no `settled` below such a quorum, so the values contain no outcomes. */
const comparableResultOf = (run: Run, quorum: number, child: number): unknown =>
  toComparable(
    planJsonOf(run, child, () => undefined),
    comparisonCacheOf(run.compiled.nodes[quorum]!)
  )

/** Returns the results of a quorum with `agree: true`. The user's `Equivalence` has no hash, so its quorum has none. */
export const findEqualityResults = (run: Run, quorum: number): QuorumResults | undefined => {
  const { node } = run.compiled.nodes[quorum]!
  if (node.policy !== "quorum" || node.agree !== true) return undefined
  return {
    comparableOf: (child) => comparableResultOf(run, quorum, child),
    beginsGroup: (child) => run.decisionState.agreesWith[child] === child
  }
}

/** By quorum: a cache for `toComparable`. A quorum may compare each result many times, but copies it only once. */
const comparisonCacheOf = memoize((_quorum: CompiledNode) => new WeakMap<object, unknown>())

/** How to write the values of calls and advisories. */
interface ValueFormat {
  readonly value: (call: number) => unknown
  readonly outcome: (call: number) => unknown
  readonly some: (value: unknown) => unknown
  readonly none: unknown
}

const composeValue = ({ nodes }: CompiledPlan, state: Decision.State, root: number, format: ValueFormat): unknown => {
  const isCounted = (child: number) => Decision.isCounted(state, child)
  let outcomesAt: ValueAt | undefined
  const valueAt = foldBottomUp(nodes, root, (node, index, valueAt) => {
    const decision = Decision.decision(state, index)
    if (decision === "none") return format.none
    if (decision === "some") return format.some(valueAt(node.children[0]!))
    if (decision !== "succeeded") return undefined
    switch (node.policy) {
      case "call":
        return format.value(index)
      case "quorum":
        return collectInPlanShape(node, valueAt, isCounted)
      case "firstSuccess":
        return valueAt(node.children.find(isCounted)!)
      case "settled":
        outcomesAt ??= foldBottomUp(nodes, root, (node, i, outcomeAt) =>
          node.policy === "call" ? format.outcome(i) : collectInPlanShape(node, outcomeAt)
        )
        return outcomesAt(index)
      default:
        return collectInPlanShape(node, valueAt)
    }
  })
  return valueAt(root)
}

type ValueAt = (node: number) => unknown

/** Makes a value for each node of a subtree from the values of its children, without recursion. */
const foldBottomUp = (
  nodes: CompiledPlan["nodes"],
  root: number,
  make: (node: CompiledNode, index: number, valueAt: ValueAt) => unknown
): ValueAt => {
  // V8 turns an empty array into a slow dictionary if it is filled from the end
  const values = new Array<unknown>(nodes[root]!.size).fill(undefined)
  const valueAt: ValueAt = (node) => values[node - root]
  for (let i = root + values.length - 1; i >= root; i--) values[i - root] = make(nodes[i]!, i, valueAt)
  return valueAt
}

/** Collects the values of the children in an array or a record, as in the plan. Wrappers add no level. */
const collectInPlanShape = (
  { children, node }: CompiledNode,
  valueAt: ValueAt,
  includes?: (child: number) => boolean
): unknown => {
  if (!("children" in node)) return valueAt(children[0]!)
  const { ids } = node
  if (ids === undefined) return (includes ? children.filter(includes) : children).map(valueAt)
  return Object.fromEntries(
    children.flatMap((child, position) => (includes?.(child) === false ? [] : [[ids[position], valueAt(child)]]))
  )
}
