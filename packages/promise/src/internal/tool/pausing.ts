/**
 * `pause` and `busy` of a handler's context.
 *
 * `pause` waits without preventing a suspension, and `busy` prevents one while its work runs.
 */
import type { Duration } from "@toolscope/core/Format"
import * as Session from "@toolscope/core/Session"
import type { PromiseContext } from "@toolscope/core/Tool"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { checkDuration, checkOptions, mustBe, usageError } from "../arguments.ts"
import { currentOperation } from "../asyncContext.ts"
import { allowUnawaited } from "../promises.ts"
import { checkSignal } from "../signals.ts"

export const makePause =
  (context: PromiseContext) =>
  (duration: Duration, options: { readonly signal?: AbortSignal } = {}): Promise<boolean> => {
    try {
      checkRequiredDuration(duration)
      checkOptions("pause()", options, ["signal"])
      checkSignal("pause()", options.signal)
    } catch (error) {
      return Promise.reject(error)
    }
    // Inside a commit of this handler, use the services of that commit.
    const { commit } = currentOperation() ?? {}
    const { services } = commit?.handlerContext === context ? commit : context
    const pauseEffect = Session.pause(duration, options.signal && { until: awaitAbort(options.signal) })
    return allowUnawaited(
      Effect.runPromiseExitWith(services)(pauseEffect).then((exit) => {
        if (Exit.isSuccess(exit)) return exit.value
        if (!Cause.hasInterruptsOnly(exit.cause)) throw Cause.squash(exit.cause)
        throw context.signal.aborted ? context.signal.reason : usageError("pause()", "its tool has already answered")
      })
    )
  }

/** `checkDuration` accepts `undefined`, so pass a missing duration as `null`. */
const checkRequiredDuration = (duration: unknown): void => checkDuration("pause()", "duration", duration ?? null)

const awaitAbort = (signal: AbortSignal): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const onAbort = () => resume(Effect.void)
    if (signal.aborted) return onAbort()
    signal.addEventListener("abort", onAbort, { once: true })
    return Effect.sync(() => signal.removeEventListener("abort", onAbort))
  })

export const makeBusy =
  ({ services }: PromiseContext) =>
  async <A>(work: () => A | PromiseLike<A>): Promise<A> => {
    if (typeof work !== "function") throw mustBe("busy()", "the work", "a function", work)
    // the work runs outside the fiber, so that it keeps the asynchronous context of the handler
    const busyFiber = Effect.runForkWith(services)(Session.busy(Effect.never))
    try {
      return await work()
    } finally {
      busyFiber.interruptUnsafe()
    }
  }
