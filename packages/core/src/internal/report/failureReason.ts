/** Derives the reason for the failure of a run from its state. */
import type { Shortage } from "../../Budget.ts"
import * as Decision from "../decision/decision.ts"
import {
  AllFailed,
  BudgetExceeded,
  DeadlineExceeded,
  EssentialFailed,
  QuorumFailed,
  type Reason,
  Stopped
} from "../../FanoutError.ts"
import { noParent, rootNode } from "../plan/node.ts"
import type { Run } from "../run/runState.ts"
import { findFailedCalls } from "./summary.ts"

/** Why a run did not succeed. `findTimeShortage` returns the wall clock limit that has passed, if any. */
export const failureReasonOf = (
  run: Run,
  findTimeShortage: () => Shortage | undefined
): Reason<unknown> | undefined => {
  const { calls, compiled, decisionState, stoppedBy } = run
  const decision = Decision.decision(decisionState, rootNode)
  // A run is abandoned if the fiber that awaited it is gone. It then counts as stopped even after a success.
  const isAbandoned = Decision.isAbandoned(decisionState)
  if (decision === "succeeded" && !isAbandoned) return undefined
  if (decision === undefined)
    return new Stopped({ calls: [], by: { source: "suspend", reason: "the parent fan-out is suspended" } })
  if (decision === "stopped" || decision === "succeeded") {
    const timeShortage = decision === "stopped" && stoppedBy!.source === "budget" ? findTimeShortage() : undefined
    return timeShortage === undefined
      ? new Stopped({ calls: [], by: stoppedBy! })
      : new BudgetExceeded({ calls: [], shortage: timeShortage })
  }
  const failedCalls = findFailedCalls(run)
  const failedIds = new Set(failedCalls.map(({ id }) => id))
  const refusedByBudget = calls
    .values()
    .find(({ attempts, history, spec }) => history.shortage !== undefined && attempts === 0 && failedIds.has(spec.id))
  if (refusedByBudget !== undefined)
    return new BudgetExceeded({ calls: failedCalls, shortage: refusedByBudget.history.shortage! })
  // Descend through `deadline` and `atomic`, which pass on the decision of their child, to the policy that has failed.
  let failedNode = rootNode
  while (compiled.nodes[failedNode]!.policy === "deadline" || compiled.nodes[failedNode]!.policy === "atomic") {
    if (Decision.decidedBy(decisionState, failedNode) === "deadline")
      return new DeadlineExceeded({ calls: failedCalls })
    failedNode = compiled.nodes[failedNode]!.children[0]!
  }
  switch (compiled.nodes[failedNode]!.policy) {
    case "quorum":
      return new QuorumFailed({ calls: failedCalls })
    case "firstSuccess":
      return new AllFailed({ calls: failedCalls })
    default:
      return new EssentialFailed({ calls: failedCalls })
  }
}

/** The error thrown by a quorum's `agree` function, if that quorum made the root fail. */
export const findErrorThrownByAgree = ({
  agreements,
  compiled,
  decisionState
}: Run): { readonly thrown: unknown } | undefined => {
  for (const [quorum, thrown] of agreements.errors) {
    let node = quorum
    while (node !== noParent && Decision.decision(decisionState, node) === "failed") node = compiled.nodes[node]!.parent
    if (node === noParent) return { thrown }
  }
  return undefined
}
