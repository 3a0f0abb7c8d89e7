/** Tells whether the log has stalled. */
import * as Effect from "effect/Effect"

/** Tracks the oldest pending flush, because time limits pause while the log stalls ("Stalls do not count"). */
export class PendingFlushes {
  /** Pending flushes, oldest first. */
  private readonly pending = new Set<{ readonly since: number }>()
  private readonly now: () => number

  constructor(now: () => number) {
    this.now = now
  }

  get oldestStartedAt(): number {
    const [first] = this.pending
    return first?.since ?? Infinity
  }

  /** Calls `makeFlush` anew for each flush. */
  watch<E>(makeFlush: () => Effect.Effect<void, E>): Effect.Effect<void, E> {
    // an interruption may come at any step, and must not leave an entry behind
    return Effect.acquireUseRelease(
      Effect.sync(() => {
        const pendingFlush = { since: this.now() }
        this.pending.add(pendingFlush)
        return pendingFlush
      }),
      makeFlush,
      (pendingFlush) => Effect.sync(() => this.pending.delete(pendingFlush))
    )
  }
}
