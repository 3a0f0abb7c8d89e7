/**
 * What a model's turn passes to its fan-out, beyond the public options.
 *
 * - **Symbols carry it.** These options stay out of the public types, and survive when an adapter spreads the options.
 * - **The engine enforces it.** A loop only states facts about its turn. The folder named beside each key has the rules.
 */
import type { LeftBehind } from "../../Format.ts"
import type { EarlyReadRunOptions } from "../engine/agents/state/earlyReadHooks.ts"
import { type InTurn, type OverlappingTurn, turnKey } from "../engine/agents/state/turn.ts"
import type { Caller } from "../engine/state/liveRun.ts"

// the watcher that remembers the conversation's writes, and the response that has made the calls: `engine/duplicates/`
export { Watcher, type WatcherOptions, watcherKey, responseKey } from "../duplicates/watcher.ts"
export type { ModelResponse } from "../duplicates/verificationReads.ts"

// the calls of earlier turns that may still act: `engine/async/`
export { type InTurn, OverlappingTurn, turnKey, type UnreadCalls } from "../engine/agents/state/turn.ts"

/** For a turn of the application's own loop: its reads run beside this work, and its writes are refused. */
export const optionsBesideLeftBehind = (leftBehind: ReadonlyArray<LeftBehind>, overlap?: OverlappingTurn): InTurn =>
  leftBehind.length === 0 && overlap === undefined
    ? {}
    : { [turnKey]: { beside: leftBehind, isSingle: () => false, overlap } }

// early reads, which began while the model was still writing: `engine/agents/`
export { adoptableEarlyReadsKey } from "../engine/agents/state/earlyReadHooks.ts"
export type EarlyReadFanoutOptions = EarlyReadRunOptions<Caller>

// a service, not an option: lets the loop follow and stop single calls at any depth
export { type BegunAttempt, CallHooks, type OpenRun } from "../engine/agents/state/callHooks.ts"

// makes a session of another version refuse the turn, whose watcher it could not read
export { withLayoutMark } from "../data/layout.ts"
