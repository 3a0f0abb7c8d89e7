/**
 * The simulated time of one conversation. It jumps to the next timer once the process is idle, and stands still while the model thinks.
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { setTimeout as pause } from "node:timers/promises"

interface Timer {
  readonly dueMillis: number
  readonly fire: () => void
}

const hasPendingWork = (): boolean => process.getActiveResourcesInfo().some((kind) => /^(Immediate|FSReq)/.test(kind))

const untilIdle = async (): Promise<void> => {
  for (let idleChecks = 0; idleChecks < 2; idleChecks = hasPendingWork() ? 0 : idleChecks + 1) await pause(2)
}

export class SimulatedClock {
  private millis = 0
  private timers: ReadonlyArray<Timer> = []
  private readonly realWork = new Set<Promise<unknown>>()

  get seconds(): number {
    return this.millis / 1_000
  }

  /** Returns the function that cancels the timer. Timers of one moment fire in the order in which they were set. */
  after(seconds: number, fire: () => void): () => void {
    const timer = { dueMillis: this.millis + Math.max(0, seconds * 1_000), fire }
    if (Number.isFinite(seconds)) this.timers = [...this.timers, timer].sort((a, b) => a.dueMillis - b.dueMillis)
    return () => void (this.timers = this.timers.filter((other) => other !== timer))
  }

  wait(seconds: number, signal?: AbortSignal | null): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      const cancel = this.after(seconds, resolve)
      signal?.addEventListener("abort", () => {
        cancel()
        reject(signal.reason)
      })
    })
  }

  /** No simulated time passes during `work`. */
  standStill<A>(work: Promise<A>): Promise<A> {
    const ended: Promise<unknown> = Promise.allSettled([work]).then(() => this.realWork.delete(ended))
    this.realWork.add(ended)
    return work
  }

  /** Lets time pass until `work` has settled. */
  async run<A>(work: Promise<A>): Promise<A> {
    const state = { isSettled: false }
    void Promise.allSettled([work]).then(() => (state.isSettled = true))
    await untilIdle()
    while (!state.isSettled) {
      if (this.realWork.size > 0) await Promise.all(this.realWork)
      else this.fireNext()
      await untilIdle()
    }
    return work
  }

  forEffect(): Clock.Clock {
    const epoch = Date.now()
    const millis = () => epoch + this.millis
    const nanos = () => BigInt(Math.round(millis())) * 1_000_000n
    return {
      currentTimeMillis: Effect.sync(millis),
      currentTimeMillisUnsafe: millis,
      currentTimeNanos: Effect.sync(nanos),
      currentTimeNanosUnsafe: nanos,
      monotonicTimeNanos: Effect.sync(nanos),
      monotonicTimeNanosUnsafe: nanos,
      sleep: (time) =>
        Effect.callback((resume) => Effect.sync(this.after(Duration.toSeconds(time), () => resume(Effect.void))))
    }
  }

  private fireNext(): void {
    const [next, ...later] = this.timers
    if (next === undefined) return
    this.timers = later
    this.millis = next.dueMillis
    next.fire()
  }
}
