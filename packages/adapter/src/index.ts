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
