/**
 * Decides which sessions of this process may run now. `Queue` owns the tickets that run, and the order of the requests to
 * this process that wait. All other work waits only in its row.
 *
 * - **Users take turns.** A free place goes to the first waiting user, who then moves to the end.
 * - **Suspects run apart.** A crash counts against every session of its process, so only some suspects run together.
 * - **A stop waits for nobody.**
 */

export interface Ticket {
  readonly session: string
  /** A background call needs no place, because an answer may wait for its end. */
  readonly isAnswer: boolean
  /** For a suspect: the most suspects that may run while it does, itself included. */
  group: number | undefined
}

type User = string | undefined

type OnTurn = (hasPlace: boolean) => void

export class Queue {
  private readonly concurrency: number
  private readonly isUrgent: (session: string) => boolean
  private readonly running = new Set<Ticket>()
  private readonly waiting = new Map<User, Map<Ticket, OnTurn>>()
  private answers = 0

  constructor(concurrency: number, isUrgent: Queue["isUrgent"]) {
    this.concurrency = concurrency
    this.isUrgent = isUrgent
  }

  mayRun({ group, isAnswer, session }: Ticket): boolean {
    if (this.isUrgent(session)) return true
    if (isAnswer && this.answers >= this.concurrency) return false
    if (group === undefined) return true
    const others = [...this.running].flatMap((other) => other.group ?? [])
    return others.length < Math.min(group, ...others)
  }

  /** Returns whether the ticket got a place. */
  enter(ticket: Ticket): boolean {
    if (!this.mayRun(ticket)) return false
    this.running.add(ticket)
    if (ticket.isAnswer) this.answers++
    return true
  }

  wait(ticket: Ticket, user: User, onTurn: OnTurn): void {
    const own = this.waiting.get(user) ?? new Map<Ticket, OnTurn>()
    this.waiting.set(user, own.set(ticket, onTurn))
  }

  leave(ticket: Ticket): void {
    if (this.running.delete(ticket) && ticket.isAnswer) this.answers--
    for (const [user, own] of this.waiting) if (own.delete(ticket) && own.size === 0) this.waiting.delete(user)
  }

  /** Turns away the sessions that have no time left, and gives out the free places. The loop meets a user again who has moved to the end. */
  advance(hasTime: (session: string) => boolean): void {
    const turns: Array<() => void> = []
    for (const [user, own] of this.waiting) {
      const next = [...own].find(([ticket]) => !hasTime(ticket.session) || this.enter(ticket))
      if (next === undefined) continue
      const [ticket, onTurn] = next
      turns.push(() => onTurn(this.running.has(ticket)))
      own.delete(ticket)
      this.waiting.delete(user)
      if (own.size > 0) this.waiting.set(user, own)
    }
    for (const turn of turns) turn()
  }
}
