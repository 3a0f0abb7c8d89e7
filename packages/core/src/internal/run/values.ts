/**
 * Composes the value of a plan from the values of its calls, without recursion: children come before their parents.
 */
import * as Equal from "effect/Equal"
import * as Option from "effect/Option"
import * as Decision from "../../Decision.ts"
import type { Encoded } from "../codec.ts"
import { define } from "../json.ts"
import type { ByCall, Compiled, CompiledNode, Group } from "../node.ts"
import type { CallFacts } from "./facts.ts"

/** The part of a run that has its values. */
interface Values {
  readonly compiled: Compiled
  readonly core: Decision.State
  readonly calls: ByCall<CallFacts>
}

/** The value of a subtree that has succeeded. */
export const valueOf = ({ calls, compiled, core }: Values, root: number): unknown =>
  compose(compiled, core, root, {
    value: (call) => answerOf(calls, call)?.value,
    outcome: (call) => calls.get(call)!.conclusion?.outcome,
    some: Option.some,
    none: Option.none()
  })

/** The same as JSON. `outcome`: how to write an outcome that is a part of the value. `read`: without it, the JSON contains secrets. */
export const jsonOf = (
  { calls, compiled, core }: Values,
  root: number,
  outcome: (call: CallFacts) => unknown,
  read = ({ json }: Encoded): unknown => json
): unknown =>
  compose(compiled, core, root, {
    value: (call) => {
      const answer = answerOf(calls, call)
      return answer && read(answer)
    },
    outcome: (call) => outcome(calls.get(call)!),
    some: (value) => value,
    none: null
  })

const answerOf = (calls: Values["calls"], call: number) => {
  const { end } = calls.get(call)!
  return end?._tag === "success" ? end : undefined
}

/** Do two succeeded children of a quorum agree? Throws if its `Equivalence` does. */
export const agree = (run: Values, quorum: number, a: number, b: number): boolean => {
  const { node } = run.compiled.nodes[quorum]!
  if (node.policy !== "quorum") return false
  if (node.agree !== true) return node.agree!(valueOf(run, a) as never, valueOf(run, b) as never)
  const json = (root: number) => jsonOf(run, root, ({ conclusion }) => conclusion?.outcome._tag)
  return Equal.equals(json(a), json(b))
}

/** How to write the values of calls and advisories. */
interface Form {
  readonly value: (call: number) => unknown
  readonly outcome: (call: number) => unknown
  readonly some: (value: unknown) => unknown
  readonly none: unknown
}

const compose = (compiled: Compiled, state: Decision.State, root: number, form: Form): unknown => {
  const { nodes } = compiled
  const values = new Parts(root, nodes[root]!.end)
  let known: Parts | undefined
  const outcomes = () => (known ??= allOutcomes(nodes, form))
  for (let i = nodes[root]!.end - 1; i >= root; i--) {
    const node = nodes[i]!
    const decision = Decision.decision(state, i)
    if (decision === "none") values.set(i, form.none)
    else if (decision === "some") values.set(i, form.some(values.of(node.children[0]!)))
    else if (decision === "succeeded") values.set(i, nodeValue(node, state, i, form, values, outcomes))
  }
  return values.of(root)
}

/** A part for each node of a subtree. The array has its full length from the beginning: V8 makes a slow dictionary of one that is filled from behind. */
class Parts {
  private readonly root: number
  private readonly list: Array<unknown>

  constructor(root: number, end: number) {
    this.root = root
    this.list = new Array(end - root).fill(undefined)
  }

  of(node: number): unknown {
    return this.list[node - this.root]
  }

  set(node: number, part: unknown): void {
    this.list[node - this.root] = part
  }
}

const allOutcomes = (nodes: Compiled["nodes"], form: Form): Parts => {
  const outcomes = new Parts(0, nodes.length)
  for (let i = nodes.length - 1; i >= 0; i--) {
    const node = nodes[i]!
    outcomes.set(i, node.policy === "call" ? form.outcome(i) : outcomesOf(node, outcomes))
  }
  return outcomes
}

const nodeValue = (
  node: CompiledNode,
  state: Decision.State,
  index: number,
  form: Form,
  values: Parts,
  outcomes: () => Parts
): unknown => {
  switch (node.policy) {
    case "call":
      return form.value(index)
    case "all":
      return group(node, values)
    case "quorum":
      return group(node, values, (child) => Decision.isCounted(state, child))
    case "firstSuccess":
      return values.of(node.children.find((child) => Decision.isCounted(state, child))!)
    case "settled":
      return outcomes().of(node.children[0]!)
    case "advisory":
    case "atomic":
    case "deadline":
      return values.of(node.children[0]!)
  }
}

const outcomesOf = (node: CompiledNode, outcomes: Parts): unknown =>
  "children" in node.node ? group(node, outcomes) : outcomes.of(node.children[0]!)

const group = ({ children, node }: CompiledNode, parts: Parts, includes?: (child: number) => boolean): unknown => {
  const { ids } = node as Group
  if (ids === undefined) return (includes ? children.filter(includes) : children).map((child) => parts.of(child))
  const record = {}
  children.forEach((child, k) => {
    if (includes?.(child) ?? true) define(record, ids[k]!, parts.of(child))
  })
  return record
}
