/**
 * The next step that a model is told after a change that may be in effect. Every adapter uses these words, so that none
 * advises a repeat which the rule against repeats would refuse.
 */
import type { CallReport } from "./formats.ts"

type Call = Pick<CallReport, "contract" | "effects" | "leftBehind" | "outcome">

const mayBeRepeated = ({ contract, effects, leftBehind }: Call): boolean => {
  if (leftBehind) return false
  if (contract.repeat === "natural") return true
  const wasUndone = effects.some(({ state }) => state === "compensated" || state === "compensationFailed")
  return contract.repeat === "keyed" && contract.key !== false && !wasUndone
}

/** A phrase in lower case. */
export const adviceAfter = (call: Call): string =>
  mayBeRepeated(call) ? "check before you repeat it" : "check what happened, and tell the person"

/** The phrase that takes the place of a warning, if a call has only failed with an ordinary error. */
export const calmSentence = ({ effects, leftBehind, outcome }: Call): string | undefined => {
  const isOrdinary =
    effects.some(({ unexplained }) => unexplained) && effects.every((one) => one.unexplained ?? one.refused)
  return outcome === "Failed" && !leftBehind && isOrdinary
    ? "the error does not say whether anything was changed"
    : undefined
}
