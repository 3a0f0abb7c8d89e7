/**
 * Requests that no longer depend on what a provider has kept of earlier answers.
 */
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import { Prompt } from "../../effectAi.ts"
import { changed } from "../changed.ts"

type Part = Prompt.AssistantMessagePart

const mapAnswers = (
  { content }: Prompt.Prompt,
  change: (parts: ReadonlyArray<Part>, at: number) => ReadonlyArray<Part>
): Prompt.Prompt =>
  Prompt.fromMessages(
    content.flatMap((message, at): ReadonlyArray<Prompt.Message> => {
      if (message.role !== "assistant") return [message]
      const parts = change(message.content, at)
      return parts.every(({ type }) => type === "reasoning") ? [] : [changed(message, { content: parts })]
    })
  )

const withoutOption = (part: Part, name: string): Part =>
  changed(part, {
    options: Record.map(part.options, (one) =>
      Predicate.isObject(one) ? Record.remove(one as Record<string, unknown>, name) : one
    ) as never
  })

/** Anthropic postpones a call of its own behind ours, and refuses a message that comes before its result. Such a call never ran. */
export const withoutOpenCalls = (prompt: Prompt.Prompt): Prompt.Prompt => {
  const lastMessage = prompt.content.findLastIndex(({ role }) => role === "user")
  const all = prompt.content.flatMap((message) => (message.role === "assistant" ? message.content : []))
  const ended = new Set(all.filter((part) => part.type === "tool-result").map(({ id }) => id))
  const isOpen = (part: Part): boolean => part.type === "tool-call" && part.providerExecuted && !ended.has(part.id)
  const open = all.flatMap((part) => (isOpen(part) && "id" in part ? part.id : []))
  // a program of the provider may have made some of our calls
  const freed = (part: Part): Part =>
    open.some((id) => JSON.stringify(part.options).includes(id)) ? withoutOption(part, "caller") : part
  return mapAnswers(prompt, (parts, at) =>
    at > lastMessage ? parts : parts.filter((part) => !isOpen(part)).map(freed)
  )
}

/** The result of a provider's tool may be a whole image. */
const maxQuoted = 20_000

/** OpenAI gets references to the items that it has stored. Its reasoning and its own calls have no other form. */
export const withoutReferences = (prompt: Prompt.Prompt): Prompt.Prompt =>
  mapAnswers(prompt, (parts) =>
    parts.flatMap((part): ReadonlyArray<Part> => {
      if (part.type === "reasoning") return JSON.stringify(part.options).includes('"itemId"') ? [] : [part]
      if (part.type === "tool-call" && part.providerExecuted) return []
      if (part.type !== "tool-result") return [withoutOption(part, "itemId")]
      const result = JSON.stringify(part.result ?? null)
        .slice(0, maxQuoted)
        .toWellFormed()
      return [Prompt.textPart({ text: `[My call of ${part.name} gave ${result}]` })]
    })
  )
