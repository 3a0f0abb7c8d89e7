/**
 * Names the step that lets a model go on after a write that may have happened. Each phrase must be true of `rule.ts`: a
 * model that does as it is told is not refused for it. Pure.
 */
import type { Acting } from "../../Contract.ts"

/** The ways to lift the block on a duplicate in this conversation. */
export interface Ways {
  /** The reads with which the model may look the write up. */
  readonly reads: ReadonlyArray<string>
  readonly canAsk: boolean
  readonly messageAllows: boolean
  /** The framework asks its person about the model's next call. */
  readonly asksFirst?: boolean
}

const adviseLook = (reads: ReadonlyArray<string>): string =>
  `look with ${reads.join(" or ")}; if it is not there, you may repeat this call`

export const adviseAfterFailure = (contract: Acting, keepsKey: boolean, ways: Omit<Ways, "messageAllows">): string => {
  if (keepsKey) return "repeating it now, with the same parameters, is safe"
  if (contract.once === true) return "a repeat runs only once a check has ruled that out, so tell the user"
  if (ways.reads.length > 0) return adviseLook(ways.reads)
  if (ways.canAsk) return "a repeat needs the user's consent, and asks them for it"
  if (contract.probe !== undefined && contract.repeat !== "keyed") return "a repeat runs only if a check rules that out"
  return "a repeat needs the user's consent, so tell them"
}

export const adviseAfterRefusal = (ways: Omit<Ways, "canAsk">, hasHappened: boolean): string => {
  const { asksFirst, messageAllows, reads } = ways
  if (reads.length > 0) return adviseLook(reads)
  if (messageAllows) return "tell the person, and ask whether to make it a second time"
  if (asksFirst === true && !hasHappened)
    return "tell the person. A new call shows them this, and asks for their consent"
  const stop = "tell the person, and do not try it in another way"
  return hasHappened ? stop : `${stop}. Only a person can lift this block`
}
