/**
 * `pause` and `busy` of a handler's context.
 */
import type { Duration } from "@toolscope/core/Format"
import * as Session from "@toolscope/core/Session"
import type { PromiseContext } from "@toolscope/core/Tool"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { checkDuration, checkOptions, mustBe, wrong } from "../arguments.ts"
import { current } from "../asyncContext.ts"
import { handled } from "../promises.ts"
import { checkSignal } from "../signals.ts"

export const pauseIn =
  (context: PromiseContext) =>
  (duration: Duration, options: { readonly signal?: AbortSignal } = {}): Promise<boolean> => {
    try {
      checkRequired(duration)
      checkOptions("pause()", options, ["signal"])
      checkSignal("pause()", options.signal)
    } catch (error) {
      return Promise.reject(error)
    }
    const { commit } = current() ?? {}
    const { services } = commit?.of === context ? commit : context
    const paused = Session.pause(duration, options.signal && { until: aborted(options.signal) })
    return handled(
      Effect.runPromiseExitWith(services)(paused).then((exit) => {
        if (Exit.isSuccess(exit)) return exit.value
        if (!Cause.hasInterruptsOnly(exit.cause)) throw Cause.squash(exit.cause)
        throw context.signal.aborted ? context.signal.reason : wrong("pause()", "its tool has already answered")
      })
    )
  }

const checkRequired = (duration: unknown): void => checkDuration("pause()", "duration", duration ?? null)

const aborted = (signal: AbortSignal): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const onAbort = () => resume(Effect.void)
    if (signal.aborted) return onAbort()
    signal.addEventListener("abort", onAbort, { once: true })
    return Effect.sync(() => signal.removeEventListener("abort", onAbort))
  })

export const busyIn =
  ({ services }: PromiseContext) =>
  async <A>(work: () => A | PromiseLike<A>): Promise<A> => {
    if (typeof work !== "function") throw mustBe("busy()", "the work", "a function", work)
    // the work runs outside the fiber, so that it keeps the asynchronous context of the handler
    const busy = Effect.runForkWith(services)(Session.busy(Effect.never))
    try {
      return await work()
    } finally {
      busy.interruptUnsafe()
    }
  }
