/**
 * `LastWaits` owns the times of the nested jobs that a job awaits after its last stored run. No later run stores those, so a replay of the
 * finished job would see them take no time.
 *
 * - **Only a job that can tell pays.** Its last tick gets the times only if it has read the clock after such a wait.
 * - **A batch stores none.** A job that begins another nested job after such a look may work until a deadline. With its old times, each run would end at the same item.
 * - **They order nothing.** They only hold the clock back, and only until the job stores something new, or has awaited another job in their place.
 */
import type { Tick, Wait } from "../../log/encode.ts"

/** A replay may be off by this much anyway. */
const leastMillis = 10

export class LastWaits {
  private waits: Array<Wait> = []
  /** The end of the wait after which the job first read the clock. */
  private timedAt: number | undefined
  /** The stored waits that this replay has not finished, by place, in the order of their starts. */
  private readonly pending: Map<string, Wait> | undefined
  /** The latest age that the replay has shown. */
  private reached = 0
  /** How far the clock is behind after the last stored wait, because the replay has taken time too. */
  private lag: number | undefined

  constructor(ticks: ReadonlyArray<Tick>) {
    const stored = ticks.findLast(({ end, waits }) => waits !== undefined || end === undefined)?.waits
    this.pending = stored && new Map(stored.toSorted((a, b) => a.from - b.from).map((wait) => [wait.place, wait]))
  }

  ended(wait: Wait): void {
    this.waits.push(wait)
    const stored = this.pending?.get(wait.place)
    if (stored === undefined) return
    const isNewWork = stored.job !== wait.job
    if (isNewWork) this.pending!.clear()
    else this.pending!.delete(wait.place)
    this.reached = Math.max(this.reached, isNewWork ? stored.from + wait.to - wait.from : stored.to)
    this.lag = wait.to - this.reached
  }

  /** A run stores the waits before it among its turns. */
  runBegins(): void {
    if (this.waits.length > 0) this.waits = []
    this.timedAt = undefined
  }

  /** The job's code has asked for the time. A log line does not count, because it decides nothing. */
  markClockRead(): void {
    this.timedAt ??= this.waits.at(-1)?.to
  }

  /** `replayed` is the age that the job's stored runs give, which comes first. Returns `undefined` for the real time. */
  read(replayed: number | undefined, age: () => number): number | undefined {
    const next = this.pending?.values().next().value
    if (next === undefined) return replayed ?? (this.lag === undefined ? undefined : age() - this.lag)
    this.reached = Math.max(this.reached, replayed ?? next.from)
    return replayed ?? this.reached
  }

  endReplay(): void {
    this.pending?.clear()
    this.lag = undefined
  }

  /** The field of the tick that ends the job. */
  toStore(): Pick<Tick, "waits"> | undefined {
    const { timedAt, waits } = this
    if (timedAt === undefined) return undefined
    const isBatch = waits.some(({ from }) => from >= timedAt)
    return !isBatch && waits.some(({ from, to }) => to - from >= leastMillis) ? { waits } : undefined
  }
}
