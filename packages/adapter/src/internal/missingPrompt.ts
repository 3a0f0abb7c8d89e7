/**
 * Warns of a conversation whose calls carry no `prompt`, and which is therefore stuck behind a block that the user's next message should lift.
 *
 * A loop that serves a single message needs no `prompt`. So the warning waits until a block has lasted longer than one reply of the agent is likely to.
 *
 * There are two kinds of block. The watcher blocks a duplicate of a write that may have happened. The option `loop`
 * blocks a call that keeps failing. No message lifts the block on a tool whose contract has `once`.
 */
import { SessionError } from "@toolscope/promise"
import { warnOnce } from "@toolscope/promise/internal/shared/mistakes"
import type { Watcher } from "@toolscope/promise/internal/shared/repeats"
import type { JoinedCall } from "./attempt.ts"

/** Within one reply, a model may try a blocked duplicate again in this many turns. */
const maxBlockedTurnsPerReply = 2
/** The option `loop` is meant for a model that retries without end, so for its blocks only time tells one reply from the next. */
const maxReplyMillis = 300_000

/** The blocks that a conversation has met since its last `prompt`. */
interface Blocks {
  /** How many of its turns had a blocked duplicate. */
  blockedTurns: number
  /** When `loop` first refused one of its turns, in milliseconds since the epoch. */
  firstLoopAtMillis: number | undefined
}

export class MissingPromptDetector {
  private readonly adapterName: string
  private readonly isUnderOnce: (tool: string) => boolean
  private readonly blocksByWatcher = new WeakMap<Watcher, Blocks>()

  constructor(adapterName: string, isUnderOnce: (tool: string) => boolean) {
    this.adapterName = adapterName
    this.isUnderOnce = isUnderOnce
  }

  /** Call this with each turn of the user's conversation before it runs. The warning then comes before the result of its call. */
  watch(watcher: Watcher, calls: ReadonlyArray<JoinedCall>): void {
    if (calls[0]!.request.prompt !== undefined) return void this.blocksByWatcher.delete(watcher)
    const blocks = this.blocksByWatcher.get(watcher) ?? { blockedTurns: 0, firstLoopAtMillis: undefined }
    this.blocksByWatcher.set(watcher, blocks)
    const earlierBlockedTurns = blocks.blockedTurns
    for (const call of calls)
      void call.result.then(({ cause, tool }) => {
        if (call.isBlockedDuplicate && !this.isUnderOnce(tool) && isLiftedByUserMessage(watcher, tool)) {
          blocks.blockedTurns = earlierBlockedTurns + 1
          if (blocks.blockedTurns > maxBlockedTurnsPerReply) this.warn(tool)
        } else if (isLoopDetected(cause)) {
          blocks.firstLoopAtMillis ??= Date.now()
          if (Date.now() - blocks.firstLoopAtMillis >= maxReplyMillis) this.warn(tool)
        }
      })
  }

  private warn(tool: string): void {
    warnOnce(
      `${this.adapterName}: "${tool}" stays blocked until the user's next message, but join() is told of none: pass prompt: () => idOfTheUsersLastMessage`
    )
  }
}

const isLoopDetected = (cause: unknown): boolean =>
  cause instanceof SessionError && cause.reason._tag === "LoopDetected"

/**
 * Whether the user's next message would lift the block on this tool. That is so under `holdRepeats: "message"`, and for a
 * write that failed with an unclassified error. It is never so if `onRepeat` asks a person.
 */
const isLiftedByUserMessage = ({ memory, settings: { holdRepeats } }: Watcher, tool: string): boolean => {
  if (holdRepeats === "ask") return false
  const doubts = memory.findWritesWithDoubts(tool).flatMap((write) => memory.doubtsOf(write))
  return holdRepeats === "message" || doubts.some(({ kind }) => kind === "unexplained")
}
