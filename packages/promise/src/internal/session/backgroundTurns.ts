/**
 * Lets the turn of an adapter run on beside its next ones. The core's `session/overlap.ts` has the rules.
 */

/**
 * The options of a fan-out may have a callback under this key. Once that fan-out has opened, the session accepts the
 * next one beside it, and calls the callback.
 */
export const onRunningInBackgroundKey: unique symbol = Symbol.for("@toolscope/promise/onAside")

export interface BackgroundTurnOptions {
  readonly [onRunningInBackgroundKey]?: (() => void) | undefined
}
