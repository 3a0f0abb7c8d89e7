/**
 * Keeps the session of a conversation for as long as it holds something that a later turn needs. No framework says when a conversation is over.
 *
 * | the session | is closed |
 * | --- | --- |
 * | runs a turn, or has left a call behind | never |
 * | counts a budget, retries or failures | by `end`, when the object of its conversation is collected, or when 10,000 newer ones are idle |
 * | holds nothing else | at once |
 */
import type { SessionOptions } from "@toolscope/promise"
import type { Opened } from "./conversation.ts"

/** An open session. */
export interface Held {
  readonly opened: Promise<Opened>
  /** The user's last message. */
  prompt: unknown
}

interface Entry extends Held {
  readonly name: string
  readonly branch: string
  users: number
  isEnded: boolean
}

const mostIdle = 10_000

export class Sessions {
  /** By conversation, then by branch. */
  private readonly entries = new Map<string, Map<string, Entry>>()
  /** Oldest first. */
  private readonly idle = new Set<Entry>()
  private readonly collected = new FinalizationRegistry<string>((name) => this.end(name))
  private readonly watched = new WeakSet<object>()
  private readonly open: () => Promise<Opened>
  private readonly counts: boolean

  constructor(options: SessionOptions, open: () => Promise<Opened>) {
    this.open = open
    this.counts = options.budget !== undefined || options.retryRatio !== undefined || options.loop !== Infinity
  }

  get size(): number {
    return this.entries.size
  }

  /** Keeps the session open while `work` runs. */
  async use(conversation: string | object, branch: string, work: (held: Held) => Promise<void>): Promise<void> {
    const entry = this.entryOf(conversation, branch)
    this.idle.delete(entry)
    entry.users++
    try {
      await work(entry)
    } finally {
      const { quarantine } = (await entry.opened).session
      if (quarantine.list().length === 0) this.release(entry)
      else void quarantine.awaitEmpty().then(() => this.release(entry))
    }
  }

  end(name: string): void {
    for (const entry of this.entries.get(name)?.values() ?? []) {
      entry.isEnded = true
      if (entry.users === 0) this.close(entry)
    }
  }

  private entryOf(conversation: string | object, branch: string): Entry {
    const name = nameOf(conversation)
    if (this.counts && typeof conversation === "object" && !this.watched.has(conversation)) {
      this.watched.add(conversation)
      this.collected.register(conversation, name)
    }
    let branches = this.entries.get(name)
    if (branches === undefined) this.entries.set(name, (branches = new Map<string, Entry>()))
    let entry = branches.get(branch)
    if (entry === undefined) {
      entry = { name, branch, opened: this.open(), prompt: undefined, users: 0, isEnded: false }
      branches.set(branch, entry)
    }
    return entry
  }

  private release(entry: Entry): void {
    if (--entry.users > 0) return
    if (!this.counts || entry.isEnded) return this.close(entry)
    this.idle.add(entry)
    if (this.idle.size > mostIdle) this.close(this.idle.values().next().value!)
  }

  private close(entry: Entry): void {
    const branches = this.entries.get(entry.name)!
    branches.delete(entry.branch)
    if (branches.size === 0) this.entries.delete(entry.name)
    this.idle.delete(entry)
    void entry.opened.then(({ session }) => session.close())
  }
}

const names = new WeakMap<object, string>()
let named = 0

/** A name that no other text or object has. */
export const nameOf = (key: string | object): string => {
  if (typeof key === "string") return `:${key}`
  if (!names.has(key)) names.set(key, `#${++named}`)
  return names.get(key)!
}
