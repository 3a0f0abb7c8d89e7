/**
 * Atomic scopes: their options and their error.
 */
import type { Change, Duration } from "@toolscope/core/Format"
import { ReasonError } from "../reasonError.ts"

/**
 * @since 0.2.0
 */
export interface AtomicOptions {
  /** Undoes the scope when it is aborted, for example because the scope has lost a race. Its reason becomes that of the `AtomicError`. */
  readonly signal?: AbortSignal
  /** How long all undos of the scope may take together. Default: the `undo` of its fan-outs, 5 seconds. */
  readonly undo?: Duration
}

/**
 * Runs a function in an atomic scope, as `runAtomic` does. The function's `signal` is aborted when the scope is being undone.
 *
 * @since 0.2.0
 */
export type Atomic = <A>(
  steps: (scope: { readonly signal: AbortSignal }) => A | PromiseLike<A>,
  options?: AtomicOptions
) => Promise<A>

/**
 * The function of an atomic scope threw, or its signal was aborted. `reason` and `cause` are what it threw, or the reason of the signal.
 * Look at `remaining` before you drop this error.
 *
 * @category Errors
 * @since 0.2.0
 */
export class AtomicError extends ReasonError<unknown> {
  readonly _tag = "AtomicError"
  override readonly name = "AtomicError"
  /** The writes that were undone, last first. */
  readonly undone: ReadonlyArray<Change>
  /** The writes that were not undone, or may not have been, last first. Empty if nothing remains. */
  readonly remaining: ReadonlyArray<Change>

  constructor({
    message,
    reason,
    remaining,
    undone
  }: Pick<AtomicError, "message" | "reason" | "remaining" | "undone">) {
    super(reason, message)
    this.undone = undone
    this.remaining = remaining
    Object.defineProperty(this, "cause", { value: reason, configurable: true, writable: true })
  }
}
