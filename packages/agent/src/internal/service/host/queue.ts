/**
 * Decides which sessions of this process may run now. `Queue` owns the tickets that run, and the order of the requests to
 * this process that wait. All other work waits only in its row.
 *
 * - **Users take turns.** A free slot goes to the first waiting user, who then moves to the end.
 * - **Suspects run apart.** A crash counts against every session of its process, so only some suspects run together.
 * - **A stop waits for nobody.** An urgent session runs at once, beyond all limits.
 */
import type { HeapLimit } from "./heapLimit.ts"

/** An `"urgent"` session runs beyond all limits, and an `"awaited"` one beyond all but that of the heap. */
export type Priority = "urgent" | "awaited"

/** A session's claim to a *slot*: the right to run under `concurrency`, or without it under the limit of the heap. */
export interface Ticket {
  readonly session: string
  /** False for a background call, because a reply may wait for its end. */
  readonly needsSlot: boolean
  /** For a suspect: the most suspects that may run while it does, itself included. */
  maxGroupSize: number | undefined
}

type User = string | undefined

type OnDecision = (hasSlot: boolean) => void

export class Queue {
  private readonly concurrency: number
  private readonly heapLimit: HeapLimit | undefined
  private readonly priorityOf: (session: string) => Priority | undefined
  private readonly running = new Set<Ticket>()
  private readonly waiting = new Map<User, Map<Ticket, OnDecision>>()
  private usedSlots = 0

  constructor(concurrency: number, heapLimit: HeapLimit | undefined, priorityOf: Queue["priorityOf"]) {
    this.concurrency = concurrency
    this.heapLimit = heapLimit
    this.priorityOf = priorityOf
  }

  mayRun({ maxGroupSize, needsSlot, session }: Ticket): boolean {
    const priority = this.priorityOf(session)
    if (priority === "urgent") return true
    if (needsSlot && this.heapLimit?.admits(this.usedSlots) === false) return false
    if (priority === "awaited") return true
    if (needsSlot && this.usedSlots >= this.concurrency) return false
    if (maxGroupSize === undefined) return true
    const limitsOfRunningSuspects = [...this.running].flatMap((other) => other.maxGroupSize ?? [])
    return limitsOfRunningSuspects.length < Math.min(maxGroupSize, ...limitsOfRunningSuspects)
  }

  /** Returns whether the ticket got a slot. */
  tryAcquireSlot(ticket: Ticket): boolean {
    if (!this.mayRun(ticket)) return false
    this.running.add(ticket)
    if (ticket.needsSlot) {
      this.usedSlots++
      this.heapLimit?.recordStart()
    }
    return true
  }

  enqueue(ticket: Ticket, user: User, onDecision: OnDecision): void {
    const userTickets = this.waiting.get(user) ?? new Map<Ticket, OnDecision>()
    this.waiting.set(user, userTickets.set(ticket, onDecision))
  }

  release(ticket: Ticket): void {
    if (this.running.delete(ticket) && ticket.needsSlot) {
      this.usedSlots--
      this.heapLimit?.recordEnd()
    }
    for (const [user, userTickets] of this.waiting)
      if (userTickets.delete(ticket) && userTickets.size === 0) this.waiting.delete(user)
  }

  /**
   * Rejects the sessions that have no time left, and assigns the free slots. A user with further tickets moves to the
   * end of the map, where the same loop meets them again.
   */
  assignSlots(hasTimeToStart: (session: string) => boolean): void {
    const notifications: Array<() => void> = []
    for (const [user, userTickets] of this.waiting) {
      const next = [...userTickets].find(([ticket]) => !hasTimeToStart(ticket.session) || this.tryAcquireSlot(ticket))
      if (next === undefined) continue
      const [ticket, onDecision] = next
      notifications.push(() => onDecision(this.running.has(ticket)))
      userTickets.delete(ticket)
      this.waiting.delete(user)
      if (userTickets.size > 0) this.waiting.set(user, userTickets)
    }
    for (const notify of notifications) notify()
  }
}
