/**
 * Lets agents, chats and adapters build on `authorize`.
 */
export { judgeDelegate } from "../engine/questions/authorize.ts"
export { requires as requiresApproval } from "../run/approvalRule.ts"
export {
  amended,
  approvalBy,
  asOwn,
  asStored,
  delegating,
  Messages,
  OnApproval,
  onlyFor,
  placesOfCalls,
  Principal,
  ruleBehind,
  rulesIn,
  withRule
} from "../tool/rules.ts"
export { type Verdict, verdictOf } from "../tool/verdicts.ts"
