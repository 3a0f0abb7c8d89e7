/**
 * Fixed instructions belong to their agent. They are the first message of its `history`, so an agent that is handed that
 * history leaves them out of its requests.
 *
 * We know them by their text, and change no history. A mark would be missing from the histories that applications have
 * stored, and a job that has passed a history to a call would diverge in its replay.
 */
import { BoundedCache, sha256 } from "@toolscope/core/internal/shared/data"
import * as Arr from "effect/Array"
import { Prompt } from "../effectAi.ts"

/** An application may make an agent for each request, so we forget the instructions that were noted longest ago. */
const maxNotedTexts = 10_000

const notedDigests = new BoundedCache<true>(maxNotedTexts)

export const noteFixedInstructions = (instructions: unknown): void => {
  if (typeof instructions === "string") notedDigests.put(sha256(instructions), true)
}

/**
 * Returns a function that removes the instructions of earlier agents from the start of a conversation, or `undefined` if
 * `prompt` has none. Without an answer, it is no history, and all its system messages are the application's.
 */
export const makeHandoffFilter = (
  prompt: Prompt.Prompt,
  ownInstructions: unknown
): ((history: Prompt.Prompt) => Prompt.Prompt) | undefined => {
  if (!prompt.content.some(({ role }) => role === "assistant")) return undefined
  // after a handoff back to an agent, its own instructions are there twice
  const isLeftOver = ({ content }: Prompt.Message, index: number): boolean =>
    content === ownInstructions ? index > 0 : notedDigests.get(sha256(content as string)) === true
  const leftOver = Arr.takeWhile(prompt.content, ({ role }) => role === "system").filter(isLeftOver)
  if (leftOver.length === 0) return undefined
  const texts = new Set(leftOver.map(({ content }) => content))
  return ({ content: messages }) =>
    Prompt.fromMessages(
      messages.filter(
        ({ content, role }, index) =>
          role !== "system" || !texts.has(content) || (index === 0 && content === ownInstructions)
      )
    )
}
