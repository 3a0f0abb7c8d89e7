/**
 * A **window** lets only so many calls of a run wait for one rate limit. The others stay in the run's queue, where
 * `authorize` has not judged them yet. `Windows` owns the slots in all windows of a run. Calls are given by their index
 * in the plan.
 *
 * - **One slot.** A call takes a slot when it parks or is woken, and keeps it until its attempt ends, asks or parks
 *   elsewhere.
 * - **A held call has no slot.** So two windows never wait for each other.
 * - **One at a time.** A free slot wakes one call, the oldest.
 *
 * A call is **held**, or **behind** a window, while it stays in the run's queue because that window is full. To
 * **wake** it is to give it a slot.
 */

interface Window {
  usedSlots: number
  readonly behind: Set<number>
}

export class Windows {
  private readonly byNumber = new Map<number, Window>()
  /** By call: the windows that it must pass. */
  private readonly windowsByCall = new Map<number, Array<Window>>()
  private readonly slotByCall = new Map<number, Window>()
  /** The windows that have freed a slot while calls were behind them. */
  private readonly windowsWithFreedSlot = new Set<Window>()
  private readonly slotsPerWindow: number

  constructor(slotsPerWindow: number) {
    this.slotsPerWindow = slotsPerWindow
  }

  get hasFreedSlots(): boolean {
    return this.windowsWithFreedSlot.size > 0
  }

  /** Gives a parked call a slot, even in a full window. `calls` must pass that window from now on. */
  enter(call: number, windowNumber: number, calls: ReadonlyArray<number> = []): void {
    const window = this.byNumber.get(windowNumber) ?? { usedSlots: 0, behind: new Set<number>() }
    this.byNumber.set(windowNumber, window)
    for (const other of calls) {
      const windowsToPass = this.windowsByCall.get(other) ?? []
      if (!windowsToPass.includes(window)) this.windowsByCall.set(other, [...windowsToPass, window])
    }
    this.takeSlot(call, window)
  }

  leave(call: number): void {
    for (const { behind } of this.windowsByCall.get(call) ?? []) behind.delete(call)
    this.releaseSlot(call)
  }

  /** Puts a call behind the first of its windows that is full. Returns whether there is one. */
  holdIfFull(call: number): boolean {
    const occupiedWindow = this.slotByCall.get(call)
    const fullWindow = this.windowsByCall
      .get(call)
      ?.find((window) => window !== occupiedWindow && window.usedSlots >= this.slotsPerWindow)
    if (fullWindow === undefined) return false
    this.releaseSlot(call)
    fullWindow.behind.add(call)
    return true
  }

  /** Gives out the free slots, and returns the calls that got one. */
  wake(): ReadonlyArray<number> {
    const woken: Array<number> = []
    for (const window of this.windowsWithFreedSlot) {
      this.windowsWithFreedSlot.delete(window)
      for (const call of window.behind) {
        if (window.usedSlots >= this.slotsPerWindow) break
        this.takeSlot(call, window)
        woken.push(call)
      }
    }
    return woken
  }

  private takeSlot(call: number, window: Window): void {
    this.leave(call)
    this.slotByCall.set(call, window)
    window.usedSlots++
  }

  private releaseSlot(call: number): void {
    const window = this.slotByCall.get(call)
    if (window === undefined) return
    this.slotByCall.delete(call)
    window.usedSlots--
    if (window.behind.size > 0) this.windowsWithFreedSlot.add(window)
  }
}
