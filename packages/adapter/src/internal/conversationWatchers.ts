/**
 * Keeps the watcher of each conversation, which blocks duplicates and remembers doubts: writes whose outcome is unknown.
 * A session may close between two turns, and a conversation may have several sessions, so watchers are kept apart from them.
 *
 * A conversation is named by a string, or identified by an object. With a log, doubts are closed in its inbox, the list
 * of open cases, and not here.
 */
import { warnOnce } from "@toolscope/promise/internal/shared/mistakes"
import { closeInInboxMessage, type Watcher, NamedConversations } from "@toolscope/promise/internal/shared/repeats"
import { makeConversationWatcher, type RepeatOptions } from "./watcherSetup.ts"
import type { RequestWithSharedOutput } from "./sharing.ts"
import { uniqueNameOf } from "./sessions.ts"

interface WatcherEntry {
  readonly watcher: Watcher
  /** The user's messages that the watcher has recorded. Parallel branches may each be at a different one. */
  readonly seenPrompts: Set<unknown>
  /** The calls since the user's last message, each by its own id and that of the model's message. */
  readonly seenCalls: Set<string>
}

export class ConversationWatchers {
  private readonly byObject = new WeakMap<object, WatcherEntry>()
  private readonly byName = new NamedConversations<WatcherEntry>(({ watcher }) => watcher.memory)
  /** The watchers of `byObject`, which cannot be iterated, for `closeDoubt`. */
  private readonly unnamedWatchers = new Set<WeakRef<Watcher>>()
  private readonly removeOnGarbageCollection = new FinalizationRegistry<WeakRef<Watcher>>((watcherRef) =>
    this.unnamedWatchers.delete(watcherRef)
  )
  private readonly options: RepeatOptions

  constructor(options: RepeatOptions) {
    this.options = options
  }

  /** Returns the watcher of a conversation. `prompt` identifies the user's last message, which is recorded if it is new. */
  watcherAtPrompt(conversation: string | object, prompt: unknown): Watcher {
    const { watcher, seenCalls, seenPrompts } = this.getOrCreateEntry(conversation)
    const promptId = typeof prompt === "object" && prompt !== null ? uniqueNameOf(prompt) : prompt
    if (!seenPrompts.has(promptId)) {
      watcher.recordUserMessage()
      seenCalls.clear()
    }
    // the framework reports no messages, so any turn may follow one
    if (prompt === undefined) watcher.recordPossibleMessage()
    seenPrompts.add(promptId)
    return watcher
  }

  /**
   * Records the calls of a turn, and returns whether one of them has come before. The application has then repeated it,
   * and not the model, as when a graph goes back to a checkpoint, or sends one call to several tenants.
   */
  detectRerun(conversation: string | object, requests: ReadonlyArray<RequestWithSharedOutput>): boolean {
    const callIds = requests.flatMap(({ id, messageId }) => (messageId === undefined ? [] : `${messageId} ${id}`))
    if (callIds.length === 0) return false
    const { seenCalls } = this.getOrCreateEntry(conversation)
    const sizeIfAllAreNew = seenCalls.size + callIds.length
    for (const callId of callIds) seenCalls.add(callId)
    return seenCalls.size < sizeIfAllAreNew
  }

  /** Searches all watchers. Keys are unique, so the caller need not know how its framework names a conversation. */
  closeDoubt(key: string, as: "happened" | "notHappened"): boolean {
    if (this.options.log !== undefined) throw new TypeError(closeInInboxMessage)
    const watchers = [
      ...Array.from(this.byName.entries.values(), ({ watcher }) => watcher),
      ...Array.from(this.unnamedWatchers, (watcherRef) => watcherRef.deref())
    ]
    return watchers.some((watcher) => watcher?.closeDoubt(key, as) === true)
  }

  end(conversation: string | object): void {
    if (typeof conversation === "string") this.byName.entries.delete(conversation)
    else this.byObject.delete(conversation)
  }

  private getOrCreateEntry(conversation: string | object): WatcherEntry {
    if (typeof conversation === "string")
      return this.byName.getOrCreate(conversation, () => this.makeEntry(conversation))
    return this.byObject.get(conversation) ?? this.addUnnamed(conversation, this.makeEntry())
  }

  private makeEntry(name?: string): WatcherEntry {
    const { options } = this
    if (options.log === undefined)
      return { watcher: makeConversationWatcher(options), seenPrompts: new Set(), seenCalls: new Set() }
    if (name === undefined)
      warnOnce(
        "a conversation has no name, so its next request cannot find its writes in the log: pass a thread_id in LangGraph, or the option conversation in OpenAI Agents"
      )
    return {
      watcher: makeConversationWatcher(options, name ?? crypto.randomUUID()),
      seenPrompts: new Set(),
      seenCalls: new Set()
    }
  }

  private addUnnamed(conversation: object, entry: WatcherEntry): WatcherEntry {
    const weakWatcher = new WeakRef(entry.watcher)
    this.byObject.set(conversation, entry)
    this.unnamedWatchers.add(weakWatcher)
    this.removeOnGarbageCollection.register(entry.watcher, weakWatcher)
    return entry
  }
}
