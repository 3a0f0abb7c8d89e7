/**
 * Ends a run whose job would never end by itself.
 *
 * A job sends a reminder every day until its invoice is paid, and in one run the sweep never sends that signal. The job then
 * wakes up for ever, so the sweep gives up after a month. Time alone cannot decide that, because another job rightly waits
 * for a year and then cancels its order. So we also count how often the job has woken up.
 */
import type { WaitingJob } from "./senders.ts"
import { sweptSessionId } from "./trial.ts"

const dayMillis = 86_400_000

/** The sweep gives up on a signal once the job has passed both of these. */
const signalLimit = { millis: 30 * dayMillis, wakeUps: 25 }

/** Each wake-up replays the whole job. So this limit also holds for a job that only sleeps, or that wakes up every minute. */
const maxWakeUps = 100

const describeDuration = (millis: number): string =>
  millis < 2 * dayMillis ? `${Math.round(millis / 60_000)} minutes` : `${Math.round(millis / dayMillis)} days`

const describeWait = ({ id, signals = [] }: WaitingJob): string =>
  `the job ${id === sweptSessionId ? "" : `${id} `}still waits for the signal "${signals.join('" or "')}"`

/** Counts how often a job has woken up by its own timers, since anything last came from outside. */
export class WakeUps {
  private count = 0
  private sinceMillis: number | undefined

  /** A signal or an answer has come. */
  reset(): void {
    this.count = 0
    this.sinceMillis = undefined
  }

  /** Call this each time that the job rests until a timer. Returns which wait has not ended, if the sweep should give up now. */
  recordRest(nowMillis: number, jobs: ReadonlyArray<WaitingJob>): string | undefined {
    const wakeUps = this.count++
    const millis = nowMillis - (this.sinceMillis ??= nowMillis)
    const waitingJob = jobs.find(({ signals = [] }) => signals.length > 0)
    const isSignalOverdue = waitingJob !== undefined && millis >= signalLimit.millis && wakeUps >= signalLimit.wakeUps
    if (!isSignalOverdue && wakeUps < maxWakeUps) return undefined
    const wait = waitingJob === undefined ? "the job still sleeps" : describeWait(waitingJob)
    return `${wait} after ${describeDuration(millis)} and ${wakeUps} wake-ups`
  }
}
