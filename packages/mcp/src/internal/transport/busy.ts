/**
 * The pause that a server over HTTP asks for (`Retry-After`). All calls of the server respect it, and so does its restart.
 */
import { setTimeout as sleep } from "node:timers/promises"

/** A call waits at most this many milliseconds. Beyond that it has not been sent, and its error says when to try again. */
export const longestWait = 10_000

export class Busy {
  private until = 0

  /** Milliseconds that are left of the pause. */
  get left(): number {
    return Math.max(0, Math.ceil(this.until - performance.now()))
  }

  /** How long to wait now: up to a quarter longer, at random, so that calls do not all come back at the same moment. */
  get wait(): number {
    return Math.ceil(this.left * (1 + Math.random() / 4))
  }

  ask(millis: number): void {
    this.until = Math.max(this.until, performance.now() + millis)
  }
}

/** Waits for `millis` milliseconds, or until the signal aborts. */
export const pause = (millis: number, signal: AbortSignal): Promise<void> =>
  sleep(millis, undefined, { signal }).catch(() => {})

/** Stops waiting when the signal aborts, and rejects with the error of `stopped`. The work continues. */
export const unlessAborted = <A>(work: Promise<A>, signal: AbortSignal, stopped: () => Error): Promise<A> =>
  new Promise((resolve, reject) => {
    const onStop = () => {
      reject(stopped())
    }
    if (signal.aborted) onStop()
    else signal.addEventListener("abort", onStop, { once: true })
    work.then(resolve, reject)
  })
