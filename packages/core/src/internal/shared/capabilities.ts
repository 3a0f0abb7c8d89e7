/**
 * What our logs offer beyond the public type `Log`, for the SQL log that implements it and the packages that use it.
 * `log/capabilities.ts` lists the members. `chats.ts`, `inbox.ts` and `quotas.ts` have the formats of their rows.
 */
export { type Capabilities, capabilitiesOf, holdsOf, quotaRowsOf } from "../log/capabilities.ts"
export { PackKey } from "../log/chats/packer.ts"
export { WorkKey } from "../log/chats/workRows.ts"
export { NoClaimsKey } from "../log/duplicates/claimRecords.ts"
export { WritesKey } from "../log/duplicates/writeIndex.ts"
export { type Glance, GlanceKey } from "../log/glance.ts"
export { type Holds, HoldsKey } from "../log/holds.ts"
export { IndexKey } from "../log/inbox/inboxIndex.ts"
export { type Peek, PeekKey } from "../log/peek.ts"
export { QuotasKey } from "../log/quotaRows.ts"
export { ReleaseKey } from "../log/release.ts"
export { type AppendHint, type FollowUp, FollowUps } from "../log/sharedCommit.ts"
export { shortcutsOf, withShortcuts } from "../log/shortcuts.ts"
export { type TransactionBlockCheck, BlocksKey } from "../log/transactions.ts"
