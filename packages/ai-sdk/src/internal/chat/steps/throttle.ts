/**
 * Thins out the chunks of one call that replace each other. A tool may yield its whole result again for each token, and
 * every chunk is stored.
 */
import type { Chunk } from "@toolscope/agent/internal/shared/chats"

/** A call may write so many characters at once, and then so many per millisecond. */
const [burst, rate] = [50_000, 10]

const subjectOf = ({ id, preliminary, transient, type }: Chunk): string | undefined => {
  if (preliminary === true) return type
  return typeof id === "string" && transient !== true ? `${type} ${id}` : undefined
}

export class Throttle {
  hasWritten = false
  private readonly store: (chunk: Chunk, key?: string) => void
  private readonly held = new Map<string, Chunk>()
  private written = 0
  private timer: NodeJS.Timeout | undefined

  constructor(store: Throttle["store"]) {
    this.store = store
  }

  write(chunk: Chunk, key?: string): void {
    this.hasWritten = true
    const subject = subjectOf(chunk)
    if (subject === undefined) return this.store(chunk, key)
    this.held.set(subject, chunk)
    if (this.timer !== undefined) return
    const { length } = JSON.stringify(chunk)
    if ((this.written += length) <= burst) this.release()
    else this.timer = setTimeout(() => this.release(), Math.min(length / rate, 5_000))
  }

  release(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    for (const chunk of this.held.values()) this.store(chunk)
    this.held.clear()
  }
}
