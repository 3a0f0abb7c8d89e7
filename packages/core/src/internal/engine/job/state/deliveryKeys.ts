/**
 * Writes and reads the keys under which the log stores what a job or a handler has received, and in which order.
 *
 * When a job gets the result of the run at some place, for example, the log stores that place as the key of this
 * *delivery*. `replayOrder.ts` then makes a replay keep the stored order. The keys are stored text, and must not change.
 *
 * | key | records that |
 * | --- | --- |
 * | `PLACE` | the code has received the result of the run at this place |
 * | `PLACE!` | the fiber that waited for that run was interrupted |
 * | `PLACE=N` | the code's Nth wait at this place has ended. A nested job has one wait. A run has one each time that the code awaits a value of it before its result |
 * | `PLACE+AGE` | the code has taken this place, but stored no run there, as for a nested job, which has its own log. The job's age at that moment tells a replay how long the wait has taken |
 * | `REQUEST~invalid` | a session's request for a fan-out had an invalid plan. Such a *mark* is stored among the keys, but no replay waits for it |
 */
import { markSuffix } from "./notes.ts"

/** Removes the suffix `!`, `=N` or `+AGE`, if the key has one. */
export const placeOfKey = (deliveryKey: string): string => deliveryKey.replace(/(!|=\d+|\+[\d.e-]+)$/, "")

/** The mark which records that the plan of this request, made by a session, was invalid. */
export const invalidPlanMark = (request: string): string => request + markSuffix

/** The key under which the log records that the owner of the run at this place was interrupted. */
export const interruptionKey = (place: string): string => `${place}!`

export const withoutInterruptionSuffix = (deliveryKey: string): string => deliveryKey.replace(/!$/, "")

/** The key that ends the wait at a place that has only one, such as that of a nested job. */
export const waitEndKey = (place: string): string => `${place}=1`

export const isWaitEndKey = (deliveryKey: string): boolean => deliveryKey.endsWith("=1")

/**
 * Whether this delivery ends the wait for a session, such as a nested job. The place of a session ends in `~N` if a
 * job's code has begun it, and in `~sN` if a handler has.
 */
export const isSessionWaitEndKey = (deliveryKey: string): boolean => /~s?\d+=1$/.test(deliveryKey)

/** Reads the suffix `+AGE`. Returns `NaN` if the key has none. */
export const ageInKey = (deliveryKey: string): number => Number(/\+([\d.e-]+)$/.exec(deliveryKey)?.[1])

/** The place of a commit ends in `#ORDINAL`, and that of a question in `?ORDINAL`. */
export const isCommitOrQuestion = (place: string): boolean => /[#?]\d+$/.test(place)
