/**
 * Recognises an `Effect.retry` around a job, which asks for the failed read or step again.
 *
 * A schedule tells only its last error, and every Effect below it sees that. A consumer that was restarted once would so
 * count each redelivery as a retry. So a run is a retry only if the schedule has advanced by one step, right after this
 * job has failed here.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import { BoundedCache } from "../../data/boundedCache.ts"

interface LastFailure {
  /** The step of the schedule under which the job has failed, or 0. */
  readonly attempt: number
  readonly failedAt: number
  /** Absent for an `Error`, which the application may map to another. */
  readonly plainError: unknown
}

const lastFailureById = new BoundedCache<LastFailure>(10_000)

/** How long a failure may take from its job to the schedule, as through finalizers. */
const maxUnwindMillis = 5_000

export const recordJobFailure = (id: string, error: unknown): Effect.Effect<void> =>
  Effect.withFiber((fiber) => {
    lastFailureById.put(id, {
      attempt: fiber.getRef(Schedule.CurrentMetadata).attempt,
      failedAt: fiber.getRef(Clock.Clock).currentTimeMillisUnsafe(),
      plainError: error instanceof Error ? undefined : error
    })
    return Effect.void
  })

export const isInOuterRetry = (fiber: Fiber.Fiber<unknown, unknown>, id: string): boolean => {
  const lastFailure = lastFailureById.get(id)
  const { attempt, input, now } = fiber.getRef(Schedule.CurrentMetadata)
  if (lastFailure === undefined || attempt !== lastFailure.attempt + 1) return false
  // under `Effect.repeat`, the input is a value
  const hasGotError = input instanceof Error || (input !== undefined && input === lastFailure.plainError)
  return hasGotError && Math.abs(now - lastFailure.failedAt) <= maxUnwindMillis
}
