/**
 * Tells the AI SDK which calls need an approval: through `ts.toolApproval`, or else through the `needsApproval` of each tool.
 *
 * The `authorizer` gets each call's verdict from the application's rules. `resourceOrder` keeps the model's order among
 * calls on one resource. `gather` collects the calls of a turn, so a call that will not run now is *withdrawn* from it.
 * `ts` is the result of `toolscope()`.
 */
import { findResultForm, type Gather, warnOnce } from "@toolscope/adapter/internal/shared/portable"
import type { Contract } from "@toolscope/promise"
import { requiresApproval, type Verdict } from "@toolscope/promise/internal/shared/authorize"
import type { ToolApprovalStatus, ToolSet } from "ai"
import { deniedBeforeMessage, wasDenied } from "./approvals.ts"
import type { Arrival } from "./arrival.ts"
import { type DuplicateApprovals, asksNobodyWarning } from "./duplicateApprovals.ts"
import { isWaitTool } from "./asyncTools.ts"
import { requestApproval, approvalExpiryMillis, needsToolApprovalMessage } from "./expiry.ts"
import type { ResourceOrder } from "./resourceOrder.ts"
import { asksUser, type Authorizer } from "./authorizer.ts"
import { type SdkCall, isCoveredByToolApproval } from "./toolApproval.ts"
import type { Options } from "./types.ts"

interface Dependencies {
  readonly tools: ToolSet
  readonly contracts: ReadonlyMap<string, Contract>
  readonly options: Options<any>
  readonly gather: Gather<object, Arrival>
  readonly resourceOrder: ResourceOrder
  readonly authorizer: Authorizer | undefined
  readonly duplicateApprovals: DuplicateApprovals | undefined
}

/** The reasons to ask that only `ts.toolApproval` has. */
interface ExtraReasons {
  readonly isRequiredByContract?: boolean
  readonly duplicateWarning?: string | undefined
}

type HookOptions = Omit<SdkCall, "input" | "toolName">

/** True if the tool itself requires an approval. */
const toolNeedsApproval = async (
  definition: object | undefined,
  { context, input, messages, toolCallId }: SdkCall
): Promise<boolean> => {
  const { needsApproval } = (definition ?? {}) as { readonly needsApproval?: unknown }
  return typeof needsApproval === "function"
    ? Boolean(await needsApproval.call(definition, input, { toolCallId, messages, context }))
    : needsApproval === true
}

export class ApprovalHooks {
  private readonly dependencies: Dependencies
  /**
   * By the messages of a turn: the ids of the calls that equal one which a person has denied. `needsApproval` cannot
   * deny a call, so `findRefusal` does that later.
   */
  private readonly deniedIdsByTurn = new WeakMap<object, Set<string>>()

  constructor(dependencies: Dependencies) {
    this.dependencies = dependencies
  }

  /**
   * Decides what the AI SDK does with a call. `"allow"` does not mean that it runs: the core still enforces a denial,
   * and asks a reviewer.
   */
  private async decide(
    definition: object | undefined,
    call: SdkCall,
    extraReasons: ExtraReasons = {}
  ): Promise<Verdict> {
    const { isRequiredByContract = false, duplicateWarning } = extraReasons
    const { options, resourceOrder, authorizer } = this.dependencies
    const { messages, toolCallId, toolName } = call
    const ruleVerdict = await authorizer?.decideBeforeTurn(call)
    const isDeniedOrForReviewer =
      ruleVerdict !== undefined && ruleVerdict.decision !== "allow" && !asksUser(ruleVerdict)
    // A tool without `execute` never reaches the core, so its call is denied here.
    if (isDeniedOrForReviewer)
      return Reflect.get(definition!, "execute") === undefined
        ? { decision: "deny", reason: ruleVerdict.reason }
        : { decision: "allow" }
    const usesOwnRule = !isCoveredByToolApproval(options.toolApproval, toolName)
    const wantsApproval =
      duplicateWarning !== undefined ||
      asksUser(ruleVerdict) ||
      (usesOwnRule && (isRequiredByContract || (await toolNeedsApproval(definition, call))))
    if (wantsApproval && Array.isArray(messages) && wasDenied(messages, call))
      return { decision: "deny", reason: deniedBeforeMessage }
    if (!resourceOrder.mustAskApproval(messages, toolCallId, wantsApproval)) return { decision: "allow" }
    const reason = asksUser(ruleVerdict) ? ruleVerdict!.reason : undefined
    return {
      decision: "ask",
      reason: reason && duplicateWarning ? `${reason}\n${duplicateWarning}` : (duplicateWarning ?? reason)
    }
  }

  readonly toolApproval = async ({
    messages,
    runtimeContext,
    toolCall,
    toolsContext
  }: any): Promise<ToolApprovalStatus> => {
    const { duplicateApprovals, contracts, gather, options, tools } = this.dependencies
    const { input, toolCallId, toolName } = toolCall as SdkCall
    if (isWaitTool(tools[toolName])) return undefined
    const contract = contracts.get(toolName)
    const context: unknown = toolsContext?.[toolName]
    const call: SdkCall = { toolName, toolCallId, input, messages, context, toolsContext, runtimeContext }
    const { decision, reason } = await this.decide(tools[toolName], call, {
      // `"byContract"` requires an approval for a write that has no undo.
      isRequiredByContract:
        contract !== undefined && requiresApproval("byContract", { contract: contract as never, params: input }),
      duplicateWarning: duplicateApprovals && (await duplicateApprovals.findWarning(toolName, input))
    })
    if (decision === "allow") return undefined
    // The AI SDK would send its denial in a form that the provider refuses, so `findRefusal` denies this call instead.
    if (
      decision === "deny" &&
      tools[toolName]?.execute !== undefined &&
      findResultForm(tools[toolName]) !== undefined
    ) {
      this.markDenied(call)
      return undefined
    }
    gather.withdraw(call.messages, toolCallId)
    return decision === "ask"
      ? requestApproval(approvalExpiryMillis(options, toolName), reason)
      : { type: "denied", ...(reason && { reason }) }
  }

  /** The `needsApproval` of a tool that runs here, if it needs one. */
  makeServerHook(toolName: string, definition: { readonly needsApproval?: unknown }): object {
    const { duplicateApprovals, gather, options, resourceOrder, authorizer } = this.dependencies
    if (
      (definition.needsApproval ?? authorizer ?? duplicateApprovals) === undefined &&
      !resourceOrder.hasResource(toolName)
    )
      return {}
    const needsApproval = async (input: unknown, hookOptions: HookOptions): Promise<boolean> => {
      const { messages, toolCallId } = hookOptions
      if (duplicateApprovals !== undefined) warnOnce(asksNobodyWarning)
      const { decision } = await this.decide(definition, { ...hookOptions, toolName, input })
      if (decision === "deny") this.markDenied(hookOptions)
      if (decision !== "ask") return false
      if (approvalExpiryMillis(options, toolName) !== Infinity)
        throw new TypeError(`toolscope(): ${needsToolApprovalMessage}`)
      gather.withdraw(messages, toolCallId)
      return true
    }
    return { needsApproval }
  }

  private markDenied({ messages, toolCallId }: Pick<HookOptions, "messages" | "toolCallId">): void {
    this.deniedIdsByTurn.set(messages, new Set(this.deniedIdsByTurn.get(messages)).add(toolCallId))
  }

  /** Why a call must not start, if a person has denied an equal one. */
  findRefusal({ messages, toolCallId }: Pick<HookOptions, "messages" | "toolCallId">): string | undefined {
    return this.deniedIdsByTurn.get(messages)?.has(toolCallId) === true ? deniedBeforeMessage : undefined
  }

  /**
   * Adds `needsApproval` to a tool that the client runs. Only `ts.toolApproval` can deny such a call, so a denial
   * throws here.
   */
  wrapClientTool(toolName: string, definition: object): object {
    if (this.dependencies.authorizer === undefined || Reflect.get(definition, "isProviderExecuted") === true)
      return definition
    const needsApproval = async (input: unknown, hookOptions: HookOptions): Promise<boolean> => {
      const { decision } = await this.decide(definition, { ...hookOptions, toolName, input })
      if (decision !== "deny") return decision === "ask"
      throw new TypeError(
        `toolscope(): to deny ${toolName}, which has no execute, pass \`toolApproval: ts.toolApproval\` to the AI SDK`
      )
    }
    return { ...definition, needsApproval }
  }
}
