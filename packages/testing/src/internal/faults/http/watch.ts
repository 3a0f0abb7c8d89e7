/**
 * Watches HTTP requests while any sweep runs. Sweeps may overlap, and the last one to end restores everything.
 */
import * as Effect from "effect/Effect"
import { subscribe, unsubscribe } from "node:diagnostics_channel"
import { restoreFetch, wrapFetch } from "./fetch.ts"
import { listenersByChannel } from "./sockets.ts"

let runningSweeps = 0

/** Call this after code that may have installed a fake `fetch`. */
export const watchCurrentFetch = (): void => {
  if (runningSweeps > 0) wrapFetch()
}

const begin = (): void => {
  runningSweeps++
  wrapFetch()
  if (runningSweeps > 1) return
  for (const [channel, listener] of Object.entries(listenersByChannel)) subscribe(channel, listener)
}

const end = (): void => {
  runningSweeps--
  if (runningSweeps > 0) return
  restoreFetch()
  for (const [channel, listener] of Object.entries(listenersByChannel)) unsubscribe(channel, listener)
}

export const watchingRequests = <A, E, R>(sweep: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(
    Effect.sync(begin),
    () => sweep,
    () => Effect.sync(end)
  )
