/**
 * `effect/ai` holds only the call that needs an approval, and runs the later ones at once. So a command behind such a call asks too.
 */
import type { Tool } from "@toolscope/core"
import { isProcess } from "@toolscope/core/internal/shared/tools"
import * as Effect from "effect/Effect"
import type { AiTool } from "../effectAi.ts"
import { findResource } from "./runCall.ts"

type Rule = AiTool.NeedsApproval<any>

/** Returns what changes the rule of each tool. `effect/ai` asks the rules in the model's order, with one list of messages for each answer. */
export const askInOrder = (tools: ReadonlyArray<Tool.Any>): ((tool: Tool.Any, rule: Rule) => Rule) => {
  const mayAsk = tools.some(({ approval }) => approval !== undefined)
  if (!mayAsk || !tools.some(({ contract }) => isProcess(contract))) return (_, rule) => rule
  const askingIn = new WeakMap<object, Set<string | undefined>>()
  return (tool, rule) => {
    if (tool.contract.resource === undefined || tool.contract.effect === "none") return rule
    return Effect.fnUntraced(function* (params: unknown, context: AiTool.NeedsApprovalContext) {
      const answer = typeof rule === "function" ? rule(params, context) : rule
      const byItself = Effect.isEffect(answer) ? yield* answer : answer
      const resource = findResource(tool, params)
      const asking = askingIn.get(context.messages) ?? new Set()
      if (byItself) askingIn.set(context.messages, asking.add(resource))
      return byItself || (isProcess(tool.contract) && asking.has(resource))
    })
  }
}
