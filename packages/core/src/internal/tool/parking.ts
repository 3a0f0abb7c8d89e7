/**
 * Lets a guard, such as a rate limit, *park* an attempt: make it wait without its permits. A *line* is the name of the
 * queue in which it waits. `engine/limits/parking.ts` implements this.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"

/** The scarcest permits that an attempt needs: who has them, and how many. */
export interface Bottleneck {
  readonly owner: object
  readonly size: number
}

export interface Parking {
  /** The same for all guards in front of one attempt. */
  readonly attempt: object
  /** The user for whom the attempt runs, or else its outermost session. A limit serves its owners round robin. */
  readonly owner: string
  /** Attempts with the same `run` and `permits` need the same permits: while one cannot get them, neither can the others. */
  readonly run: object
  readonly permits: string
  /** How many attempts of the run may hold permits. */
  readonly concurrency: number
  readonly bottleneck: Bottleneck
  /** Pauses the timeouts of the attempt, and gives its permits back. Safe to repeat. `line` names what it waits for. */
  readonly park: (line: string) => Effect.Effect<void>
  /** Waits until a parked attempt may reach its tool. Calls `onDelay` once if it has to wait. */
  readonly unpark: (onDelay: () => void) => Effect.Effect<void>
}

const holdsNothingKey = Symbol.for("@toolscope/core/Guard/holdsNothing")

/**
 * Marks a guard that holds nothing for which another attempt could wait. Behind any other guard, a parked attempt keeps
 * its permits: the attempts that wait for that guard could otherwise take them all, and never give one back.
 */
export const markHoldsNothing = <G extends object>(guard: G): G => Object.assign(guard, { [holdsNothingKey]: true })

export const holdsNothing = (guard: object): boolean => holdsNothingKey in guard

const queueNamesKey = Symbol.for("@toolscope/core/Guard/lines")

type ListQueueNames = (params: unknown) => ReadonlyArray<string>

/** Tells a run in which lines a guard may park a call, before that call starts. */
export const withParkingQueues = <G extends object>(listNames: ListQueueNames, guard: G): G =>
  Object.assign(guard, { [queueNamesKey]: listNames })

export const listParkingQueues = (guard: object, params: unknown): ReadonlyArray<string> =>
  (Reflect.get(guard, queueNamesKey) as ListQueueNames | undefined)?.(params) ?? []

/** The option `owner` of the job around a fiber. */
export const JobOwner: Context.Reference<string | undefined> = Context.Reference<string | undefined>(
  "@toolscope/core/JobOwner",
  { defaultValue: () => undefined }
)
