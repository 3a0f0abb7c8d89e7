/**
 * `HeldSleepEnds` keeps the sleeps of a job open in its log while a nested job is suspended. The nested job's `Suspended`
 * interrupts a timeout around it, as any error does. If the log stored that, the timeout would begin again in each run, and never fire.
 *
 * - **Held until the job decides.** If the job ends with that `Suspended`, the held ticks are dropped, and its log looks as after a crash.
 * - **Stored before anything else.** If the job catches it and continues, its next tick or nested job stores them first.
 */
import { isStoredSleep } from "../engine/job/state/places.ts"
import type { RunEvents } from "../log/encode.ts"
import { eventsOf } from "../log/inbox/signs.ts"

interface Hold {
  /** The places of the stored sleeps whose interruption is held. */
  readonly places: Set<string>
  readonly writes: Array<() => void>
}

export class HeldSleepEnds {
  private hold: Hold | undefined
  /** Whether the log lacks ticks that this process has applied, so that it must store no further event. */
  hasDropped = false

  get isHolding(): boolean {
    return this.hold !== undefined
  }

  beginHold(): void {
    this.hold ??= { places: new Set(), writes: [] }
  }

  /** Holds a tick that only ends interrupted stored sleeps, or only stores the order of those ends. Stores any other, after the held ones. */
  offer(eventsByRun: ReadonlyArray<RunEvents>, storesOrder: boolean, write: () => void): void {
    const { hold } = this
    if (hold === undefined) return write()
    for (const runEvents of eventsByRun)
      if (isStoredSleep({ place: runEvents.run }) && eventsOf(runEvents).some(({ type }) => type === "abandoned"))
        hold.places.add(runEvents.run)
    const isEndOfSleep =
      eventsByRun.length === 0
        ? storesOrder && hold.places.size > 0
        : eventsByRun.every(({ run }) => hold.places.has(run))
    if (isEndOfSleep) return void hold.writes.push(write)
    this.release()
    write()
  }

  release(): void {
    const writes = this.hold?.writes ?? []
    this.hold = undefined
    for (const write of writes) write()
  }

  drop(): void {
    this.hasDropped ||= (this.hold?.writes.length ?? 0) > 0
    this.hold = undefined
  }
}
