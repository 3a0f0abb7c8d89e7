/**
 * Stories, for the command and the console.
 */
export { hashOf, headOf, pageOf, pill, stepsOf, type View } from "../story/html.ts"
export { describeCallError, inOperatorWords } from "../story/errors.ts"
export { linesOf } from "../story/lines.ts"
export { costText, make } from "../story/make.ts"
export { type Content, dateOf, lineOf, Markup, markup, rowsOf, timeOf, valueOf } from "../story/markup.ts"
export { storySheet } from "../story/sheet.ts"
export {
  callsIn,
  closedAs,
  decisionOf,
  headingOf,
  isAnswerUnread,
  isOfEarlierAttempt,
  isOpen,
  keepsTrying,
  promptOf,
  statusOfEntry,
  statusOfOpen,
  warningsOf
} from "../story/status.ts"
export type { Call, Status, Step, Story } from "../story/types.ts"
export { plain } from "../text.ts"
