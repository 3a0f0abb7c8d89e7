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
import type { Run } from "../run/runState.ts"
import { causes } from "./summary.ts"

/** Why a run did not succeed. `shortage` returns the wall clock limit that has passed, if any. */
export const reasonOf = (run: Run, shortage: () => Shortage | undefined): Reason<unknown> | undefined => {
  const { calls, compiled, core, stopped } = run
  const decision = Decision.decision(core, 0)
  const isAbandoned = Decision.isAbandoned(core)
  if (decision === "succeeded" && !isAbandoned) return undefined
  if (decision === undefined)
    return new Stopped({ calls: [], by: { source: "suspend", reason: "the parent fan-out is suspended" } })
  if (decision === "stopped" || decision === "succeeded") {
    const time = decision === "stopped" && stopped!.source === "budget" ? shortage() : undefined
    return time === undefined
      ? new Stopped({ calls: [], by: stopped! })
      : new BudgetExceeded({ calls: [], shortage: time })
  }
  const failed = causes(run)
  const ids = new Set(failed.map(({ id }) => id))
  const short = calls
    .values()
    .find(({ attempts, history, spec }) => history.shortage !== undefined && attempts === 0 && ids.has(spec.id))
  if (short !== undefined) return new BudgetExceeded({ calls: failed, shortage: short.history.shortage! })
  // wrappers decide what their child decides
  let root = 0
  while (compiled.nodes[root]!.policy === "deadline" || compiled.nodes[root]!.policy === "atomic") {
    if (Decision.decidedBy(core, root) === "deadline") return new DeadlineExceeded({ calls: failed })
    root = compiled.nodes[root]!.children[0]!
  }
  switch (compiled.nodes[root]!.policy) {
    case "quorum":
      return new QuorumFailed({ calls: failed })
    case "firstSuccess":
      return new AllFailed({ calls: failed })
    default:
      return new EssentialFailed({ calls: failed })
  }
}

/** The error thrown by a quorum's `agree` function, if that quorum made the root fail. */
export const agreeErrorOf = ({ agreements, compiled, core }: Run): { readonly thrown: unknown } | undefined => {
  for (const [quorum, thrown] of agreements.errors) {
    let node = quorum
    while (node !== -1 && Decision.decision(core, node) === "failed") node = compiled.nodes[node]!.parent
    if (node === -1) return { thrown }
  }
  return undefined
}
