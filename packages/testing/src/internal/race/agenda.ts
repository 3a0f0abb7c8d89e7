/**
 * Everything that the sweep keeps waiting in one run.
 *
 * - **Nothing stays behind.** A socket or a timer may outlive its run, so `close` releases whatever still waits.
 * - **A callback keeps its asynchronous context**, which names its owner.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import type { World } from "../simulation/world.ts"

export type Cancel = () => void

export class Agenda {
  /** How often something else has woken up during the delay. */
  wakeUps = 0
  private readonly world: World
  private readonly waiting = new Set<() => void>()
  private readonly batch: Array<() => void> = []
  private delayed: { readonly until: number; readonly endNow: () => void } | undefined

  constructor(world: World) {
    this.world = world
  }

  get isEmpty(): boolean {
    return this.waiting.size === 0
  }

  get isDelaying(): boolean {
    return this.delayed !== undefined
  }

  /** After 0 milliseconds, a callback runs **in turn**: when real work has landed, and all earlier alarms of this instant have rung. */
  after(millis: number, callback: () => void): Cancel {
    const resume = AsyncLocalStorage.bind(callback)
    const wake = (): void => {
      if (this.waiting.delete(wake)) resume()
    }
    this.waiting.add(wake)
    const cancelAlarm = this.world.setAlarm({ due: this.world.now + millis, length: 0 }, wake)
    return () => {
      this.waiting.delete(wake)
      cancelAlarm()
    }
  }

  /** Gives all callbacks of this instant one turn, so that a server gets their requests at once. */
  together(callback: () => void): void {
    this.batch.push(AsyncLocalStorage.bind(callback))
    if (this.batch.length === 1) this.after(0, () => this.batch.splice(0).forEach((send) => send()))
  }

  /** The one delay of a run. Ends after `millis`, or when `until` others have woken up. */
  delay(millis: number, until: number, callback: () => void): Cancel {
    const cancel = (): void => {
      this.delayed = undefined
      cancelAlarm()
    }
    const endNow = AsyncLocalStorage.bind(() => {
      cancel()
      callback()
    })
    const cancelAlarm = this.after(millis, endNow)
    this.delayed = { until, endNow }
    return cancel
  }

  noteWakeUp(): void {
    if (this.delayed !== undefined) this.wakeUps++
  }

  /** Call this when nothing is ready. Returns `true` if the delay ends now. */
  endsDelayEarly(): boolean {
    if (this.delayed === undefined || this.wakeUps < this.delayed.until) return false
    this.world.first(this.delayed.endNow)
    return true
  }

  close(): void {
    for (const wake of this.waiting) wake()
  }
}
