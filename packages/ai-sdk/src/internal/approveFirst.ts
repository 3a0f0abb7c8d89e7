/**
 * Starts no call with side effects while another call of its turn waits for an approval.
 *
 * The AI SDK moves such a call to the next request, and needs a result for each of the others now. So we refuse those
 * with side effects, and tell the model to make them again.
 *
 * The calls of one turn get the same array of `messages`, which therefore identifies the turn.
 */
import type { Contract } from "@toolscope/promise"
import type { ModelMessage } from "ai"
import type { Arrival } from "./arrival.ts"

export class ApproveFirst {
  /** By turn: the ids of the calls that the model has made, and that the AI SDK has not started. */
  private readonly unstartedByTurn = new WeakMap<object, Set<string>>()
  private readonly contracts: ReadonlyMap<string, Contract>

  constructor(contracts: ReadonlyMap<string, Contract>) {
    this.contracts = contracts
  }

  announce(messages: object, id: string): void {
    this.getUnstartedIds(messages).add(id)
  }

  markStarted({ id, options }: Arrival): void {
    this.getUnstartedIds(options.messages).delete(id)
  }

  /**
   * Refuses the writes of a turn if one of its calls has not started. We cannot see the application's own
   * `toolApproval`, so every such call may be waiting for a person.
   */
  refuseEarlyWrites(messages: object, arrivals: ReadonlyArray<Arrival>): void {
    const [waitingId] = this.getUnstartedIds(messages)
    if (waitingId === undefined) return
    for (const arrival of arrivals)
      if (this.contracts.get(arrival.tool)?.effect !== "none")
        arrival.refuse(`call ${waitingId} needs an approval first: call this tool again once that call has its result`)
  }

  private getUnstartedIds(messages: object): Set<string> {
    let unstartedIds = this.unstartedByTurn.get(messages)
    if (unstartedIds === undefined)
      this.unstartedByTurn.set(
        messages,
        (unstartedIds = new Set(Array.isArray(messages) ? listAwaitingApproval(messages) : []))
      )
    return unstartedIds
  }
}

/** The calls of the model's last response whose approvals have no response yet. */
const listAwaitingApproval = (messages: ReadonlyArray<ModelMessage>): ReadonlyArray<string> => {
  const responseIndex = messages.findLastIndex(({ role }) => role !== "tool")
  const parts = messages
    .slice(Math.max(0, responseIndex))
    .flatMap(({ content }) => (typeof content === "string" ? [] : [...content]))
  const callIdByApproval = new Map<string, string>()
  const finishedIds = new Set<string>()
  for (const part of parts) {
    if (part.type === "tool-approval-request") callIdByApproval.set(part.approvalId, part.toolCallId)
    if (part.type === "tool-approval-response") callIdByApproval.delete(part.approvalId)
    if (part.type === "tool-result") finishedIds.add(part.toolCallId)
  }
  return [...callIdByApproval.values()].filter((id) => !finishedIds.has(id))
}
