/**
 * A **window** lets only so many calls of a run wait for one rate limit. The others stay in the run's queue, where
 * `authorize` has not judged them yet. `Windows` owns the places in all windows of a run.
 *
 * - **One place.** A call takes a place when it parks or is woken, and keeps it until its attempt ends, asks or parks elsewhere.
 * - **A held call has no place.** So two windows never wait for each other.
 * - **One at a time.** A free place wakes one call, the oldest.
 */

interface Window {
  taken: number
  readonly behind: Set<number>
}

export class Windows {
  private readonly byNumber = new Map<number, Window>()
  private readonly inFrontOf = new Map<number, Array<Window>>()
  private readonly places = new Map<number, Window>()
  /** The windows that have freed a place while calls were behind them. */
  private readonly freed = new Set<Window>()
  private readonly size: number

  constructor(size: number) {
    this.size = size
  }

  get mayWake(): boolean {
    return this.freed.size > 0
  }

  /** Gives a parked call a place, even in a full window. `calls` must pass that window from now on. */
  enter(call: number, number: number, calls: ReadonlyArray<number> = []): void {
    const window = this.byNumber.get(number) ?? { taken: 0, behind: new Set<number>() }
    this.byNumber.set(number, window)
    for (const other of calls) {
      const known = this.inFrontOf.get(other) ?? []
      if (!known.includes(window)) this.inFrontOf.set(other, [...known, window])
    }
    this.take(call, window)
  }

  leave(call: number): void {
    for (const { behind } of this.inFrontOf.get(call) ?? []) behind.delete(call)
    this.givePlaceBack(call)
  }

  /** Puts a call behind the first of its windows that is full. Returns whether there is one. */
  hold(call: number): boolean {
    const own = this.places.get(call)
    const full = this.inFrontOf.get(call)?.find((window) => window !== own && window.taken >= this.size)
    if (full === undefined) return false
    this.givePlaceBack(call)
    full.behind.add(call)
    return true
  }

  /** Gives out the free places, and returns the calls that got one. */
  wake(): ReadonlyArray<number> {
    const woken: Array<number> = []
    for (const window of this.freed) {
      this.freed.delete(window)
      for (const call of window.behind) {
        if (window.taken >= this.size) break
        this.take(call, window)
        woken.push(call)
      }
    }
    return woken
  }

  private take(call: number, window: Window): void {
    this.leave(call)
    this.places.set(call, window)
    window.taken++
  }

  private givePlaceBack(call: number): void {
    const window = this.places.get(call)
    if (window === undefined) return
    this.places.delete(call)
    window.taken--
    if (window.behind.size > 0) this.freed.add(window)
  }
}
