/**
 * `PendingStop` stops a job as soon as its replay has caught up.
 *
 * Say somebody cancels a checkout that has booked a room, and waits for an approval. Only the job's own code can undo
 * that booking, so the job replays, with each run stopped as it opens. Once the code has been given every stored
 * result, we interrupt it, and its scope undoes the booking.
 */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type { TickEngine } from "../engine/engine.ts"
import type { LiveRun } from "../engine/state/liveRun.ts"
import { isStoredSleep } from "../engine/job/state/places.ts"
import type { LogSnapshot } from "./replay/bookmarks.ts"
import { statusIn, type StoredHistory } from "./read/readLog.ts"
import type { Lifecycle } from "../engine/job/state/lifecycle.ts"
import { type Replay, sleepUnstored } from "./replay/replay.ts"
import type { JobTime } from "./jobTime.ts"
import type { OpenRuns } from "./openRuns.ts"

/** How long a stop waits for code that may end by itself: see `stopUnlessItEnds`. */
const stopDelayMillis = 1_000

/** What `PendingStop` uses of a `Job`. The job sets most of these fields only after it has made this object. */
interface StopHost {
  readonly lifecycle: Lifecycle
  readonly engine: TickEngine
  readonly runs: OpenRuns
  readonly replay: Replay
  readonly time: JobTime
  /** What earlier processes have stored: as ticks, and by the place of each run. */
  readonly snapshot: LogSnapshot
  readonly history: StoredHistory
  /** How to stop each nested job that is running. */
  readonly nested: ReadonlySet<() => void>
  stopNow(interrupt: () => void): void
}

export class PendingStop {
  private readonly job: StopHost
  private delayedStop: Fiber.Fiber<void> | undefined

  constructor(job: StopHost) {
    this.job = job
  }

  /** `interrupt` must interrupt the job's code. `isForParent` says that the stop comes from the job around this one. */
  begin(interrupt: () => void, isForParent: boolean): void {
    if (!this.job.lifecycle.beginStopAfterReplay(interrupt)) return
    for (const live of this.job.runs.open) stopUnlessSleep(live)
    for (const stopNested of this.job.nested) stopNested()
    const storedStatus = statusIn(this.job.snapshot.ticks)
    // a job with a result keeps it, unless it now asks for a new run
    if (storedStatus === "succeeded" || storedStatus === "failed") return
    // to catch up, the parent may need this job's defect, or its result if it has no runs (and so no stored end)
    if (isForParent && (storedStatus === "died" || this.job.snapshot.length === 0)) return
    const order = this.job.replay.jobOrder
    const mayEndByItself = storedStatus === "died" || this.wasAwaitingNestedJob
    order.onCaughtUp = mayEndByItself ? this.stopUnlessItEnds : this.stopSoon
    if (order.hasCaughtUp) order.onCaughtUp()
  }

  private get wasAwaitingNestedJob(): boolean {
    return this.job.time.awaitedSession !== undefined
  }

  /**
   * Delays the stop of a job whose log ends in a defect: it may die again, and an earlier interruption could trigger its `onInterrupt`.
   * Likewise, a job that waits for a nested job must first reach that job, which then stops too.
   */
  private readonly stopUnlessItEnds = (): void => {
    this.delayedStop ??= Effect.runFork(Effect.map(sleepUnstored(this.job.engine, stopDelayMillis), this.stopSoon))
  }

  cancelDelay(): void {
    this.delayedStop?.interruptUnsafe()
  }

  /** Stops the job in the next microtask. */
  readonly stopSoon = (): void =>
    queueMicrotask(() => {
      // absent if no stop waits any more, or the job is ending
      const interrupt = this.job.lifecycle.takeDueStop()
      if (interrupt !== undefined) this.job.stopNow(interrupt)
    })

  /** While the job replays only to be stopped, each run is stopped at once. After the last stored one, so is the job. */
  onRunOpened(live: LiveRun): void {
    stopUnlessSleep(live)
    if (!this.job.replay.jobOrder.hasCaughtUp) return
    const isReplayedRun = this.job.history.recordsOf(live.run.opening.place) !== undefined
    if (isReplayedRun && this.wasAwaitingNestedJob) this.stopUnlessItEnds()
    else this.stopSoon()
  }
}

/** Spares a stored sleep: a stopped stored sleep would end the job for good, even if the stop itself is never stored. */
const stopUnlessSleep = (live: LiveRun): void => {
  if (!isStoredSleep(live.run.opening)) live.requestStop({ source: "parent", reason: "the session was stopped" })
}
