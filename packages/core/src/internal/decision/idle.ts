/** A subtree is **idle** when only unanswered questions remain in it. Its deadlines pause until it continues. */
import { activityOf } from "./activity.ts"
import { active, isDecided, type State } from "./state.ts"
import type { Commands } from "./types.ts"

/**
 * Whether only unanswered questions remain in this subtree: no call is queued, running or being undone, and no `grace`
 * or `stagger` timer runs. A call that is held back until a person answers counts as waiting.
 *
 * @since 0.1.0
 */
export const isIdle = (state: State, root: number): boolean => {
  if (state.asking === 0 || (root === 0 && state.live > 0)) return false
  return activityOf(state, root, () => false) === "waits"
}

/**
 * Whether the plan is undecided, and nothing remains but unanswered questions and the running calls that `isResting` accepts.
 *
 * @since 0.2.0
 */
export const isQuiet = (state: State, isResting: (call: number) => boolean): boolean =>
  !isDecided(state, 0) && activityOf(state, 0, isResting) !== "busy"

/**
 * Whether a call has asked a person, and has not continued yet.
 *
 * @since 0.2.0
 */
export const isAsking = (state: State): boolean => state.asking > 0

export const isPaused = (state: State, deadline: number): boolean => state.other[deadline] === 1

/** Pauses the deadlines of idle subtrees, and continues the others. Only a change inside a subtree can make it idle or busy. */
export const pauseDeadlines = (state: State, commands: Commands, changed: ReadonlyArray<number>): void => {
  const { nodes } = state.program
  const above = new Set<number>()
  for (const node of changed) for (let i = node; i !== -1 && !above.has(i); i = nodes[i]!.parent) above.add(i)
  const deadlines = [...above].filter((i) => nodes[i]!.policy === "deadline" && state.status[i] === active)
  for (const deadline of deadlines.sort((a, b) => a - b)) {
    const pause = isIdle(state, deadline)
    if (pause === isPaused(state, deadline)) continue
    state.other[deadline] = pause ? 1 : 0
    if (pause) commands.pause(deadline)
    else commands.proceed(deadline)
  }
}
