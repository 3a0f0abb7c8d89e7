/**
 * Counts the updates of the inbox that follow the end of a call, so that a job's result can wait for them.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

export class PendingUpdates {
  private running = 0
  private readonly isOver = Latch.makeUnsafe(true)

  /** Returns the function that ends this update. */
  begin(): () => void {
    this.running++
    this.isOver.closeUnsafe()
    return () => {
      if (--this.running === 0) this.isOver.openUnsafe()
    }
  }

  before<A, E>(result: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return this.running === 0 ? result : Effect.andThen(this.isOver.await, result)
  }
}
