/**
 * `ChatProcesses` owns the processes that commands have left running, such as servers, in the chats of one service.
 * A chat without any has no entry.
 */
import type { ChatProcessRegistry, LeftoverProcesses } from "@toolscope/core/internal/shared/tools"
import * as Effect from "effect/Effect"

export class ChatProcesses {
  private readonly byChat = new Map<string, Set<LeftoverProcesses>>()

  registryFor(chat: string): ChatProcessRegistry {
    return {
      list: () => this.list(chat),
      add: (leftovers) => void this.byChat.set(chat, (this.byChat.get(chat) ?? new Set()).add(leftovers)),
      remove: (leftovers) => {
        const processes = this.byChat.get(chat)
        if (processes?.delete(leftovers) === true && processes.size === 0) this.byChat.delete(chat)
      }
    }
  }

  touch(chat: string): void {
    for (const leftovers of this.list(chat)) leftovers.touch()
  }

  /** Ends the processes of one chat, or of all. */
  end(chat?: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      const processes = (chat === undefined ? [...this.byChat.keys()] : [chat]).flatMap((chatId) => this.list(chatId))
      return processes.length === 0
        ? Effect.void
        : Effect.promise(() => Promise.all(processes.map((leftovers) => leftovers.end())))
    })
  }

  private list(chat: string): ReadonlyArray<LeftoverProcesses> {
    return [...(this.byChat.get(chat) ?? [])]
  }
}
