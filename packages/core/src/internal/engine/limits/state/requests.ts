/**
 * A `RequestCounter` counts the tickets (`ticket.ts`) inside one attempt or one job, and owns the timers that they hold back.
 *
 * - **Time waits for money.** While the budget cannot pay for a request, no sleep, timeout or deadline around it ends inside
 *   its job, and the job does not age. The job would otherwise store that it has skipped the request.
 */
import * as Effect from "effect/Effect"

/** A `waiting` request may still run. An `unpaid` one never will. */
export type RequestState = "waiting" | "running" | "unpaid"

export class RequestCounter {
  readonly counts: Record<RequestState, number> = { waiting: 0, running: 0, unpaid: 0 }
  /** The age of a job when its first request became unpaid. */
  frozenAge: number | undefined
  private readonly delayedTimers: Array<() => void> = []

  get isTimeFrozen(): boolean {
    return this.counts.unpaid > 0 || this.frozenAge !== undefined
  }

  /**
   * Whether there are requests, and none runs. Only then may an attempt be silent without timing out, because a running
   * request may hang.
   */
  get areAllQueued(): boolean {
    const { running, unpaid, waiting } = this.counts
    return running === 0 && waiting + unpaid > 0
  }

  get areStuck(): boolean {
    return this.areAllQueued && this.counts.unpaid > 0
  }

  delayTimer(onElapsed: () => void): void {
    this.delayedTimers.push(onElapsed)
  }

  /** Fires the delayed timers, unless a request is still unpaid. */
  fireDelayedTimers(): void {
    if (this.counts.unpaid > 0) return
    this.frozenAge = undefined
    for (const onElapsed of this.delayedTimers.splice(0)) onElapsed()
  }
}

/** An attempt, or the engine of a job. */
export interface RequestOwner {
  requests: RequestCounter | undefined
}

/** Calls `onElapsed` now, or once no request inside is unpaid. */
export const whenNoRequestIsUnpaid = ({ requests }: RequestOwner, onElapsed: () => void): void =>
  requests?.isTimeFrozen === true ? requests.delayTimer(onElapsed) : onElapsed()

export const awaitNoUnpaidRequest = (owner: RequestOwner): Effect.Effect<void> =>
  Effect.callback((resume) => whenNoRequestIsUnpaid(owner, () => resume(Effect.void)))
