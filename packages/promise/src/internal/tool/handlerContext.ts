/**
 * Commits and fan-outs inside a handler: started through its context, they are part of the attempt that runs the handler.
 */
import * as Attempt from "@toolscope/core/Attempt"
import type { PromiseCommitOptions, PromiseContext } from "@toolscope/core/Tool"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { checkDuration, checkFunction, checkOptions, checkOptionalString, mustBe, usageError } from "../arguments.ts"
import { type Operation, currentOperation, currentScope, runInOperation } from "../asyncContext.ts"
import { listToolsOfPlan } from "../plan/planTools.ts"
import { allowUnawaited } from "../promises.ts"
import { checkAtomic, makeAtomicScope, enclosingScopeServices, valueOrThrow } from "../run/atomic.ts"
import type { Atomic } from "../run/atomicTypes.ts"
import { checkFanout, fanoutOptionNames, isTurnOfAdapter, mergeTools, startPlan, Tools } from "../run/fanout.ts"
import type { FanoutInside, InsideOptions } from "../run/fanoutTypes.ts"
import { rejectInScope } from "../run/runError.ts"
import { CleanupDetector, runAsCleanup } from "./cleanup.ts"

const childRunOptionNames = [...fanoutOptionNames, "runId", "cleanup"]

/**
 * Throws inside a commit of a stored run. A replay skips finished commits, with their undos and probes, so a later request
 * would get the stored result of a skipped one.
 */
export const checkOutsideCommit = (apiName: string, context: PromiseContext): void => {
  if (context.isStored && currentOperation()?.commit?.handlerContext === context)
    throw usageError(
      apiName,
      "cannot be called inside a commit, its undo or its probe: call it before or after the commit. If you call it from a queued callback that is not part of the commit, wrap that callback in AsyncResource.bind"
    )
}

export const makeCommit =
  (context: PromiseContext, operation: Operation) =>
  <A>(effect: (key: string) => A | PromiseLike<A>, { ...options }: PromiseCommitOptions<A> = {}): Promise<A> => {
    try {
      checkOutsideCommit("commit()", context)
      if (currentScope() !== undefined)
        throw usageError(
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
    // An undo or a probe runs without the attempt's service, because the attempt may have ended by then.
    const runOutsideAttempt = <B>(call: () => B | PromiseLike<B>) => {
      const services = Context.omit(Attempt.Current)(context.services)
      return runInOperation({ ...operation, kind: "callback", commit: { handlerContext: context, services } }, call)
    }
    if (compensate !== undefined)
      options.compensate = (committedEffect) => runOutsideAttempt(() => compensate(committedEffect))
    if (probe !== undefined) options.probe = (committedEffect) => runOutsideAttempt(() => probe(committedEffect))
    return context.commit(
      (key, services) =>
        runInOperation({ ...operation, commit: { handlerContext: context, services } }, () => effect(key)),
      options
    )
  }

/** The services of the scope or the commit that makes a request, or else those of the handler. */
const servicesFor = (apiName: string, context: PromiseContext): Context.Context<never> => {
  const { commit } = currentOperation() ?? {}
  return enclosingScopeServices(apiName, context) ?? (commit?.handlerContext === context ? commit : context).services
}

export const makeAtomic =
  (context: PromiseContext): Atomic =>
  async (scopeBody, options = {}): Promise<any> => {
    const { signal } = context
    checkAtomic("atomic()", scopeBody, options)
    const services = servicesFor("atomic()", context)
    signal.throwIfAborted()
    const exit = await Effect.runPromiseExitWith(services)(makeAtomicScope(scopeBody, options, context), { signal })
    // If the handler has been told to stop, throw the reason of the stop, as `commit()` does.
    if (exit._tag === "Failure") signal.throwIfAborted()
    return valueOrThrow(exit)
  }

export const makeFanout = (context: PromiseContext): FanoutInside => {
  let cleanupDetector: CleanupDetector | undefined
  return (plan: unknown, options: InsideOptions = {}): Promise<any> => {
    const { attempt, call, runId, signal } = context
    let services: Context.Context<never>
    try {
      services = servicesFor("fanout()", context)
      checkChildRunOptions(options)
    } catch (error) {
      return Promise.reject(error)
    }
    // The id for the report of a refused plan: the caller's run, its path unless that is the root, and its attempt.
    const refusedRunId = options.runId ?? `${runId}${call === "/" ? "" : call}@${attempt}`
    const runToReport = Effect.scoped(Effect.flatten(startPlan(plan, options, refusedRunId)))
    const detector = (cleanupDetector ??= new CleanupDetector())
    const listTools = () => mergeTools(Context.get(services, Tools), options.tools ?? listToolsOfPlan(plan))
    const isCleanup = options.cleanup ?? detector.isLikelyRelease(plan, listTools)
    const running = Effect.runPromiseWith(services)(isCleanup ? runAsCleanup(runToReport) : runToReport).then(
      (report) => {
        // If the handler has been told to stop, throw the reason, as `commit()` does. It might otherwise return the report
        // as its answer.
        const isUndecided = report.status === "interrupted" || report.status === "suspended"
        detector.recordReport(report, /* hasThrownStop */ report.status === "interrupted" && signal.aborted)
        if (isUndecided && signal.aborted) throw signal.reason as Error
        return report
      }
    )
    return allowUnawaited(isTurnOfAdapter(options) ? running : rejectInScope(running))
  }
}

const checkChildRunOptions = (options: InsideOptions): void => {
  checkOptions("fanout()", options, childRunOptionNames)
  checkFanout("fanout()", options)
  checkOptionalString("fanout()", "runId", options.runId)
  if (![undefined, true, false].includes(options.cleanup))
    throw mustBe("fanout()", "cleanup", "true or false", options.cleanup)
}
