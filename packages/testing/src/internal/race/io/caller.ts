/**
 * Tells real input and output, which has no fiber, to which run and owner it belongs.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import { callerLine } from "../lines.ts"
import { type Owner, type OwnerLocation, locateOwner } from "../owner.ts"
import type { Stage } from "../stage.ts"
import type { Timers } from "./timers.ts"

export interface Caller {
  readonly stage: Stage
  readonly timers: Timers
  readonly owner: Owner
  /** Set inside a file operation that can be delayed as a whole, so that its inner operations are not delayed again. */
  readonly isInsideExchange?: true
  /** Set inside a `fetch`. Called once the request has been sent. */
  readonly onSent?: () => void
}

export const callerStorage: AsyncLocalStorage<Caller> = new AsyncLocalStorage()

/** A pooled connection keeps the context of the run that has opened it, also when that is over. */
export const currentCaller = (): Caller | undefined => {
  const caller = callerStorage.getStore()
  return caller?.stage.phase === "over" ? undefined : caller
}

/** Whether the sweep may delay what this caller does now. */
export const mayBeDelayed = ({ isInsideExchange, stage }: Caller): boolean =>
  stage.isPlaying && isInsideExchange !== true

/** Call this on the stack of the user's call. */
export const locateCaller = ({ owner, stage }: Caller): OwnerLocation => {
  if (stage.settings.tracksLines && stage.isPlaying) owner.line = callerLine() ?? owner.line
  return locateOwner(owner)
}
