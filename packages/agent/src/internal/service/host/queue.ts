/**
 * Decides which sessions of this process may run now. `Queue` owns the tickets that run and those that wait.
 *
 * - **Users take turns.** A free place goes to the first waiting user, who then moves to the end.
 * - **Suspects run apart.** A crash counts against every session of its process. So only one at a time gets its last try.
 * - **A stop waits for nobody.**
 */

export interface Ticket {
  readonly session: string
  /** A background call needs no place, because an answer may wait for its end. */
  readonly isAnswer: boolean
  isSuspect: boolean
}

type User = string | undefined

export class Queue {
  private readonly concurrency: number
  private readonly isUrgent: (session: string) => boolean
  private readonly running = new Set<Ticket>()
  private readonly waiting = new Map<User, Map<Ticket, () => void>>()
  private answers = 0

  constructor(concurrency: number, isUrgent: Queue["isUrgent"]) {
    this.concurrency = concurrency
    this.isUrgent = isUrgent
  }

  mayRun({ isAnswer, isSuspect, session }: Ticket): boolean {
    if (this.isUrgent(session)) return true
    if (isAnswer && this.answers >= this.concurrency) return false
    return !isSuspect || ![...this.running.values()].some((other) => other.isSuspect)
  }

  /** Returns whether the ticket got a place. */
  enter(ticket: Ticket): boolean {
    if (!this.mayRun(ticket)) return false
    this.running.add(ticket)
    if (ticket.isAnswer) this.answers++
    return true
  }

  wait(ticket: Ticket, user: User, onTurn: () => void): void {
    const own = this.waiting.get(user) ?? new Map<Ticket, () => void>()
    this.waiting.set(user, own.set(ticket, onTurn))
    this.advance()
  }

  leave(ticket: Ticket): void {
    if (this.running.delete(ticket) && ticket.isAnswer) this.answers--
    for (const [user, own] of this.waiting) if (own.delete(ticket) && own.size === 0) this.waiting.delete(user)
    this.advance()
  }

  /** Gives out the free places. The loop meets a user again who has moved to the end. */
  advance(): void {
    const turns: Array<() => void> = []
    for (const [user, own] of this.waiting) {
      const next = [...own.keys()].find((ticket) => this.enter(ticket))
      if (next === undefined) continue
      turns.push(own.get(next)!)
      own.delete(next)
      this.waiting.delete(user)
      if (own.size > 0) this.waiting.set(user, own)
    }
    for (const onTurn of turns) onTurn()
  }
}
