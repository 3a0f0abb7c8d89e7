/**
 * Wraps Effect's circuit breaker. Only this file imports it, because Effect calls it experimental.
 *
 * The breaker does not run the handler but a stand-in, which ends as soon as `tell` is called. So a test attempt whose tool ignores its cancel
 * signal cannot block the circuit.
 */
import { CallError } from "@toolscope/core"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as CircuitBreaker from "effect/persistence/CircuitBreaker"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import { perStore, storeOr } from "./own.ts"

export interface Policy {
  readonly trip:
    { readonly failures: number } | { readonly threshold: number; readonly of: number; readonly minimum: number }
  readonly openDuration: Duration.Input | Schedule.Schedule<unknown, number>
  readonly onStoreError: "allow" | "fail"
}

export type Told = "success" | "failure" | "ignored"

/** An attempt that the breaker lets pass. Its owner must `tell` how it ended. */
export interface Passage {
  /** Only the first call counts. */
  readonly tell: (told: Told) => void
  /** Waits until the store has the result. */
  readonly kept: Effect.Effect<unknown>
}

export const store = storeOr(CircuitBreaker.CircuitBreakerStore, CircuitBreaker.layerStoreMemory())

export type Store = Effect.Success<typeof store>

type Restore = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

/** Must be called in an uninterruptible region. Waiting happens under `restore`. */
type Pass = (key: string, restore: Restore) => Effect.Effect<Passage, CallError.NotReached>

/** Creates the breaker of a tool. The tool defines the policy, and the store holds the circuits. */
export const breaker = (policy: Policy): ((store: Store) => Pass) => {
  const { onStoreError, openDuration, trip } = policy
  const tripPolicy =
    "failures" in trip
      ? CircuitBreaker.consecutive(trip.failures)
      : CircuitBreaker.rate({ threshold: trip.threshold, size: trip.of, minimumCalls: trip.minimum })
  // circuits that share a key must not share their state unless their options are equal
  const counts = "failures" in trip ? [trip.failures] : [trip.threshold, trip.of, trip.minimum]
  const open = Schedule.isSchedule(openDuration) ? "schedule" : Duration.toMillis(openDuration)
  const options = [...counts, open].join(":")
  return perStore((store: Store) => {
    const made = Effect.runSync(
      CircuitBreaker.make({ tripPolicy, openDuration, onStoreError }).pipe(
        Effect.provideService(CircuitBreaker.CircuitBreakerStore, store),
        // the scope would only close the stream of transitions, which we do not read
        Effect.provideService(Scope.Scope, Scope.makeUnsafe())
      )
    )
    return (key, restore) => passOf(made, key, options, restore)
  })
}

const outcomes: { readonly [T in Told]: CircuitBreaker.Outcome } = {
  success: CircuitBreaker.success,
  failure: CircuitBreaker.failure(),
  ignored: CircuitBreaker.ignored
}

const passOf = (
  made: CircuitBreaker.CircuitBreaker,
  key: string,
  options: string,
  restore: Restore
): Effect.Effect<Passage, CallError.NotReached> =>
  Effect.suspend(() => {
    const told = Deferred.makeUnsafe<Told>()
    const passage = Deferred.makeUnsafe<void, CallError.NotReached>()
    const tell = (word: Told): void => void Deferred.doneUnsafe(told, Effect.succeed(word))
    const standIn = Effect.suspend(() => {
      Deferred.doneUnsafe(passage, Effect.void)
      return Deferred.await(told)
    })
    const run = made
      .execute(standIn, {
        key: `${key}:${options}`,
        classify: (exit) => (exit._tag === "Success" ? outcomes[exit.value] : CircuitBreaker.ignored)
      })
      .pipe(
        Effect.catch(({ reason }) =>
          Effect.sync(() => void Deferred.doneUnsafe(passage, Effect.fail(refusalOf(key, reason))))
        ),
        Effect.catchCause((cause) =>
          Effect.sync(() => void Deferred.doneUnsafe(passage, Effect.failCause(cause as never)))
        )
      )
    return Effect.flatMap(Effect.forkDetach(run, { startImmediately: true, uninterruptible: false }), (fiber) =>
      Effect.as(
        // an attempt that is stopped while it waits has nothing to report
        Effect.onExit(restore(Deferred.await(passage)), (exit) =>
          Effect.sync(() => {
            if (exit._tag === "Failure") tell("ignored")
          })
        ),
        { tell, kept: Fiber.await(fiber) }
      )
    )
  })

const refusalOf = (key: string, reason: CircuitBreaker.CircuitBreakerErrorReason): CallError.NotReached => {
  switch (reason._tag) {
    case "CircuitOpen":
      return new CallError.NotReached({
        why: `the circuit ${key} is open: too many calls have failed`,
        retryAfterMillis: Math.ceil(Duration.toMillis(reason.retryAfter))
      })
    case "CircuitHalfOpen":
      return new CallError.NotReached({ why: `the circuit ${key} is half-open: another call is testing it` })
    case "CircuitBreakerStoreError":
      return new CallError.NotReached({ why: `the store of the circuit ${key} cannot be used: ${reason.message}` })
  }
}
