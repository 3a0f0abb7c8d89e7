/** Finds the private state of another version of this package around a fiber. `data/layout.ts` has the rules. */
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
  const isInOtherHandler = attempt !== undefined && !(callerKey in attempt) && "live" in attempt
  if (isInOtherHandler || isMarkedByOtherVersion(fiber)) return true
  // older releases leave no mark for these two
  return hasOtherLayout(fiber.getRef(CurrentAtomic)) || fiber.getRef(Enclosures).some(hasOtherLayout)
}

/** Whether the agent of another version has passed its watcher to a session of ours. */
export const isTurnOfOtherVersion = (options: RunOptions & WatcherOptions): boolean =>
  hasOtherLayout(options[watcherKey])

export const otherVersionError = (): PlanError =>
  new PlanError({ faults: [{ pointer: "", _tag: "BadSetting", message: twoCopiesMessage }] })
