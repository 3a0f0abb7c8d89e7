/**
 * Lets agents, chats and adapters build on `authorize`.
 */
export {
  amended,
  approvalBy,
  asOwn,
  Messages,
  onlyFor,
  placesOfCalls,
  Principal,
  ruleBehind,
  withRule
} from "../tool/rules.ts"
export { type Verdict, verdictOf } from "../tool/verdicts.ts"
