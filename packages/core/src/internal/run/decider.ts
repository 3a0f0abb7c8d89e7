import type { CallReport, Json } from "../../Report.ts"

/**
 * Returns the call whose failure decided a run, from a report or its JSON form. Among alternatives, as in a
 * `firstSuccess` or a `quorum`, that is the last one to fail. If essential calls fail together, it is the first in plan
 * order.
 *
 * Returns `undefined` if the run has succeeded or is suspended, or if a stop, the plan's deadline or the budget ended it.
 */
export const deciderOf = <Call extends Pick<CallReport, "id" | "settledAt">>(report: {
  readonly reason?: Json["reason"] | undefined
  readonly calls: ReadonlyArray<Call>
}): Call | undefined => {
  const { _tag, calls } = report.reason ?? {}
  if (_tag !== "EssentialFailed" && _tag !== "AllFailed" && _tag !== "QuorumFailed") return undefined
  const ids = new Set(calls)
  const failed = report.calls.filter(({ id }) => ids.has(id))
  if (_tag !== "EssentialFailed") failed.reverse()
  return failed.reduce<Call | undefined>(
    (last, call) => (call.settledAt > (last?.settledAt ?? -Infinity) ? call : last),
    undefined
  )
}
