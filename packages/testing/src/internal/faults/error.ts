import * as Data from "effect/Data"

export interface Finding {
  readonly _tag: "InvariantFailed" | "Diverged" | "Hung" | "NoCall" | "NotReached" | "BadTest"
  readonly why: string
}

/**
 * A sweep of faults has failed. The message is a bug report, and `cause` is the error of your own code, if there is one.
 *
 * | `reason._tag` | means |
 * | --- | --- |
 * | `InvariantFailed` | the invariant failed, threw or returned `false` |
 * | `Diverged` | after a restart, the job asked for other calls than its log has, or the new code cannot continue it |
 * | `Hung` | the run did not end |
 * | `NoCall` | the undisturbed run called no tool, or gave `everyDeploy` no wait and no write |
 * | `NotReached` | the run never came to a fault of `only`, or the runs share state |
 * | `BadTest` | an option, the setup, the start, the script or an answer is wrong, or the undisturbed job or reply died |
 *
 * @category Errors
 * @since 0.4.0
 */
export class FaultError extends Data.TaggedError("FaultError")<{
  readonly reason: Finding
  readonly message: string
  /** The faults of the run, for the option `only`. */
  readonly only: ReadonlyArray<string>
  /** The file with the journal of the run, for `toolscope trace`. */
  readonly trace?: string
  readonly cause?: unknown
}> {}
