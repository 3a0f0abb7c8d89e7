/**
 * A deployment may change a tool's contract while one of its calls is running. The new contract says nothing about what
 * the old handler did: that handler may have acted outside the gate, or without an idempotency key. So the log records
 * each change, and recovery judges an orphan by the contract under which it began.
 */
import * as Equal from "effect/Equal"
import * as Contract from "../../Contract.ts"
import { decodeOpening, type PastPart } from "../log/encode.ts"
import { contractNameOf, contractsOf } from "../plan/node.ts"
import type { Note } from "../run/event.ts"
import { type CallFacts, hasActed } from "../run/facts.ts"
import type { LiveRun } from "./live.ts"

/** By call: the contract under which its last attempt began, if that differs from its present contract. */
export type EarlierContracts = ReadonlyMap<number, Contract.Data>

/** Stores the present contracts if they have changed, before any attempt begins under them. */
export const noteContracts = (live: LiveRun, past: ReadonlyArray<PastPart>): EarlierContracts => {
  const { compiled } = live.run
  const present = contractsOf(compiled)
  const earlier = new Map<number, Contract.Data>()
  let { contracts } = decodeOpening(past[0]!.opened!)
  for (const { events, starts } of past) {
    const note = events[0] as unknown as Note | undefined
    if (note?.type === "contractsChanged") contracts = note.contracts
    for (const node of starts) {
      const name = contractNameOf(compiled.callAt(node)!)
      if (Equal.equals(contracts[name], present[name])) earlier.delete(node)
      else earlier.set(node, contracts[name]!)
    }
  }
  if (!Equal.equals(contracts, present)) live.note({ type: "contractsChanged", contracts: present })
  return earlier
}

/**
 * The contract by which recovery judges an orphan. If the orphan's tool was declared read-only, we trust the present
 * contract, because it may correct a mistake.
 */
export const judgedBy = (present: Contract.Contract, earlier: Contract.Data | undefined): Contract.Contract => {
  if (earlier === undefined || earlier.effect === "none") return present
  const { compensate, commit, probe, repeat } = present as Partial<Contract.Acting>
  return Contract.make({
    effect: earlier.effect,
    commit: earlier.commit!,
    repeat: commit === earlier.commit && repeat === earlier.repeat ? repeat! : "never",
    // a new undo or probe may look for a key that the old handler never sent
    ...(compensate && earlier.compensate && { compensate }),
    ...(probe && earlier.probe && { probe })
  })
}

/** Whether the present handler would repeat a commit of the old one, because it has no gate, or because its gate now allows that. */
export const wouldRepeat = ({ history, spec: { contract } }: CallFacts, judged: Contract.Contract): boolean => {
  if (Contract.mayRepeat(judged, true)) return false
  const acted = history.own.filter(hasActed)
  if (contract.effect === "none" || contract.commit === "atStart") return acted.length > 0
  return contract.repeat !== "never" && acted.some(({ isProbed, state }) => isProbed === true || state !== "committed")
}
