/**
 * Lets a sibling know the limits of a document.
 */
export { documentLimits, findValuesFault } from "../plan/size.ts"
