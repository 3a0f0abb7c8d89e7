/**
 * The timers that stay off the clock: those of a second or more, and those of `AbortSignal.timeout`. None fires early, because `Date.now()`
 * is real. Where one matters, the run waits for it in real time.
 */
import { realNow } from "../../sweep/realClock.ts"
import { intercept, type Restore } from "../../sweep/watching.ts"
import type { OwnerLocation } from "../owner.ts"
import type { OffClockTimer, Stage } from "../stage.ts"
import { isTimerSet, type Timeout } from "./timeout.ts"

interface WatchedTimer extends OffClockTimer {
  /** The real time at which it should fire. */
  readonly due: number
  readonly timer: Timeout
  hasFired: boolean
}

/** Node counts a timer from the start of the event loop's iteration, so it may fire so much earlier than we expect. */
const slackMillis = 50

/** Jitter may make a pause so many times longer than in the plain run. */
const maxJitterFactor = 2

let isCreatingSignalTimeout = false

export const isInSignalTimeout = (): boolean => isCreatingSignalTimeout

export const watchSignalTimeouts = (): Restore =>
  intercept(AbortSignal, "timeout", (timeout, self, args) => {
    isCreatingSignalTimeout = true
    try {
      return Reflect.apply(timeout, self, args)
    } finally {
      isCreatingSignalTimeout = false
    }
  })

const isPending = ({ hasFired, timer }: WatchedTimer): boolean => !hasFired && isTimerSet(timer)

export class OffClockTimers {
  private readonly stage: Stage
  private readonly watchedTimers: Array<WatchedTimer> = []

  constructor(stage: Stage) {
    this.stage = stage
  }

  /** Leaves out the housekeeping of libraries, which would not keep Node alive. */
  private get relevantTimers(): ReadonlyArray<WatchedTimer> {
    return this.watchedTimers.filter(({ isSignal, timer }) => isSignal || timer.hasRef())
  }

  /** A copy, because a timer may still fire after its run. */
  snapshot(): ReadonlyArray<OffClockTimer> {
    return this.relevantTimers.map((watched) => ({ ...watched }))
  }

  /** Returns the listener for the end of the timer. */
  watch(timer: Timeout, length: number, location: OwnerLocation): () => void {
    const watched: WatchedTimer = {
      ...location,
      due: realNow() + length,
      hasFired: false,
      isSignal: isCreatingSignalTimeout,
      length,
      timer
    }
    this.watchedTimers.push(watched)
    return () => {
      // a callback may clear its own timer
      watched.hasFired = isTimerSet(timer) || realNow() > watched.due - slackMillis
      if (watched.hasFired && timer.hasRef())
        this.stage.recordEvent(
          location.owner,
          `a timer of ${length} ms in ${location.owner.label} fired`,
          location.line
        )
    }
  }

  /** Whether this actor is in a **pause**, as before a retry: a timer whose counterpart has fired in the plain run. */
  isPausing(actor: string): boolean {
    const isOfActor = ({ isSignal, owner }: OffClockTimer): boolean => !isSignal && owner.id === actor
    const counterparts = this.stage.settings.plainRunWaits.timers.filter(isOfActor)
    return this.relevantTimers.filter(isOfActor).some((watched, i) => {
      const counterpart = counterparts[i]
      const isPause = counterpart?.hasFired === true && watched.length <= maxJitterFactor * counterpart.length
      return isPause && isPending(watched)
    })
  }

  isAnyDueBy(realTime: number): boolean {
    return this.relevantTimers.some((watched) => watched.due <= realTime && isPending(watched))
  }
}
