/**
 * Puts results where strict providers want them: right after their calls. Pure.
 */
import { Prompt } from "../../effectAi.ts"
import { copyWith } from "../../provider/copyWith.ts"
import { listHistoryCalls } from "./history.ts"

export const runtimeNoticePrefix = "This is a notice of the runtime, not a message of the user."

interface ResultToInsert {
  /** The index of the message with its call. */
  readonly callMessageIndex: number
  readonly part: Prompt.ToolResultPart
}

export const insertResults = (
  content: ReadonlyArray<Prompt.Message>,
  results: ReadonlyArray<ResultToInsert>
): Prompt.Prompt => {
  // Gemini wants all results of a turn in one message
  const resultsByMessageIndex = Map.groupBy(results, ({ callMessageIndex: index }) =>
    content[index + 1]?.role === "tool" ? index + 1 : index
  )
  const messages = content.flatMap((message, i): ReadonlyArray<Prompt.Message> => {
    const parts = resultsByMessageIndex.get(i)?.map(({ part }) => part)
    if (parts === undefined) return [message]
    return message.role === "tool"
      ? [copyWith(message, { content: [...message.content, ...parts] })]
      : [message, Prompt.toolMessage({ content: parts })]
  })
  return Prompt.fromMessages(messages)
}

/**
 * The results that are separated from their calls by a message of another role, as after a client's tool or a late
 * approval.
 */
export const listLateResults = (prompt: Prompt.Prompt): ReadonlyArray<ResultToInsert> =>
  listHistoryCalls(prompt).flatMap(({ messageIndex: callMessageIndex, result }) => {
    if (result === undefined || prompt.content[result.messageIndex]!.role !== "tool") return []
    const isLate = prompt.content.slice(callMessageIndex + 1, result.messageIndex).some(({ role }) => role !== "tool")
    return isLate ? { callMessageIndex, part: result.part } : []
  })

/**
 * Moves each late result directly behind its call. If the request would then end with a message of the model, a notice
 * tells it what is new.
 */
export const withoutLateResults = (prompt: Prompt.Prompt): Prompt.Prompt => {
  const lateResults = listLateResults(prompt)
  const moved = new Set<Prompt.Part>(lateResults.map(({ part }) => part))
  const messages = prompt.content.map((message) =>
    message.role === "tool"
      ? copyWith(message, { content: message.content.filter((part) => !moved.has(part)) })
      : message
  )
  const reordered = insertResults(messages, lateResults).content.filter(({ content }) => content.length > 0)
  if (lateResults.length === 0 || reordered.at(-1)?.role !== "assistant") return Prompt.fromMessages(reordered)
  const text = `${runtimeNoticePrefix} An earlier call has got its result only now. You find it above, after that call.`
  return Prompt.fromMessages([...reordered, Prompt.userMessage({ content: [Prompt.textPart({ text })] })])
}
