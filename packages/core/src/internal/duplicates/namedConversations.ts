/**
 * The conversations of a process, by their names. Nobody says when one is over, so beyond 10,000 we forget those that were
 * used longest ago, and last those with a write that may have happened.
 */
import type { Memory } from "./memory.ts"

const maxConversations = 10_000
const sizeAfterEviction = maxConversations * 0.9

export class NamedConversations<Entry> {
  /** The one that was used longest ago comes first. */
  readonly entries: Map<string, Entry> = new Map()
  private readonly readMemory: (entry: Entry) => Memory

  constructor(readMemory: (entry: Entry) => Memory) {
    this.readMemory = readMemory
  }

  /** Returns the entry of a name, which it creates if needed, and marks it as the most recently used. */
  getOrCreate(name: string, make: () => Entry): Entry {
    const entry = this.entries.get(name) ?? make()
    this.entries.delete(name)
    if (this.entries.size >= maxConversations) this.evictOldest()
    this.entries.set(name, entry)
    return entry
  }

  private evictOldest(): void {
    for (const skipsWritesInDoubt of [true, false])
      for (const [name, entry] of this.entries) {
        if (this.entries.size < sizeAfterEviction) return
        if (!skipsWritesInDoubt || this.readMemory(entry).writesInDoubt.length === 0) this.entries.delete(name)
      }
  }
}
