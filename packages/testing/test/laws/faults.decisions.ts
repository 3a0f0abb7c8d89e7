/**
 * Journals that break laws about the decisions of nodes.
 */
import {
  alter,
  alterCall,
  alterNode,
  alterReport,
  both,
  compensated,
  decided,
  drop,
  duplicate,
  move,
  started,
  type Fault
} from "./material.ts"

export const faults: ReadonlyArray<Fault> = [
  ["G4", "provisional", "a verdict for a call that still waits", alterCall("/asks", { verdict: "succeeded" })],
  ["G4", "provisional", "a success without a verdict in a suspended run", alterCall("/booked", { verdict: "none" })],
  [
    "G4",
    "provisional",
    "a failure that counts as a success in a suspended run",
    alterCall("/died", { verdict: "succeeded" })
  ],
  [
    "G4",
    "fails",
    "a plan that succeeded though an essential call failed",
    alterNode("/plan", { decision: "succeeded", decidedBy: [] })
  ],
  ["G4", "fails", "a failure that counts the wrong child", alterNode("/plan", { decidedBy: ["/deaf"] })],
  [
    "G4",
    "succeeds",
    "a quorum that counts three",
    alterNode("/plan/all/0", { decidedBy: ["/some/x", "/some/y", "/some/w"] })
  ],
  [
    "G4",
    "succeeds",
    "a quorum that counts one that failed",
    alterNode("/plan/all/0", { decidedBy: ["/some/x", "/some/w"] })
  ],
  ["G4", "twoMustAgree", "a quorum that gives up after one disagreement", alterNode("/plan", { error: undefined })],
  [
    "G4",
    "threeMustAgree",
    "a quorum that gives up before enough calls have answered",
    alterNode("/plan", { error: undefined })
  ],
  ["G4", "succeeds", "a quorum that fails though two succeeded", alterNode("/plan/all/0", { decision: "failed" })],
  [
    "G4",
    "succeeds",
    "a successful plan with an essential call whose verdict is failed",
    alterCall("/retried", { verdict: "failed" })
  ],
  [
    "G4",
    "succeeds",
    "a decision that names its children out of order",
    alterNode("/plan/all/0", { decidedBy: ["/some/y", "/some/x"] })
  ],
  [
    "G4",
    "late",
    "a deadline that succeeded although its child had failed",
    alterNode("/plan/all/0", { decision: "succeeded" })
  ],
  ["G4", "succeeds", "a used call that no policy counted", alterCall("/some/w", { used: true })],
  ["G4", "succeeds", "a counted call that is not marked as used", alterCall("/some/x", { used: false })],
  [
    "G4",
    "succeeds",
    "a verdict that contradicts the end of the call",
    alterCall("/whatever", { verdict: "succeeded" })
  ],
  ["G4", "stopped", "a status that contradicts the decision of the root", alterReport({ status: "failed" })],
  [
    "G4",
    "fails",
    "a reason that belongs to another policy",
    alterReport({ reason: { _tag: "QuorumFailed", calls: ["/bad"] } })
  ],
  [
    "G4",
    "fails",
    "a reason that names a call that did not fail",
    alterReport({ reason: { _tag: "EssentialFailed", calls: ["/deaf"] } })
  ],
  ["L10", "succeeds", "a node that decided twice", duplicate(decided("/plan/all/0"))],
  ["L10", "succeeds", "a node that never decided", drop(decided("/plan/all/0"))],
  [
    "L10",
    "succeeds",
    "a node whose decision in the journal differs from the report",
    alter(decided("/plan/all/0"), { decision: "failed" })
  ],
  ["L10", "succeeds", "a node that is not in the plan", alter(decided("/plan/all/0"), { node: "/plan/all/9" })],
  ["L10", "succeeds", "a decision before the calls that it counts", move(decided("/plan/all/0"), started("/some/x"))],
  ["L10", "succeeds", "a grace that passed too soon", alter(decided("/plan/all/5"), { time: 0 })],
  ["L10", "late", "a deadline that elapsed too soon", alter(decided("/plan/all/0"), { time: 0 })],
  [
    "G4",
    "undoes",
    "a race that continued although an undo had failed",
    both(
      alter(compensated("/race/lost/a#0"), { type: "effect.compensationFailed", error: "no" }),
      alterCall("/race/lost/a", { effects: [{ key: "r/race/lost/a#0", state: "compensationFailed", error: "no" }] })
    )
  ]
]
