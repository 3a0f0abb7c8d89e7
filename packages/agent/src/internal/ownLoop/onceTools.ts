/**
 * Ends a loop before its model is asked, if a tool with `Contract.once` could not keep its promise there.
 */
import type { Tool } from "@toolscope/core"
import { enclosingJob } from "@toolscope/core/internal/shared/aroundFiber"
import { findLooseIdentity, isOnce, onceNeedsLogMessage } from "@toolscope/core/internal/shared/repeats"
import type * as Fiber from "effect/Fiber"
import { CurrentReply, logSetupHint } from "../tools/conversation.ts"

const hiddenLogHint =
  "a log is open, but the conversation does not see it, so provide it to the running loop, as Layer.provideMerge does"

/** Says what to add if neither a job nor a conversation with a log would store the claims of this tool. */
const explainMissingLog = (fiber: Fiber.Fiber<unknown, unknown>, tool: Tool.Any): string | undefined => {
  if (!isOnce(tool.contract) || enclosingJob(fiber) !== undefined) return undefined
  const settings = fiber.getRef(CurrentReply)?.findWatcher(fiber)?.settings
  if (settings?.runAsStoredSession !== undefined) return undefined
  return onceNeedsLogMessage(tool.name, settings?.isLogOutOfScope === true ? hiddenLogHint : logSetupHint)
}

export const explainUnsafeOnceTool = (fiber: Fiber.Fiber<unknown, unknown>, tool: Tool.Any): string | undefined =>
  explainMissingLog(fiber, tool) ?? findLooseIdentity(tool)

export const refuseUnsafeOnceTools = (fiber: Fiber.Fiber<unknown, unknown>, tools: ReadonlyArray<Tool.Any>): void => {
  for (const tool of tools) {
    const problem = explainUnsafeOnceTool(fiber, tool)
    if (problem !== undefined) throw new TypeError(`AiTools.runCalls: ${problem}`)
  }
}
