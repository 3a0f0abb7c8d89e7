/**
 * Notes the real timers and file operations of each work, with `faults: "all"`. Under `Effect.timeout` a work seems to
 * sleep, so the clock would overtake a client that pauses before its retry, and the sweep would never see that retry.
 */
import * as Effect from "effect/Effect"
import { type AsyncHook, createHook } from "node:async_hooks"
import { ambient } from "./process.ts"
import type { Work } from "./realTime.ts"

const types = new Set(["Timeout", "FSREQCALLBACK", "FSREQPROMISE", "FILEHANDLECLOSEREQ"])

const makeHook = (): AsyncHook => {
  const owners = new Map<number, Work>()
  const forget = (id: number): void => {
    owners.get(id)?.realWaits?.delete(id)
    owners.delete(id)
  }
  const init = (id: number, type: string, _trigger: number, resource: object): void => {
    const sender = types.has(type) ? ambient.getStore() : undefined
    if (sender?.work === undefined || !sender.process.trial.hasAllFaults) return
    sender.work.realWaits ??= new Map()
    sender.work.realWaits.set(id, resource)
    owners.set(id, sender.work)
  }
  // an older Node ignores trackPromises, and is slower
  const options = { init, after: forget, destroy: forget, trackPromises: false }
  return createHook(options)
}

export const watchingRealWaits = <A, E, R>(sweep: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.acquireUseRelease(
    Effect.sync(() => makeHook().enable()),
    () => sweep,
    (hook) => Effect.sync(() => hook.disable())
  )
