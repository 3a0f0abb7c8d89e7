export { isTransactionKey, unsupportedEffect } from "../data/effectPrivate.ts"
export { NoClaimsKey } from "../log/claimRecords.ts"
export { type Blocks, BlocksKey, transactionsIn } from "../log/transactions.ts"
