/**
 * Lets a sibling find its way in a plan, and know the limits of a document.
 */
export type { Place } from "../plan/node.ts"
export { listPlaces } from "../plan/places.ts"
export { documentLimits, findValuesFault } from "../plan/size.ts"
