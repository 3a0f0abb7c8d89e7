/**
 * Journals that break laws about effects, at the gate and elsewhere.
 */
import { Contract } from "@toolscope/core"
import * as Zoo from "@toolscope/testing/Zoo"
import {
  add,
  alter,
  alterCall,
  both,
  committed,
  drop,
  duplicate,
  ended,
  intended,
  lose,
  move,
  ofEffect,
  record,
  started,
  type Fault
} from "./material.ts"

export const faults: ReadonlyArray<Fault> = [
  [
    "G6",
    "provisional",
    "a commit without an answer in a suspended run",
    alter({ type: "effect.unknown", call: "/died" }, { type: "effect.committed" })
  ],
  ["G6", "fails", "a Cancelled call that may have acted", alterCall("/acts", { outcome: "Cancelled" })],
  ["G6", "succeeds", "a success of a tool that acts, without an effect", alterCall("/some/x", { effects: [] })],
  ["G6", "succeeds", "a failed call whose effect is committed", alterCall("/retried", { outcome: "Failed" })],
  [
    "G6",
    "succeeds",
    "an effect of a tool that only reads",
    alterCall("/some/y", { effects: [{ key: "k", state: "unknown" }] })
  ],
  ["G6", "fails", "an Unknown call without an unknown effect", alterCall("/acts", { effects: [] })],
  ["G6", "fails", "a Skipped call that had started", alterCall("/bad", { outcome: "Skipped" })],
  [
    "G6",
    "fails",
    "a Skipped call whose commit is in the ledger",
    both(alterCall("/acts", { outcome: "Skipped", effects: [] }))
  ],
  ["Z15", "succeeds", "a retry that the contract forbids", alterCall("/retried", { contract: Contract.irreversible })],
  ["Z15", "succeeds", "another key for the second attempt", alter(started("/retried", 2), { key: "another" })],
  [
    "Z15",
    "succeeds",
    "an effect under another key",
    record({ call: "/some/x", what: "committed" }, { key: "another" })
  ],
  ["C1", "succeeds", "a commit of a tool that only reads", add({ call: "/some/y", what: "committed", at: 1 })],
  ["L4", "passes", "an intended effect whose end is missing", drop(committed("/done#0"))],
  ["L4", "passes", "an effect that ended without an intent", drop(intended("/done#0"))],
  ["L4", "passes", "an effect that ended twice", duplicate(committed("/done#0"))],
  ["L4", "passes", "an effect that ended after its attempt", move(committed("/done#0"), ended("/done"))],
  ["L4", "passes", "two intents for one effect", duplicate(intended("/hangs#0"))],
  [
    "L4",
    "passes",
    "an effect reported as absent although the probe said yes",
    alter(ofEffect("probed", "/absent#0"), { happened: "yes" })
  ],
  ["L4", "passes", "a probe that ran twice", duplicate(ofEffect("probed", "/found#0"))],
  ["L4", "passes", "an effect reported as absent although no probe ran", drop(ofEffect("probed", "/absent#0"))],
  ["L4", "delays", "an effect reported as absent after a wait, but no probe", drop(ofEffect("probed", "/absent#0"))],
  [
    "L4",
    "undoes",
    "a tool that commits at start, but passed the gate",
    alter(intended("/kept#0"), { call: "/trip/hotel", key: "r/trip/hotel#0" })
  ],
  [
    "L4",
    "passes",
    "an effect that was interrupted inside the gate",
    record({ call: "/done", what: "concluded" }, { what: "cut" })
  ],
  ["L4", "passes", "an attempt that did not wait for its effect", lose({ call: "/done", what: "concluded" })],
  [
    "Z11",
    "passes",
    "an effect that passed after the stop of its call",
    alter(ofEffect("refused", "/stopped#0"), { reason: "failure" })
  ],
  [
    "Z11",
    "passes",
    "an effect that passed the gate after its attempt had been left behind",
    both(
      alter(intended("/done#0"), { key: "r/hangs#1", call: "/hangs" }),
      alter(committed("/done#0"), { key: "r/hangs#1", call: "/hangs" }),
      move(intended("/hangs#1"), { type: "attempt.leftBehind", call: "/hangs" }),
      move(committed("/hangs#1"), intended("/hangs#1"))
    )
  ],
  [
    "Z11",
    "passes",
    "an effect that started although its call knew of the stop",
    record({ call: "/done", what: "committing" }, { stopped: true })
  ],
  [
    "Z11",
    "passes",
    "an effect that started after its attempt had ended",
    record({ call: "/done", what: "committing" }, { at: 1e9 })
  ],
  [
    "Z11",
    "passes",
    "an effect that started although the gate had refused it",
    add({ call: "/late", what: "committing", key: "r/late#0", at: 80 })
  ],
  [
    "Z11",
    "passes",
    "an effect that started without an intent",
    add({ call: "/done", what: "committing", key: "r/done#7", at: 30 })
  ],
  [
    "Z15",
    "undoes",
    "another key for the effect of the second attempt",
    alter({ ...intended("/again#0"), attempt: 2 }, { key: "r/again#1" })
  ],
  [
    "G6",
    "passes",
    "a Cancelled call with an effect that was not undone",
    alterCall("/twice", { outcome: "Cancelled" })
  ],
  [
    "G6",
    "passes",
    "an effect that is committed in the journal, but not in the ledger",
    lose({ call: "/done", what: "committed" })
  ],
  [
    "G6",
    "passes",
    "an effect that is committed in the ledger, but not in the report",
    alterCall("/done", { effects: [] })
  ],
  [
    "C1",
    "passes",
    "a commit outside the gate",
    ({ ledger }) => ledger.unshift({ run: "r", call: "/done", attempt: 1, key: "r/done#0", at: 0, what: "committed" })
  ],
  ["C1", "passes", "a probe that lies", alter(ofEffect("probed", "/found#0"), { happened: "no" })],
  ["G6", "undoes", "an Unknown call whose effects were all undone", alterCall("/trip/doubt", { outcome: "Unknown" })],
  [
    "G6",
    "undoes",
    "an effect that is undone in the report, but not in the ledger",
    lose({ call: "/trip/hotel", what: "undone" })
  ],
  [
    "C1",
    "succeeds",
    "a commit before a failure that rules out an effect",
    both(
      alterCall("/retried", { contract: { ...Zoo.tools.keyed.contract, failure: "nothing" } }),
      add({ call: "/retried", what: "committed", at: 1 })
    )
  ]
]
