/**
 * Tells whether a contract allows a repeat, a retry, an overlap or an undo.
 */
import type { Contract } from "../../Contract.ts"
import { isReturnedLoss } from "./clients/returnedFailure.ts"
import { readStringField } from "./json/json.ts"
import { isOwnRefusal } from "./refusal.ts"

/**
 * Whether an effect that ended with this error may have happened.
 */
export const mayHaveActed = (contract: Contract, error: unknown): boolean => {
  if (contract.effect === "none" || isOwnRefusal(error)) return false
  if (isReturnedLoss(error)) return true
  const meaning = contract.failure
  if (typeof meaning === "string") return meaning === "maybe"
  const tag = readStringField(error, "_tag")
  return !(tag !== undefined && Object.hasOwn(meaning, tag) && meaning[tag] === "nothing")
}

/**
 * Whether a further attempt may follow. `acted` says whether the attempts before it may have changed something.
 */
export const mayRepeat = (contract: Contract, acted: boolean): boolean =>
  !acted || contract.effect === "none" || contract.repeat !== "never"

/** What settles a write that may have happened. */
export type DoubtRemedy = "repetition" | "probe" | "undo" | "person"

/** The first remedy that the contract offers. Recovery, a waiting job and a job's retry all ask this. */
export const remedyForDoubt = (contract: Contract): DoubtRemedy => {
  // a key or the write's own nature makes a second request harmless
  if (contract.effect === "none" || contract.repeat !== "never") return "repetition"
  // the service can say whether the first one has arrived
  if (contract.probe !== undefined) return "probe"
  // nobody finds out, but the write can be taken back
  if (contract.compensate !== undefined) return "undo"
  return "person"
}

/** Whether a write in doubt can run again, or get its result, without a person. */
export const canContinueAfterDoubt = (contract: Contract): boolean =>
  ["repetition", "probe"].includes(remedyForDoubt(contract))

/**
 * Whether a retry can ever be allowed. If not, Toolscope refuses a plan that asks for one.
 */
export const canRetry = (contract: Contract): boolean =>
  contract.effect === "none" ||
  contract.repeat !== "never" ||
  contract.commit === "marked" ||
  (typeof contract.failure === "string"
    ? contract.failure === "nothing"
    : Object.values(contract.failure).includes("nothing"))

/**
 * Whether the call may run at the same time as its siblings in a `firstSuccess`, where only one result is kept.
 */
export const canOverlap = (contract: Contract): boolean => canUndo(contract)

/**
 * Whether everything that the tool does can be undone. Also `true` for a tool that only reads.
 */
export const canUndo = (contract: Contract): boolean => contract.effect === "none" || contract.compensate !== undefined

/**
 * Says what contradicts itself in a contract, for people, or returns `undefined`.
 */
export const contradiction = (contract: Contract): string | undefined =>
  contract.effect !== "none" && contract.compensate === "atCommit" && contract.commit !== "marked"
    ? 'compensate "atCommit" requires commit "marked"'
    : undefined
