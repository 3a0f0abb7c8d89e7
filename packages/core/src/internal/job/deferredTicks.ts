/**
 * `DeferredTicks` keeps the timeouts of a job running in its log while a nested job is suspended.
 *
 * Say a job puts `Effect.timeout` around a nested job, which waits for an approval. The nested job's `Suspended`
 * interrupts the stored sleep of that timeout, as any error does. If the log stored that end, the timeout would begin
 * again in each run, and never fire. So we defer the ticks that only end such sleeps.
 *
 * - **Deferred until the job decides.** If the job ends with that `Suspended`, they are dropped, and its log looks as after a crash.
 * - **Stored before anything else.** If the job catches it and continues, its next tick or nested job stores them first.
 */
import { isStoredSleep } from "../engine/job/state/places.ts"
import type { RunEvents } from "../log/encode.ts"
import { eventsOf } from "../log/inbox/signs.ts"

interface Deferral {
  /** The places of the stored sleeps whose interruption is deferred. */
  readonly places: Set<string>
  readonly appends: Array<() => void>
}

export class DeferredTicks {
  private deferral: Deferral | undefined
  /** Whether the log lacks ticks that this process has applied, so that it must store no further event. */
  hasDropped = false

  get isDeferring(): boolean {
    return this.deferral !== undefined
  }

  begin(): void {
    this.deferral ??= { places: new Set(), appends: [] }
  }

  /** Defers a tick that only ends interrupted stored sleeps, or only stores the order of those ends. Stores any other, after the deferred ones. */
  offer(eventsOfRuns: ReadonlyArray<RunEvents>, storesOrder: boolean, append: () => void): void {
    const { deferral } = this
    if (deferral === undefined) return append()
    for (const runEvents of eventsOfRuns)
      if (isStoredSleep({ place: runEvents.run }) && eventsOf(runEvents).some(({ type }) => type === "abandoned"))
        deferral.places.add(runEvents.run)
    const isEndOfSleep =
      eventsOfRuns.length === 0
        ? storesOrder && deferral.places.size > 0
        : eventsOfRuns.every(({ run }) => deferral.places.has(run))
    if (isEndOfSleep) return void deferral.appends.push(append)
    this.store()
    append()
  }

  store(): void {
    const appends = this.deferral?.appends ?? []
    this.deferral = undefined
    for (const append of appends) append()
  }

  drop(): void {
    this.hasDropped ||= (this.deferral?.appends.length ?? 0) > 0
    this.deferral = undefined
  }
}
