/**
 * The messages that the rules for a background call read. That call has a session of its own, so we rebuild them from the
 * events of its chat: texts, calls and results, without files.
 */
import { Prompt } from "../../effectAi.ts"
import type { ChatEvent } from "../events/chatEvent.ts"

type Role = "assistant" | "tool" | "user"

/** Leaves out the replies that were dropped, and the turns that began again. */
const withoutDropped = (events: ReadonlyArray<ChatEvent>): ReadonlyArray<ChatEvent> => {
  let remaining: Array<ChatEvent> = []
  for (const event of events) {
    if (event._tag === "Discarded")
      remaining = remaining.filter((earlier) => earlier._tag !== "Text" || earlier.turn !== event.turn)
    if (event._tag === "Message" && event.replaces !== undefined) {
      const replacedIndex = remaining.findIndex(
        (earlier) => earlier._tag === "Message" && earlier.number === event.replaces
      )
      if (replacedIndex >= 0) remaining.length = replacedIndex
    }
    remaining.push(event)
  }
  return remaining
}

export const rebuildConversation = (events: ReadonlyArray<ChatEvent>): ReadonlyArray<Prompt.Message> => {
  const messages: Array<{ readonly role: Role; readonly content: Array<Prompt.PartEncoded> }> = []
  const partsOf = (role: Role) => {
    if (role === "user" || messages.at(-1)?.role !== role) messages.push({ role, content: [] })
    return messages.at(-1)!.content
  }
  for (const event of withoutDropped(events)) {
    if (event._tag === "Message") partsOf("user").push({ type: "text", text: event.text })
    if (event._tag === "Called")
      partsOf("assistant").push({ type: "tool-call", id: event.id, name: event.tool, params: event.params })
    if (event._tag === "Result") {
      const { id, isFailure, result, tool: name } = event
      partsOf("tool").push({ type: "tool-result", id, name, isFailure, result })
    }
    if (event._tag !== "Text") continue
    const parts = partsOf("assistant")
    const last = parts.at(-1)
    if (last?.type === "text") parts[parts.length - 1] = { type: "text", text: last.text + event.delta }
    else parts.push({ type: "text", text: event.delta })
  }
  return Prompt.make(messages as ReadonlyArray<Prompt.MessageEncoded>).content
}
