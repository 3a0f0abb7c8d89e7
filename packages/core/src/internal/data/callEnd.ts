import { isCallError } from "../../CallError.ts"
import type { Outcome } from "../../Outcome.ts"
import type { CallEnd } from "./explainFailure.ts"

/** The end of a call in a report that is not in its JSON form. */
export const endOfCall = ({ outcome }: { readonly outcome: Outcome<unknown, unknown> }): CallEnd => ({
  outcome: outcome._tag,
  reason: "error" in outcome && isCallError(outcome.error) ? outcome.error.reason : undefined
})
