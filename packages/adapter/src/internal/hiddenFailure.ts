/**
 * Replies for a tool whose error the framework has swallowed, so that the core cannot see it.
 *
 * The core needs a tool's error to judge whether its write may have happened, as after a timeout. So these replies
 * carry a substitute.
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
 * The swallowed error has shown that the response to a write was lost, so the write may have happened. The core knows
 * that from the name `ReturnedLoss`, and does not let a contract's `isAnswer` take the substitute for a refusal by the
 * service.
 */
export class HiddenLoss extends HiddenFailure {
  override readonly evidence: unknown = { name: "ReturnedLoss" }
}
