/**
 * Puts results where strict providers want them: right after their calls. Pure.
 */
import { Prompt } from "../../effectAi.ts"
import { changed } from "../../provider/changed.ts"
import { listCalls } from "./history.ts"

export const fromRuntime = "This is a notice of the runtime, not a message of the user."

interface Due {
  /** The index of the message with its call. */
  readonly at: number
  readonly part: Prompt.ToolResultPart
}

export const withResults = (content: ReadonlyArray<Prompt.Message>, results: ReadonlyArray<Due>): Prompt.Prompt => {
  // Gemini wants all results of a turn in one message
  const byPlace = Map.groupBy(results, ({ at }) => (content[at + 1]?.role === "tool" ? at + 1 : at))
  const messages = content.flatMap((message, i): ReadonlyArray<Prompt.Message> => {
    const parts = byPlace.get(i)?.map(({ part }) => part)
    if (parts === undefined) return [message]
    return message.role === "tool"
      ? [changed(message, { content: [...message.content, ...parts] })]
      : [message, Prompt.toolMessage({ content: parts })]
  })
  return Prompt.fromMessages(messages)
}

/** The results that came after a later message, as that of a client or of a late approval does. */
export const listLate = (prompt: Prompt.Prompt): ReadonlyArray<Due> =>
  listCalls(prompt).flatMap(({ at, result }) => {
    if (result === undefined || prompt.content[result.at]!.role !== "tool") return []
    const isLate = prompt.content.slice(at + 1, result.at).some(({ role }) => role !== "tool")
    return isLate ? { at, part: result.part } : []
  })

/** If the request would then end with an answer of the model, a notice tells it what is new. */
export const withoutLateResults = (prompt: Prompt.Prompt): Prompt.Prompt => {
  const late = listLate(prompt)
  const moved = new Set<Prompt.Part>(late.map(({ part }) => part))
  const messages = prompt.content.map((message) =>
    message.role === "tool"
      ? changed(message, { content: message.content.filter((part) => !moved.has(part)) })
      : message
  )
  const placed = withResults(messages, late).content.filter(({ content }) => content.length > 0)
  if (late.length === 0 || placed.at(-1)?.role !== "assistant") return Prompt.fromMessages(placed)
  const text = `${fromRuntime} An earlier call has got its result only now. You find it above, after that call.`
  return Prompt.fromMessages([...placed, Prompt.userMessage({ content: [Prompt.textPart({ text })] })])
}
