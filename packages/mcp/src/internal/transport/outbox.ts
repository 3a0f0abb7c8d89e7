/**
 * Knows which requests have left. A request waits here for its token, and again while that is refreshed. If its call is stopped
 * meanwhile, it never leaves: a cancel notification would arrive first, and the server would run the call.
 */
import { Withheld } from "./connection.ts"

export class Outbox {
  /** The requests that have no response yet, and that nobody has withdrawn. */
  private readonly states = new Map<number, "waiting" | "sent">()

  /** Keeps the request while `send` runs. */
  async keep(id: number | undefined, send: () => Promise<void>): Promise<void> {
    if (id === undefined) return send()
    this.states.set(id, "waiting")
    try {
      await send()
    } finally {
      this.states.delete(id)
    }
  }

  /** Sends the request, unless it was withdrawn. */
  async release(id: number | undefined, send: () => Promise<Response>): Promise<Response> {
    if (id === undefined) return send()
    if (!this.states.has(id)) throw new Withheld()
    this.states.set(id, "sent")
    return send()
  }

  /** The server has refused the request, which now waits for a better token. */
  takeBack(id: number | undefined): void {
    if (id === undefined) return
    if (!this.states.has(id)) throw new Withheld()
    this.states.set(id, "waiting")
  }

  /** From now on, the request is not sent. Returns whether the server does not have it. */
  withdraw(id: number): boolean {
    const isHere = this.states.get(id) === "waiting"
    this.states.delete(id)
    return isHere
  }
}
