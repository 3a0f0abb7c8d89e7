/**
 * Tracks which calls of a run wait for a person, either themselves or through their child runs.
 *
 * Say a handler asks "Book the 9:40 flight?". While it waits, its call gives up its permits, and its timeouts pause.
 * When the reply comes, other calls may hold those permits. So we hold the reply back until the call has them again.
 * `calls/waiting.ts` takes those steps, and this file only keeps their state.
 */

interface Wait {
  /** `no`: the call does not wait. `returning`: the wait is over, and the call needs its permits back. */
  state: "no" | "waiting" | "returning"
  /** The ids of the questions that it waits for. */
  readonly openQuestions: Set<string>
  /** Replies and events of child runs, which must wait until the call has its permits again. */
  backlog: Array<() => void>
}

/** Each `call` is the index of a call in its plan. */
export class CallWaits {
  /** Absent until the first wait. */
  private byCall: Map<number, Wait> | undefined

  find(call: number): Wait | undefined {
    return this.byCall?.get(call)
  }

  findOrAdd(call: number): Wait {
    return this.find(call) ?? this.set(call, { state: "no", openQuestions: new Set(), backlog: [] })
  }

  /** Notes after a restart that the call still waits for this approval. */
  restore(call: number, approvalId: string): void {
    this.set(call, { state: "waiting", openQuestions: new Set([approvalId]), backlog: [] })
  }

  /** Whether the call waits for people, or for its permits after that. */
  isWaiting(call: number): boolean {
    return (this.find(call)?.state ?? "no") !== "no"
  }

  /** Holds `deliver` back until {@link deliverBacklog}. */
  hold(call: number, deliver: () => void): void {
    this.findOrAdd(call).backlog.push(deliver)
  }

  /** Delivers everything that was held for a call, once it has its permits or must stop. */
  deliverBacklog(call: number): void {
    const wait = this.find(call)
    if (wait === undefined) return
    const { backlog } = wait
    wait.backlog = []
    for (const deliver of backlog) deliver()
  }

  /** Forgets the wait of a call, and drops what was held for it. */
  delete(call: number): void {
    this.byCall?.delete(call)
  }

  private set(call: number, wait: Wait): Wait {
    this.byCall ??= new Map()
    this.byCall.set(call, wait)
    return wait
  }
}
