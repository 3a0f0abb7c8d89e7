/**
 * Writes and reads the keys under which the log stores what a job or a handler has received, and in which order.
 *
 * When a job gets the result of the run at some place, for example, the log stores that place as the key of this
 * *delivery*. `replayOrder.ts` then makes a replay keep the stored order. The keys are stored text, and must not change.
 */
import { markSuffix } from "./notes.ts"

/**
 * The key of a delivery is a place with an optional suffix: `!` for an interruption, `=NUMBER` for an early value or the
 * end of a wait, and `+AGE` for a place that was taken without a run.
 */
export const placeOfKey = (deliveryKey: string): string => deliveryKey.replace(/(!|=\d+|\+[\d.e-]+)$/, "")

/** The mark which records that the plan of this request, made by a session, was invalid. */
export const invalidPlanMark = (request: string): string => request + markSuffix

/** The key under which the log records that the owner of the run at this place was interrupted. */
export const interruptionKey = (place: string): string => `${place}!`

export const withoutInterruptionSuffix = (deliveryKey: string): string => deliveryKey.replace(/!$/, "")

/** The key of the delivery that ends the wait at this place. */
export const waitEndKey = (place: string): string => `${place}=1`

export const isWaitEndKey = (deliveryKey: string): boolean => deliveryKey.endsWith("=1")

/** Whether this delivery ends a wait at a place that is numbered like a session, such as that of a nested job. */
export const isSessionWaitEndKey = (deliveryKey: string): boolean => /~s?\d+=1$/.test(deliveryKey)

/** Reads the suffix `+AGE`. Returns `NaN` if the key has none. */
export const ageInKey = (deliveryKey: string): number => Number(/\+([\d.e-]+)$/.exec(deliveryKey)?.[1])

/** The place of a commit ends in `#ORDINAL`, and that of a question in `?ORDINAL`. */
export const isCommitOrQuestion = (place: string): boolean => /[#?]\d+$/.test(place)
