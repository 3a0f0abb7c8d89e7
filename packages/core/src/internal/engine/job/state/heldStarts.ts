/**
 * `HeldStarts` owns the unfinished nested jobs that a replay has reached, and not yet begun. A stored result may be about to
 * interrupt such a job, as it did before, and the job must not write in that moment.
 *
 * - **Stored results first.** The jobs begin once the replay has delivered every result that it can.
 * - **No timer, as a rule.** We count rounds of the event loop, so a replay under `TestClock` needs no adjustment.
 * - **Siblings may wait for each other.** The finished job whose result comes next may need a value from a held one. So the held jobs also
 *   begin once that job has read its log, and makes no progress. One that the log shows as interrupted waits longer, because it could write late.
 *
 * Each nested job is named by a *delivery key*: the key under which `ReplayOrder` delivers its result.
 */
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"

/** What `HeldStarts` needs of its `ReplayOrder`. */
export interface HeldStartsHost {
  readonly runAfterReadyFibers: (task: () => void) => void
  /** Changes with each request and each result. */
  readonly progress: () => number
  /** Whether a result is about to be delivered, or a fiber is ready to continue. */
  readonly isAdvancing: () => boolean
  /** The key of the next delivery, if it ends a wait that has begun. */
  readonly nextPendingWait: () => string | undefined
  /** Whether the log has this delivery. */
  readonly hasStoredDelivery: (deliveryKey: string) => boolean
  readonly sleep: (millis: number) => Effect.Effect<void>
}

/**
 * How many rounds without progress show that the replay is idle. A stored run needs a few between its request and its
 * result.
 */
const idleRoundsNeeded = 4

/** Limits the wait for busy fibers, because a branch that polls is never idle. */
const maxBusyRounds = 1_000

const pollEveryMillis = 500

/** How long a held job waits while nothing makes progress ("Siblings may wait for each other"). */
const stallLimitMillis = { unfinished: 2_000, interrupted: 30_000 } as const

export class HeldStarts {
  /** How to begin each job, by its delivery key. */
  private readonly heldJobs = new Map<string, () => void>()
  /** The delivery keys of the jobs that run or are held, and that an interruption would abandon. */
  readonly abandonableJobs: Set<string> = new Set()
  /** The progress of each nested job that runs, by its delivery key. It has none while it reads its log. */
  readonly progressOfRunningJobs: Map<string, () => number | undefined> = new Map()
  private isPolling = false
  private stallWatchdog: Fiber.Fiber<void> | undefined
  private readonly replay: HeldStartsHost

  constructor(replay: HeldStartsHost) {
    this.replay = replay
  }

  hold(deliveryKey: string): Effect.Effect<void> {
    return Effect.callback((resume) => {
      this.heldJobs.set(deliveryKey, () => resume(Effect.void))
      this.recheckHeldJobs()
      return Effect.sync(() => this.removeHeldJob(deliveryKey))
    })
  }

  /** Call this whenever the replay may wait for another delivery than before. */
  recheckHeldJobs(): void {
    if (this.heldJobs.size === 0 || this.isPolling) return
    this.isPolling = true
    this.pollUntilIdle(0, 0)
  }

  /** Polls once in each round of the scheduler until the replay is idle, and then begins the held jobs if it may. */
  private pollUntilIdle(busyRounds: number, idleRounds: number): void {
    const { nextPendingWait, isAdvancing, runAfterReadyFibers, progress } = this.replay
    const progressBefore = progress()
    runAfterReadyFibers(() => {
      if (progress() !== progressBefore) return this.pollUntilIdle(0, 0)
      if (isAdvancing() && busyRounds < maxBusyRounds) return this.pollUntilIdle(busyRounds + 1, 0)
      if (idleRounds < idleRoundsNeeded) return this.pollUntilIdle(busyRounds, idleRounds + 1)
      this.isPolling = false
      const awaitedKey = nextPendingWait()
      // If the replay waits for a job that is not held, that job is reading its log, and may have won a race against
      // the held ones. So they begin only if it stalls.
      if (awaitedKey === undefined || this.heldJobs.has(awaitedKey)) this.beginDueJobs(() => true)
      else if (this.heldJobs.size > 0) this.stallWatchdog ??= Effect.runFork(this.beginIfStalled(0))
    })
  }

  private beginIfStalled(stalledMillis: number): Effect.Effect<void> {
    const { hasStoredDelivery, sleep } = this.replay
    const progressBefore = this.measureProgress()
    return Effect.flatMap(sleep(pollEveryMillis), () => {
      const isStalled = progressBefore !== undefined && progressBefore === this.measureProgress()
      const totalStalledMillis = isStalled ? stalledMillis + pollEveryMillis : 0
      this.beginDueJobs(
        (deliveryKey) =>
          totalStalledMillis >=
          (hasStoredDelivery(deliveryKey) ? stallLimitMillis.interrupted : stallLimitMillis.unfinished)
      )
      return this.beginIfStalled(totalStalledMillis)
    })
  }

  /** The progress of the replay and of the job that it waits for, or `undefined` while that job reads its log. */
  private measureProgress(): string | undefined {
    const readJobProgress = this.progressOfRunningJobs.get(this.replay.nextPendingWait() ?? "")
    const jobProgress = readJobProgress === undefined ? 0 : readJobProgress()
    return jobProgress === undefined ? undefined : `${this.replay.progress()} ${jobProgress}`
  }

  private beginDueJobs(isDue: (deliveryKey: string) => boolean): void {
    for (const [deliveryKey, begin] of [...this.heldJobs])
      if (isDue(deliveryKey) && this.removeHeldJob(deliveryKey)) begin()
  }

  private removeHeldJob(deliveryKey: string): boolean {
    const wasHeld = this.heldJobs.delete(deliveryKey)
    if (this.heldJobs.size > 0) return wasHeld
    const { stallWatchdog } = this
    this.stallWatchdog = undefined
    stallWatchdog?.interruptUnsafe()
    return wasHeld
  }
}
