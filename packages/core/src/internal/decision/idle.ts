/**
 * A subtree is **idle** when only unanswered questions remain in it. Its deadlines pause until it continues.
 */
import { activityOf } from "./activity.ts"
import { active, isDecided, noParent, rootNode, type State } from "./state.ts"
import type { Commands } from "./types.ts"

/**
 * Whether only unanswered questions remain in this subtree: no call is queued, running or being undone, and no `grace`
 * or `stagger` timer runs. A call that is held back until a person answers counts as waiting.
 *
 * @since 0.1.0
 */
export const isIdle = (state: State, root: number): boolean => {
  if (state.asking === 0 || (root === rootNode && state.live > 0)) return false
  return activityOf(state, root, () => false) === "waits"
}

/**
 * Whether the plan is undecided, and nothing remains but unanswered questions and the running calls that `isResting` accepts.
 *
 * @since 0.2.0
 */
export const isQuiet = (state: State, isResting: (call: number) => boolean): boolean =>
  !isDecided(state, rootNode) && activityOf(state, rootNode, isResting) !== "busy"

/**
 * Whether a call has asked a person, and has not continued yet.
 *
 * @since 0.2.0
 */
export const isAsking = (state: State): boolean => state.asking > 0

/** For a `deadline` node, `state.other` holds 1 while it is paused. */
export const isPaused = (state: State, deadline: number): boolean => state.other[deadline] === 1

/** Pauses the deadlines of idle subtrees, and continues the others. Only a change inside a subtree can make it idle or busy. */
export const pauseDeadlines = (state: State, commands: Commands, changedNodes: ReadonlyArray<number>): void => {
  const { nodes } = state.program
  const { other: pausedFlags } = state
  const affectedNodes = new Set<number>()
  for (const node of changedNodes)
    for (let i = node; i !== noParent && !affectedNodes.has(i); i = nodes[i]!.parent) affectedNodes.add(i)
  const deadlines = [...affectedNodes].filter((i) => nodes[i]!.policy === "deadline" && state.status[i] === active)
  for (const deadline of deadlines.sort((a, b) => a - b)) {
    const shouldPause = isIdle(state, deadline)
    if (shouldPause === isPaused(state, deadline)) continue
    pausedFlags[deadline] = shouldPause ? 1 : 0
    if (shouldPause) commands.pause(deadline)
    else commands.proceed(deadline)
  }
}
