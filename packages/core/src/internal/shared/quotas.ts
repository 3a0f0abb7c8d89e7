/**
 * The rows of quotas, for the agent that reserves on them and the SQL log that stores them.
 */
export { capOf, fits, type QuotaRow, type QuotaRows, quotaRowsOf, QuotasKey, type Share } from "../log/quotaRows.ts"
