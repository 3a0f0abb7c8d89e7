/**
 * `Delivered` remembers what this process has sent to the client of each chat, because the requests of `useChat` have no
 * cursor. It forgets the chats that it has not served for longest, whose clients may then get something twice.
 */
import type { Note } from "./exchanges.ts"

const maxChats = 10_000

interface Sent {
  /** The last event that the client is known to have. */
  readonly cursor?: number | undefined
  /** The missed notes that came with the last answer. A resumed stream replaces that answer, so it needs them again. */
  readonly carried?: ReadonlySet<string> | undefined
}

export class Delivered {
  private readonly chats = new Map<string, Sent>()

  cursorOf(chat: string): number | undefined {
    return this.chats.get(chat)?.cursor
  }

  hasCarried(chat: string, { id }: Note): boolean {
    return this.chats.get(chat)?.carried?.has(id) === true
  }

  note(chat: string, news: Sent): void {
    const sent = { ...this.chats.get(chat), ...news }
    this.chats.delete(chat)
    this.chats.set(chat, sent)
    if (this.chats.size > maxChats) this.chats.delete(this.chats.keys().next().value!)
  }

  /** For a new answer: returns the test whether the client has missed a note. `shown` has the ids of its parts, if it sends its history. */
  beginAnswer(chat: string, shown: ReadonlyArray<unknown> | undefined): (note: Note) => boolean {
    const cursor = this.cursorOf(chat) ?? 0
    const carried = new Set<string>()
    this.note(chat, { carried })
    return ({ id, message }) => {
      const isMissed = shown === undefined ? message.cursor > cursor : !shown.includes(id)
      if (isMissed) carried.add(id)
      return isMissed
    }
  }
}
