/**
 * Decides which calls of a turn do not run, and says why.
 */
import type { PlanError } from "../../../PlanError.ts"
import type { LoopDetected, SessionError } from "../../../SessionError.ts"
import * as Judgement from "../../data/judgement.ts"
import { warnOnce } from "../../data/mistakes.ts"

export const leftOutOfPlanMessage = "the application left this call out of its plan"

interface LoopRefusal<Call> {
  readonly reasonByCall: ReadonlyMap<Call, string>
  /** The calls that still run, in a fan-out without the refused ones. */
  readonly runnable: ReadonlyArray<Call>
}

/**
 * A session refuses a whole fan-out if some calls keep failing in the same way. Refuses only those, unless the
 * application's plan may tie the others to them, as `atomic` does.
 */
export const refuseLoopingCalls = <Call>(
  calls: ReadonlyArray<Call>,
  loopingCalls: LoopDetected["calls"],
  callAt: (path: string) => Call | undefined,
  hasOwnPlan: boolean
): LoopRefusal<Call> => {
  const reasonByCall = new Map<Call, string>()
  for (const { error, id, times } of loopingCalls) {
    const call = callAt(id)
    if (call !== undefined)
      reasonByCall.set(call, `it has already failed ${times} times in the same way (${error}). Do something else.`)
  }
  const mayRunOthers = !hasOwnPlan && reasonByCall.size > 0
  return { reasonByCall, runnable: mayRunOthers ? calls.filter((call) => !reasonByCall.has(call)) : [] }
}

/** Words a fan-out that has not begun. Also warns the developer of an invalid plan, unless only the budget was short. */
export const reportRefusedFanout = (error: PlanError | SessionError): string => {
  if (error._tag === "SessionError") {
    const { reason } = error
    if (reason._tag !== "NotDrained") return reason.message
    // only in a replay: earlier releases started no turn beside a call that was left behind
    const tools = [...new Set(reason.leftBehind.map(({ tool }) => tool))].join(", ")
    return `an earlier call of ${tools} was stopped, but is still running and may still change something. New calls can start when it has ended.`
  }
  if (error.faults.some(({ _tag }) => _tag !== "OverBudget")) warnOnce(`no call of a turn runs: ${error.message}`)
  const faults = error.faults.map((fault) => Judgement.ofFault(fault, "application"))
  return `the plan of this turn is invalid. ${faults.map(({ message, pointer }) => `${pointer}: ${message}`).join("; ")}`
}
