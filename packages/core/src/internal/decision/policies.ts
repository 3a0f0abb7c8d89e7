/**
 * One rule per policy. A rule gets an active node after one of its children has changed. The rule returns a decision or
 * `active`, and marks the children that the decision counts.
 */
import type { Commands, Policy } from "./types.ts"
import { activateNext, active, failed, isDecided, none, skipped, some, type State, succeeded } from "./state.ts"

type Rule = (state: State, commands: Commands, node: number) => number

const count = (state: State, node: number, counts: (child: number) => boolean): void => {
  for (const child of state.program.nodes[node]!.children) state.counted[child] = counts(child) ? 1 : 0
}

/** Whether this child can no longer succeed. */
const isBad = (state: State, child: number): boolean =>
  state.status[child] === failed || state.status[child] === skipped

/**
 * `all` fails with its first essential child, and succeeds when every essential child has succeeded and every advisory
 * has decided. When the last essential child succeeds, the `grace` of each advisory starts.
 */
const all: Rule = (state, commands, node) => {
  if (state.bad[node]! > 0) {
    count(state, node, (child) => state.program.nodes[child]!.policy !== "advisory" && isBad(state, child))
    return failed
  }
  if (state.good[node] !== state.essential[node]) return active
  const { children } = state.program.nodes[node]!
  if (state.good[node]! + state.other[node]! === children.length) {
    count(state, node, (child) => state.status[child] === succeeded || state.status[child] === some)
    return succeeded
  }
  if (state.essential[node]! > 0 && state.graces[node] === 0) {
    state.graces[node] = 1
    for (const child of children) if (!isDecided(state, child)) commands.arm("grace", child)
  }
  return active
}

/** `advisory` gives `some` if its child succeeds, and `none` if the child fails or its `grace` elapses. */
const advisory: Rule = (state, _commands, node) => {
  count(state, node, () => true)
  return state.good[node]! > 0 ? some : none
}

/**
 * `quorum` succeeds with the first `need` successes that agree. It fails when fewer than `need` children can still
 * succeed and agree, or when `agree` throws.
 */
const quorum: Rule = (state, _commands, node) => {
  const { agree, children, need } = state.program.nodes[node]!
  const pending = children.length - state.good[node]! - state.bad[node]!
  if (!agree) {
    if (state.good[node]! >= need) {
      countFirst(state, node, need, () => true)
      return succeeded
    }
    if (state.good[node]! + pending >= need) return active
  } else if (groupNew(state, node)) {
    const best = largestAgreement(state, node)
    if (best.size >= need) {
      countFirst(state, node, need, (child) => state.agreesWith[child] === best.first)
      return succeeded
    }
    if (best.size + pending >= need) return active
  }
  // if values must agree, successes that differ are a cause too
  count(state, node, (child) => isBad(state, child) || (agree && state.status[child] === succeeded))
  return failed
}

/** Counts `need` successes: first those of earlier instants, then those of this instant in plan order. */
const countFirst = (state: State, node: number, need: number, eligible: (child: number) => boolean): void => {
  const { children } = state.program.nodes[node]!
  let left = need
  for (const child of children) {
    const earlier = state.status[child] === succeeded && state.decidedAt[child]! < state.instant && eligible(child)
    state.counted[child] = earlier ? 1 : 0
    if (earlier) left--
  }
  for (const child of children) {
    if (left === 0) return
    if (state.status[child] === succeeded && state.counted[child] === 0 && eligible(child)) {
      state.counted[child] = 1
      left--
    }
  }
}

/** Groups the new successes in plan order. Returns `false` as soon as `agree` throws. */
const groupNew = (state: State, node: number): boolean => {
  const children = state.ungrouped.get(node)?.sort((a, b) => a - b) ?? []
  state.ungrouped.delete(node)
  return children.every((child) => join(state, node, child))
}

/** Returns the largest group. The first group wins a tie. */
const largestAgreement = (state: State, node: number): { readonly first: number; readonly size: number } => {
  let best = { first: -1, size: 0 }
  for (let first = state.successors[node]!; first !== 0; first = state.nextGroup[first]!)
    if (state.groupSize[first]! > best.size) best = { first, size: state.groupSize[first]! }
  return best
}

/** Adds a success to the first group it agrees with, or starts a new group. Returns `false` if `agree` throws. */
const join = (state: State, quorum: number, child: number): boolean => {
  const { groupSize, nextGroup, successors } = state
  let first = successors[quorum]!
  let before = 0
  for (; first !== 0; first = nextGroup[first]!) {
    const agrees = state.program.agrees(quorum, first, child)
    if (agrees === undefined) return false
    if (agrees) break
    if (first < child) before = first
  }
  if (first === 0) {
    const [links, at] = before === 0 ? [successors, quorum] : [nextGroup, before]
    nextGroup[child] = links[at]!
    links[at] = first = child
  }
  state.agreesWith[child] = first
  groupSize[first] = groupSize[first]! + 1
  return true
}

/**
 * `firstSuccess` succeeds with the first success, or with the first in plan order if several come in one instant. The
 * node fails when all children have failed, or when one failed that may have changed something and cannot be undone.
 * Each failed child starts the next one; with an infinite `stagger`, only once the failed child has drained and was
 * undone.
 */
const firstSuccess: Rule = (state, commands, node) => {
  const { children, stagger } = state.program.nodes[node]!
  if (state.good[node]! > 0) {
    countFirst(state, node, 1, () => true)
    return succeeded
  }
  const stuck = state.hasStuck && children.some((child) => isBad(state, child) && state.stuckBelow[child]! > 0)
  if (stuck || state.bad[node] === children.length) {
    count(state, node, (child) => isBad(state, child) && (!stuck || state.stuckBelow[child]! > 0))
    return failed
  }
  if (stagger !== "none") {
    const ready = stagger === "timed" ? state.bad[node]! : drained(state, node)
    while (state.other[node]! < ready) {
      state.other[node] = state.other[node]! + 1
      activateNext(state, commands, node)
    }
  }
  return active
}

/** How many children have failed, have ended and were undone. They run one after the other, so only the latest can be busy. */
const drained = (state: State, node: number): number => {
  const before = state.successors[node]!
  const child = state.program.nodes[node]!.children[before]!
  const busy = state.liveBelow[child]! + state.undoableBelow[child]! + state.undoingBelow[child]!
  return isBad(state, child) && busy === 0 ? before + 1 : before
}

/** `settled` succeeds when its child has decided, either way. */
const settled: Rule = (state, _commands, node) => {
  count(state, node, () => true)
  return succeeded
}

/** `deadline` and `atomic` decide as their child does. */
const asItsChild: Rule = (state, _commands, node) => {
  count(state, node, () => true)
  return state.good[node]! > 0 ? succeeded : failed
}

export const rules: { readonly [P in Exclude<Policy, "call">]: Rule } = {
  all,
  advisory,
  quorum,
  firstSuccess,
  settled,
  atomic: asItsChild,
  deadline: asItsChild
}
