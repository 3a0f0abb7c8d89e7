/**
 * `FollowUpQueue` owns the writes of a job that wait for its next flush. `log/sharedCommit.ts` says what a log does with
 * such *follow-ups*.
 *
 * - **After the ticks.** A write is made only by or after a flush that began after it was queued, and that has succeeded.
 */
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../Log.ts"
import { type FollowUp, FollowUps, takesFollowUps } from "../log/sharedCommit.ts"

type Flush = Effect.Effect<void, LogError>

export class FollowUpQueue {
  private readonly queued = new Set<FollowUp>()
  private readonly mayShareCommit: boolean

  constructor(log: Log) {
    this.mayShareCommit = takesFollowUps(log)
  }

  get isEmpty(): boolean {
    return this.queued.size === 0
  }

  enqueue(write: Effect.Effect<void, LogError>): void {
    const followUp: FollowUp = { write, onCommitted: () => void this.queued.delete(followUp) }
    this.queued.add(followUp)
  }

  /** Offers one more write to this run of `flush`. */
  offer(followUp: FollowUp, flush: Flush): Flush {
    return this.mayShareCommit ? Effect.updateService(flush, FollowUps, (others) => [...others, followUp]) : flush
  }

  /** Returns a flush that also takes care of the queued writes. After its failure, they wait for the next one. */
  attachTo(flush: Flush): Flush {
    return Effect.suspend(() => {
      const due = [...this.queued]
      const flushWithDue = due.reduce((flush, followUp) => this.offer(followUp, flush), flush)
      return Effect.andThen(flushWithDue, () => {
        const remaining = due.filter((followUp) => this.queued.delete(followUp))
        const writeRemaining = Effect.forEach(remaining, ({ write }) => Effect.ignore(write), { discard: true })
        return Effect.asVoid(Effect.forkDetach(writeRemaining, { startImmediately: true }))
      })
    })
  }
}
