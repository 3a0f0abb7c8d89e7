/**
 * Tells the model that processes which its commands had left running have ended with their owner. Only the request changes, because
 * no log can know what a restart has ended.
 */
import { processOf } from "@toolscope/core/internal/shared/tools"
import * as Effect from "effect/Effect"
import { Prompt } from "../effectAi.ts"
import type { AgentTools } from "../tools/agentTools.ts"

type Update = (text: string) => string

const isPlain = (value: unknown): value is object =>
  typeof value === "object" && value !== null && (Array.isArray(value) || value.constructor === Object)

/** Returns the same value if no text in it changes. */
const updated = <A>(value: A, update: Update): A => {
  if (typeof value === "string") return update(value) as A
  if (!isPlain(value)) return value
  const entries = Object.entries(value).map(([key, inner]) => [key, updated<unknown>(inner, update)] as const)
  if (entries.every(([key, inner]) => inner === Reflect.get(value, key))) return value
  return (Array.isArray(value) ? entries.map(([, inner]) => inner) : { ...value, ...Object.fromEntries(entries) }) as A
}

/** A late result may come as the text of a user's message. The model's own words stay. */
const inResults = (prompt: Prompt.Prompt, update: Update): Prompt.Prompt => {
  const messages = prompt.content.map((message) => {
    if (message.role !== "tool" && message.role !== "user") return message
    const content = updated(message.content, update)
    return content === message.content
      ? message
      : Prompt.makeMessage(message.role, { content, options: message.options })
  })
  return messages.every((message, i) => message === prompt.content[i]) ? prompt : Prompt.fromMessages(messages)
}

const notice =
  "This is a notice of the runtime, not a message of the user. Processes that your commands left running in messages that are no longer shown have ended since. Do not use their numbers."

/** `short` is the part of `history` that the model reads. A summary in it may still name a process. */
export const withEndedProcesses = (
  tools: AgentTools,
  history: Prompt.Prompt,
  short: Prompt.Prompt
): Effect.Effect<Prompt.Prompt> => {
  const [process] = [...tools.byName.values()].flatMap(({ contract }) => processOf(contract) ?? [])
  if (process === undefined) return Effect.succeed(short)
  return Effect.map(Effect.context(), (services) => {
    const update: Update = (text) => process.update(text, services)
    const current = inResults(short, update)
    if (current !== short || short === history || inResults(history, update) === history) return current
    const first = short.content.findIndex(({ role }) => role !== "system")
    const told = Prompt.userMessage({ content: [Prompt.textPart({ text: notice })] })
    return Prompt.fromMessages(short.content.toSpliced(first === -1 ? short.content.length : first, 0, told))
  })
}
