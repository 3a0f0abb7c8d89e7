/**
 * `LastWaits` owns the times of the nested jobs that a job awaits after its last stored run. No later run stores those, so a replay of the
 * finished job would see them take no time.
 *
 * - **Only a job that can tell pays.** Its last tick gets the times only if it has read the clock after such a wait.
 * - **A batch stores none.** A job that begins another nested job after reading the clock may work until a deadline. With its old times, each run would end at the same item.
 * - **A replay after a success warns.** A batch whose first item has outlasted its deadline looks like any other job. With its stored times, it never gets further.
 * - **They order nothing.** They only hold the clock back, and only until the job stores something new, or has awaited another job in their place.
 *
 * All times are ages.
 */
import { warnOnce } from "../../data/mistakes.ts"
import type { Tick, NestedJobWait } from "../../log/encode.ts"
import { statusIn } from "../read/readLog.ts"

/** A replay may be off by this much anyway. */
const minStoredWaitMillis = 10

/** Names no job, so that a process which gets many jobs again warns only once. */
const replayedTimesWarning =
  "a job that had already succeeded runs again, and its clock repeats the times of its earlier run, so a deadline that passed then passes again. A batch with a deadline needs a new id for each run"

export class LastWaits {
  private readonly hadSucceeded: boolean
  private waits: Array<NestedJobWait> = []
  /** The end of the wait after which the job first read the clock. */
  private ageAtClockRead: number | undefined
  /** The stored waits that this replay has not finished, by place, in the order of their starts. */
  private readonly unreplayedWaits: Map<string, NestedJobWait> | undefined
  /** The latest age that the replay has shown. */
  private reachedAge = 0
  /** How far the clock is behind after the last stored wait, because the replay has taken time too. */
  private lagMillis: number | undefined

  constructor(ticks: ReadonlyArray<Tick>) {
    this.hadSucceeded = statusIn(ticks) === "succeeded"
    const stored = ticks.findLast(({ end, waits }) => waits !== undefined || end === undefined)?.waits
    this.unreplayedWaits =
      stored && new Map(stored.toSorted((a, b) => a.from - b.from).map((wait) => [wait.place, wait]))
  }

  recordWait(wait: NestedJobWait): void {
    this.waits.push(wait)
    const stored = this.unreplayedWaits?.get(wait.place)
    if (stored === undefined) return
    const isNewWork = stored.job !== wait.job
    if (this.hadSucceeded && !isNewWork) warnOnce(replayedTimesWarning)
    if (isNewWork) this.unreplayedWaits!.clear()
    else this.unreplayedWaits!.delete(wait.place)
    this.reachedAge = Math.max(this.reachedAge, isNewWork ? stored.from + wait.to - wait.from : stored.to)
    this.lagMillis = wait.to - this.reachedAge
  }

  /** Forgets the waits so far, because the run that begins stores them with its replay order. */
  onRunOpened(): void {
    if (this.waits.length > 0) this.waits = []
    this.ageAtClockRead = undefined
  }

  /** The job's code has asked for the time. A log line does not count, because it decides nothing. */
  markClockRead(): void {
    this.ageAtClockRead ??= this.waits.at(-1)?.to
  }

  /** Returns the age that the job's clock shows. `replayedAge` is the age that the job's stored runs give, which comes first. Returns `undefined` for the real time. */
  readAge(replayedAge: number | undefined, age: () => number): number | undefined {
    const nextWait = this.unreplayedWaits?.values().next().value
    if (nextWait === undefined)
      return replayedAge ?? (this.lagMillis === undefined ? undefined : age() - this.lagMillis)
    this.reachedAge = Math.max(this.reachedAge, replayedAge ?? nextWait.from)
    return replayedAge ?? this.reachedAge
  }

  endReplay(): void {
    this.unreplayedWaits?.clear()
    this.lagMillis = undefined
  }

  /** The field of the tick that ends the job. */
  finalTickField(): Pick<Tick, "waits"> | undefined {
    const { ageAtClockRead, waits } = this
    if (ageAtClockRead === undefined) return undefined
    const isBatch = waits.some(({ from }) => from >= ageAtClockRead)
    return !isBatch && waits.some(({ from, to }) => to - from >= minStoredWaitMillis) ? { waits } : undefined
  }
}
