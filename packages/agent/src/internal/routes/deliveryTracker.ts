/**
 * `DeliveryTracker` remembers what this process has sent to the client of each chat, because the requests of `useChat`
 * have no cursor. It evicts the least recently served chats, whose clients may then get something twice.
 */
import { BoundedCache } from "@toolscope/core/internal/shared/data"
import type { Note } from "./exchanges.ts"

const maxChats = 10_000

interface Delivery {
  /** The last event that the client is known to have. */
  readonly cursor?: number | undefined
  /** The missed notes that came with the last answer. A resumed stream replaces that answer, so it needs them again. */
  readonly resentNoteIds?: ReadonlySet<string> | undefined
}

export class DeliveryTracker {
  private readonly deliveryByChat = new BoundedCache<Delivery>(maxChats)

  cursorOf(chatId: string): number | undefined {
    return this.deliveryByChat.get(chatId)?.cursor
  }

  wasNoteResent(chatId: string, { id }: Note): boolean {
    return this.deliveryByChat.get(chatId)?.resentNoteIds?.has(id) === true
  }

  record(chatId: string, changes: Delivery): void {
    const delivery = { ...this.deliveryByChat.get(chatId), ...changes }
    this.deliveryByChat.put(chatId, delivery)
  }

  /**
   * Returns the test whether the client has missed a note, which also records each missed note as resent.
   * `clientPartIds` is absent if the client sends no history: then the cursor decides.
   */
  beginAnswer(chatId: string, clientPartIds: ReadonlyArray<unknown> | undefined): (note: Note) => boolean {
    const cursor = this.cursorOf(chatId) ?? 0
    const resentNoteIds = new Set<string>()
    this.record(chatId, { resentNoteIds })
    return ({ id, message }) => {
      const isMissed = clientPartIds === undefined ? message.cursor > cursor : !clientPartIds.includes(id)
      if (isMissed) resentNoteIds.add(id)
      return isMissed
    }
  }
}
