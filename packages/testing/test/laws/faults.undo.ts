/**
 * Journals that break laws about undo.
 */
import {
  add,
  alter,
  alterCall,
  both,
  committed,
  compensated,
  compensating,
  compensationFailed,
  decided,
  drop,
  duplicate,
  move,
  type Fault
} from "./material.ts"

export const faults: ReadonlyArray<Fault> = [
  [
    "Z16",
    "undoes",
    "an undo outside a discarded scope",
    both(
      alter(compensating("/trip/flight#1"), { call: "/kept", key: "r/kept#0" }),
      alter(compensated("/trip/flight#1"), { call: "/kept", key: "r/kept#0" })
    )
  ],
  ["Z16", "undoes", "an undo that started twice", duplicate(compensating("/trip/flight#0"))],
  ["Z16", "undoes", "an undo that ended twice", duplicate(compensated("/trip/flight#0"))],
  ["Z16", "undoes", "an undo that never started", drop(compensating("/trip/flight#0"))],
  [
    "Z16",
    "undoes",
    "an undo that ended before it started",
    move(compensating("/trip/flight#0"), compensated("/trip/flight#0"))
  ],
  ["Z16", "undoes", "an undo of an effect that had not happened", drop(committed("/trip/flight#0"))],
  [
    "Z16",
    "undoes",
    "an undo while its scope was still running",
    move(compensating("/trip/flight#1"), decided("/plan/all/0/settled/atomic"))
  ],
  [
    "Z16",
    "undoes",
    "undos in the wrong order",
    both(
      move(compensating("/trip/flight#1"), compensated("/trip/flight#0")),
      move(compensated("/trip/flight#1"), compensating("/trip/flight#1"))
    )
  ],
  ["Z16", "undoes", "an undo that took too long", alter(compensated("/trip/flight#0"), { time: 1e9 })],
  [
    "Z16",
    "undoes",
    "a rival that started before the previous one was undone",
    move(compensated("/race/lost/a#0"), { type: "call.queued", call: "/race/won" })
  ],
  ["Z16", "leaves", "an undo that was given up too soon", alter(compensationFailed("/first#0"), { time: 71 })],
  [
    "Z16",
    "hurries",
    "an undo that was given up before its shortened limit",
    alter({ type: "effect.compensationFailed", call: "/caller/first" }, { time: 500 })
  ],
  [
    "Z16",
    "hurries",
    "a shortened undo whose caller was not stopped",
    drop({ type: "stop.requested", call: "/caller" })
  ],
  [
    "Z16",
    "leaves",
    "an undo of a call that was left behind and still ran",
    move(compensating("/third#0"), { type: "attempt.leftBehind", call: "/third" })
  ],
  [
    "Z16",
    "undoes",
    "a second undo in the ledger",
    add({ call: "/trip/hotel", what: "undoing", key: "r/trip/hotel#0", at: 130 })
  ],
  [
    "Z16",
    "undoes",
    "an effect after its undo in the ledger",
    add({ call: "/trip/hotel", what: "committed", key: "r/trip/hotel#0", at: 130 })
  ],
  [
    "Z16",
    "undoes",
    "an undo of a kept effect in the ledger",
    add({ call: "/kept", what: "undoing", key: "r/kept#0", at: 130 })
  ],
  ["Z16", "leaves", "an undo in the ledger whose end is missing in the journal", drop(compensated("/third#0"))],
  [
    "Z17",
    "undoes",
    "a discarded effect that was not undone",
    both(
      drop(compensating("/trip/hotel#0")),
      drop(compensated("/trip/hotel#0")),
      alterCall("/trip/hotel", { effects: [{ key: "r/trip/hotel#0", state: "committed" }] })
    )
  ],
  [
    "Z17",
    "leaves",
    "a call that was left behind and has ended, but was not undone",
    both(drop(compensating("/third#0")), drop(compensated("/third#0")))
  ]
]
