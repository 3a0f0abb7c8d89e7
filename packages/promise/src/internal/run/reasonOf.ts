/** Tells the failures of a run apart, for code that must answer each in its own way. */
import type { Blame, InDoubt } from "@toolscope/core/internal/shared/plainTool"
import { type CallEnd, deciderOf, explainFailure, hasQuestionExpired } from "@toolscope/core/internal/shared/reports"
import { AtomicError } from "./atomicTypes.ts"
import type { CallReport, Report } from "./report.ts"
import { reportOf, RunError } from "./runError.ts"

/**
 * Why a run has failed, and which call is to blame: see {@link reasonOf}.
 *
 * @since 0.13.0
 */
export type Reason = Blame & { readonly message: string } & (
    | InDoubt
    | { readonly _tag: "Denied"; readonly expired: boolean; readonly why?: string }
    | { readonly _tag: "RepeatRefused"; readonly hasHappened: boolean }
    | { readonly _tag: OtherTag }
  )

/** The other tags of the core's `CallError`, whose declarations need Effect. */
type OtherTag =
  | "TimedOut"
  | "MalformedResult"
  | "Threw"
  | "Defect"
  | "Rejected"
  | "Interrupted"
  | "RetryDied"
  | "JournalRefused"
  | "ContractViolation"
  | "Overloaded"
  | "WriteBlocked"
  | "NotRepeated"
  | "ProcessEnded"
  | "NotReached"
  | "InnerFailed"

/** Only an error that the tool has thrown has a `cause`. */
const endOf = ({ error, outcome }: CallReport): CallEnd => ({
  outcome,
  reason:
    error === undefined || "cause" in error
      ? undefined
      : { _tag: error._tag, ...(error._tag === "RepeatRefused" && { hasHappened: Object(error.details).hasHappened }) }
})

const findReport = (u: unknown): Report | undefined => {
  if (u instanceof AtomicError) return findReport(u.reason)
  if (u instanceof RunError) return u.report
  const isReport = Object(u).toolscope === 1 && Array.isArray(Object(u).calls)
  return isReport ? (u as Report) : reportOf(u)
}

/**
 * Says why a run has failed, if not with an error that its tool threw. Takes a report, what `unwrap` or `runCall` has thrown,
 * or the `AtomicError` around that. Looks inside composite tools.
 *
 * | `_tag` | the call that decided the run |
 * | --- | --- |
 * | `Denied` | was refused by a person or a rule, or its question has `expired` |
 * | `RepeatRefused` | was blocked as a duplicate. `hasHappened` says whether the earlier write is certain |
 * | `InDoubt` | may have written. This replaces what its tool threw, unless that is a `Refusal`, or the contract says that nothing happened |
 * | `TimedOut` | gave no answer in time, and has changed nothing |
 *
 * Each reason names the `tool` and the `call`, and has `advice` for a programmer. The `message` may be meant for a model.
 *
 * Returns `undefined` for anything else. If an undo has failed, or a deadline, a stop or the budget has ended the run, the only reason is `InDoubt`.
 *
 * @example
 * ```ts
 * import { call, contract, reasonOf, run, tool } from "@toolscope/promise"
 *
 * const pay = tool({ name: "pay", contract: contract.irreversible, execute: () => Promise.reject(new Error("socket hang up")) })
 * console.log(reasonOf(await run(call(pay)))?._tag) // => InDoubt
 * ```
 *
 * @category Plan and run
 * @since 0.13.0
 */
export const reasonOf = (errorOrReport: unknown): Reason | undefined => {
  const report = findReport(errorOrReport)
  if (report === undefined || report.status === "succeeded") return undefined
  const remaining = errorOrReport instanceof AtomicError ? errorOrReport.remaining : []
  const explanation = explainFailure<CallReport>(report, deciderOf(report), endOf, remaining)
  if (explanation === undefined) return undefined
  const { blame, culprit, doubt } = explanation
  if (doubt !== undefined) return { ...doubt, ...blame }
  const { outcome, reason } = endOf(culprit)
  if (outcome !== "Denied") return reason && ({ ...reason, message: culprit.error!.message, ...blame } as Reason)
  const { denial: why } = culprit
  const denial = why === undefined ? { message: "denied" } : { message: `denied: ${why}`, why }
  return { _tag: "Denied", expired: hasQuestionExpired(report.questions, culprit), ...denial, ...blame }
}
