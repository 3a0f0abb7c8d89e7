/** Reads from the facts of a scope's final run whether the changes before it stay. Pure. */
import * as Contract from "../../Contract.ts"
import { hasActed } from "./effects.ts"
import type { CallFacts } from "./facts.ts"
import type { Run } from "./runState.ts"

const mayHaveHappened = ({ effects, history, isRunning, spec }: CallFacts): boolean => {
  if (effects.some((effect) => hasActed(effect) && effect.isRefused !== true)) return true
  // an attempt that was cut off has not stored its effect
  return isRunning && history.orphan !== "notBegun" && Contract.actsAtStart(spec.contract)
}

export const mayHaveChanged = (run: Run): boolean => run.calls.values().some(mayHaveHappened)

/** Whether the final call has succeeded, or may have happened. */
export const isPastReturn = (run: Run): boolean =>
  mayHaveChanged(run) || run.calls.values().some(({ end }) => end?._tag === "success")
