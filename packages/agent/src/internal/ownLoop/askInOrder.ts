/**
 * `effect/ai` holds only the call that needs an approval, and runs the later ones at once. A command, as in a shell, may
 * depend on the held call. So a later command on the same resource needs an approval too.
 */
import type { Tool } from "@toolscope/core"
import { isShellCommand } from "@toolscope/core/internal/shared/tools"
import * as Effect from "effect/Effect"
import type { AiTool } from "../effectAi.ts"
import { findResource } from "./runCall.ts"

type ApprovalRule = AiTool.NeedsApproval<any>

/**
 * Returns a function that wraps the approval rule of each tool. `effect/ai` evaluates the rules in the order of the calls,
 * and passes the same `messages` to all calls of one response. So that list identifies the response.
 */
export const askInOrder = (tools: ReadonlyArray<Tool.Any>): ((tool: Tool.Any, rule: ApprovalRule) => ApprovalRule) => {
  const hasApprovals = tools.some(({ approval }) => approval !== undefined)
  if (!hasApprovals || !tools.some(({ contract }) => isShellCommand(contract))) return (_, rule) => rule
  const heldResourcesByResponse = new WeakMap<object, Set<string | undefined>>()
  return (tool, rule) => {
    if (tool.contract.resource === undefined || tool.contract.effect === "none") return rule
    return Effect.fnUntraced(function* (params: unknown, context: AiTool.NeedsApprovalContext) {
      const ruleResult = typeof rule === "function" ? rule(params, context) : rule
      const needsOwnApproval = Effect.isEffect(ruleResult) ? yield* ruleResult : ruleResult
      const resource = findResource(tool, params)
      const heldResources = heldResourcesByResponse.get(context.messages) ?? new Set()
      if (needsOwnApproval) heldResourcesByResponse.set(context.messages, heldResources.add(resource))
      return needsOwnApproval || (isShellCommand(tool.contract) && heldResources.has(resource))
    })
  }
}
