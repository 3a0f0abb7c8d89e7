/**
 * The conversations of a process, by their names. Nobody says when one is over, so beyond 10,000 we forget those that were
 * used longest ago, and those with a doubt last.
 */
import type { Memory } from "./memory.ts"

const most = 10_000

export class Names<Entry> {
  /** The one that was used longest ago comes first. */
  readonly entries: Map<string, Entry> = new Map()
  private readonly readMemory: (entry: Entry) => Memory

  constructor(readMemory: (entry: Entry) => Memory) {
    this.readMemory = readMemory
  }

  use(name: string, make: () => Entry): Entry {
    const entry = this.entries.get(name) ?? make()
    this.entries.delete(name)
    if (this.entries.size >= most) this.makeRoom()
    this.entries.set(name, entry)
    return entry
  }

  private makeRoom(): void {
    for (const keepsDoubts of [true, false])
      for (const [name, entry] of this.entries) {
        if (this.entries.size < most * 0.9) return
        if (!keepsDoubts || this.readMemory(entry).inDoubt.length === 0) this.entries.delete(name)
      }
  }
}
