export { type Blocks, BlocksKey, isTransactionKey } from "../log/transactions.ts"
