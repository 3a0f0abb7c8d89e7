/**
 * Counts the updates of the inbox that follow the end of a call, so that a job's result can wait for them.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

export class PendingUpdates {
  private pendingCount = 0
  private readonly allEnded = Latch.makeUnsafe(true)

  /** Returns the function that ends this update. */
  begin(): () => void {
    this.pendingCount++
    this.allEnded.closeUnsafe()
    return () => {
      if (--this.pendingCount === 0) this.allEnded.openUnsafe()
    }
  }

  /** Delays `result` until all pending updates have ended. */
  awaitBefore<A, E>(result: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return this.pendingCount === 0 ? result : Effect.andThen(this.allEnded.await, result)
  }
}
