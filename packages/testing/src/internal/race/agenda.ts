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
  private readonly waiting = new Set<() => void>()
  private readonly batch: Array<() => void> = []
  private readonly delays = new Set<Delay>()

  constructor(world: World) {
    this.world = world
  }

  get isEmpty(): boolean {
    return this.waiting.size === 0
  }

  get isDelaying(): boolean {
    return this.delays.size > 0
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

  /** The delay of a change. Ends after `millis`, or when `until` others have woken up. */
  delay(millis: number, until: number, callback: () => void): Cancel {
    const cancel = (): void => {
      this.delays.delete(delay)
      cancelAlarm()
    }
    const endNow = AsyncLocalStorage.bind(() => {
      cancel()
      callback()
    })
    const cancelAlarm = this.after(millis, endNow)
    const delay: Delay = { wakeUpsLeft: until, endNow }
    this.delays.add(delay)
    return cancel
  }

  noteWakeUp(): void {
    if (this.isDelaying) this.wakeUps++
    for (const delay of this.delays) delay.wakeUpsLeft--
  }

  /** Call this when nothing is ready. Returns `true` if a delay ends now. */
  endsDelayEarly(): boolean {
    const delay = [...this.delays].find(({ wakeUpsLeft }) => wakeUpsLeft <= 0)
    if (delay === undefined) return false
    this.world.first(delay.endNow)
    return true
  }

  close(): void {
    for (const wake of this.waiting) wake()
  }
}
