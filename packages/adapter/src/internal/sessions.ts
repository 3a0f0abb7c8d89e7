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
import type { OpenedConversation } from "./turnQueue.ts"

/** An open session. */
export interface OpenSession {
  readonly opened: Promise<OpenedConversation>
  /** The user's last message. */
  prompt: unknown
}

interface SessionEntry extends OpenSession {
  readonly name: string
  readonly branch: string
  /** How many turns use the session, or have left a call behind in it. */
  useCount: number
  isEnded: boolean
}

const maxIdleSessions = 10_000

export class Sessions {
  /** The open sessions, by conversation and then by branch. */
  private readonly entries = new Map<string, Map<string, SessionEntry>>()
  /** The sessions that nothing uses, oldest first. */
  private readonly idleEntries = new Set<SessionEntry>()
  private readonly endOnGarbageCollection = new FinalizationRegistry<string>((name) => this.end(name))
  private readonly registeredConversations = new WeakSet<object>()
  private readonly openSession: () => Promise<OpenedConversation>
  /** Whether sessions count a budget, retries or failures, and so must stay open between turns. */
  private readonly keepsCounters: boolean

  constructor(options: SessionOptions, open: () => Promise<OpenedConversation>) {
    this.openSession = open
    // `loop` is the number of equal failures after which a call is refused. With `Infinity`, none need be counted.
    this.keepsCounters = options.budget !== undefined || options.retryRatio !== undefined || options.loop !== Infinity
  }

  get size(): number {
    return this.entries.size
  }

  /** Keeps the session open while `work` runs. */
  async use(
    conversation: string | object,
    branch: string,
    work: (session: OpenSession) => Promise<void>
  ): Promise<void> {
    const entry = this.getOrOpenEntry(conversation, branch)
    this.idleEntries.delete(entry)
    entry.useCount++
    try {
      await work(entry)
    } finally {
      const { quarantine } = (await entry.opened).session
      // The quarantine lists stopped calls that still run. Keep the session until they have ended.
      if (quarantine.list().length === 0) this.release(entry)
      else void quarantine.awaitEmpty().then(() => this.release(entry))
    }
  }

  end(name: string): void {
    for (const entry of this.entries.get(name)?.values() ?? []) {
      entry.isEnded = true
      if (entry.useCount === 0) this.close(entry)
    }
  }

  private getOrOpenEntry(conversation: string | object, branch: string): SessionEntry {
    const name = uniqueNameOf(conversation)
    if (this.keepsCounters && typeof conversation === "object" && !this.registeredConversations.has(conversation)) {
      this.registeredConversations.add(conversation)
      this.endOnGarbageCollection.register(conversation, name)
    }
    let branches = this.entries.get(name)
    if (branches === undefined) this.entries.set(name, (branches = new Map<string, SessionEntry>()))
    let entry = branches.get(branch)
    if (entry === undefined) {
      entry = { name, branch, opened: this.openSession(), prompt: undefined, useCount: 0, isEnded: false }
      branches.set(branch, entry)
    }
    return entry
  }

  private release(entry: SessionEntry): void {
    if (--entry.useCount > 0) return
    if (!this.keepsCounters || entry.isEnded) return this.close(entry)
    this.idleEntries.add(entry)
    if (this.idleEntries.size > maxIdleSessions) this.close(this.idleEntries.values().next().value!)
  }

  private close(entry: SessionEntry): void {
    const branches = this.entries.get(entry.name)!
    branches.delete(entry.branch)
    if (branches.size === 0) this.entries.delete(entry.name)
    this.idleEntries.delete(entry)
    void entry.opened.then(({ session }) => session.close())
  }
}

const namesByObject = new WeakMap<object, string>()
let namedObjectCount = 0

/** A name that no other string or object has. The prefixes `:` and `#` keep the two kinds apart. */
export const uniqueNameOf = (key: string | object): string => {
  if (typeof key === "string") return `:${key}`
  if (!namesByObject.has(key)) namesByObject.set(key, `#${++namedObjectCount}`)
  return namesByObject.get(key)!
}
