/**
 * The table of visited states. The explorer looks up a key after every transition, so a lookup allocates nothing. Keys are compared in full: a
 * collision of hashes never merges two states.
 */

/** A reusable list of small numbers that identifies a state. */
export class Key {
  readonly codes: Array<number> = []
  size = 0
  hash = 0

  clear(): this {
    this.size = 0
    this.hash = 0
    return this
  }

  add(code: number): void {
    this.codes[this.size++] = code
    this.hash = Math.imul(this.hash + code + 1, 0x1000193) & 0x3fffffff
  }

  text(): string {
    return String.fromCharCode(...this.codes.slice(0, this.size))
  }

  matches(text: string): boolean {
    if (text.length !== this.size) return false
    for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== this.codes[i]) return false
    return true
  }
}

interface Entry {
  readonly text: string
  readonly schedules: number
  /** Another entry with the same hash. */
  readonly next: Entry | undefined
}

/** Maps each explored state to the number of schedules from there to the end of the run. */
export class Visited {
  private readonly entries = new Map<number, Entry>()

  /** Calls `explore` if the key is new. `explore` may overwrite the key. */
  schedules(key: Key, explore: () => number): number {
    const { hash } = key
    for (let entry = this.entries.get(hash); entry !== undefined; entry = entry.next) {
      if (key.matches(entry.text)) return entry.schedules
    }
    const text = key.text()
    const schedules = explore()
    this.entries.set(hash, { text, schedules, next: this.entries.get(hash) })
    return schedules
  }
}
