/**
 * `Parked` owns the attempts of a run that wait for a rate limit. To the decision core they are held in its queue: they
 * have no permit, their deadlines run, and they keep their places on their resources. Only `Run` changes this state.
 *
 * - **Waiting ties up little budget.** A parked attempt keeps its reservation. Once `concurrency` attempts of a tool do,
 *   its further calls stay in the queue, where they reserve nothing. Otherwise the budget would refuse calls that it can pay.
 * - **Few wait at a limit.** See `windows.ts`.
 */
import type { Holds } from "../decision/decision.ts"
import type { Event } from "./event.ts"
import type { Calls } from "./facts.ts"
import { Windows } from "./windows.ts"

export type Parking = Extract<Event, { readonly type: "parks" | "parksWithCost" | "unparks" }>

export const isParking = (event: Event): event is Parking =>
  event.type === "parks" || event.type === "parksWithCost" || event.type === "unparks"

/** The parked attempts of a tool that have reserved a cost, and the calls that stay behind them. */
interface Costly {
  readonly parked: Set<number>
  readonly behind: Set<number>
}

export class Parked implements Holds {
  readonly windows: Windows
  private readonly parked = new Set<number>()
  private readonly costlyByTool = new Map<string, Costly>()
  private readonly freed: Array<number> = []
  private readonly calls: Calls
  private readonly concurrency: number
  private readonly others: Holds | undefined
  private readonly needsApproval: (call: number) => boolean

  constructor(calls: Calls, concurrency: number, others: Holds | undefined, needsApproval: Parked["needsApproval"]) {
    this.windows = new Windows(concurrency)
    this.needsApproval = needsApproval
    this.calls = calls
    this.concurrency = concurrency
    this.others = others
  }

  add({ calls, node: call, type, window }: Parking): void {
    this.parked.add(call)
    if (window === undefined) this.windows.leave(call)
    else this.windows.enter(call, window, calls)
    if (type !== "parksWithCost") return
    const costly = this.findCostly(call) ?? { parked: new Set(), behind: new Set() }
    costly.parked.add(call)
    this.costlyByTool.set(this.calls.get(call)!.spec.tool.name, costly)
  }

  /** The attempt wants its permit back. */
  release(call: number): void {
    if (this.parked.delete(call)) this.freed.push(call)
  }

  /** The attempt is over, or now waits for a person. */
  remove(call: number): void {
    this.parked.delete(call)
    this.windows.leave(call)
    const costly = this.findCostly(call)
    if (costly?.parked.delete(call) !== true) return
    for (const behind of costly.behind) this.freed.push(behind)
    costly.behind.clear()
  }

  isHeld(call: number): boolean {
    if (this.parked.has(call)) return true
    const isHeldByOthers = this.others?.isHeld(call) === true
    if (this.calls.get(call)!.isRunning) return isHeldByOthers
    // a call asks for its approval at once, so that a person sees all questions together
    if (!isHeldByOthers && !this.needsApproval(call) && this.windows.hold(call)) return true
    const isHeld = isHeldByOthers || this.holdForBudget(call)
    if (isHeld) this.windows.leave(call)
    return isHeld
  }

  private holdForBudget(call: number): boolean {
    const costly = this.findCostly(call)
    if (costly === undefined || costly.parked.size < this.concurrency) return false
    costly.behind.add(call)
    return true
  }

  waitsForPeople(call: number): boolean {
    return !this.parked.has(call) && this.others?.waitsForPeople(call) === true
  }

  changed(): ReadonlyArray<number> {
    return [...this.freed.splice(0), ...this.windows.wake(), ...(this.others?.changed() ?? [])]
  }

  private findCostly(call: number): Costly | undefined {
    return this.costlyByTool.get(this.calls.get(call)!.spec.tool.name)
  }
}
