/**
 * Facts about the JavaScript runtime, and the limits that follow from its heap.
 */
export { currentHeap, type Heap } from "../data/heap.ts"
export { closeHolder, Holder, livenessOf, openHolder, readHolder } from "../data/liveness.ts"
export {
  estimateHeapBytes,
  maxChatHeapBytes,
  maxJsonValues,
  maxMessageHeapBytes,
  maxParsingBytes,
  maxResultHeapBytes,
  raiseHeapAdvice,
  ResultHeapLimit
} from "../data/heapLimits.ts"
export { JsonMeter } from "../data/json/jsonMeter.ts"
export { isWorkerd } from "../data/platform.ts"
export { layout } from "../data/layout.ts"
