/**
 * Warns of a conversation whose calls carry no `prompt`, and which is therefore stuck behind a block that the user's next message should lift.
 *
 * A loop that serves a single message needs no `prompt`. So the warning waits until a block has lasted longer than one answer is likely to.
 */
import { type CallReport, SessionError } from "@toolscope/promise"
import { warnOnce } from "@toolscope/promise/internal/shared/mistakes"
import type { Guard } from "@toolscope/promise/internal/shared/repeats"
import type { Turn } from "./types.ts"

/** Within one answer, a model may try a blocked duplicate again. */
const triesOfOneAnswer = 2
/** `loop` is meant for a model that tries again and again, so only time tells its answers apart. */
const millisOfOneAnswer = 300_000

/** What a conversation has been refused since its last `prompt`. */
interface Refused {
  duplicates: number
  loopedAt: number | undefined
}

export class Unheard {
  private readonly where: string
  private readonly hasOnce: (tool: string) => boolean
  private readonly refused = new WeakMap<Guard, Refused>()

  constructor(where: string, hasOnce: (tool: string) => boolean) {
    this.where = where
    this.hasOnce = hasOnce
  }

  /** Takes each turn of the user's conversation when it has ended. */
  note(guard: Guard, hasPrompt: boolean, { calls, refusal, report }: Turn): void {
    if (hasPrompt) return void this.refused.delete(guard)
    const refused = this.refused.get(guard) ?? { duplicates: 0, loopedAt: undefined }
    this.refused.set(guard, refused)

    const duplicate = report?.calls.find((call) => !this.hasOnce(call.tool) && waitsForMessage(guard, call))
    if (duplicate !== undefined && ++refused.duplicates > triesOfOneAnswer) this.warn(duplicate.tool)

    const isLoop = refusal instanceof SessionError && refusal.reason._tag === "LoopDetected"
    if (!isLoop) return
    refused.loopedAt ??= Date.now()
    if (Date.now() - refused.loopedAt >= millisOfOneAnswer) this.warn(calls[0]!.tool)
  }

  private warn(tool: string): void {
    warnOnce(
      `${this.where}: "${tool}" stays blocked until the user's next message, but join() is told of none: pass prompt: () => idOfTheUsersLastMessage`
    )
  }
}

/** A message lifts no block about which `onRepeat` asks. */
const waitsForMessage = ({ memory, settings: { holds } }: Guard, { error, tool }: CallReport): boolean => {
  if (error?._tag !== "RepeatRefused" || holds === "ask") return false
  const doubts = memory.troubled(tool).flatMap((write) => memory.doubtsOf(write))
  return holds === "message" || doubts.some(({ kind }) => kind === "unexplained")
}
