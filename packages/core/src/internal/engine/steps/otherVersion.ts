/**
 * Refuses a fan-out that would run inside another version of this package. That happens if an application has two
 * versions installed, and a handler of one runs a plan with the other. We cannot read the other version's private
 * state, and ignoring it would lose its approvals, budgets and undos. `data/layout.ts` says how each version labels its
 * state.
 */
import type * as Fiber from "effect/Fiber"
import { Current } from "../../../Attempt.ts"
import { PlanError } from "../../../PlanError.ts"
import type { RunOptions } from "../../plan/limits.ts"
import { Enclosures } from "../limits/enclosure.ts"
import { callerKey, hasOtherLayout, isMarkedByOtherVersion, twoCopiesMessage } from "../../data/layout.ts"
import { CurrentAtomic } from "../undo/state/enclosing.ts"
import { type WatcherOptions, watcherKey } from "../../duplicates/watcher.ts"

/** Whether this fiber runs in a handler, a job, an atomic scope or an `Agent.withLimits` of another version. */
export const isInOtherVersion = (fiber: Fiber.Fiber<unknown, unknown>): boolean => {
  const attempt = fiber.getRef(Current)
  // the attempts of every version have `live`, but only ours have our `callerKey`; the mock of a test has neither
  const isInOtherHandler = attempt !== undefined && !(callerKey in attempt) && "live" in attempt
  if (isInOtherHandler || isMarkedByOtherVersion(fiber)) return true
  // Older releases do not mark the fiber inside an atomic scope or an `Agent.withLimits`, so look at the state of those
  // two directly.
  return hasOtherLayout(fiber.getRef(CurrentAtomic)) || fiber.getRef(Enclosures).some(hasOtherLayout)
}

/** Whether the agent of another version has passed its watcher to a session of ours. */
export const isTurnOfOtherVersion = (options: RunOptions & WatcherOptions): boolean =>
  hasOtherLayout(options[watcherKey])

export const otherVersionError = (): PlanError =>
  new PlanError({ faults: [{ pointer: "", _tag: "BadSetting", message: twoCopiesMessage }] })
