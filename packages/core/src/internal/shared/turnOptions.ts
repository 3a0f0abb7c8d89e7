/**
 * Lets a loop run the turns of its model. The loop only states facts about a turn, and the engine enforces the rules.
 */
export {
  Conversation,
  silentCallTimeoutMillis,
  type TurnEnd,
  type TurnFanoutOptions,
  type TurnRequest
} from "../session/conversation/conversation.ts"
export { type CallResult, type CallRun, isSuccess, type Wording } from "../session/conversation/callResults.ts"
export { leftOutOfPlanMessage, refuseLoopingCalls } from "../session/conversation/refusals.ts"
export { type ModelCalls, refuseCalls, type TurnPlan, withRefusedCalls } from "../session/conversation/turnPlan.ts"

// the watcher that remembers the conversation's writes, and the response that has made the calls: `engine/duplicates/`
export { Watcher, type WatcherOptions, watcherKey } from "../duplicates/watcher.ts"
export type { ModelResponse } from "../duplicates/verificationReads.ts"

// the calls of earlier turns that may still act: `engine/async/`
export { type InTurn, OverlappingTurn, turnKey, type UnreadCalls } from "../engine/agents/state/turn.ts"

// a service, not an option: lets the loop follow and stop single calls at any depth
export { type BegunAttempt, CallHooks, type OpenRun } from "../engine/agents/state/callHooks.ts"

// makes a session of another version refuse the turn, whose watcher it could not read
export { withLayoutMark } from "../data/layout.ts"
