import { Reply } from "./types.ts"

/** The framework has swallowed the error of a tool. It may have shown a lost answer, so it must not pass for an ordinary one. */
export class HiddenFailure extends Reply {
  constructor(value: unknown) {
    super("failed", value, "an error occurred while running the tool")
  }
}
