/**
 * Keeps the model's order on a resource across requests. A plan orders its own calls, but the AI SDK moves a call that
 * needs an approval to the next request, and runs the others at once.
 *
 * - A call behind one that asks for an approval asks too, so that both run in the next request.
 * - If the application's own `toolApproval` lets it run all the same, the call is refused.
 * - So is a command behind a call that a person has denied, because it may depend on that one.
 *
 * A `ResourceUse` is a call together with the resource that its contract names.
 *
 * The calls of one turn get the same array of `messages`, which therefore identifies the turn.
 */
import { isShellCommand } from "@toolscope/promise/internal/shared/clients"
import type { Contract } from "@toolscope/promise"
import type { ModelMessage } from "ai"
import type { Arrival } from "./arrival.ts"

export interface ModelCall {
  readonly toolCallId: string
  readonly toolName: string
  readonly input: unknown
}

interface ResourceUse extends ModelCall {
  readonly resource: string
  readonly isWrite: boolean
}

/** The first writer, and the first call of any kind, that are still to run on each resource. */
class PendingUses {
  private readonly firstWrites = new Map<string, ResourceUse>()
  private readonly firstUses = new Map<string, ResourceUse>()

  add(use: ResourceUse): void {
    if (!this.firstUses.has(use.resource)) this.firstUses.set(use.resource, use)
    if (use.isWrite && !this.firstWrites.has(use.resource)) this.firstWrites.set(use.resource, use)
  }

  /** A write must wait for any earlier call on its resource, and a read only for an earlier write. */
  findBlocker({ resource, isWrite }: ResourceUse): ResourceUse | undefined {
    return (isWrite ? this.firstUses : this.firstWrites).get(resource)
  }
}

interface TurnOrder {
  /** The calls with a resource that have not run, by id, in the order of the model. */
  readonly uses: Map<string, ResourceUse>
  /** The calls that ask for an approval. */
  readonly awaitingApproval: PendingUses
  /** By the id of a command: the denied call ahead of it. */
  readonly deniedAhead: Map<string, ResourceUse>
}

export class ResourceOrder {
  private readonly turns = new WeakMap<object, TurnOrder>()
  private readonly contracts: ReadonlyMap<string, Contract>
  private readonly resourceLimits: object
  private readonly toParams: (input: unknown) => unknown

  /** The keys of `resourceLimits` name resources that have a limit of their own, and no order. */
  constructor(contracts: ReadonlyMap<string, Contract>, resourceLimits: object, toParams: (input: unknown) => unknown) {
    this.contracts = contracts
    this.resourceLimits = resourceLimits
    this.toParams = toParams
  }

  hasResource(tool: string): boolean {
    return this.contracts.get(tool)?.resource !== undefined
  }

  announce(messages: object, call: ModelCall): void {
    const use = this.findResourceUse(call)
    if (use !== undefined) this.getTurnOrder(messages).uses.set(call.toolCallId, use)
  }

  /** Whether a call asks for an approval: by its own rule, or to stay behind an earlier call. Call this in the order of the model. */
  mustAskApproval(messages: object, id: string, asksByOwnRule: boolean): boolean {
    const { awaitingApproval, uses } = this.getTurnOrder(messages)
    const use = uses.get(id)
    if (use === undefined) return asksByOwnRule
    const askingAhead = awaitingApproval.findBlocker(use)
    const isBehindAskingCall = askingAhead !== undefined && askingAhead !== use
    const mustAsk = asksByOwnRule || isBehindAskingCall
    if (mustAsk) awaitingApproval.add(use)
    return mustAsk
  }

  /** Refuses the calls that would overtake one that is not among them. */
  refuseOvertaking(messages: object, arrivals: ReadonlyArray<Arrival>): void {
    const { deniedAhead, uses } = this.getTurnOrder(messages)
    const arrivalsById = new Map(arrivals.map((arrival) => [arrival.id, arrival]))
    const pending = new PendingUses()
    for (const [id, use] of uses) {
      const arrival = arrivalsById.get(id)
      const blocker = pending.findBlocker(use)
      if (arrival !== undefined) uses.delete(id)
      if (arrival === undefined || blocker !== undefined) pending.add(use)
      const deniedCall = deniedAhead.get(id)
      if (deniedCall !== undefined)
        arrival?.refuse(
          `${deniedCall.toolName} (${deniedCall.toolCallId}) was not allowed, and this command may depend on it: read its result, and then decide`
        )
      else if (blocker !== undefined)
        arrival?.refuse(
          `${blocker.toolName} (${blocker.toolCallId}) comes first on the same resource, and has not run: call this tool again once that call has its result`
        )
    }
  }

  /** At the first use of these messages, adds the calls that an earlier request has moved here for their approvals. */
  private getTurnOrder(messages: object): TurnOrder {
    let turn = this.turns.get(messages)
    if (turn === undefined) {
      this.turns.set(
        messages,
        (turn = { uses: new Map(), awaitingApproval: new PendingUses(), deniedAhead: new Map() })
      )
      const denials = new PendingUses()
      for (const { call, isDenied } of Array.isArray(messages) ? listApprovalCalls(messages) : []) {
        const use = this.findResourceUse(call)
        if (use === undefined) continue
        const deniedCall = denials.findBlocker(use)
        if (isDenied) denials.add(use)
        else turn.uses.set(call.toolCallId, use)
        if (deniedCall !== undefined && isShellCommand(this.contracts.get(call.toolName) as never))
          turn.deniedAhead.set(call.toolCallId, deniedCall)
      }
    }
    return turn
  }

  private findResourceUse(call: ModelCall): ResourceUse | undefined {
    const { effect, resource: declaredResource } = this.contracts.get(call.toolName) ?? {}
    try {
      const resource =
        typeof declaredResource === "function" ? declaredResource(this.toParams(call.input)) : declaredResource
      if (typeof resource !== "string" || Object.hasOwn(this.resourceLimits, resource)) return undefined
      return { ...call, resource, isWrite: effect !== "none" }
    } catch {
      // The contract's `resource` function has thrown. The plan's validation reports that error.
      return undefined
    }
  }
}

interface ApprovalCall {
  readonly call: ModelCall
  readonly isDenied: boolean
}

/** The calls of the model's last response that asked for an approval, and were denied or have no result. */
const listApprovalCalls = (messages: ReadonlyArray<ModelMessage>): ReadonlyArray<ApprovalCall> => {
  const responseIndex = messages.findLastIndex(({ role }) => role !== "tool")
  const response = messages[responseIndex]
  if (response?.role !== "assistant" || typeof response.content === "string") return []
  const toolParts = messages
    .slice(responseIndex + 1)
    .flatMap((message) => (message.role === "tool" ? message.content : []))
  const deniedApprovalIds = new Set(
    toolParts.flatMap((part) => (part.type === "tool-result" || part.approved ? [] : part.approvalId))
  )
  const isDeniedByCallId = new Map<string, boolean>()
  for (const part of response.content)
    if (part.type === "tool-approval-request")
      isDeniedByCallId.set(
        part.toolCallId,
        deniedApprovalIds.has(part.approvalId) && isDeniedByCallId.get(part.toolCallId) !== false
      )
  for (const part of toolParts)
    if (part.type === "tool-result" && isDeniedByCallId.get(part.toolCallId) === false)
      isDeniedByCallId.delete(part.toolCallId)
  return response.content.flatMap((call) =>
    call.type === "tool-call" && isDeniedByCallId.has(call.toolCallId)
      ? [{ call, isDenied: isDeniedByCallId.get(call.toolCallId)! }]
      : []
  )
}
