/**
 * Which calls can make progress: the release of held calls, and the activity of a subtree.
 *
 * A call is *held* (`state.held` is 1) while it waits outside the queue for permits, for a reason that the policies do
 * not know, such as its order on a resource.
 */
import {
  active,
  endOf,
  enqueue,
  inactive,
  phaseBackoff,
  phaseLeaving,
  phaseQueued,
  phaseReturning,
  phaseRunning,
  phaseStopping,
  phaseWaiting,
  type State
} from "./state.ts"
import type { Holds } from "./types.ts"

/** Whether the call waits for a permit: to start an attempt, or to continue after a person's answer (`phaseReturning`). */
export const needsPermit = (state: State, call: number): boolean =>
  state.phase[call] === phaseQueued || state.phase[call] === phaseReturning

/** Queues the held calls that are free again. Returns all held calls for which something has changed. */
export const requeueReleasedCalls = (state: State, holds: Holds): Array<number> => {
  const changedCalls = holds.changed().filter((call) => state.held[call] === 1 && needsPermit(state, call))
  for (const call of changedCalls) {
    if (state.held[call] === 0 || holds.isHeld(call)) continue
    state.held[call] = 0
    enqueue(state, call)
  }
  return changedCalls
}

/**
 * What happens in a subtree, apart from the running calls that `isResting` accepts.
 *
 * - `busy`: a call, an undo or a timer can make progress without a person
 * - `waits`: only unanswered questions remain
 * - `none`: nothing remains
 */
export const activityOf = (
  state: State,
  root: number,
  isResting: (call: number) => boolean
): "busy" | "waits" | "none" => {
  const { nodes } = state.program
  let waitsForAnswer = false
  for (let i = root; i < endOf(state, root); i++) {
    // an undo runs at or below this node
    if (state.undoingBelow[i]! > 0) return "busy"
    switch (state.phase[i]) {
      case phaseWaiting:
        waitsForAnswer = true
        break
      case phaseQueued:
      case phaseReturning:
        if (state.held[i] === 0 || !state.program.holds!.waitsForPeople(i)) return "busy"
        waitsForAnswer = true
        break
      case phaseRunning:
        if (!isResting(i)) return "busy"
        break
      case phaseStopping:
      case phaseBackoff:
      case phaseLeaving:
        return "busy"
    }
    if (state.status[i] !== active) continue
    // the grace timers of this node's advisory children are running
    if (state.graces[i] === 1) return "busy"
    const { children, policy, stagger } = nodes[i]!
    // the last child has not started, so the stagger timer is running
    if (policy === "firstSuccess" && stagger === "timed" && state.status[children[children.length - 1]!] === inactive)
      return "busy"
  }
  return waitsForAnswer ? "waits" : "none"
}
