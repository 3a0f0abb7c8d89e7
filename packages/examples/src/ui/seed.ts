/**
 * Starts a few chats that leave something to decide.
 */
import type { Chat } from "@toolscope/agent"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"

export const seed = Effect.fnUntraced(function* (chats: Chat.Service) {
  const cursors = new Map<string, number>()
  /** Waits until the chat has nothing more to do, and returns its new events. */
  const rest = (id: string) =>
    chats.events(id, { after: cursors.get(id) ?? 0 }).pipe(
      Stream.takeUntil(({ _tag }) => _tag === "Ended"),
      Stream.runCollect,
      Effect.tap((events) => Effect.sync(() => cursors.set(id, events.at(-1)!.cursor)))
    )
  const write = (id: string, text: string) => Effect.andThen(chats.send(id, text), rest(id))

  for (const event of yield* write("chat-1042", "My lamp from order 1042 arrived broken. Please refund it."))
    if (event._tag === "Asked") yield* chats.answer("chat-1042", event.question, true, { by: "support" })
  yield* rest("chat-1042")
  yield* write("chat-1042", "I see no money for order 1042. Can you try again?")
  yield* write("chat-1043", "The shade of order 1043 is cracked. I would like my money back.")
  yield* write("chat-1044", "Could you exchange order 1044 for the green one?")
  yield* write("chat-1044", "Then please pick up order 1044 as a return.")
})
