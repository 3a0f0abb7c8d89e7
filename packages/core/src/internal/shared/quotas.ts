/**
 * The rows of quotas, for the agent that reserves on them and the SQL log that stores them.
 */
import type { Log, LogError } from "../../Log.ts"
import { type QuotaRows as Rows, QuotasKey } from "../log/quotaRows.ts"

export { capOf, fits, type QuotaRow, QuotasKey, type Share } from "../log/quotaRows.ts"

export type QuotaRows = Rows<LogError>

export const quotaRowsOf = (log: Log & { readonly [QuotasKey]?: QuotaRows }): QuotaRows | undefined => log[QuotasKey]
