/**
 * `ChatProcesses` owns the processes that commands have left to the chats of one service. A chat without any has no entry.
 */
import type { Keeper, Leftovers } from "@toolscope/core/internal/shared/tools"
import * as Effect from "effect/Effect"

export class ChatProcesses {
  private readonly byChat = new Map<string, Set<Leftovers>>()

  of(chat: string): Keeper {
    return {
      list: () => this.list(chat),
      add: (leftovers) => void this.byChat.set(chat, (this.byChat.get(chat) ?? new Set()).add(leftovers)),
      remove: (leftovers) => {
        const all = this.byChat.get(chat)
        if (all?.delete(leftovers) === true && all.size === 0) this.byChat.delete(chat)
      }
    }
  }

  touch(chat: string): void {
    for (const leftovers of this.list(chat)) leftovers.touch()
  }

  /** Ends those of one chat, or of all. */
  end(chat?: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      const all = (chat === undefined ? [...this.byChat.keys()] : [chat]).flatMap((one) => this.list(one))
      return all.length === 0 ? Effect.void : Effect.promise(() => Promise.all(all.map((one) => one.end())))
    })
  }

  private list(chat: string): ReadonlyArray<Leftovers> {
    return [...(this.byChat.get(chat) ?? [])]
  }
}
