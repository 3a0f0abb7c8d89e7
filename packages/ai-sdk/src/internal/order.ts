/**
 * Keeps the model's order on a resource across requests. A plan orders its own calls, but the AI SDK moves a call that
 * needs an approval to the next request, and runs the others at once.
 *
 * - A call behind one that asks for an approval asks too, so that both run in the next request.
 * - If the application's own `toolApproval` lets it run all the same, the call is refused.
 */
import type { Contract } from "@toolscope/promise"
import type { ModelMessage } from "ai"
import type { Arrival } from "./arrival.ts"

export interface ModelCall {
  readonly toolCallId: string
  readonly toolName: string
  readonly input: unknown
}

interface Use extends ModelCall {
  readonly resource: string
  readonly writes: boolean
}

/** The first writer, and the first call of any kind, that are still to run on each resource. */
class Pending {
  private readonly writers = new Map<string, Use>()
  private readonly all = new Map<string, Use>()

  add(use: Use): void {
    if (!this.all.has(use.resource)) this.all.set(use.resource, use)
    if (use.writes && !this.writers.has(use.resource)) this.writers.set(use.resource, use)
  }

  before({ resource, writes }: Use): Use | undefined {
    return (writes ? this.all : this.writers).get(resource)
  }
}

interface Turn {
  /** The calls with a resource that have not run, by id, in the order of the model. */
  readonly uses: Map<string, Use>
  readonly asking: Pending
}

export class Order {
  private readonly turns = new WeakMap<object, Turn>()
  private readonly contracts: ReadonlyMap<string, Contract>
  private readonly limited: object
  private readonly paramsOf: (input: unknown) => unknown

  /** The resources in `limited` have a limit of their own, and no order. */
  constructor(contracts: ReadonlyMap<string, Contract>, limited: object, paramsOf: (input: unknown) => unknown) {
    this.contracts = contracts
    this.limited = limited
    this.paramsOf = paramsOf
  }

  hasResource(tool: string): boolean {
    return this.contracts.get(tool)?.resource !== undefined
  }

  announce(messages: object, call: ModelCall): void {
    const use = this.useOf(call)
    if (use !== undefined) this.turnOf(messages).uses.set(call.toolCallId, use)
  }

  /** Whether a call asks for an approval: by its own rule, or to stay behind an earlier call. Call this in the order of the model. */
  asks(messages: object, id: string, byItself: boolean): boolean {
    const { asking, uses } = this.turnOf(messages)
    const use = uses.get(id)
    if (use === undefined) return byItself
    const asks = byItself || (asking.before(use) ?? use) !== use
    if (asks) asking.add(use)
    return asks
  }

  /** Refuses the calls that would overtake one that is not among them. */
  refuseOvertaking(messages: object, arrivals: ReadonlyArray<Arrival>): void {
    const { uses } = this.turnOf(messages)
    const byId = new Map(arrivals.map((arrival) => [arrival.id, arrival]))
    const pending = new Pending()
    for (const [id, use] of uses) {
      const arrival = byId.get(id)
      const before = pending.before(use)
      if (arrival !== undefined) uses.delete(id)
      if (arrival === undefined || before !== undefined) pending.add(use)
      if (before !== undefined)
        arrival?.refuse(
          `${before.toolName} (${before.toolCallId}) comes first on the same resource, and has not run: call this tool again once that call has its result`
        )
    }
  }

  private turnOf(messages: object): Turn {
    let turn = this.turns.get(messages)
    if (turn === undefined) {
      this.turns.set(messages, (turn = { uses: new Map(), asking: new Pending() }))
      for (const call of Array.isArray(messages) ? stillAsking(messages) : []) this.announce(messages, call)
    }
    return turn
  }

  private useOf(call: ModelCall): Use | undefined {
    const { effect, resource: named } = this.contracts.get(call.toolName) ?? {}
    try {
      const resource = typeof named === "function" ? named(this.paramsOf(call.input)) : named
      if (typeof resource !== "string" || Object.hasOwn(this.limited, resource)) return undefined
      return { ...call, resource, writes: effect !== "none" }
    } catch {
      // the check of the plan reports this function
      return undefined
    }
  }
}

/** The calls of the last answer that asked for an approval, were not denied, and have no result. */
const stillAsking = (messages: ReadonlyArray<ModelMessage>): ReadonlyArray<ModelCall> => {
  const at = messages.findLastIndex(({ role }) => role !== "tool")
  const answer = messages[at]
  if (answer?.role !== "assistant" || typeof answer.content === "string") return []
  const replies = messages.slice(at + 1).flatMap((message) => (message.role === "tool" ? message.content : []))
  const denied = new Set(
    replies.flatMap((part) => (part.type === "tool-result" || part.approved ? [] : part.approvalId))
  )
  const open = new Set<string>()
  for (const part of answer.content)
    if (part.type === "tool-approval-request" && !denied.has(part.approvalId)) open.add(part.toolCallId)
  for (const part of replies) if (part.type === "tool-result") open.delete(part.toolCallId)
  return answer.content.flatMap((part) => (part.type === "tool-call" && open.has(part.toolCallId) ? [part] : []))
}
