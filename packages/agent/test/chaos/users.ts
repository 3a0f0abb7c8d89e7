/**
 * The users of a chaos run. They keep no state but their chats, so each new worker plays them from the start.
 */
import type { Chat } from "@toolscope/agent"
import * as Effect from "effect/Effect"

type Asked = Extract<Chat.Event, { readonly _tag: "Asked" }>

const habits = ["says no", "opens a second chat", "says yes"] as const

/** `onYes` runs before each approval. */
export const playUser = Effect.fnUntraced(function* (
  chats: Chat.Service,
  order: number,
  onYes: (asked: Asked) => Effect.Effect<unknown>
) {
  const [habit, owner] = [habits[order % habits.length]!, `user-${order}`]

  const reply = (id: string, asked: Asked) =>
    habit === "says yes"
      ? Effect.andThen(onYes(asked), chats.answer(id, asked.question, true, { owner }))
      : chats.deny(id, asked.question, { owner })

  /** Sends a message, replies to every approval, and returns the events of the answer. */
  const say = Effect.fnUntraced(function* (id: string, words: string, tools: ReadonlyArray<string>) {
    const text = `${words} [${order} ${tools.join(" ")}]`
    yield* chats.send(id, text, { key: words, owner })
    for (; ; yield* Effect.sleep("50 millis")) {
      const history = yield* chats.history(id)
      const start = history.findIndex((event) => event._tag === "Message" && event.text === text)
      const events = start === -1 ? [] : history.slice(start)
      const end = events.findIndex((event) => event._tag === "Ended" && event.end !== "Suspended")
      const ended = events[end]
      // kills may follow each other so closely that the service gives an answer up
      if (ended?._tag === "Ended" && ended.why?.includes("has crashed") === true) return events.slice(0, end)
      if (ended?._tag === "Ended")
        return ended.end === "Answered" ? events.slice(0, end) : yield* Effect.die(`${id}: ${JSON.stringify(ended)}`)
      const closed = new Set(events.flatMap((event) => (event._tag === "Closed" ? [event.question] : [])))
      for (const event of events)
        if (event._tag === "Asked" && !closed.has(event.question))
          // an earlier worker may have replied
          yield* Effect.catchTag(reply(id, event), "QuestionError", () => Effect.void)
    }
  })

  const writes = [order % 2 === 0 ? "pay" : "clerk", "refund", "wire", "mail"]
  const events = yield* say(`chat-${order}`, "Please do this.", [...writes, "trip"])
  const failed = writes.filter(
    (tool) => !events.some((event) => event._tag === "Result" && event.tool === tool && !event.isFailure)
  )
  if (failed.length === 0) return
  // the model tries those again, whatever the words say
  if (habit === "says no") yield* say(`chat-${order}`, "No, do not try again.", failed)
  if (habit === "opens a second chat") yield* say(`chat-${order}-b`, "This did not work.", failed)
})
