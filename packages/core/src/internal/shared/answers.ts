/**
 * Lets a sibling check and mask a person's answer before a run sees it.
 */
export { makeWriteOnlyMask } from "../data/secrets/shownParameters.ts"
export { findMalformedAnswer } from "../tool/checkAnswer.ts"
