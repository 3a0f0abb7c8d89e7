/**
 * Tells from the memos whether an approval is still unused. Pure.
 *
 * A history in which the model has answered since a yes looks the same in two cases: the call has not run yet, or a stopped
 * reply has run it, and its memo has expired. So a reply notes each approval that it requests, and each that it uses. Memos
 * expire in their order, so while the note of the request is there, no later one is missing.
 *
 * A note is stored as a call whose key matches none of a history.
 */
import type { MergedMemos, StoppedCall } from "./memo.ts"

type ApprovalStage = "requested" | "used"

const noteKeyOf = (stage: ApprovalStage, approvalId: string): string => `${stage} ${approvalId}`

export const makeApprovalNote = (stage: ApprovalStage, approvalId: string, time: number): StoppedCall => ({
  key: noteKeyOf(stage, approvalId),
  name: "",
  time,
  at: 0
})

export const isKnownUnused = ({ calls, mayBeIncomplete }: MergedMemos, approvalId: string): boolean => {
  const hasNote = (stage: ApprovalStage): boolean => calls.some(({ key }) => key === noteKeyOf(stage, approvalId))
  return !mayBeIncomplete && hasNote("requested") && !hasNote("used")
}
