/**
 * The short intervals of actors and calls. A poll ends by itself and a heartbeat does not, so each wait for them has a bound.
 */
import { realNow } from "../../sweep/realClock.ts"
import type { Method } from "../../sweep/watching.ts"
import type { Silence } from "../holds.ts"
import { isSet, type Timeout } from "./timeout.ts"

interface Interval {
  readonly timer: Timeout
  /** A real time. */
  readonly since: number
  ticks: number
}

const isTicking = ({ timer }: Interval): boolean => isSet(timer) && timer.hasRef()

export class Intervals {
  private readonly all: Array<Interval> = []

  /** The most ticks after which an interval was cleared. */
  get mostTicks(): number {
    return Math.max(0, ...this.all.filter(({ timer }) => !isSet(timer)).map(({ ticks }) => ticks))
  }

  get silences(): ReadonlyArray<Silence> {
    return this.all.filter(isTicking).map(({ since }) => ({ kind: "interval", since }))
  }

  watch(timer: Timeout, callback: Method): void {
    const interval: Interval = { timer, since: realNow(), ticks: 0 }
    this.all.push(interval)
    timer._onTimeout = (...args) => {
      interval.ticks++
      return Reflect.apply(callback, timer, args)
    }
  }

  /** Grants each interval so many more ticks. Returns the function that says whether one still has some left. */
  grant(ticks: number): () => boolean {
    const before = this.all.map((interval) => interval.ticks)
    return () => this.all.some((interval, i) => isTicking(interval) && interval.ticks < (before[i] ?? 0) + ticks)
  }
}
