/**
 * Replies for a tool whose error the framework has swallowed, so that the core cannot see it.
 */
import { Reply } from "./types.ts"

/** The swallowed error may have shown that a response was lost, so the failure must not count as an ordinary one. */
export class HiddenFailure extends Reply {
  /** The `cause` of the substitute error, from which the core judges whether the write may have happened. */
  readonly evidence: unknown = "hidden by the framework"

  constructor(value: unknown, message: string = "an error occurred while running the tool") {
    super("failed", value, message)
  }
}

/**
 * After the swallowed error, the write may have happened. So a contract's `isAnswer` must not accept the substitute
 * message as a refusal.
 */
export class HiddenLoss extends HiddenFailure {
  override readonly evidence: unknown = { name: "ReturnedLoss" }
}
