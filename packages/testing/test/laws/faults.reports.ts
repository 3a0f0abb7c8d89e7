/**
 * Journals that break laws about the report.
 */
import {
  alter,
  alterCall,
  alterReport,
  asked,
  both,
  compensationFailed,
  drop,
  duplicate,
  ended,
  report,
  settled,
  type Fault
} from "./material.ts"

const callerIn = (journal: Array<any>) => journal.findLast(({ type }) => type === "fanout.closed").report.calls[0]

export const faults: ReadonlyArray<Fault> = [
  [
    "G11",
    "doubts",
    "a commit that a later child run puts in doubt",
    ({ journal }) => void (callerIn(journal).effects[0].state = "unknown")
  ],
  ["G11", "refuses", "a commit that a later child run erases", ({ journal }) => void (callerIn(journal).effects = [])],
  ["G3", "succeeds", "a call that never settled", drop(settled("/retried"))],
  ["G3", "succeeds", "a call that settled twice", duplicate(settled("/retried"))],
  ["G3", "succeeds", "a call that is missing in the report", (m) => void report(m).calls.splice(2, 1)],
  ["G3", "succeeds", "a call that is in the report twice", (m) => void report(m).calls.push(report(m).calls[0])],
  ["G3", "succeeds", "a call with another outcome in the report", alterCall("/whatever", { outcome: "Unknown" })],
  ["G3", "succeeds", "a call that is not in the plan", alter(ended("/some/x"), { call: "/some/nowhere" })],
  ["G11", "succeeds", "event numbers that decrease", alter(ended("/some/x"), { seq: 0 })],
  ["G11", "succeeds", "a journal without an opening", drop({ type: "fanout.opened" })],
  ["G11", "succeeds", "two openings", duplicate({ type: "fanout.opened" })],
  ["G11", "succeeds", "events that were dropped", alter(ended("/some/x"), { type: "journal.dropped", count: 3 })],
  ["G11", "succeeds", "a call with too many attempts in the report", alterCall("/retried", { attempts: 3 })],
  ["G11", "succeeds", "a call with another start time in the report", alterCall("/retried", { startedAt: 7 })],
  ["G11", "succeeds", "an effect that is missing in the journal", drop({ type: "effect.committed", call: "/some/x" })],
  ["G11", "fails", "a Skipped call without a reason", alterCall("/queued", { stoppedBy: undefined })],
  ["L5", "fails", "a late answer that was counted", alterCall("/acts", { verdict: "succeeded" })],
  ["L5", "fails", "a success of a call that was left behind", alterCall("/deaf", { outcome: "Succeeded" })],
  ["L7", "succeeds", "calls in another order", (m) => report(m).calls.reverse()],
  ["L7", "succeeds", "nodes in another order", (m) => report(m).nodes.reverse()],
  [
    "L8",
    "fails",
    "an error that differs in the report",
    alterCall("/bad", { error: { _tag: "Broken", message: "something else" } })
  ],
  ["L8", "fails", "an error after a stop that is missing in the report", alterCall("/wrong", { afterStop: undefined })],
  ["L8", "fails", "an error in a cleanup that is missing in the report", alterCall("/tells", { cleanup: undefined })],
  [
    "L8",
    "succeeds",
    "an error of an earlier attempt that differs in the journal",
    alter(ended("/retried"), { error: "something else" })
  ],
  [
    "L9",
    "fails",
    "a stop with another reason than the first",
    alterCall("/acts", { stoppedBy: { source: "user", reason: "stop requested" } })
  ],
  ["L9", "fails", "a stop without a reason", alterCall("/acts", { stoppedBy: undefined })],
  [
    "L9",
    "fails",
    "a stop that names the wrong call as its cause",
    both(
      alter(asked("/acts"), { origin: "/deaf" }),
      alterCall("/acts", { stoppedBy: { source: "sibling", call: "/deaf", reason: "an essential call failed" } })
    )
  ],
  [
    "L9",
    "late",
    "a deadline that is not in the plan",
    both(
      alter(
        { type: "fanout.opened" },
        {
          plan: {
            all: [
              {
                id: "q",
                quorum: 1,
                of: [
                  { id: "a", call: "reads" },
                  { id: "b", call: "reads" }
                ]
              }
            ]
          }
        }
      )
    )
  ],
  [
    "L11",
    "stopped",
    "an answer that is missing in the report of a stopped plan",
    alterCall("/done", { value: undefined })
  ],
  ["L11", "fails", "a value for a plan that failed", alterReport({ value: 1 })],
  ["L12", "fails", "a stop because of an advisory", alter(asked("/acts"), { origin: "/tells" })],
  ["L13", "fails", "a Cancelled call without a stop", alterCall("/bad", { outcome: "Cancelled" })],
  ["L13", "fails", "an attempt that ended as stopped without a stop", alter(ended("/bad"), { result: "stopped" })],
  [
    "L13",
    "fails",
    "an attempt that ended as timed out without a timeout",
    alter(ended("/acts"), { result: "timeout" })
  ],
  ["L13", "stopped", "a stop from above that is reported as a failure", alterReport({ status: "failed" })],
  [
    "G11",
    "undoes",
    "an effect with another state in the report",
    alterCall("/trip/hotel", { effects: [{ key: "r/trip/hotel#0", state: "committed" }] })
  ],
  [
    "G11",
    "undoes",
    "a failed undo without an error",
    alterCall("/trip/car", { effects: [{ key: "r/trip/car#0", state: "compensationFailed" }] })
  ],
  [
    "L8",
    "undoes",
    "an error of an undo that differs in the report",
    both(
      alter(compensationFailed("/trip/car#0"), { error: "something else" }),
      alterCall("/trip/car", {
        effects: [{ key: "r/trip/car#0", state: "compensationFailed", error: "something else" }]
      })
    )
  ]
]
