/**
 * The store behind a `Log`, for the SQL log that states its members and the packages that use them. `log/store.ts` has the
 * contract. `chats.ts`, `inbox.ts` and `quotas.ts` have the formats of the rows.
 */
export type { Glance } from "../log/glance.ts"
export type { Holds } from "../log/holds.ts"
export type { Peek } from "../log/peek.ts"
export { type AppendHint, type FollowUp, FollowUps } from "../log/sharedCommit.ts"
export { extendStore, type StoreMembers, storeOf } from "../log/store.ts"
export { withGapReader } from "../log/storeLink.ts"
export type { TransactionBlockCheck } from "../log/transactions.ts"
export { IsPoll } from "../log/polls.ts"
export type { ReadVersion } from "../log/store.ts"
