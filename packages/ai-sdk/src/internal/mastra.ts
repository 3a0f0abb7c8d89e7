/**
 * Mastra accepts the tools of the AI SDK, but calls them in its own way:
 *
 * - Each call gets a new list of messages, which ends with the user's. So it is a turn of its own, and counts as a new message.
 * - `toModelOutput` gets the bare output, without the id of its call. So we can add no warning to it, and cut nothing.
 * - A tool of `createTool` gets neither messages nor an id where the AI SDK has them.
 */
import { warnOnce } from "@toolscope/adapter/internal/shared/portable"
import type { Options } from "./types.ts"

const useTurns = "in Mastra, pass each call to Turns of @toolscope/adapter"

/** Notices whether Mastra runs the tools of one `toolscope`. */
export class Mastra {
  private readonly options: Options<any>
  private hasCalled = false

  constructor(options: Options<any>) {
    this.options = options
  }

  /** Takes the second argument of `execute`. Throws a `TypeError` if the call cannot run. */
  admit(tool: string, given: object): void {
    const isOfMastra = "requestContext" in given && "workspace" in given
    if (!isOfMastra) return
    this.hasCalled = true
    if (!("messages" in given)) refuse(`"${tool}" did not run, because toolscope() needs a tool of the AI SDK`)
    if (this.hidesMessages())
      warnOnce(`holdRepeats: "message" cannot tell the user's messages here, so duplicates stay blocked: ${useTurns}`)
    warnOnce(
      `toolscope() runs each call as a turn of its own, so plan and loop do not span calls, and results are neither cut nor annotated: ${useTurns}`
    )
  }

  /** Whether a call must not count as a message of the user, because that would allow a duplicate. */
  hidesMessages(): boolean {
    return this.hasCalled && this.options.holdRepeats === "message"
  }

  /** Whether this argument of `toModelOutput` is the output itself. */
  isBare(given: unknown): boolean {
    const isOfSdk = ["toolCallId", "input", "output"].every((key) => key in Object(given))
    return this.hasCalled && !isOfSdk
  }
}

/** Mastra shows the error to the model, so the developer gets it as a warning. */
const refuse = (why: string): never => {
  const message = `${why}: ${useTurns}`
  warnOnce(message)
  throw new TypeError(message)
}
