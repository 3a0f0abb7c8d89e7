/**
 * Decides whether and when a further attempt follows.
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

/** Milliseconds until the next attempt, or `undefined` for none. */
export type Delay = number | undefined

/** Returns the next delay. `done` counts the retries so far, so that a schedule can catch up after a restart. */
export type Retries = (error: unknown, done: number) => Effect.Effect<Delay, CallError>

const first = 100
const longest = 10_000
/** The longest delay that a service may request. */
const longestAsked = 60_000

/** Adds up to 25% of jitter, so that calls that failed together do not retry together. */
const spread = (pause: number): Effect.Effect<number> =>
  Effect.map(Random.next, (random) => Math.round(pause * (1 + random / 4)))

/**
 * Allows a number of further attempts, after 100 ms, 200 ms, 400 ms … (at most 10 s). If the error says how long to wait,
 * the next attempt is not earlier, or does not follow if that is longer than 10 s, or a minute for a client's `Retry-After`.
 */
const counted =
  (times: number): Retries =>
  (error, done) => {
    const asked = retryAfterMillis(error)
    if (done >= times || asked > (findRetryAfter(error, Date.now()) > 0 ? longestAsked : longest))
      return Effect.succeed(undefined)
    return spread(Math.max(asked, Math.min(first * 2 ** done, longest)))
  }

/**
 * Allows the attempts of a schedule. None is earlier than the service asks for: a shorter pause becomes longer, or no attempt
 * follows if the service asks for more than a minute. The pauses of an open circuit are left to the schedule.
 */
const scheduled = (schedule: Schedule.Schedule<unknown>): Retries => {
  // the schedule may wait or need services before its first step
  const made = Effect.runSync(Effect.cached(Effect.suspend(() => Schedule.toStep(schedule))))
  let taken = 0
  const next = (error: unknown): Effect.Effect<Delay, CallError> =>
    Effect.flatMap(
      Effect.clockWith((clock) =>
        Effect.exit(Effect.flatMap(made, (step) => step(clock.currentTimeMillisUnsafe(), error)))
      ),
      (exit) => {
        taken++
        if (Exit.isSuccess(exit)) return Effect.succeed(Duration.toMillis(exit.value[1]))
        const failure = Cause.findErrorOption(exit.cause)
        return failure._tag === "Some" && Cause.isDone(failure.value)
          ? Effect.succeed(undefined)
          : Effect.fail(new CallError({ reason: new RetryDied({ defect: Cause.squash(exit.cause), error }) }))
      }
    )
  const retries: Retries = (error, done) =>
    Effect.flatMap(next(error), (delay) => {
      if (delay === undefined) return Effect.succeed(undefined)
      if (taken <= done) return retries(error, done)
      const asked = isHeldBack(error) ? 0 : retryAfterMillis(error)
      if (asked <= delay) return Effect.succeed(delay)
      return asked > longestAsked ? Effect.succeed(undefined) : spread(asked)
    })
  return retries
}

export const make = (retry: Tool.Retry<never>): Retries =>
  typeof retry === "number" ? counted(retry) : scheduled(retry as Schedule.Schedule<unknown>)

/** Errors that a retry would only repeat: bugs and refusals. */
const hopeless = new Set<string>([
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
export const mayFollow = (contract: Contract.Contract, end: AttemptEnd, acted: boolean): boolean => {
  if (end._tag === "success" || end._tag === "refused") return false
  if (end.error !== undefined && isCallError(end.error) && hopeless.has(end.error.reason._tag)) return false
  return Contract.mayRepeat(contract, acted)
}
