/**
 * The short intervals of actors and calls. A poll ends by itself and a heartbeat does not, so each wait for them has a bound.
 */
import { realNow } from "../../sweep/realClock.ts"
import type { Method } from "../../sweep/watching.ts"
import type { SilentWork } from "../holds.ts"
import { isTimerSet, type Timeout } from "./timeout.ts"

interface Interval {
  readonly timer: Timeout
  /** The real time at which it was set. */
  readonly since: number
  firings: number
}

const isActive = ({ timer }: Interval): boolean => isTimerSet(timer) && timer.hasRef()

export class Intervals {
  private readonly intervals: Array<Interval> = []

  /** The most times that any interval fired before it was cleared. */
  get maxFirings(): number {
    return Math.max(0, ...this.intervals.filter(({ timer }) => !isTimerSet(timer)).map(({ firings }) => firings))
  }

  get silentWork(): ReadonlyArray<SilentWork> {
    return this.intervals.filter(isActive).map(({ since }) => ({ kind: "interval", since }))
  }

  watch(timer: Timeout, callback: Method): void {
    const interval: Interval = { timer, since: realNow(), firings: 0 }
    this.intervals.push(interval)
    timer._onTimeout = (...args) => {
      interval.firings++
      return Reflect.apply(callback, timer, args)
    }
  }

  /** Allows each interval to fire so many more times. Returns a function that says whether an active one has firings left. */
  allowFirings(ticks: number): () => boolean {
    const firingsAtStart = this.intervals.map((interval) => interval.firings)
    return () =>
      this.intervals.some((interval, i) => isActive(interval) && interval.firings < (firingsAtStart[i] ?? 0) + ticks)
  }
}
