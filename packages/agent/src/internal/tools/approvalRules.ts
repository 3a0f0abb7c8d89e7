/**
 * The `needsApproval` of a toolkit's tool, as a rule that the core runs where it runs `authorize`.
 */
import { approvalFromRule, pathAndKeyByCall, withRule } from "@toolscope/core/internal/shared/authorize"
import type * as Tool from "@toolscope/core/Tool"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { AiTool } from "../effectAi.ts"
import type { Options } from "../options/agent.ts"
import { CallIds } from "./callIds.ts"

/** The provider's id of the call that a rule is deciding about. Without one, the call's path in its plan. */
const idOfCall = (call: object): Effect.Effect<string> =>
  Effect.map(Effect.service(CallIds), (ids) => {
    const { path } = pathAndKeyByCall.get(call)!
    return ids.get(path) ?? path
  })

/** Maps each converted `approval` back to the `needsApproval` from which it was made. */
export const originalApprovalRules: WeakMap<object, AiTool.Any["needsApproval"]> = new WeakMap()

export const toApprovalRule = ({ needsApproval: rule }: AiTool.Any): Tool.Approval<unknown> | undefined => {
  if (rule === undefined || rule === false) return undefined
  if (rule === true) return "always"
  const approval = approvalFromRule(
    Effect.fnUntraced(function* (call) {
      const { messages, params } = call
      const ruleResult = rule(params, {
        toolCallId: yield* idOfCall(call),
        // Throw if the conversation is unknown, because an empty list could make the rule let a call through.
        get messages() {
          if (messages.length === 0) throw new Error("the conversation is not known outside an agent")
          return messages
        }
      })
      const needsApproval: unknown = Effect.isEffect(ruleResult) ? yield* ruleResult : ruleResult
      return needsApproval === false ? "allow" : "ask"
    })
  )
  originalApprovalRules.set(approval, rule)
  return approval
}

/** Puts the calls of an effect under the agent's option `authorize`. */
export const withAuthorizeOption = <A, E, R>(
  { authorize }: Pick<Options<any>, "authorize">,
  calls: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  authorize == null ? calls : Effect.provideContext(calls, withRule(Context.empty(), authorize as never))
