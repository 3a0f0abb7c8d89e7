/**
 * Keeps the `CacheWatch` of a chat from one run to the next. Each message may start a run of its own, so the watch of a single
 * run would miss that a long chat resends its history.
 */
import { BoundedCache } from "@toolscope/core/internal/shared/data"
import { CacheWatch } from "@toolscope/core/internal/shared/mistakes"

/** Claude's cache has expired after this pause, so a mark would not have helped. */
const cacheLifeMillis = 5 * 60_000

const maxChats = 1_000

export class CacheWatches {
  /** In the order of their last use. */
  private readonly byChat = new BoundedCache<{ readonly watch: CacheWatch; readonly usedAt: number }>(maxChats)

  watchFor(chat: string, now: number): CacheWatch {
    const entry = this.byChat.get(chat)
    const watch = entry !== undefined && now - entry.usedAt <= cacheLifeMillis ? entry.watch : new CacheWatch()
    this.byChat.put(chat, { watch, usedAt: now })
    return watch
  }
}
