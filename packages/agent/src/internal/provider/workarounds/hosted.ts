/**
 * Requests that no longer depend on what a provider has kept of earlier answers.
 */
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import { Prompt } from "../../effectAi.ts"
import { copyWith } from "../copyWith.ts"

type Part = Prompt.AssistantMessagePart

const mapAnswers = (
  { content }: Prompt.Prompt,
  change: (parts: ReadonlyArray<Part>, index: number) => ReadonlyArray<Part>
): Prompt.Prompt =>
  Prompt.fromMessages(
    content.flatMap((message, index): ReadonlyArray<Prompt.Message> => {
      if (message.role !== "assistant") return [message]
      const parts = change(message.content, index)
      return parts.every(({ type }) => type === "reasoning") ? [] : [copyWith(message, { content: parts })]
    })
  )

const withoutOption = (part: Part, name: string): Part =>
  copyWith(part, {
    options: Record.map(part.options, (providerOptions) =>
      Predicate.isObject(providerOptions)
        ? Record.remove(providerOptions as Record<string, unknown>, name)
        : providerOptions
    ) as never
  })

/** Anthropic postpones a call of its own behind ours, and refuses a message that comes before its result. Such a call never ran. */
export const withoutOpenProviderCalls = (prompt: Prompt.Prompt): Prompt.Prompt => {
  const lastUserIndex = prompt.content.findLastIndex(({ role }) => role === "user")
  const assistantParts = prompt.content.flatMap((message) => (message.role === "assistant" ? message.content : []))
  const idsWithResult = new Set(assistantParts.filter((part) => part.type === "tool-result").map(({ id }) => id))
  const isOpenProviderCall = (part: Part): boolean =>
    part.type === "tool-call" && part.providerExecuted && !idsWithResult.has(part.id)
  const openCallIds = assistantParts.flatMap((part) => (isOpenProviderCall(part) && "id" in part ? part.id : []))
  // A program of the provider may have made some of our calls. Their option `caller` must not name a call that we
  // remove.
  const detachFromOpenCall = (part: Part): Part =>
    openCallIds.some((id) => JSON.stringify(part.options).includes(id)) ? withoutOption(part, "caller") : part
  return mapAnswers(prompt, (parts, index) =>
    index > lastUserIndex ? parts : parts.filter((part) => !isOpenProviderCall(part)).map(detachFromOpenCall)
  )
}

/** The result of a provider's tool may be a whole image. */
const maxQuotedChars = 20_000

/**
 * OpenAI normally gets references (`itemId`) to the items that it has stored. This sends the content instead. Its
 * reasoning and its own calls exist only as references, so they are dropped, and the results of those calls become
 * text.
 */
export const withoutItemReferences = (prompt: Prompt.Prompt): Prompt.Prompt =>
  mapAnswers(prompt, (parts) =>
    parts.flatMap((part): ReadonlyArray<Part> => {
      if (part.type === "reasoning") return JSON.stringify(part.options).includes('"itemId"') ? [] : [part]
      if (part.type === "tool-call" && part.providerExecuted) return []
      if (part.type !== "tool-result") return [withoutOption(part, "itemId")]
      const result = JSON.stringify(part.result ?? null)
        .slice(0, maxQuotedChars)
        .toWellFormed()
      return [Prompt.textPart({ text: `[My call of ${part.name} gave ${result}]` })]
    })
  )
