/**
 * The HTTP requests for which a virtual clock waits.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import type { Flight, RealTime } from "../realTime.ts"

export class Flights {
  private readonly open = new Set<Flight>()
  private readonly counts = new Map<string, number>()

  /** Stops the clock until `hasLanded()`, or until the returned function is called. */
  add(words: string, hasLanded: () => boolean): () => void {
    const count = (this.counts.get(words) ?? 0) + 1
    this.counts.set(words, count)
    const flight: Flight = { words, name: `${words} #${count}`, inner: 0, hasLanded }
    this.open.add(flight)
    return () => {
      flight.hasLanded = () => true
    }
  }

  /** A request that has just landed holds the clock for one more turn, in which its client passes the answer on. */
  holdsClock(realTime: RealTime, onOvertaken: (words: string) => void = () => {}): boolean {
    const holding = [...this.open].filter((flight) => realTime.holds(flight, () => onOvertaken(flight.words)))
    for (const flight of this.open) {
      if (flight.hasLanded()) realTime.ended(flight)
      if (flight.hasLanded() || flight.isOvertaken) this.open.delete(flight)
    }
    return holding.length > 0
  }
}

/** Collects the requests that no fault strikes: those of a setup, of an invariant, and of `everyStep`. */
export const undisturbed: AsyncLocalStorage<Flights> = new AsyncLocalStorage()
