/**
 * Lets the approvals of the AI SDK expire. The `reason` of the request carries the time, so the person sees it, and it
 * reaches whichever process receives the response.
 */
import { millisOf } from "@toolscope/promise"
import type { ToolApprovalStatus } from "ai"
import type { Approval } from "./approvals.ts"
import type { Options } from "./types.ts"

const prefix = "Answer before "

/** The latest time that a `Date` can hold. */
const endOfTime = 8.64e15

/** In milliseconds: the shorter of the limits of the tool and of the conversation. */
export const limitOf = ({ approvalExpires, settings }: Options<any>, tool: string): number =>
  Math.min(...[approvalExpires, settings?.[tool]?.approvalExpires].map((limit) => millisOf(limit ?? Infinity)!))

/** Asks for an approval, as `toolApproval` of the AI SDK does. */
export const asking = (limit: number, why?: string): ToolApprovalStatus => {
  const expiry = limit === Infinity ? [] : prefix + new Date(Math.min(Date.now() + limit, endOfTime)).toISOString()
  const reason = [expiry, why ?? []].flat().join("\n")
  return reason === "" ? "user-approval" : { type: "user-approval", reason }
}

export const needsToolApproval = "approvalExpires needs the option `toolApproval: ts.toolApproval` of the AI SDK"

/** Why an approval is no longer valid, or `undefined` if it is. */
export const whyExpired = ({ request: { reason = "" } }: Approval, limit: number): string | undefined => {
  const expiresAt = reason.startsWith(prefix) ? Date.parse(reason.slice(prefix.length).split("\n")[0]!) : NaN
  if (!Number.isNaN(expiresAt))
    return expiresAt <= Date.now() ? "its approval came too late, and has expired" : undefined
  return limit === Infinity ? undefined : `its approval does not say when it expires (${needsToolApproval})`
}
