/**
 * Everything that the sweep keeps waiting in one run.
 *
 * - **Nothing stays behind.** A socket or a timer may outlive its run, so `close` releases whatever still waits.
 * - **A callback keeps its asynchronous context**, which names its owner.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import type { World } from "../simulation/world.ts"

export type Cancel = () => void

interface Delay {
  /** How many more wake-ups end it. */
  wakeUpsLeft: number
  readonly endNow: () => void
}

export class Agenda {
  /** How often something else has woken up during a delay. */
  wakeUps = 0
  private readonly world: World
  private readonly pendingCallbacks = new Set<() => void>()
  private readonly batch: Array<() => void> = []
  private readonly delays = new Set<Delay>()

  constructor(world: World) {
    this.world = world
  }

  get isEmpty(): boolean {
    return this.pendingCallbacks.size === 0
  }

  get isDelaying(): boolean {
    return this.delays.size > 0
  }

  /**
   * Runs the callback after so much virtual time. With 0, it runs once pending real work has finished, and after the alarms
   * that were set earlier for the same virtual time.
   */
  runAfter(millis: number, callback: () => void): Cancel {
    const resume = AsyncLocalStorage.bind(callback)
    const wake = (): void => {
      if (this.pendingCallbacks.delete(wake)) resume()
    }
    this.pendingCallbacks.add(wake)
    const cancelAlarm = this.world.setAlarm({ dueAtMillis: this.world.now + millis, requestedMillis: 0 }, wake)
    return () => {
      this.pendingCallbacks.delete(wake)
      cancelAlarm()
    }
  }

  /** Runs all callbacks of the current virtual time in one task, so that a server gets their requests at once. */
  runInBatch(callback: () => void): void {
    this.batch.push(AsyncLocalStorage.bind(callback))
    if (this.batch.length === 1) this.runAfter(0, () => this.batch.splice(0).forEach((send) => send()))
  }

  /** Delays a callback to make something slow. The delay ends after `millis`, or once `endAfterWakeUps` other waits have ended. */
  delay(millis: number, endAfterWakeUps: number, callback: () => void): Cancel {
    const cancel = (): void => {
      this.delays.delete(delay)
      cancelAlarm()
    }
    const endNow = AsyncLocalStorage.bind(() => {
      cancel()
      callback()
    })
    const cancelAlarm = this.runAfter(millis, endNow)
    const delay: Delay = { wakeUpsLeft: endAfterWakeUps, endNow }
    this.delays.add(delay)
    return cancel
  }

  countWakeUp(): void {
    if (this.isDelaying) this.wakeUps++
    for (const delay of this.delays) delay.wakeUpsLeft--
  }

  /** Call this when nothing is ready. Returns `true` if a delay ends now. */
  endsDelayEarly(): boolean {
    const delay = [...this.delays].find(({ wakeUpsLeft }) => wakeUpsLeft <= 0)
    if (delay === undefined) return false
    this.world.scheduleFirst(delay.endNow)
    return true
  }

  close(): void {
    for (const wake of this.pendingCallbacks) wake()
  }
}
