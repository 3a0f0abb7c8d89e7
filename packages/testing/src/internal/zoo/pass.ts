/**
 * Gives the gate the same interface for both kinds of tools: Effect tools use `Commit.run`, and promise tools a function.
 */
import type { Commit, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { Broken, Refused } from "./behaviour.ts"

type ZooError = Refused | Broken
type EffectIdentity = { readonly key: string }

export interface GateOptions {
  readonly timeout?: number
  readonly compensate?: (identity: EffectIdentity) => Effect.Effect<unknown, unknown>
  readonly probe?: (identity: EffectIdentity) => Effect.Effect<boolean, unknown>
}

/** Runs an effect at the gate, and gives it its idempotency key. */
export type RunAtGate = <A>(
  effect: (key: string) => Effect.Effect<A, ZooError>,
  options: GateOptions
) => Effect.Effect<A, ZooError>

export const makeEffectGate =
  (run: typeof Commit.run): RunAtGate =>
  (effect, options) =>
    run(effect, options)

/** The gate of a promise tool. The wait is uninterruptible, because an abort does not end the `await` of a real promise tool either. */
export const makePromiseGate =
  (commit: Tool.PromiseCommit, signal: AbortSignal): RunAtGate =>
  <A>(effect: (key: string) => Effect.Effect<A, ZooError>, { compensate, probe, timeout }: GateOptions) =>
    Effect.uninterruptible(
      Effect.callback<A, ZooError>((resume) => {
        commit<A>((key) => runAsPromise(effect(key)), {
          ...(compensate === undefined ? {} : { compensate: (identity) => runAsPromise(compensate(identity)) }),
          ...(probe === undefined ? {} : { probe: (identity) => runAsPromise(probe(identity)) }),
          ...(timeout === undefined ? {} : { timeout })
        }).then(
          (value) => {
            resume(Effect.succeed(value))
          },
          (rejection: unknown) => {
            resume(rejectionToFailure(rejection, signal))
          }
        )
      })
    )

const rejectionToFailure = (rejection: unknown, signal: AbortSignal): Effect.Effect<never, ZooError> => {
  const isAbort = rejection instanceof Error && rejection.name === "AbortError"
  if (isAbort || (signal.aborted && rejection === signal.reason)) return Effect.interrupt
  return rejection instanceof Broken || rejection instanceof Refused ? Effect.fail(rejection) : Effect.die(rejection)
}

/** Runs an effect like a promise: in its own fiber, which nobody interrupts. */
const runAsPromise = <A, E>(effect: Effect.Effect<A, E>): Promise<A> =>
  new Promise((resolve, reject) => {
    const context = Fiber.getCurrent()!.context
    Effect.runForkWith(context)(effect).addObserver((exit) => {
      if (Exit.isSuccess(exit)) resolve(exit.value)
      else if (Cause.hasInterruptsOnly(exit.cause)) reject(new DOMException("This operation was aborted", "AbortError"))
      else reject(Cause.squash(exit.cause))
    })
  })
