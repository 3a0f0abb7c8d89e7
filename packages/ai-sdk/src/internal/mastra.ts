/**
 * Mastra accepts the tools of the AI SDK, but calls them in its own way:
 *
 * - Each call gets a new list of messages, which ends with the user's. So it is a turn of its own, and counts as a new message.
 * - `toModelOutput` gets the bare output, without the id of its call. So we can add no warning to it, and cut nothing.
 * - A tool of `createTool` gets neither messages nor an id where the AI SDK has them.
 *
 * `holdRepeats: "message"` lets each new message of the user allow one duplicate of a write, so we must not count
 * Mastra's calls as messages.
 */
import { warnOnce } from "@toolscope/adapter/internal/shared/portable"
import type { Options } from "./types.ts"

const useTurnsAdvice = "in Mastra, pass each call to Turns of @toolscope/adapter"

/** Notices whether Mastra runs the tools of one `toolscope`. */
export class MastraDetector {
  private readonly options: Options<any>
  private isDetected = false

  constructor(options: Options<any>) {
    this.options = options
  }

  /** Takes the second argument of `execute`. Throws a `TypeError` if the call cannot run. */
  checkCall(tool: string, executeOptions: object): void {
    const isFromMastra = "requestContext" in executeOptions && "workspace" in executeOptions
    if (!isFromMastra) return
    this.isDetected = true
    if (!("messages" in executeOptions))
      warnAndThrow(`"${tool}" did not run, because toolscope() needs a tool of the AI SDK`)
    if (this.mustIgnoreUserMessages())
      warnOnce(
        `holdRepeats: "message" cannot tell the user's messages here, so duplicates stay blocked: ${useTurnsAdvice}`
      )
    warnOnce(
      `toolscope() runs each call as a turn of its own, so plan and loop do not span calls, and results are neither cut nor annotated: ${useTurnsAdvice}`
    )
  }

  /** Whether a call must not count as a message of the user, because that would allow a duplicate. */
  mustIgnoreUserMessages(): boolean {
    return this.isDetected && this.options.holdRepeats === "message"
  }

  /** Whether this argument of `toModelOutput` is the output itself. */
  isBareOutput(argument: unknown): boolean {
    const hasSdkShape = ["toolCallId", "input", "output"].every((key) => key in Object(argument))
    return this.isDetected && !hasSdkShape
  }
}

/** Mastra shows the error to the model, so the developer gets it as a warning. */
const warnAndThrow = (reason: string): never => {
  const message = `${reason}: ${useTurnsAdvice}`
  warnOnce(message)
  throw new TypeError(message)
}
