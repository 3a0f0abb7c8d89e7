/**
 * Helpers for plain data. They know no tool, run or log.
 */
export { sum } from "../admission/account.ts"
export { Shelf } from "../data/boundedCache.ts"
export { errorsIn } from "../data/causes.ts"
export { sha256 } from "../data/digest.ts"
export { canonical } from "../data/json/json.ts"
