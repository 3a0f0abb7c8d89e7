import * as Data from "effect/Data"

/**
 * A sweep of races has failed. The message is a bug report, and `cause` is the error of your own code, if there is one.
 *
 * | `reason._tag` | means |
 * | --- | --- |
 * | `InvariantFailed` | the invariant failed, threw or returned `false` |
 * | `Hung` | an actor, the setup, the invariant or the teardown did not end |
 * | `TeardownFailed` | a finalizer of the setup failed |
 * | `NotReached` | the run never came to the change of `only` |
 * | `BadTest` | an option or an actor is wrong, or the setup failed |
 *
 * @category Errors
 * @since 0.8.0
 */
export class RaceError extends Data.TaggedError("RaceError")<{
  readonly reason: {
    readonly _tag: "InvariantFailed" | "Hung" | "TeardownFailed" | "NotReached" | "BadTest"
    readonly why: string
  }
  readonly message: string
  /** The changes of the run, for the option `only`. Empty for the plain run. */
  readonly only: ReadonlyArray<string>
  readonly cause?: unknown
}> {}

export type Problem = RaceError["reason"] & { readonly cause?: unknown }
