/**
 * `Parked` owns the attempts of a run that wait for a rate limit. To the decision core they are held in its queue: they
 * have no permit, their deadlines run, and they stay in the queues of their resources. Only `Run` changes this state.
 *
 * - **Waiting ties up little budget.** A parked attempt keeps its reservation. Once `concurrency` attempts of a tool do,
 *   its further calls stay in the queue, where they reserve nothing. Otherwise the budget would refuse calls that it can pay.
 * - **Few wait at a limit.** See `windows.ts`.
 */
import type { Holds } from "../decision/decision.ts"
import type { Event } from "./event.ts"
import type { Calls } from "./calls.ts"
import { Windows } from "./windows.ts"

export type ParkingEvent = Extract<Event, { readonly type: "parks" | "parksWithCost" | "unparks" }>

export const isParking = (event: Event): event is ParkingEvent =>
  event.type === "parks" || event.type === "parksWithCost" || event.type === "unparks"

/**
 * The parked attempts of a tool that have reserved a cost, and its further calls that stay in the queue because of
 * them.
 */
interface ToolReservations {
  readonly parked: Set<number>
  readonly behind: Set<number>
}

export class Parked implements Holds {
  readonly windows: Windows
  private readonly parked = new Set<number>()
  private readonly reservationsByTool = new Map<string, ToolReservations>()
  private readonly callsToRecheck: Array<number> = []
  private readonly calls: Calls
  private readonly concurrency: number
  private readonly otherHolds: Holds | undefined
  private readonly needsApproval: (call: number) => boolean

  constructor(
    calls: Calls,
    concurrency: number,
    otherHolds: Holds | undefined,
    needsApproval: Parked["needsApproval"]
  ) {
    this.windows = new Windows(concurrency)
    this.needsApproval = needsApproval
    this.calls = calls
    this.concurrency = concurrency
    this.otherHolds = otherHolds
  }

  add({ calls, node: call, type, window: windowNumber }: ParkingEvent): void {
    this.parked.add(call)
    if (windowNumber === undefined) this.windows.leave(call)
    else this.windows.enter(call, windowNumber, calls)
    if (type !== "parksWithCost") return
    const reservations = this.findReservations(call) ?? { parked: new Set(), behind: new Set() }
    reservations.parked.add(call)
    this.reservationsByTool.set(this.calls.at(call).spec.tool.name, reservations)
  }

  /** The rate limit has let the attempt through, so it may get a permit again. */
  release(call: number): void {
    if (this.parked.delete(call)) this.callsToRecheck.push(call)
  }

  /** The attempt is over, or now waits for a person. */
  remove(call: number): void {
    this.parked.delete(call)
    this.windows.leave(call)
    const reservations = this.findReservations(call)
    if (reservations?.parked.delete(call) !== true) return
    for (const heldCall of reservations.behind) this.callsToRecheck.push(heldCall)
    reservations.behind.clear()
  }

  /** Whether a queued call must not start yet: because it is parked, or for another hold, a full window or the budget. */
  isHeld(call: number): boolean {
    if (this.parked.has(call)) return true
    const isHeldByOthers = this.otherHolds?.isHeld(call) === true
    if (this.calls.at(call).isRunning) return isHeldByOthers
    // a call asks for its approval at once, so that a person sees all questions together
    if (!isHeldByOthers && !this.needsApproval(call) && this.windows.holdIfFull(call)) return true
    const isHeld = isHeldByOthers || this.holdForBudget(call)
    if (isHeld) this.windows.leave(call)
    return isHeld
  }

  private holdForBudget(call: number): boolean {
    const reservations = this.findReservations(call)
    if (reservations === undefined || reservations.parked.size < this.concurrency) return false
    reservations.behind.add(call)
    return true
  }

  waitsForPeople(call: number): boolean {
    return !this.parked.has(call) && this.otherHolds?.waitsForPeople(call) === true
  }

  /** The calls whose hold may have ended since the decision core last asked. */
  changed(): ReadonlyArray<number> {
    return [...this.callsToRecheck.splice(0), ...this.windows.wake(), ...(this.otherHolds?.changed() ?? [])]
  }

  private findReservations(call: number): ToolReservations | undefined {
    return this.reservationsByTool.get(this.calls.at(call).spec.tool.name)
  }
}
