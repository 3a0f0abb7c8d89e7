/**
 * Commits and fan-outs inside a handler: started through its context, they are part of the attempt that runs the handler.
 */
import * as Attempt from "@toolscope/core/Attempt"
import type { PromiseCommitOptions, PromiseContext } from "@toolscope/core/Tool"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { checkDuration, checkFunction, checkOptions, checkText, wrong } from "../arguments.ts"
import { type Around, current, currentScope, within } from "../asyncContext.ts"
import { handled } from "../promises.ts"
import { checkAtomic, scopeOf, servicesOfScope, valueOf } from "../run/atomic.ts"
import type { Atomic } from "../run/atomicTypes.ts"
import { checkFanout, knownOptions, start } from "../run/fanout.ts"
import type { FanoutInside, InsideOptions } from "../run/fanoutTypes.ts"

const known = [...knownOptions, "runId"]

/** A replay skips finished commits, with their undos and probes. A later request would get the result of a skipped one. */
export const checkOutsideCommit = (where: string, context: PromiseContext): void => {
  if (context.isStored && current()?.commit?.of === context)
    throw wrong(
      where,
      "cannot be called inside a commit, its undo or its probe: call it before or after the commit. If you call it from a queued callback that is not part of the commit, wrap that callback in AsyncResource.bind"
    )
}

export const commitIn =
  (context: PromiseContext, around: Around) =>
  <A>(effect: (key: string) => A | PromiseLike<A>, { ...options }: PromiseCommitOptions<A> = {}): Promise<A> => {
    try {
      checkOutsideCommit("commit()", context)
      if (currentScope() !== undefined)
        throw wrong(
          "commit()",
          "cannot be called inside an atomic scope, which undoes only calls: make the effect a tool, or commit outside the scope"
        )
      checkOptions("commit()", options, ["compensate", "probe", "timeout"])
      for (const name of ["compensate", "probe"] as const) checkFunction("commit()", name, options[name])
      // a timeout that is computed from a deadline may be negative on replay
      if (typeof options.timeout !== "number") checkDuration("commit()", "timeout", options.timeout)
    } catch (error) {
      return Promise.reject(error)
    }
    const { compensate, probe } = options
    // an undo or a probe is no part of the attempt, which may have ended
    const outsideAttempt = <B>(call: () => B | PromiseLike<B>) => {
      const services = Context.omit(Attempt.Current)(context.services)
      return within({ ...around, kind: "callback", commit: { of: context, services } }, call)
    }
    if (compensate !== undefined) options.compensate = (done) => outsideAttempt(() => compensate(done))
    if (probe !== undefined) options.probe = (done) => outsideAttempt(() => probe(done))
    return context.commit(
      (key, services) => within({ ...around, commit: { of: context, services } }, () => effect(key)),
      options
    )
  }

/** The services of the scope or the commit that makes a request, or else those of the handler. */
const servicesFor = (where: string, context: PromiseContext): Context.Context<never> => {
  const { commit } = current() ?? {}
  return servicesOfScope(where, context) ?? (commit?.of === context ? commit : context).services
}

export const atomicInside =
  (context: PromiseContext): Atomic =>
  async (steps, options = {}): Promise<any> => {
    const { signal } = context
    checkAtomic("atomic()", steps, options)
    const services = servicesFor("atomic()", context)
    signal.throwIfAborted()
    const exit = await Effect.runPromiseExitWith(services)(scopeOf(steps, options, context), { signal })
    // as at the gate, a handler that has been told to stop gets the reason
    if (exit._tag === "Failure") signal.throwIfAborted()
    return valueOf(exit)
  }

export const fanoutInside =
  (context: PromiseContext): FanoutInside =>
  (plan: unknown, options: InsideOptions = {}): Promise<any> => {
    const { attempt, call, runId, signal } = context
    let services: Context.Context<never>
    try {
      services = servicesFor("fanout()", context)
      check(options)
    } catch (error) {
      return Promise.reject(error)
    }
    const id = options.runId ?? `${runId}${call === "/" ? "" : call}@${attempt}`
    const ran = Effect.scoped(Effect.flatten(start(plan, options, id)))
    return handled(
      Effect.runPromiseWith(services)(ran).then((report) => {
        // As at the gate: a handler that has been told to stop gets the reason, not a report that it might answer with.
        const isUndecided = report.status === "interrupted" || report.status === "suspended"
        if (isUndecided && signal.aborted) throw signal.reason as Error
        return report
      })
    )
  }

const check = (options: InsideOptions): void => {
  checkOptions("fanout()", options, known)
  checkFanout("fanout()", options)
  checkText("fanout()", "runId", options.runId)
}
