/**
 * The fields of a real timer that the sweep reads.
 */
import type { Method } from "../../sweep/watching.ts"

/** Node's `Timeout`. If a version lacks these fields, its timers stay real. */
export interface Timeout {
  readonly _idleTimeout?: number
  readonly _repeat?: number | null
  /** `clearTimeout` sets this to `null`. */
  _onTimeout?: Method | null
  readonly hasRef: () => boolean
}

/** A timer of at least this length runs in real time only, and is not put on the virtual clock. */
export const longTimerMillis = 1_000

export const isTimerSet = (timer: Timeout): boolean => timer._onTimeout != null
