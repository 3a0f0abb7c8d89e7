/**
 * Names the step that lets a model go on after a write that may have happened. Each phrase must be true of `rule.ts`: a
 * model that does as it is told is not refused for it. Pure.
 *
 * A **repeat** is a second call for that write. The model may first look for the write with one of the reads that the
 * contract's `checkWith` names.
 */
import type { Acting } from "../../Contract.ts"

/** The ways to lift the block on a duplicate in this conversation. */
export interface UnblockOptions {
  /** The reads with which the model may look the write up. */
  readonly reads: ReadonlyArray<string>
  /** Whether a duplicate can ask a person for an approval. */
  readonly canAsk: boolean
  /** Whether a person's next message counts as consent to one duplicate. */
  readonly messageAllowsDuplicate: boolean
  /** The framework asks its person about the model's next call. */
  readonly asksFirst?: boolean
}

const adviseVerificationRead = (readTools: ReadonlyArray<string>): string =>
  `look with ${readTools.join(" or ")}; if it is not there, you may repeat this call`

export const adviseAfterFailure = (
  contract: Acting,
  repeatKeepsKey: boolean,
  options: Omit<UnblockOptions, "messageAllowsDuplicate">
): string => {
  if (repeatKeepsKey) return "repeating it now, with the same parameters, is safe"
  if (contract.once === true) return "a repeat runs only once a check has ruled that out, so tell the user"
  if (options.reads.length > 0) return adviseVerificationRead(options.reads)
  if (options.canAsk) return "a repeat needs the user's consent, and asks them for it"
  if (contract.probe !== undefined && contract.repeat !== "keyed") return "a repeat runs only if a check rules that out"
  return "a repeat needs the user's consent, so tell them"
}

export const adviseAfterRefusal = (options: Omit<UnblockOptions, "canAsk">, hasHappened: boolean): string => {
  const { asksFirst, messageAllowsDuplicate, reads: readTools } = options
  if (readTools.length > 0) return adviseVerificationRead(readTools)
  if (messageAllowsDuplicate) return "tell the person, and ask whether to make it a second time"
  if (asksFirst === true && !hasHappened)
    return "tell the person. A new call shows them this, and asks for their consent"
  const doNotRetryAdvice = "tell the person, and do not try it in another way"
  return hasHappened ? doNotRetryAdvice : `${doNotRetryAdvice}. Only a person can lift this block`
}
