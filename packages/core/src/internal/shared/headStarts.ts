/**
 * Lets `@toolscope/agent` start reads while its model still writes. `engine/headStart.ts` has the rules.
 */
export { type HeadStart, headStartsKey, type WithHeadStarts } from "../engine/headStart.ts"
export { concurrencyIn, startAhead } from "../session/headStarts.ts"
