/**
 * Claude signs its thinking together with the instructions, the tools and the messages before it, and refuses it once any of them has changed.
 *
 * - **Dropped for good.** A request may leave out the oldest thinking, but must never bring it back: that would invalidate whatever the model has
 *   thought since. So the first answer without it has a mark, and later requests leave out the thinking before the last mark.
 * - **Only Claude's.** The reasoning of other providers stays, because they may take over and insist on it.
 */
import { hasProperty, isObject } from "effect/Predicate"
import * as Record from "effect/Record"
import { Prompt, type Response } from "../../effectAi.ts"
import { copyWith } from "../copyWith.ts"
import { readToolscopeOption } from "../passed.ts"

interface WithOptions {
  readonly options: { readonly [provider: string]: unknown }
}

const hasSignature = (fields: unknown): boolean =>
  hasProperty(fields, "signature") || hasProperty(fields, "redactedData")

/** OpenRouter lists the thinking of any provider under one of these keys, on reasoning, on a call or on the message. */
const detailKeys = ["reasoningDetails", "reasoning_details"]

const isClaudesDetail = (detail: unknown): boolean =>
  isObject(detail) && (detail["format"] == null ? hasSignature(detail) : /^anthropic/.test(detail["format"] as string))

const hasClaudesDetails = ({ options: { openrouter } }: WithOptions): boolean =>
  isObject(openrouter) && detailKeys.some((key) => [openrouter[key]].flat().some(isClaudesDetail))

const withoutDetails = <A extends WithOptions>(holder: A): A => {
  if (!hasClaudesDetails(holder)) return holder
  const fields = holder.options["openrouter"] as Record<string, unknown>
  const openrouter = Record.filter(fields, (_, key) => !detailKeys.includes(key))
  return { ...holder, options: { ...holder.options, openrouter } }
}

/** `@effect/ai-anthropic` keeps the signature under `info`. */
const hasOwnOrNestedSignature = (fields: unknown): boolean =>
  hasSignature(fields) || (hasProperty(fields, "info") && hasSignature(fields.info))

const isSignedThinking = (part: Prompt.Part): boolean =>
  part.type === "reasoning" && (hasClaudesDetails(part) || Object.values(part.options).some(hasOwnOrNestedSignature))

/** Leaves out the signed thinking of the messages before `endIndex`, and the answers that had nothing else. */
export const withoutThinking = ({ content }: Prompt.Prompt, endIndex: number = content.length): Prompt.Prompt =>
  Prompt.fromMessages(
    content.flatMap((message, index) => {
      if (index >= endIndex || message.role !== "assistant") return message
      const rest = message.content.filter((part) => !isSignedThinking(part)).map(withoutDetails)
      return rest.length === 0 ? [] : copyWith(withoutDetails(message), { content: rest })
    })
  )

const hasDropMark = ({ options }: WithOptions): boolean => readToolscopeOption(options, "dropsThinking") === true

/** An agent marks its message. An application makes its own messages, so `runCalls` can mark only a part. */
const isMarkedAnswer = (message: Prompt.Message): boolean =>
  message.role === "assistant" && (hasDropMark(message) || message.content.some(hasDropMark))

/** Leaves out the thinking before the last marked answer ("Dropped for good"). Without a mark, returns the same prompt. */
export const withoutRefusedThinking = (prompt: Prompt.Prompt): Prompt.Prompt => {
  const firstValidIndex = prompt.content.findLastIndex(isMarkedAnswer)
  return firstValidIndex > 0 ? withoutThinking(prompt, firstValidIndex) : prompt
}

/** `Prompt.fromResponseParts` keeps the metadata of these parts. */
const partTypesWithMetadata = ["text", "text-start", "reasoning", "reasoning-start", "tool-call"]

/** Marks a part of the first answer without the earlier thinking. */
export const markThinkingDropped = (part: Response.AnyPart): Response.AnyPart => {
  if (!partTypesWithMetadata.includes(part.type)) return part
  const toolscope = { ...(Object(part.metadata)["toolscope"] as object | undefined), dropsThinking: true }
  return copyWith(part, { metadata: { ...part.metadata, toolscope } })
}
