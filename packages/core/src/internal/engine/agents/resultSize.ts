/**
 * Refuses a result that would end a chat's process while it is stored. The event stores that judgement ("Judged once"),
 * so a larger result that is in a log already still replays.
 */
import type * as Tool from "../../../Tool.ts"
import { estimateHeapBytes } from "../../data/heapLimits.ts"
import { type AttemptEnd, malformedEnd } from "../../run/outcomeRules.ts"
import { toolRoleOf } from "../../tool/roles.ts"

export const refuseLargeResult = (maxBytes: number, tool: Tool.Any, end: AttemptEnd): AttemptEnd => {
  // The agent's own tools, such as its model, have limits of their own.
  if (end._tag !== "success" || toolRoleOf(tool) !== undefined) return end
  if (estimateHeapBytes([end.json, end.forModel], maxBytes) <= maxBytes) return end
  const message = `the tool has run, but its result needs more than ${Math.floor(maxBytes / 1e6)} MB of memory, so it was dropped`
  return malformedEnd([{ pointer: "", message }])
}
