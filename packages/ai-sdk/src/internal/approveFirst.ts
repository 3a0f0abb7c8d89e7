/**
 * Starts no call with side effects while another call of its turn waits for an approval.
 *
 * The AI SDK moves such a call to the next request, and needs a result for each of the others now. So we refuse those
 * with side effects, and tell the model to make them again.
 */
import type { Contract } from "@toolscope/promise"
import type { ModelMessage } from "ai"
import type { Arrival } from "./arrival.ts"

export class ApproveFirst {
  /** By turn: the ids of the calls that the model has made, and that the AI SDK has not started. */
  private readonly absent = new WeakMap<object, Set<string>>()
  private readonly contracts: ReadonlyMap<string, Contract>

  constructor(contracts: ReadonlyMap<string, Contract>) {
    this.contracts = contracts
  }

  announce(messages: object, id: string): void {
    this.absentIn(messages).add(id)
  }

  arrive({ id, options }: Arrival): void {
    this.absentIn(options.messages).delete(id)
  }

  /** We cannot see the application's own `toolApproval`, so every call that is absent may be waiting for a person. */
  refuseEarly(messages: object, arrivals: ReadonlyArray<Arrival>): void {
    const [waiting] = this.absentIn(messages)
    if (waiting === undefined) return
    for (const arrival of arrivals)
      if (this.contracts.get(arrival.tool)?.effect !== "none")
        arrival.refuse(`call ${waiting} needs an approval first: call this tool again once that call has its result`)
  }

  private absentIn(messages: object): Set<string> {
    let absent = this.absent.get(messages)
    if (absent === undefined)
      this.absent.set(messages, (absent = new Set(Array.isArray(messages) ? unanswered(messages) : [])))
    return absent
  }
}

/** The calls of the model's last answer whose approvals have no response yet. */
const unanswered = (messages: ReadonlyArray<ModelMessage>): ReadonlyArray<string> => {
  const at = messages.findLastIndex(({ role }) => role !== "tool")
  const parts = messages
    .slice(Math.max(0, at))
    .flatMap(({ content }) => (typeof content === "string" ? [] : [...content]))
  const calls = new Map<string, string>()
  const done = new Set<string>()
  for (const part of parts) {
    if (part.type === "tool-approval-request") calls.set(part.approvalId, part.toolCallId)
    if (part.type === "tool-approval-response") calls.delete(part.approvalId)
    if (part.type === "tool-result") done.add(part.toolCallId)
  }
  return [...calls.values()].filter((id) => !done.has(id))
}
