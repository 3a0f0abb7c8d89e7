/**
 * Gives the later tries of an `Effect.retry` the writes that the earlier ones have left in doubt. Effect tells each try the
 * error before it, so this module owns the table that leads from errors to those writes.
 *
 * - **One error, one try.** A constant or cached error may reach the retries of several users. It leads only the first try
 *   that asks to its writes, and none once a second run has failed with it.
 * - **A round is no retry.** `Effect.repeat` passes its last value in the same way, and each round needs new keys.
 */
import * as Schedule from "effect/Schedule"
import { errorsIn } from "../data/causes.ts"
import { text } from "../data/json.ts"
import { Guard, type Watch } from "../repeats/guard.ts"
import { isRemembered, isTroubled, writeOf } from "../repeats/writes.ts"
import type * as Context from "effect/Context"
import type * as Fiber from "effect/Fiber"
import type { Run } from "../run/runState.ts"

/** The stored program around a run. */
type Storage = { readonly home: { readonly id: string } } | undefined

interface Doubts {
  readonly guard: Guard
  readonly storage: Storage
  takenBy?: Schedule.Metadata
}

interface FailedRun {
  readonly run: Run
  readonly engine: { readonly storage: Storage }
  readonly context: { readonly services: Context.Context<never>; readonly watch: Watch | undefined }
}

const byError = new WeakMap<object, Doubts>()

const makeGuard = (): Guard => new Guard({ holds: true, notices: "none", onlyLost: "retry" })

/** Returns the error of a run, which now leads to its writes in doubt. */
export const leaveToRetry = <E extends object>({ context, engine: { storage }, run }: FailedRun, error: E): E => {
  const { services, watch } = context
  if (!services.mapUnsafe.has(Schedule.CurrentMetadata.key)) return error
  if (watch !== undefined && watch.root.settings.onlyLost !== "retry") return error
  const guard = watch?.root ?? makeGuard()
  for (const call of run.calls.values())
    if (isRemembered(call) && isTroubled(call)) guard.memory.note(writeOf(storage?.home.id, run, call))
  if (guard.memory.inDoubt.length > 0) byError.set(error, { guard, storage })
  return error
}

/** A tool's own error takes the place of that of its run ("One error, one try"). */
export const passDoubtsOn = (from: object, to: object, isReused: boolean): void => {
  const doubts = isReused ? undefined : byError.get(from)
  if (doubts === undefined) byError.delete(to)
  else byError.set(to, doubts)
}

/** The `Failure` of a `Result` or an `Exit` is a value ("A round is no retry"). */
const looksLikeError = (input: unknown): boolean =>
  input instanceof Error || !["Failure", undefined].includes(text(input, "_tag"))

export const findRetryGuard = (fiber: Fiber.Fiber<unknown, unknown>, storage: Storage): Guard | undefined => {
  const thisTry = fiber.getRef(Schedule.CurrentMetadata)
  if (thisTry.attempt === 0) return undefined
  const errors = errorsIn(thisTry.input)
  for (const error of looksLikeError(thisTry.input) ? errors : errors.slice(0, 1)) {
    const doubts = byError.get(error)
    if (doubts === undefined || doubts.storage !== storage) continue
    doubts.takenBy ??= thisTry
    if (doubts.takenBy === thisTry) return doubts.guard
  }
  // a stored program remembers its own writes, and finds them by their identity
  return storage && makeGuard()
}
