/**
 * The HTTP requests for which a virtual clock waits.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import type { ClientRequest } from "node:http"
import type { PendingRequest, RealTimeTracker } from "../realTime.ts"

/** How a run tracks, and may delay, the requests that get no fault. */
export interface TrafficHooks {
  /** Stops the clock until `hasFinished()`, or until the returned function is called. */
  readonly add: (label: string, hasFinished: () => boolean, request?: ClientRequest) => () => void
  /** A race decides when a marked request arrives, and when its answer does. */
  readonly deliver?: <A>(send: () => Promise<A>) => Promise<A>
  /** The same for a `fetch`. `send` gets the signal to use in place of the caller's. */
  readonly fetch?: (
    target: string,
    signal: AbortSignal | undefined,
    send: (signal: AbortSignal | undefined) => Promise<Response>
  ) => Promise<Response>
}

export class PendingRequests implements TrafficHooks {
  private readonly pending = new Set<PendingRequest>()
  private readonly counts = new Map<string, number>()

  add(label: string, hasFinished: () => boolean): () => void {
    const count = (this.counts.get(label) ?? 0) + 1
    this.counts.set(label, count)
    const request: PendingRequest = { label, name: `${label} #${count}`, virtualWaits: 0, hasFinished }
    this.pending.add(request)
    return () => {
      request.hasFinished = () => true
    }
  }

  /** Whether the clock must wait. A request that has just finished holds it for one more poll, so that its client can pass the answer on. */
  holdsClock(realTime: RealTimeTracker, onOvertaken: (label: string) => void = () => {}): boolean {
    const holding = [...this.pending].filter((request) =>
      realTime.holdsClock(request, () => onOvertaken(request.label))
    )
    for (const request of this.pending) {
      if (request.hasFinished()) realTime.recordDuration(request)
      if (request.hasFinished() || request.isOvertaken) this.pending.delete(request)
    }
    return holding.length > 0
  }
}

/** Collects the requests that no fault strikes: those of a setup, of an invariant, of `everyStep` and of `everyRace`. */
export const undisturbedTraffic: AsyncLocalStorage<TrafficHooks> = new AsyncLocalStorage()
