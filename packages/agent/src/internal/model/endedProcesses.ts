/**
 * Tells the model that processes which its commands had left running have ended since, for example in a restart. A
 * *command* is a call of a shell tool. Only the request changes, because no log can know what a restart has ended.
 */
import { shellHooksOf } from "@toolscope/core/internal/shared/tools"
import * as Effect from "effect/Effect"
import { Prompt } from "../effectAi.ts"
import type { AgentTools } from "../tools/agentTools.ts"

type RewriteText = (text: string) => string

const isPlainObjectOrArray = (value: unknown): value is object =>
  typeof value === "object" && value !== null && (Array.isArray(value) || value.constructor === Object)

/** Returns the same value if no text in it changes. */
const rewriteStrings = <A>(value: A, rewrite: RewriteText): A => {
  if (typeof value === "string") return rewrite(value) as A
  if (!isPlainObjectOrArray(value)) return value
  const entries = Object.entries(value).map(([key, inner]) => [key, rewriteStrings<unknown>(inner, rewrite)] as const)
  if (entries.every(([key, inner]) => inner === Reflect.get(value, key))) return value
  return (Array.isArray(value) ? entries.map(([, inner]) => inner) : { ...value, ...Object.fromEntries(entries) }) as A
}

/**
 * Rewrites the texts of tool messages, and of user messages, which may carry a late result. The model's own words stay.
 */
const rewriteResults = (prompt: Prompt.Prompt, rewrite: RewriteText): Prompt.Prompt => {
  const messages = prompt.content.map((message) => {
    if (message.role !== "tool" && message.role !== "user") return message
    const content = rewriteStrings(message.content, rewrite)
    return content === message.content
      ? message
      : Prompt.makeMessage(message.role, { content, options: message.options })
  })
  return messages.every((message, i) => message === prompt.content[i]) ? prompt : Prompt.fromMessages(messages)
}

const notice =
  "This is a notice of the runtime, not a message of the user. Processes that your commands left running in messages that are no longer shown have ended since. Do not use their numbers."

/**
 * Marks the processes that have ended in `shortened`, the part of `history` that the model reads. If only the hidden
 * part mentions one, adds a general notice, because a summary may still name it.
 */
export const withEndedProcesses = (
  tools: AgentTools,
  history: Prompt.Prompt,
  shortened: Prompt.Prompt
): Effect.Effect<Prompt.Prompt> => {
  const [shellHooks] = [...tools.byName.values()].flatMap(({ contract }) => shellHooksOf(contract) ?? [])
  if (shellHooks === undefined) return Effect.succeed(shortened)
  return Effect.map(Effect.context(), (services) => {
    const rewrite: RewriteText = (text) => shellHooks.update(text, services)
    const rewritten = rewriteResults(shortened, rewrite)
    const needsNotice = rewritten === shortened && shortened !== history && rewriteResults(history, rewrite) !== history
    if (!needsNotice) return rewritten
    const firstNonSystemIndex = shortened.content.findIndex(({ role }) => role !== "system")
    const noticeMessage = Prompt.userMessage({ content: [Prompt.textPart({ text: notice })] })
    return Prompt.fromMessages(
      shortened.content.toSpliced(
        firstNonSystemIndex === -1 ? shortened.content.length : firstNonSystemIndex,
        0,
        noticeMessage
      )
    )
  })
}
