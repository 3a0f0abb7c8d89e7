/**
 * A **circuit breaker** stops calling a tool that keeps failing.
 *
 * - Closed: attempts run. After too many failures, the circuit opens.
 * - Open: all attempts are refused.
 * - Half-open: after some time, one attempt may run as a test. If it succeeds, the circuit closes, otherwise it opens again.
 *
 * A refused attempt has not reached its tool, so it cannot have changed anything: its call has `Failed` with a `CallError`
 * (`NotReached`). The breaker never waits.
 *
 * Errors, defects and timeouts count as failures. Attempts that were stopped for another reason, or that did not reach their
 * tool, do not count.
 *
 * By default, each process has its own state. To share it, provide a `CircuitBreakerStore` of Effect to the fan-out:
 * `Effect.provide(CircuitBreaker.layerStoreRedis())`, with Effect's Redis.
 *
 * Other attempts are refused until the test has ended, even if it waits for a person. A denial does not count, and a
 * malformed answer counts as a success, because the service did answer.
 *
 * @category Guard tools
 * @since 0.1.0
 */
import { Attempt, CallError, type Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { dual } from "effect/Function"
import * as Schedule from "effect/Schedule"
import { breaker, type Passage, store, type Told } from "./internal/guards/circuitBreaker.ts"
import { faultsOf, inFrontOf, keyOf } from "./internal/guards/options.ts"

/**
 * @since 0.1.0
 */
export interface Options {
  /**
   * How many failures in a row open the circuit. Default 5. Or the part of the last `of` attempts that must have failed:
   * `threshold` is above 0 and at most 1. The circuit stays closed until there were `minimum` attempts (default `of`).
   */
  readonly failures?: number | { readonly threshold: number; readonly of: number; readonly minimum?: number }
  /** How long the circuit stays open. With a schedule, this can be longer each time. Default 30 seconds. */
  readonly openDuration?: Duration.Input | Schedule.Schedule<unknown, number>
  /**
   * Says whether an error is the fault of the service. Receives the error of the tool, a defect, or a `CallError` (`TimedOut`,
   * `Rejected`). Other errors count as a success, because the service did answer. Default: all errors are its fault.
   */
  readonly counts?: (error: unknown) => boolean
  /** Tools with the same key and options share a circuit. Default: the name of the tool. May be a function of the parameters. */
  readonly key?: string | ((params: never) => string)
  /** If the store cannot be used, `"allow"` (default) lets attempts run without a circuit, and `"fail"` refuses them. */
  readonly onStoreError?: "allow" | "fail"
}

/**
 * Adds a circuit breaker to a tool. Everything else about the tool stays the same.
 *
 * Throws a `RangeError` that lists all invalid options.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
 * import { Circuit } from "@toolscope/node"
 * import * as Effect from "effect/Effect"
 * import * as Schema from "effect/Schema"
 *
 * const Mail = Tool.make("mail", {
 *   failure: Schema.String,
 *   contract: Contract.irreversible,
 *   handler: () => Effect.fail("503")
 * }).pipe(Circuit.tool({ failures: 2 }))
 *
 * for (let i = 0; i < 3; i++) {
 *   const outcome = await Effect.runPromise(Fanout.run(Plan.settled(Plan.call(Mail))))
 *   console.log("error" in outcome && `${outcome.error}`)
 * }
 * // => 503
 * // => 503
 * // => CallError: not reached, nothing happened: the circuit mail is open: too many calls have failed
 * ```
 *
 * @category Guard tools
 * @since 0.1.0
 */
export const tool: {
  (options?: Options): <T extends Tool.Base>(self: T) => T
  <T extends Tool.Base>(self: T, options: Options): T
} = dual(
  (args) => args.length === 2,
  (self: Tool.Any, options: Options = {}): unknown => {
    const { counts = () => true, failures = 5, key, onStoreError = "allow", openDuration = "30 seconds" } = options
    const faults = faultsOf("Circuit.tool")
    if (typeof failures === "number") faults.whole("failures", failures, 1)
    else {
      const { minimum = failures.of, of, threshold } = failures
      if (!(threshold > 0 && threshold <= 1)) {
        faults.add(`failures.threshold: expected a number above 0, at most 1, got ${threshold}`)
      }
      faults.whole("failures.of", of, 1)
      faults.whole("failures.minimum", minimum, 1)
      if (minimum > of) faults.add(`failures.minimum: expected at most ${of} (failures.of), got ${minimum}`)
    }
    if (!Schedule.isSchedule(openDuration)) faults.duration("openDuration", openDuration)
    faults.oneOf("onStoreError", onStoreError, ["allow", "fail"])
    faults.check()
    const trip = typeof failures === "number" ? { failures } : { ...failures, minimum: failures.minimum ?? failures.of }
    const passOn = breaker({ trip, openDuration, onStoreError })
    return inFrontOf("Circuit.tool", self, (reach, params) =>
      // once the breaker lets an attempt pass, it must learn how the attempt ended: only the attempt itself can be interrupted
      Effect.uninterruptibleMask((restore) =>
        Effect.flatMap(store, (found) =>
          Effect.flatMap(passOn(found)(keyOf(self, key, params), restore), (passage) => counted(reach, passage, counts))
        )
      )
    )
  }
)

/** Runs the attempt and tells the breaker how it ended, or that it was stopped. */
const counted = <A, E, R>(
  reach: Effect.Effect<A, E, R>,
  { kept, tell }: Passage,
  counts: (error: unknown) => boolean
): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    const attempt = fiber.getRef(Attempt.Current)
    const clock = fiber.getRef(Clock.Clock)
    const since = clock.currentTimeMillisUnsafe()
    const toldOf = (error: unknown): Told => {
      try {
        return counts(error) ? "failure" : "success"
      } catch {
        return "failure"
      }
    }
    const forget = attempt?.onStop(() => {
      if (!attempt.timedOut()) tell("ignored")
      // if the attempt has not reached its tool, another guard made it wait: that is not the fault of the service
      else if (attempt.reached()) {
        const millis = clock.currentTimeMillisUnsafe() - since
        tell(toldOf(new CallError.CallError({ reason: new CallError.TimedOut({ millis }) })))
      }
    })
    return Effect.onExit(reach, (exit) => {
      forget?.()
      const failed = errorOf(exit)
      tell(exit._tag === "Success" ? "success" : failed === undefined ? "ignored" : toldOf(failed.error))
      return kept
    })
  })

/** The error of an attempt. `undefined` if it succeeded, was interrupted, or did not reach its tool. */
const errorOf = (exit: Exit.Exit<unknown, unknown>): { readonly error: unknown } | undefined => {
  if (exit._tag === "Success" || Cause.hasInterruptsOnly(exit.cause)) return undefined
  const error = Cause.squash(exit.cause)
  return CallError.isCallError(error) && ["NotReached", "Denied"].includes(error.reason._tag) ? undefined : { error }
}
