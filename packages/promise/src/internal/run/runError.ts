/**
 * Turns reports into values and thrown errors, for code whose steps depend on each other.
 */
import { DocumentRules, hasBehaviour } from "@toolscope/core/internal/shared/replay"
import { deciderOf } from "@toolscope/core/internal/shared/reports"
import * as Context from "effect/Context"
import { mustBe } from "../arguments.ts"
import { currentScope } from "../asyncContext.ts"
import { allowUnawaited } from "../promises.ts"
import type { Report } from "./report.ts"

/**
 * A run did not succeed, and no tool threw the error that decided it. For example, a call timed out, a person said no, or the plan was
 * refused. If an undo has failed, this error also stands in for the one that the tool threw.
 *
 * @category Errors
 * @since 0.2.0
 */
export class RunError extends Error {
  readonly _tag = "RunError"
  override readonly name = "RunError"
  readonly report: Report

  constructor(report: Report) {
    super(describeFailedRun(report))
    this.report = report
  }
}

const describeFailedRun = (report: Report): string => {
  if (report.status === "refused")
    return `the plan was refused: ${report.faults.map(({ message, pointer }) => `${pointer}: ${message}`).join("; ")}`
  if (report.status === "suspended")
    return `the run waits for answers to ${report.questions.flatMap(({ id, state }) => (state === "open" ? [id] : [])).join(", ")}`
  const causingCallIds = new Set(report.reason?.calls)
  const calls = report.calls.flatMap(({ error, id, outcome }) =>
    causingCallIds.has(id) ? [`${id}: ${error === undefined ? outcome : error.message}`] : []
  )
  const notUndoneCalls = callsWithFailedUndo(report).map(({ id, tool }) => `${id} (${tool})`)
  const notUndoneSuffix = notUndoneCalls.length === 0 ? "" : `; not undone: ${notUndoneCalls.join(", ")}`
  return `${report.reason?._tag ?? report.status}${calls.length === 0 ? "" : ` (${calls.join("; ")})`}${notUndoneSuffix}`
}

const callsWithFailedUndo = ({ calls }: Report): Report["calls"] =>
  calls.filter(({ effects }) => effects.some(({ state }) => state === "compensationFailed"))

const reportsByError = new WeakMap<object, Report>()

/**
 * Returns the value of a report, or throws what the tool threw whose call made the plan fail.
 *
 * Every other failure throws a {@link RunError}, as does one with a failed undo.
 * In both cases {@link reportOf} finds the report, which says what the other calls did. After
 * a restart of a stored session, the error is rebuilt from the log: it has its name, message and fields, but not its class.
 *
 * @example
 * ```ts
 * import { all, call, contract, reportOf, run, tool, unwrap } from "@toolscope/promise"
 *
 * const find = tool({ name: "find", contract: contract.readOnly, execute: () => Promise.reject(new RangeError("no such order")) })
 * try {
 *   unwrap(await run(all({ order: call(find) }), { tools: [find] }))
 * } catch (error) {
 *   console.log(error instanceof RangeError, reportOf(error)?.calls[0]?.id) // => true /order
 * }
 * ```
 *
 * @category Plan and run
 * @since 0.2.0
 */
export const unwrap = <A>(report: Report<A>): A => {
  if (!Array.isArray((report as Partial<Report> | undefined)?.calls))
    throw mustBe("unwrap()", "the argument", "a report (await the run first)", report)
  if (report.status === "succeeded") return report.value
  // If an undo has failed, throw a `RunError` that says so. A caller that caught the tool's own error would never learn of
  // it.
  const hasFailedUndo = callsWithFailedUndo(report).length > 0
  // `deciderOf` finds the call whose failure made the plan fail.
  const failure = hasFailedUndo ? undefined : deciderOf(report)?.error
  const error = failure !== undefined && "cause" in failure ? failure.cause : new RunError(report)
  if (typeof error === "object" && error !== null) reportsByError.set(error, report)
  throw error
}

/**
 * Returns the report behind an error that {@link unwrap} or {@link runCall} threw, or `undefined`. If several runs throw the same object, this is
 * the report of the latest one. An error that is not an object has no report.
 *
 * @category Plan and run
 * @since 0.2.0
 */
export const reportOf = (error: unknown): Report | undefined => reportsByError.get(error as object)

/**
 * Inside an atomic scope, rejects as {@link unwrap} throws, so that the scope cannot continue without the run. Call this in
 * the asynchronous context of the code that has started the run.
 *
 * @internal
 */
export const rejectInScope = (
  running: Promise<Report>,
  expectedStatuses: ReadonlyArray<Report["status"]> = []
): Promise<Report> => {
  const scope = currentScope()
  if (scope === undefined || !hasBehaviour(Context.get(scope.services, DocumentRules), "rejectsInAtomicScope"))
    return running
  const checked = running.then((report) => {
    // a scope that has ended stops its runs, and nobody may be waiting for those
    const isScopeOpen = !scope.signal.aborted && !scope.hasSucceeded
    if (isScopeOpen && !expectedStatuses.includes(report.status)) unwrap(report)
    return report
  })
  return allowUnawaited(checked)
}
