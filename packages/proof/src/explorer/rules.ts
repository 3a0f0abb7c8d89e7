/**
 * The policies, as in the table of the design. A rule looks only at the decisions of its children. It returns a decision or `undefined`, and
 * marks the children that the decision counts.
 */
import type * as Decision from "@toolscope/core/internal/shared/decision"
import { bad, deeds, isDecided, kept, status } from "./words.ts"

/** The state that a rule may read. */
export interface Rules {
  readonly program: Decision.Program
  readonly status: Uint8Array
  readonly since: Uint8Array
  /** Per call: its effects, see `deeds` in words.ts. */
  readonly did: Uint8Array
  readonly counted: Uint8Array
  readonly instant: number
}

type Rule = (now: Rules, node: number) => number | undefined

const childrenOf = (now: Rules, node: number): ReadonlyArray<number> => now.program.nodes[node]!.children

const succeeded = (now: Rules, child: number): boolean => now.status[child] === status.succeeded
const failed = (now: Rules, child: number): boolean => bad(now.status[child]!)
const open = (now: Rules, child: number): boolean => !isDecided(now.status[child]!)

const count = (now: Rules, node: number, these: ReadonlyArray<number>): void => {
  for (const child of childrenOf(now, node)) now.counted[child] = these.includes(child) ? 1 : 0
}

/** Succeeds when every essential child has succeeded and every advisory has settled. Fails when an essential child fails. */
const all: Rule = (now, node) => {
  const children = childrenOf(now, node)
  const essential = children.filter((child) => now.program.nodes[child]!.policy !== "advisory")
  const culprits = essential.filter((child) => failed(now, child))
  if (culprits.length > 0) {
    count(now, node, culprits)
    return status.failed
  }
  if (children.some((child) => open(now, child))) return undefined
  count(
    now,
    node,
    children.filter((child) => kept(now.status[child]!))
  )
  return status.succeeded
}

/** `some` or `none`, depending on its child. Never fails. */
const advisory: Rule = (now, node) => {
  const [child] = childrenOf(now, node)
  if (open(now, child!)) return undefined
  count(now, node, [child!])
  return succeeded(now, child!) ? status.some : status.none
}

/** Counts the first `need` successes (that agree). Within one instant, plan order decides. In the end, `atLeast` are enough. */
const quorum: Rule = (now, node) => {
  const { need, atLeast = need } = now.program.nodes[node]!
  const group = largestGroup(now, node)
  const children = childrenOf(now, node)
  const openCount = children.filter((child) => open(now, child)).length
  if (group.length >= need || (openCount === 0 && group.length >= atLeast)) {
    const earlier = group.filter((child) => now.since[child]! < now.instant)
    const present = group.filter((child) => now.since[child] === now.instant)
    count(now, node, [...earlier, ...present].slice(0, need))
    return status.succeeded
  }
  if (group.length + openCount >= atLeast) return undefined
  count(
    now,
    node,
    // with `agree`, a success that disagrees is as useless as a failure
    children.filter((child) => failed(now, child) || (now.program.nodes[node]!.agree && succeeded(now, child)))
  )
  return status.failed
}

/** The largest group of successes that agree. Of two equally large groups, the one that begins first in plan order. */
const largestGroup = (now: Rules, node: number): ReadonlyArray<number> => {
  const { agree, children } = now.program.nodes[node]!
  const successes = children.filter((child) => succeeded(now, child))
  if (!agree || successes.length < 2) return successes
  let best: ReadonlyArray<number> = []
  let founder = -1
  for (const one of successes) {
    const group = successes.filter((other) => other === one || now.program.agrees(node, other, one))
    const first = group.reduce((a, b) => (now.since[b]! < now.since[a]! ? b : a))
    if (group.length > best.length || (group.length === best.length && first < founder)) {
      best = group
      founder = first
    }
  }
  return best
}

/** The first success wins. Fails if all children have failed, or as soon as one failed with an effect that cannot be undone. */
const firstSuccess: Rule = (now, node) => {
  const children = childrenOf(now, node)
  const winner = children.find((child) => succeeded(now, child))
  if (winner !== undefined) {
    count(now, node, [winner])
    return status.succeeded
  }
  const losers = children.filter((child) => failed(now, child))
  const beyondUndo = losers.filter((child) => isStuck(now, child))
  if (beyondUndo.length === 0 && losers.length < children.length) return undefined
  count(now, node, beyondUndo.length > 0 ? beyondUndo : losers)
  return status.failed
}

const isStuck = (now: Rules, root: number): boolean => {
  for (let i = root; i < root + now.program.nodes[root]!.size; i++) if (now.did[i] === deeds.stuck) return true
  return false
}

/** Succeeds however its child decides. */
const settled: Rule = (now, node) => {
  const [child] = childrenOf(now, node)
  if (open(now, child!)) return undefined
  count(now, node, [child!])
  return status.succeeded
}

/** Decides like its child. */
const asItsChild: Rule = (now, node) => {
  const [child] = childrenOf(now, node)
  if (open(now, child!)) return undefined
  count(now, node, [child!])
  return succeeded(now, child!) ? status.succeeded : status.failed
}

const table = { all, advisory, quorum, firstSuccess, settled, atomic: asItsChild, deadline: asItsChild }

export const ruleOf = (policy: Exclude<Decision.Policy, "call">): Rule => table[policy]
