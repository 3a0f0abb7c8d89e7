/**
 * Keeps the calls of an answer in the model's order, although each is a fan-out of its own.
 *
 * - **No overtaking.** A call starts after the writes before it, which first wait for the log. A write may also wait for
 *   a person, so each holds the later calls for a limited time.
 * - **One resource, one call.** A call waits for the end of the earlier calls on its resource.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"

/** In milliseconds. It counts from the write's own turn, so the calls behind an open approval keep their order. */
const patience = 1_000

export interface Place {
  readonly isStoredWrite: boolean
  readonly resource: string | undefined
}

interface OpenCall extends Place {
  readonly started: Latch.Latch
  readonly ended: Latch.Latch
}

const openInTime = <A, E, R>(started: Latch.Latch, call: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(Effect.forkChild(Effect.delay(started.open, patience)), () => call, Fiber.interrupt)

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
    const leave = Effect.sync(() => {
      this.open.delete(own)
      own.started.openUnsafe()
      own.ended.openUnsafe()
    })
    // the next call must not run in the step that is about to call this handler
    const onStart = (): void => queueMicrotask(() => own.started.openUnsafe())
    const run = (earlier: ReadonlyArray<OpenCall>): Effect.Effect<A, E, R> => {
      const writes = earlier.filter(({ isStoredWrite }) => isStoredWrite)
      const onResource = earlier.filter(({ resource }) => resource !== undefined && resource === own.resource)
      const alone = Effect.andThen(
        Effect.forEach(onResource, ({ ended }) => ended.await),
        () => call(onStart)
      )
      return Effect.andThen(
        Effect.forEach(writes, ({ started }) => started.await),
        own.isStoredWrite ? openInTime(own.started, alone) : alone
      )
    }
    return Effect.acquireUseRelease(enter, run, () => leave)
  }
}
