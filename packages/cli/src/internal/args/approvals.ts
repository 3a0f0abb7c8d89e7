/**
 * Passes the flags about approvals on: to a fan-out, to a server, and to the line that continues a run.
 */
import type { ApprovalFlags } from "./approvalArguments.ts"

/** These settings have the same names in the options of a fan-out and in a request to a server. */
const shared = ({ approvalExpires, approveFirst }: ApprovalFlags) => ({
  ...(approvalExpires === undefined ? {} : { approvalExpires }),
  ...(approveFirst ? { approveFirst } : {})
})

export const approvalOptions = (flags: ApprovalFlags) => ({
  ...(flags.approve === undefined ? {} : { approval: flags.approve }),
  ...shared(flags)
})

export const approvalRequest = (flags: ApprovalFlags) => ({
  ...(flags.approve === undefined ? {} : { approve: flags.approve }),
  ...shared(flags)
})

export const approvalWords = ({ approvalExpires, approve, approveFirst }: ApprovalFlags): ReadonlyArray<string> => [
  ...(approve === undefined ? [] : ["--approve", approve]),
  ...(approvalExpires === undefined ? [] : ["--approval-expires", `${approvalExpires}ms`]),
  ...(approveFirst ? ["--approve-first"] : [])
]
