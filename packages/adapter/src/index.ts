/**
 * The code that all framework adapters share: it gathers the calls of a turn into one fan-out, and gives every call one result.
 *
 * To adapt a framework, pass each of its calls to {@link Turns}. The adapters for the AI SDK, LangGraph, OpenAI Agents and ADK are built on this
 * package.
 *
 * @category Connect models
 * @since 0.2.0
 */
export { currentContext } from "./internal/attempt.ts"
export { Conversation } from "./internal/conversation.ts"
export type { Member, TurnState } from "./internal/conversation.ts"
export { exactInput } from "./internal/digits.ts"
export type { ExactInput, InputSources } from "./internal/digits.ts"
export { Gather } from "./internal/gather.ts"
export type { GatherOptions } from "./internal/gather.ts"
export { hasJson, jsonOf, notShown, resultJson } from "./internal/json.ts"
export { readingOn, Room } from "./internal/room.ts"
export { Stop } from "./internal/stop.ts"
export { Turns } from "./internal/turns.ts"
export type { Framework } from "./internal/turns.ts"
export { Reply } from "./internal/types.ts"
export type {
  Call,
  CallSettings,
  MadeOfTools,
  Options,
  Preset,
  Request,
  Result,
  Settings,
  Turn,
  TurnOptions
} from "./internal/types.ts"
export { caveatOf, nobody, refusalOf, wordingOf } from "./internal/wording.ts"
