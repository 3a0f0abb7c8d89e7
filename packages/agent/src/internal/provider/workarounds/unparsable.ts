/**
 * llama.cpp fails with status 500 if it cannot parse the calls that its model has written. An equal request would fail again, so the next attempt
 * tells the model. Only that request changes. Pure.
 */
import { AiError, Prompt } from "../../effectAi.ts"
import { copyWith } from "../copyWith.ts"
import { quoteProviderMessage } from "../errors/refusals.ts"

const parseFailurePattern = /failed to parse (input at pos|tool call)|error parsing tool call/i

/** Returns a note for the model if the error is about its answer. */
export const parseFailureFeedback = (error: unknown): string | undefined =>
  AiError.isAiError(error) && parseFailurePattern.test(error.message)
    ? `[Your last answer could not be read, so none of its calls ran: ${quoteProviderMessage(error)}. Answer again. Make one call at a time, with valid JSON as its arguments.]`
    : undefined

/** Joins the user's last message, because many templates refuse two in a row. */
export const appendFeedback = ({ content }: Prompt.Prompt, feedback: string): Prompt.Prompt => {
  const note = Prompt.textPart({ text: feedback.toWellFormed() })
  const last = content.at(-1)
  return Prompt.fromMessages(
    last?.role === "user"
      ? content.with(-1, copyWith(last, { content: [...last.content, note] }))
      : [...content, Prompt.userMessage({ content: [note] })]
  )
}
