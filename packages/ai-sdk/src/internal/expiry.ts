/**
 * Lets the approvals of the AI SDK expire. The `reason` of the request carries the time, so the person sees it, and it
 * reaches whichever process receives the response.
 */
import { millisOf } from "@toolscope/promise/internal/shared/adapters"
import type { ToolApprovalStatus } from "ai"
import type { Approval } from "./approvals.ts"
import type { Options } from "./types.ts"

const expiryPrefix = "Answer before "

/** The latest time that a `Date` can hold. */
const maxDateMillis = 8.64e15

/** In milliseconds: the shorter of the limits of the tool and of the conversation. */
export const approvalExpiryMillis = ({ approvalExpires, settings }: Options<any>, tool: string): number =>
  Math.min(...[approvalExpires, settings?.[tool]?.approvalExpires].map((duration) => millisOf(duration ?? Infinity)!))

/** Asks for an approval, as `toolApproval` of the AI SDK does. */
export const requestApproval = (expiryMillis: number, explanation?: string): ToolApprovalStatus => {
  const expiryLine =
    expiryMillis === Infinity
      ? []
      : expiryPrefix + new Date(Math.min(Date.now() + expiryMillis, maxDateMillis)).toISOString()
  const reason = [expiryLine, explanation ?? []].flat().join("\n")
  return reason === "" ? "user-approval" : { type: "user-approval", reason }
}

export const needsToolApprovalMessage = "approvalExpires needs the option `toolApproval: ts.toolApproval` of the AI SDK"

/** Why an approval is no longer valid, or `undefined` if it is. */
export const whyExpired = ({ request: { reason = "" } }: Approval, expiryMillis: number): string | undefined => {
  const expiresAt = reason.startsWith(expiryPrefix)
    ? Date.parse(reason.slice(expiryPrefix.length).split("\n")[0]!)
    : NaN
  if (!Number.isNaN(expiresAt))
    return expiresAt <= Date.now() ? "its approval came too late, and has expired" : undefined
  return expiryMillis === Infinity
    ? undefined
    : `its approval does not say when it expires (${needsToolApprovalMessage})`
}
