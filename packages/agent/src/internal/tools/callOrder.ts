/**
 * Keeps the calls of an answer in the model's order, although each is a fan-out of its own.
 *
 * - **No overtaking.** A call starts after the writes before it, which first wait for the log.
 * - **One resource, one call.** A call waits for the end of the earlier calls on its resource.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

export interface Place {
  readonly isStoredWrite: boolean
  readonly resource: string | undefined
}

interface OpenCall extends Place {
  readonly started: Latch.Latch
  readonly ended: Latch.Latch
}

export class CallOrder {
  private readonly open = new Set<OpenCall>()

  /** `call` gets the function that it calls when its handler starts. */
  enqueue<A, E, R>(place: Place, call: (onStart: () => void) => Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const own = { ...place, started: Latch.makeUnsafe(), ended: Latch.makeUnsafe() }
    const enter = Effect.sync(() => {
      const earlier = [...this.open]
      this.open.add(own)
      return earlier
    })
    const awaitEarlier = ({ ended, isStoredWrite, resource, started }: OpenCall): Effect.Effect<void> => {
      if (resource !== undefined && resource === own.resource) return ended.await
      return isStoredWrite ? started.await : Effect.void
    }
    const leave = Effect.sync(() => {
      this.open.delete(own)
      own.started.openUnsafe()
      own.ended.openUnsafe()
    })
    // the next call must not run in the step that is about to call this handler
    const onStart = (): void => queueMicrotask(() => own.started.openUnsafe())
    return Effect.acquireUseRelease(
      enter,
      (earlier) => Effect.andThen(Effect.forEach(earlier, awaitEarlier), () => call(onStart)),
      () => leave
    )
  }
}
