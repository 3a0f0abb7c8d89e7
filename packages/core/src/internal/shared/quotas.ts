/**
 * The rows of quotas, for the agent that reserves on them and the SQL log that stores them.
 */
import type { LogError } from "../../Log.ts"
import type { QuotaRows as Rows } from "../log/quotaRows.ts"

export { limitWithTolerance, fitsWithinLimit, type QuotaRow, type Share } from "../log/quotaRows.ts"

export type QuotaRows = Rows<LogError>
