import { Reply } from "./types.ts"

/** The framework has swallowed the error of a tool. It may have shown a lost answer, so it must not pass for an ordinary one. */
export class HiddenFailure extends Reply {
  /** The cause of the error that the core judges in its place. */
  readonly evidence: unknown = "hidden by the framework"

  constructor(value: unknown, message: string = "an error occurred while running the tool") {
    super("failed", value, message)
  }
}

/** The swallowed error has left a write in doubt, so no `isAnswer` may accept the words that took its place. */
export class HiddenLoss extends HiddenFailure {
  override readonly evidence: unknown = { name: "ReturnedLoss" }
}
