/**
 * Lets the turn of an adapter run on beside its next ones. The core's `session/overlap.ts` has the rules.
 */

/** Under this key, the options of a fan-out have a function. Once it is called, the session accepts the next fan-out. */
export const onAsideKey: unique symbol = Symbol.for("@toolscope/promise/onAside")

export interface Outliving {
  readonly [onAsideKey]?: (() => void) | undefined
}
