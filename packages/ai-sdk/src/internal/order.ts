/**
 * Keeps the model's order on a resource across requests. A plan orders its own calls, but the AI SDK moves a call that
 * needs an approval to the next request, and runs the others at once.
 *
 * - A call behind one that asks for an approval asks too, so that both run in the next request.
 * - If the application's own `toolApproval` lets it run all the same, the call is refused.
 * - So is a command behind a call that a person has denied, because it may depend on that one.
 */
import { isProcess } from "@toolscope/promise/internal/shared/clients"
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
  /** By the id of a command: the denied call ahead of it. */
  readonly denied: Map<string, Use>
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
    const { denied, uses } = this.turnOf(messages)
    const byId = new Map(arrivals.map((arrival) => [arrival.id, arrival]))
    const pending = new Pending()
    for (const [id, use] of uses) {
      const arrival = byId.get(id)
      const before = pending.before(use)
      if (arrival !== undefined) uses.delete(id)
      if (arrival === undefined || before !== undefined) pending.add(use)
      const premise = denied.get(id)
      if (premise !== undefined)
        arrival?.refuse(
          `${premise.toolName} (${premise.toolCallId}) was not allowed, and this command may depend on it: read its result, and then decide`
        )
      else if (before !== undefined)
        arrival?.refuse(
          `${before.toolName} (${before.toolCallId}) comes first on the same resource, and has not run: call this tool again once that call has its result`
        )
    }
  }

  private turnOf(messages: object): Turn {
    let turn = this.turns.get(messages)
    if (turn === undefined) {
      this.turns.set(messages, (turn = { uses: new Map(), asking: new Pending(), denied: new Map() }))
      const denials = new Pending()
      for (const { call, isDenied } of Array.isArray(messages) ? listAsked(messages) : []) {
        const use = this.useOf(call)
        if (use === undefined) continue
        const premise = denials.before(use)
        if (isDenied) denials.add(use)
        else turn.uses.set(call.toolCallId, use)
        if (premise !== undefined && isProcess(this.contracts.get(call.toolName) as never))
          turn.denied.set(call.toolCallId, premise)
      }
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

interface Asked {
  readonly call: ModelCall
  readonly isDenied: boolean
}

/** The calls of the last answer that asked for an approval, and were denied or have no result. */
const listAsked = (messages: ReadonlyArray<ModelMessage>): ReadonlyArray<Asked> => {
  const at = messages.findLastIndex(({ role }) => role !== "tool")
  const answer = messages[at]
  if (answer?.role !== "assistant" || typeof answer.content === "string") return []
  const replies = messages.slice(at + 1).flatMap((message) => (message.role === "tool" ? message.content : []))
  const denied = new Set(
    replies.flatMap((part) => (part.type === "tool-result" || part.approved ? [] : part.approvalId))
  )
  const asked = new Map<string, boolean>()
  for (const part of answer.content)
    if (part.type === "tool-approval-request")
      asked.set(part.toolCallId, denied.has(part.approvalId) && asked.get(part.toolCallId) !== false)
  for (const part of replies)
    if (part.type === "tool-result" && asked.get(part.toolCallId) === false) asked.delete(part.toolCallId)
  return answer.content.flatMap((call) =>
    call.type === "tool-call" && asked.has(call.toolCallId) ? [{ call, isDenied: asked.get(call.toolCallId)! }] : []
  )
}
