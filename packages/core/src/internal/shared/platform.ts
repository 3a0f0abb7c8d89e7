/**
 * What the JavaScript runtime says of itself.
 */
export { currentHeap, type Heap } from "../data/heap.ts"
export { closeHolder, Holder, livenessOf, openHolder, readHolder } from "../data/liveness.ts"
export { isWorkerd } from "../data/platform.ts"
export { layout } from "../data/layout.ts"
