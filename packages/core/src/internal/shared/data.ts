/**
 * Helpers for plain data. They know no tool, run or log.
 */
export { sumAmounts } from "../admission/account.ts"
export { BoundedCache } from "../data/boundedCache.ts"
export { listNestedErrors } from "../data/causes.ts"
export { sha256 } from "../data/digest.ts"
export { scaleToHeap } from "../data/heap.ts"
export { withSortedKeys } from "../data/json/json.ts"
export { parseDuration } from "../data/options/duration.ts"
