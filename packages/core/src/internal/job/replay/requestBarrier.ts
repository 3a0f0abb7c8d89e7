/**
 * A barrier for concurrent requests: each result is held until all requests of its group have ended, so that they continue together.
 * The first request to end closes its group to new members, so later requests cannot delay it.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"

interface Group {
  pendingCount: number
  readonly ended: Deferred.Deferred<void>
}

export class RequestBarrier {
  private joinableGroup: Group | undefined

  /** A request that fails, or is interrupted, waits for nobody. */
  join<A, E>(request: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.uninterruptibleMask((restore) => {
      const group = (this.joinableGroup ??= { pendingCount: 0, ended: Deferred.makeUnsafe() })
      group.pendingCount++
      const leave = Effect.sync(() => {
        if (this.joinableGroup === group) this.joinableGroup = undefined
        if (--group.pendingCount === 0) Deferred.doneUnsafe(group.ended, Effect.void)
      })
      return Effect.tap(Effect.ensuring(restore(request), leave), restore(Deferred.await(group.ended)))
    })
  }
}
