/**
 * Composes the value of a plan from those of its calls.
 */
import * as Equal from "effect/Equal"
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as Decision from "../decision/decision.ts"
import type { Encoded } from "../data/json/codec.ts"
import { comparable } from "../data/json/json.ts"
import { atOnce } from "../plan/faults.ts"
import type { Compiled, CompiledNode } from "../plan/node.ts"
import type { CallFacts, Calls } from "./facts.ts"

interface Run {
  readonly calls: Calls
  readonly compiled: Compiled
  readonly core: Decision.State
}

/** The value of a subtree that has succeeded. */
export const valueOf = ({ calls, compiled, core }: Run, root: number): unknown =>
  compose(compiled, core, root, {
    value: (call) => calls.valueAt(call),
    outcome: (call) => calls.get(call)!.conclusion?.outcome,
    some: Option.some,
    none: Option.none()
  })

/** The calls whose outcomes are part of the value: those below a `settled` that every policy above has counted. */
export const callsInValue = ({ compiled: { nodes }, core }: Run): Array<number> => {
  const calls: Array<number> = []
  for (let i = 0, end = 0; i < nodes.length; i++) {
    const { policy, size } = nodes[i]!
    if (i < end) {
      if (policy === "call") calls.push(i)
    } else if (i > 0 && !Decision.isCounted(core, i)) i += size - 1
    else if (policy === "settled") end = i + size
  }
  return calls
}

/** Like `valueOf`, but as JSON. The result contains secrets unless `read` masks them. */
export const jsonOf = (
  { calls, compiled, core }: Run,
  root: number,
  outcome: (call: CallFacts) => unknown,
  read = ({ json }: Encoded): unknown => json
): unknown =>
  compose(compiled, core, root, {
    value: (call) => {
      const { end } = calls.get(call)!
      return end?._tag === "success" ? read(end) : undefined
    },
    outcome: (call) => outcome(calls.get(call)!),
    some: (value) => value,
    none: null
  })

/** Do two succeeded children of a quorum agree? Throws if its `Equivalence` does. */
export const agree = (run: Run, quorum: number, a: number, b: number): boolean => {
  const { node } = run.compiled.nodes[quorum]!
  // a plan that was read from the log lacks the function
  if (node.policy !== "quorum" || node.agree === "custom") return false
  if (node.agree !== true) return atOnce(node.agree!(valueOf(run, a) as never, valueOf(run, b) as never))
  // `compile` allows no `settled` here, so the values contain no outcomes
  const json = (root: number) => jsonOf(run, root, () => undefined)
  const copies = copiesOf(run.compiled.nodes[quorum]!)
  return Equal.equals(comparable(json(a), copies), comparable(json(b), copies))
}

/** A quorum may compare each result many times, but copies it only once. */
const copiesOf = memoize((_quorum: CompiledNode) => new WeakMap<object, unknown>())

/** How to write the values of calls and advisories. */
interface Form {
  readonly value: (call: number) => unknown
  readonly outcome: (call: number) => unknown
  readonly some: (value: unknown) => unknown
  readonly none: unknown
}

const compose = ({ nodes }: Compiled, state: Decision.State, root: number, form: Form): unknown => {
  const isCounted = (child: number) => Decision.isCounted(state, child)
  let outcomes: PartOf | undefined
  const partOf = bottomUp(nodes, root, (node, index, partOf) => {
    const decision = Decision.decision(state, index)
    if (decision === "none") return form.none
    if (decision === "some") return form.some(partOf(node.children[0]!))
    if (decision !== "succeeded") return undefined
    switch (node.policy) {
      case "call":
        return form.value(index)
      case "quorum":
        return inShape(node, partOf, isCounted)
      case "firstSuccess":
        return partOf(node.children.find(isCounted)!)
      case "settled":
        outcomes ??= bottomUp(nodes, root, (node, i, of) =>
          node.policy === "call" ? form.outcome(i) : inShape(node, of)
        )
        return outcomes(index)
      default:
        return inShape(node, partOf)
    }
  })
  return partOf(root)
}

type PartOf = (node: number) => unknown

/** Makes a part for each node of a subtree from the parts of its children, without recursion. */
const bottomUp = (
  nodes: Compiled["nodes"],
  root: number,
  make: (node: CompiledNode, index: number, partOf: PartOf) => unknown
): PartOf => {
  // V8 turns an empty array into a slow dictionary if it is filled from the end
  const parts = new Array<unknown>(nodes[root]!.size).fill(undefined)
  const partOf: PartOf = (node) => parts[node - root]
  for (let i = root + parts.length - 1; i >= root; i--) parts[i - root] = make(nodes[i]!, i, partOf)
  return partOf
}

/** Collects the parts of the children in an array or a record, as in the plan. Wrappers add no level. */
const inShape = ({ children, node }: CompiledNode, partOf: PartOf, includes?: (child: number) => boolean): unknown => {
  if (!("children" in node)) return partOf(children[0]!)
  const { ids } = node
  if (ids === undefined) return (includes ? children.filter(includes) : children).map(partOf)
  return Object.fromEntries(
    children.flatMap((child, k) => (includes?.(child) === false ? [] : [[ids[k], partOf(child)]]))
  )
}
