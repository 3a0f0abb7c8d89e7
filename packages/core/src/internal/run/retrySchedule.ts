/**
 * Decides whether and when a further attempt follows.
 *
 * A tool's `retry` is a number of further attempts, or an Effect `Schedule`. A service may ask for a longer delay, as
 * with a `Retry-After` header.
 */
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import { CallError, isCallError, isHeldBack, RetryDied, retryAfterMillis } from "../../CallError.ts"
import * as Contract from "../../Contract.ts"
import type * as Tool from "../../Tool.ts"
import { findRetryAfter } from "../data/clients/retryAfter.ts"
import type { AttemptEnd } from "./outcomeRules.ts"
import * as ContractRules from "../data/contractRules.ts"

/** Milliseconds until the next attempt, or `undefined` for none. */
export type Delay = number | undefined

/** Returns the next delay. With `retriesSoFar`, a schedule can catch up after a restart. */
export type NextRetryDelay = (error: unknown, retriesSoFar: number) => Effect.Effect<Delay, CallError>

const firstDelayMillis = 100
const maxBackoffMillis = 10_000
/** The longest delay that a service may request. */
const maxRequestedDelayMillis = 60_000

/** Adds up to 25% of jitter, so that calls that failed together do not retry together. */
const addJitter = (delayMillis: number): Effect.Effect<number> =>
  Effect.map(Random.next, (random) => Math.round(delayMillis * (1 + random / 4)))

/**
 * Allows a number of further attempts, after 100 ms, 200 ms, 400 ms … (at most 10 s). If the error says how long to wait,
 * the next attempt is not earlier, or does not follow if that is longer than 10 s, or a minute for a client's `Retry-After`.
 */
const retriesByCount =
  (maxRetries: number): NextRetryDelay =>
  (error, retriesSoFar) => {
    const requestedMillis = retryAfterMillis(error)
    if (retriesSoFar >= maxRetries) return Effect.succeed(undefined)
    const hasRetryAfter = findRetryAfter(error, Date.now()) > 0
    if (requestedMillis > (hasRetryAfter ? maxRequestedDelayMillis : maxBackoffMillis)) return Effect.succeed(undefined)
    return addJitter(Math.max(requestedMillis, Math.min(firstDelayMillis * 2 ** retriesSoFar, maxBackoffMillis)))
  }

/**
 * Allows the attempts of a schedule. None is earlier than the service asks for: a shorter pause becomes longer, or no attempt
 * follows if the service asks for more than a minute. The pauses of an open circuit are left to the schedule.
 */
const retriesBySchedule = (schedule: Schedule.Schedule<unknown>): NextRetryDelay => {
  // Create the step function on first use, because the schedule may wait or need services before its first step.
  const getStep = Effect.runSync(Effect.cached(Effect.suspend(() => Schedule.toStep(schedule))))
  let stepsTaken = 0
  const nextScheduledDelay = (error: unknown): Effect.Effect<Delay, CallError> =>
    Effect.flatMap(
      Effect.clockWith((clock) =>
        Effect.exit(Effect.flatMap(getStep, (step) => step(clock.currentTimeMillisUnsafe(), error)))
      ),
      (exit) => {
        stepsTaken++
        if (Exit.isSuccess(exit)) return Effect.succeed(Duration.toMillis(exit.value[1]))
        const failure = Cause.findErrorOption(exit.cause)
        return failure._tag === "Some" && Cause.isDone(failure.value)
          ? Effect.succeed(undefined)
          : Effect.fail(new CallError({ reason: new RetryDied({ defect: Cause.squash(exit.cause), error }) }))
      }
    )
  const retries: NextRetryDelay = (error, retriesSoFar) =>
    Effect.flatMap(nextScheduledDelay(error), (delay) => {
      if (delay === undefined) return Effect.succeed(undefined)
      // After a restart the schedule is new, so skip the delays that earlier processes have used.
      if (stepsTaken <= retriesSoFar) return retries(error, retriesSoFar)
      // An attempt that was held back never reached its service, so the schedule alone decides its delay.
      const requestedMillis = isHeldBack(error) ? 0 : retryAfterMillis(error)
      if (requestedMillis <= delay) return Effect.succeed(delay)
      return requestedMillis > maxRequestedDelayMillis ? Effect.succeed(undefined) : addJitter(requestedMillis)
    })
  return retries
}

export const make = (retry: Tool.Retry<never>): NextRetryDelay =>
  typeof retry === "number" ? retriesByCount(retry) : retriesBySchedule(retry as Schedule.Schedule<unknown>)

/** Errors that a retry would only repeat: bugs and refusals. */
const permanentErrorTags = new Set<string>([
  "Defect",
  "Threw",
  "Interrupted",
  "JournalRefused",
  "RetryDied",
  "ContractViolation",
  "Overloaded",
  "Denied",
  "NotRepeated"
])

/** Whether an attempt may follow. `acted` says whether the call may have changed something. */
export const mayRetry = (contract: Contract.Contract, end: AttemptEnd, acted: boolean): boolean => {
  if (end._tag === "success" || end._tag === "refused") return false
  if (end.error !== undefined && isCallError(end.error) && permanentErrorTags.has(end.error.reason._tag)) return false
  return ContractRules.mayRepeat(contract, acted)
}
