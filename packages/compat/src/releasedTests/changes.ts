/**
 * The last release, and those of its programs that fail now on purpose. Empty the list when you record the next release.
 */
import type { Change } from "./judge.ts"

export const lastRelease = { version: "0.12.0", commit: "984c14de565b1316a6934e5124bd5d8d091cc9cf" } as const

export const changes: ReadonlyArray<Change> = [
  {
    step: "A second run of a job's id waits for the first",
    tests: { "integration/test/manual/whichId.test.ts": ["`Session.run`, with the message's id"] }
  },
  {
    step: "a model's repeat of a successful request or irreversible write",
    tests: { "integration/test/manual/whichId.test.ts": ["`AiTools.conversation`, with the chat's id"] }
  },
  {
    step: "add the pattern that the error shows",
    tests: { "examples/test/starter.test.ts": ["the guide's table of mails is right for Contract.once"] }
  }
]
