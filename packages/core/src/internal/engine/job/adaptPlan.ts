/** Fits the plan of a stored run to its log, after a deploy has changed the code of a `Program`. */
import type { CompiledPlan, Identity, Node } from "../../plan/node.ts"
import type { RunRequest } from "../state/runContext.ts"
import type { AdaptedPlan } from "./state/changedPlansHost.ts"

/** Returns `undefined` outside a `Program`, and for the turns of a planner, which have their own way to continue. */
export const adaptPlan = (
  plan: Node,
  compiled: CompiledPlan,
  { caller, engine: { job }, hasHandle, placement }: RunRequest,
  { place }: Identity
): AdaptedPlan | undefined => {
  const changedPlans = job?.replay.changedPlans
  if (job === undefined || changedPlans === undefined || placement?.session !== undefined) return undefined
  // a handler has got the stored words, and may pass them on
  const mayHaveMovedText = changedPlans.keepsStoredWords && caller === undefined
  const why = mayHaveMovedText
    ? changedPlans.findMovedText(compiled.calls().map(({ plannedJson }) => plannedJson))
    : undefined
  if (why !== undefined) return { _tag: "Refused", why }
  const eventsByTick = job.history.recordsOf(place)
  const adapted = eventsByTick && changedPlans.adapt(plan, compiled, job.history.openingOf(place)!.plan, eventsByTick)
  // a handle would give the plan's value without the skipped keys
  return hasHandle && adapted?._tag === "Replaced" && adapted.skippedKeys.length > 0 ? { _tag: "Differs" } : adapted
}
