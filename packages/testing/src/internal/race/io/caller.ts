/**
 * Tells real input and output, which has no fiber, to which run and owner it belongs.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import { callerLine } from "../lines.ts"
import { type Owner, type Place, placeOf } from "../owner.ts"
import type { Stage } from "../stage.ts"
import type { Timers } from "./timers.ts"

export interface Caller {
  readonly stage: Stage
  readonly timers: Timers
  readonly owner: Owner
  /** Inside an operation that is already a point, so that its parts are none. */
  readonly isInside?: true
  /** Inside a `fetch`: hears that the request has left. */
  readonly onSent?: () => void
}

export const callers: AsyncLocalStorage<Caller> = new AsyncLocalStorage()

/** A pooled connection keeps the context of the run that has opened it, also when that is over. */
export const currentCaller = (): Caller | undefined => {
  const caller = callers.getStore()
  return caller?.stage.phase === "over" ? undefined : caller
}

/** Whether the sweep may delay what this caller does now. */
export const isRacing = ({ isInside, stage }: Caller): boolean => stage.isPlaying && isInside !== true

/** Call this on the stack of the user's call. */
export const locateCaller = ({ owner, stage }: Caller): Place => {
  if (stage.settings.hasLines && stage.isPlaying) owner.line = callerLine() ?? owner.line
  return placeOf(owner)
}
