/**
 * Applies `authorize` and `toolApproval` in the adapter. The AI SDK asks for approvals before the turn runs, so a direct call
 * gets its verdict then. The core enforces that verdict, or asks the rules itself, whatever the application has passed to the AI SDK.
 *
 * A *rule* is one of those two functions, and its `Verdict` allows a call, denies it, or asks a person. A *direct* call
 * is one of the model, and becomes an `Arrival` when the AI SDK invokes its `execute`. A rule also sees the calls that
 * enclose a call (`around`), and the others of its turn (`beside`).
 */
import type { Authorize, CallToAuthorize, Contract, Question } from "@toolscope/promise"
import {
  copyCallWith,
  contractDataOf,
  runAuthorizeRules,
  pathAndKeyByCall,
  type Verdict
} from "@toolscope/promise/internal/shared/authorize"
import type { ModelMessage } from "ai"
import { findApprovals } from "./approvals.ts"
import type { Arrival } from "./arrival.ts"
import { awaitCheckedInput, runCodeName } from "./code.ts"
import { readParams } from "./nativeTools.ts"
import { type SdkCall, authorizeByToolApproval, type ToolApprovalOptions } from "./toolApproval.ts"

type AuthorizerOptions = ToolApprovalOptions & { readonly authorize?: Authorize<ModelMessage> | undefined }

/**
 * Presents an approval of the AI SDK as the answered question that a rule gets in `call.approval`. Such an approval has
 * no run, prompt or time, so those fields are empty.
 */
const toAnsweredQuestion = (id: string, tool: string): Question => ({
  ...{ id, tool, runId: "", call: "", prompt: "", schema: {}, askedAt: 0 },
  kind: "approval",
  state: "answered"
})

export class Authorizer {
  private readonly options: AuthorizerOptions
  private readonly contracts: ReadonlyMap<string, Contract>
  private readonly arrivalsByKey: ReadonlyMap<string, Arrival>
  /** By the messages of a turn: its calls so far, and their verdicts. */
  private readonly verdictsByTurn = new WeakMap<
    object,
    Array<{ readonly sdkCall: SdkCall; readonly verdict: Verdict }>
  >()
  /** The AI SDK passes these contexts only to `toolApproval`, so we keep the last ones for later rules. */
  private contexts: Pick<SdkCall, "runtimeContext" | "toolsContext"> = {}

  constructor(
    options: AuthorizerOptions,
    contracts: Authorizer["contracts"],
    arrivalsByKey: Authorizer["arrivalsByKey"]
  ) {
    this.options = options
    this.contracts = contracts
    this.arrivalsByKey = arrivalsByKey
  }

  private toPlannedCall({ input, toolName: tool }: SdkCall): CallToAuthorize["beside"][number] {
    return {
      tool,
      params: readParams(this.options.tools[tool], input),
      contract: contractDataOf(this.contracts.get(tool)!)
    }
  }

  private decide(call: CallToAuthorize, sdkCall: SdkCall): Promise<Verdict> {
    const { authorize, tools } = this.options
    const toolApprovalRule: Authorize = () => authorizeByToolApproval(this.options, { ...this.contexts, ...sdkCall })
    return runAuthorizeRules(
      [...(Object.hasOwn(tools, call.tool) ? [toolApprovalRule] : []), ...(authorize ? [authorize] : [])],
      call
    )
  }

  /** The verdict about a call of the model, while the AI SDK can still ask a person. */
  async decideBeforeTurn(sdkCall: SdkCall): Promise<Verdict> {
    const { messages, runtimeContext, toolCallId, toolName, toolsContext } = sdkCall
    if (runtimeContext !== undefined) this.contexts = { runtimeContext, toolsContext }
    const tool = Object.hasOwn(this.options.tools, toolName) ? this.options.tools[toolName] : undefined
    // An unknown tool has no rules, and the provider has already run a tool of its own.
    if (tool === undefined || Reflect.get(tool, "isProviderExecuted") === true) return { decision: "allow" }
    // The AI SDK asks again before it runs an approved call. Leave the rules to `authorize` below, which also sees an
    // edit.
    if (findApprovals(messages).has(toolCallId) && Reflect.get(tool, "execute") !== undefined)
      return { decision: "ask" }
    const earlierCalls = this.verdictsByTurn.get(messages) ?? this.verdictsByTurn.set(messages, []).get(messages)!
    const beside = earlierCalls.map((earlier) => this.toPlannedCall(earlier.sdkCall))
    const call = { ...this.toPlannedCall(sdkCall), around: [], beside, approval: undefined, messages, user: undefined }
    const verdict = await this.decide(call, sdkCall)
    earlierCalls.push({ sdkCall, verdict })
    return verdict
  }

  /**
   * The rule that the core applies to every call. For a call of the model that has no approval, it reuses the verdict
   * from before the turn.
   */
  readonly authorize: Authorize = async (call) => {
    const { key = "", path } = pathAndKeyByCall.get(call)!
    const arrival = this.arrivalsByKey.get(key)
    const runningCalls = [...this.arrivalsByKey.values()]
    // A call inside a tool or a program is no arrival, so it gets the messages and context of an enclosing call.
    const enclosingCall =
      arrival ?? runningCalls.find(({ tool }) => tool === (call.around.at(-1)?.tool ?? runCodeName)) ?? runningCalls[0]!
    const { messages } = enclosingCall.options
    const toolCallId = arrival === undefined ? path : arrival.id
    const input = arrival === undefined ? await awaitCheckedInput(call.params) : arrival.input
    const sdkCall: SdkCall = {
      toolName: call.tool,
      toolCallId,
      input,
      messages,
      context: enclosingCall.options.context
    }
    const sdkApproval = arrival && findApprovals(messages).get(arrival.id)
    const approval = call.approval ?? (sdkApproval && toAnsweredQuestion(sdkApproval.id, call.tool))
    const isSameCall = ({ sdkCall: earlier }: { readonly sdkCall: SdkCall }) =>
      earlier.toolCallId === toolCallId && earlier.toolName === call.tool && earlier.input === input
    const earlierVerdict =
      approval === undefined ? this.verdictsByTurn.get(messages)?.find(isSameCall)?.verdict : undefined
    const params = arrival === undefined ? input : readParams(this.options.tools[call.tool], input)
    const verdict = earlierVerdict ?? (await this.decide(copyCallWith(call, { params, messages, approval }), sdkCall))
    // The user has already approved the call through the AI SDK, so do not ask again.
    return sdkApproval !== undefined && asksUser(verdict) ? "allow" : verdict
  }
}

/** Whether the verdict asks the chat's user. With an `approver`, it asks a reviewer instead. */
export const asksUser = (verdict: Verdict | undefined): boolean =>
  verdict?.decision === "ask" && verdict.approver === undefined
