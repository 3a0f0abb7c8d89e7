/**
 * The explanation of a failed run. These types name nothing of Effect, because the promise API shows them too.
 */

/** The call to blame, and what to do about it. */
export interface Blame {
  /** The name of its tool. */
  readonly tool: string
  /** Its path in the plan. Inside a composite tool, that is the path of the outermost call. */
  readonly call: string
  /** For a programmer: names the call, and says what to do. */
  readonly advice: string
}

/**
 * A write may have happened, although its call has failed. Find out before you repeat it.
 *
 * @since 0.13.0
 */
export interface InDoubt {
  readonly _tag: "InDoubt"
  /** Whether the write is known to have happened, and only its result is lost. */
  readonly hasHappened: boolean
  /** The ids by which its service knows the requests. */
  readonly requestIds: ReadonlyArray<string>
  readonly message: string
}
