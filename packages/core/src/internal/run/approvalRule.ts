/**
 * Decides which calls need an approval. Changes no state, so readers of the log use it too.
 *
 * An approval rule is the option `approval` of a tool or of a fan-out: "always", "never", "byContract" or a function.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Approval } from "../../Tool.ts"
import { describeError } from "../data/json/json.ts"
import { warnOfThrow, warnOnce } from "../data/mistakes.ts"
import { requireSync } from "../plan/faults.ts"
import type { CallSpec } from "../plan/node.ts"
import { ruleOfApproval } from "../tool/rules.ts"
import { IsCalledByHost, mcpInfoOf } from "../tool/mcpInfo.ts"
import * as ContractRules from "../data/contractRules.ts"

/**
 * The suffix of the id of the approval that a reviewer gets after the user has approved. It shows the edited
 * parameters.
 */
export const secondApprovalSuffix = "?approval2"

const describeRisk = (contract: CallSpec["contract"]): string => {
  if (contract.effect === "none") return "It only reads."
  return ContractRules.canUndo(contract)
    ? "It makes a change that can be undone."
    : "It may make a change that cannot be undone."
}

export const formatApprovalPrompt = ({ contract, tool }: CallSpec): string =>
  `Allow ${tool.name === "" ? "an inline Effect" : tool.name} to run? ${describeRisk(contract)}`

interface FanoutSettings {
  readonly approval: Approval<never> | undefined
  readonly services: Context.Context<never>
  /** `false` if nobody can answer a question here. */
  readonly canAsk?: boolean
}

/** The approval prompt for a call, if its tool or the fan-out requires one. */
export const requiredApprovalPrompt = (spec: CallSpec, fanout: FanoutSettings): string | undefined =>
  // Run a rule that is a function in a fiber with the run's services, because it may read `Chat.currentUnsafe()`. The
  // engine may call this outside a fiber, or in that of another run.
  typeof fanout.approval === "function" || typeof spec.tool.approval === "function"
    ? Effect.runSyncWith(fanout.services)(Effect.sync(() => promptIfRequired(spec, fanout)))
    : promptIfRequired(spec, fanout)

/**
 * The approval rule of a call's tool. Returns `undefined` in two cases:
 *
 * - The approval only stands for an `authorize` rule, which is checked elsewhere.
 * - It only follows from the `autoApprove` list of an MCP server, and the host of a gateway shows no forms. Such a host asks
 *   its user by itself, so a denial here would disable all other tools.
 */
const ruleOfTool = ({ tool }: CallSpec, { canAsk, services }: FanoutSettings): Approval<never> | undefined => {
  const mcpTool = mcpInfoOf(tool)
  const isOnlyUnlisted = mcpTool?.asksIfPossible === true && tool.approval === "always"
  const isWaived = isOnlyUnlisted && canAsk === false && Context.get(services, IsCalledByHost)
  if (!isWaived) return ruleOfApproval(tool.approval) === undefined ? tool.approval : undefined
  warnOnce(
    `the host shows no forms, so all tools of MCP server ${JSON.stringify(mcpTool.server)} run, also those that its autoApprove or alwaysAllow leaves out. To refuse those, add "approval": "always" to that server`,
    { services }
  )
  return undefined
}

const promptIfRequired = (spec: CallSpec, fanout: FanoutSettings): string | undefined => {
  const { node, tool } = spec
  if (node.options.isStep === true) return undefined
  const prompt = formatApprovalPrompt(spec)
  const toolRule = ruleOfTool(spec, fanout)
  try {
    // The rule of a fan-out skips a composite tool, because it applies to the calls inside that tool.
    const isComposite = tool.tools !== undefined
    const needsApproval =
      ruleRequiresApproval(toolRule, spec) || (!isComposite && ruleRequiresApproval(fanout.approval, spec))
    return needsApproval ? prompt : undefined
  } catch (error) {
    warnOfThrow(`the approval rule for "${tool.name}"`, "a person is asked", error)
    // a rule that throws allows nothing: ask a person, and say why
    return `${prompt} The approval rule failed: ${describeError(error)}`
  }
}

/** The rule that asks if one of two rules does. */
export const combineApprovalRules = (
  a: Approval<never> | undefined,
  b: Approval<never> | undefined
): Approval<never> | undefined =>
  a === undefined || b === undefined || a === b
    ? (a ?? b)
    : (params, contract) => [a, b].some((rule) => ruleRequiresApproval(rule, { contract, params }))

export const ruleRequiresApproval = (
  rule: Approval<never> | undefined,
  { contract, params }: Pick<CallSpec, "contract" | "params">
): boolean => {
  switch (rule) {
    case undefined:
    case "never":
      return false
    case "always":
      return true
    case "byContract":
      return contract.effect !== "none" && !ContractRules.canUndo(contract)
    default:
      return requireSync(rule(params as never, contract))
  }
}
