/**
 * Thins out the chunks of one call that replace each other. A tool may yield its whole result again for each token, and
 * every chunk is stored.
 *
 * A `preliminary` chunk is a tool's value so far, and a `transient` one belongs to no history. Of the chunks that are
 * written with the same `key`, only the first is stored.
 */
import type { Chunk } from "@toolscope/agent/internal/shared/chats"

/** A call may write this many characters at once. After that, the rate below applies. */
const burstCharacters = 50_000
const charactersPerMilli = 10
const maxDelayMillis = 5_000

/** Chunks with the same key replace each other. Returns `undefined` for a chunk that replaces none. */
const findReplacementKey = ({ id, preliminary, transient, type }: Chunk): string | undefined => {
  if (preliminary === true) return type
  return typeof id === "string" && transient !== true ? `${type} ${id}` : undefined
}

export class Throttle {
  hasWritten = false
  private readonly store: (chunk: Chunk, key?: string) => void
  private readonly pendingByKey = new Map<string, Chunk>()
  private writtenCharacters = 0
  private timer: NodeJS.Timeout | undefined

  constructor(store: Throttle["store"]) {
    this.store = store
  }

  write(chunk: Chunk, key?: string): void {
    this.hasWritten = true
    const replacementKey = findReplacementKey(chunk)
    if (replacementKey === undefined) return this.store(chunk, key)
    this.pendingByKey.set(replacementKey, chunk)
    if (this.timer !== undefined) return
    const { length } = JSON.stringify(chunk)
    if ((this.writtenCharacters += length) <= burstCharacters) this.flush()
    else this.timer = setTimeout(() => this.flush(), Math.min(length / charactersPerMilli, maxDelayMillis))
  }

  flush(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    for (const chunk of this.pendingByKey.values()) this.store(chunk)
    this.pendingByKey.clear()
  }
}
