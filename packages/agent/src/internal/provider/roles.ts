/**
 * Mistral and many chat templates refuse two messages of one speaker in a row, and a user's message right after results. A chat has both after a stop
 * or a failure, and when a message arrives while calls run.
 */
import { Prompt } from "../effectAi.ts"
import { changed } from "./changed.ts"

export const alternating = ({ content }: Prompt.Prompt): Prompt.Prompt => {
  const messages: Array<Prompt.Message> = []
  for (const message of content) {
    const last = messages.at(-1)
    if (last?.role === "tool" && message.role === "user")
      messages.push(Prompt.assistantMessage({ content: [Prompt.textPart({ text: "(interrupted by a message)" })] }))
    if ((message.role === "user" || message.role === "assistant") && last?.role === message.role)
      messages[messages.length - 1] = changed(message, { content: [...last.content, ...message.content] as never })
    else messages.push(message)
  }
  return Prompt.fromMessages(messages)
}
