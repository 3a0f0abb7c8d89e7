/** Tells the readers that follow a job when this process has stored ticks of it, so that they need not wait for their next poll. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Scope } from "effect/Scope"

export class TickWatchers {
  private readonly latchesBySession = new Map<string, Set<Latch.Latch>>()

  /** Returns a latch that each further commit opens, until the scope closes. The reader closes it before each read. */
  watch(session: string): Effect.Effect<Latch.Latch, never, Scope> {
    const subscribe = (): Latch.Latch => {
      const latch = Latch.makeUnsafe()
      this.latchesBySession.set(session, (this.latchesBySession.get(session) ?? new Set<Latch.Latch>()).add(latch))
      return latch
    }
    const unsubscribe = (latch: Latch.Latch): void => {
      const latches = this.latchesBySession.get(session)
      latches?.delete(latch)
      if (latches?.size === 0) this.latchesBySession.delete(session)
    }
    return Effect.acquireRelease(Effect.sync(subscribe), (latch) => Effect.sync(() => unsubscribe(latch)))
  }

  onStored(session: string): void {
    // a reader must not run inside the commit, so each latch wakes it in a later task
    for (const latch of this.latchesBySession.get(session) ?? []) Effect.runFork(latch.open)
  }
}
