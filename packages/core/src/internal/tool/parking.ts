/**
 * Lets a guard wait without the permits of its attempt. `engine/attempts/parking.ts` implements it.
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
  /** The user for whom the attempt runs, or else its outermost session. Owners take turns at a limit. */
  readonly owner: string
  /** Attempts with the same `run` and `permits` need the same permits: while one cannot get them, neither can the others. */
  readonly run: object
  readonly permits: string
  /** How many attempts of the run may hold permits. */
  readonly concurrency: number
  readonly bottleneck: Bottleneck
  /** Pauses the timeouts of the attempt, and gives its permits back. Safe to repeat. `line` names what it waits for. */
  readonly park: (line: string) => Effect.Effect<void>
  /** Waits until a parked attempt may reach its tool. Calls `onDelay` once if that is not at once. */
  readonly unpark: (onDelay: () => void) => Effect.Effect<void>
}

const holdsNothingKey = Symbol.for("@toolscope/core/Guard/holdsNothing")

/**
 * Marks a guard that holds nothing for which another attempt could wait. Behind any other guard, a parked attempt keeps
 * its permits: the attempts that wait for that guard could otherwise take them all, and never give one back.
 */
export const holdingNothing = <G extends object>(guard: G): G => Object.assign(guard, { [holdsNothingKey]: true })

export const holdsNothing = (guard: object): boolean => holdsNothingKey in guard

const linesKey = Symbol.for("@toolscope/core/Guard/lines")

type ListLines = (params: unknown) => ReadonlyArray<string>

/** Tells a run in which lines a guard may park a call, before that call starts. */
export const parkingIn = <G extends object>(lines: ListLines, guard: G): G =>
  Object.assign(guard, { [linesKey]: lines })

export const listLines = (guard: object, params: unknown): ReadonlyArray<string> =>
  (Reflect.get(guard, linesKey) as ListLines | undefined)?.(params) ?? []

/** The option `owner` of the job around a fiber. */
export const JobOwner: Context.Reference<string | undefined> = Context.Reference<string | undefined>(
  "@toolscope/core/JobOwner",
  { defaultValue: () => undefined }
)
