/**
 * Which calls can make progress: the release of held calls, and the activity of a subtree.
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

export const needsPermit = (state: State, call: number): boolean =>
  state.phase[call] === phaseQueued || state.phase[call] === phaseReturning

/** Queues the held calls that are free again. Returns all held calls for which something has changed. */
export const release = (state: State, holds: Holds): Array<number> => {
  const changed = holds.changed().filter((call) => state.held[call] === 1 && needsPermit(state, call))
  for (const call of changed) {
    if (state.held[call] === 0 || holds.isHeld(call)) continue
    state.held[call] = 0
    enqueue(state, call)
  }
  return changed
}

/** `waits`: only unanswered questions remain, beside the running calls that `isResting` accepts. */
export const activityOf = (
  state: State,
  root: number,
  isResting: (call: number) => boolean
): "busy" | "waits" | "none" => {
  const { nodes } = state.program
  let waits = false
  for (let i = root; i < endOf(state, root); i++) {
    if (state.undoingBelow[i]! > 0) return "busy"
    switch (state.phase[i]) {
      case phaseWaiting:
        waits = true
        break
      case phaseQueued:
      case phaseReturning:
        if (state.held[i] === 0 || !state.program.holds!.waitsForPeople(i)) return "busy"
        waits = true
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
    if (state.graces[i] === 1) return "busy"
    const { children, policy, stagger } = nodes[i]!
    if (policy === "firstSuccess" && stagger === "timed" && state.status[children[children.length - 1]!] === inactive)
      return "busy"
  }
  return waits ? "waits" : "none"
}
