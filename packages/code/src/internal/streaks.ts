/**
 * Ends a model's loop on a call that keeps failing in the same way. A program may poll until something works, so only
 * failures in quick succession count. The times come from the log, so a replay refuses the same calls.
 */
import { type Format } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"

interface Asked {
  readonly tool: string
  readonly params: string
}

interface Streak {
  readonly error: string
  readonly times: number
  readonly at: number
  readonly isRefused?: true
}

const most = 36

/** A program that waits so many milliseconds before its next try is polling. */
const pause = 500

const keyOf = ({ params, tool }: Asked): string => `${tool} ${params}`

export class Streaks {
  private readonly streaks = new Map<string, Streak>()

  note(asked: Asked, call: Format.CallReport): void {
    const { error } = Judgement.of(call)
    const before = this.streaks.size === 0 ? undefined : this.streaks.get(keyOf(asked))
    // after a write, such as a login, the same call may end differently
    if (call.outcome === "Succeeded" && call.effects.length > 0) this.streaks.clear()
    if (call.outcome === "Succeeded" && before !== undefined) this.streaks.delete(keyOf(asked))
    if (call.outcome === "Succeeded" || error === undefined) return
    const isSame = before?.error === error && (call.startedAt ?? call.settledAt) - before.at < pause
    this.streaks.set(keyOf(asked), { error, times: isSame ? before.times + 1 : 1, at: call.settledAt })
  }

  /** Why this call must not start, if it must not. The model reads only the first refusal. */
  refusalOf(asked: Asked): { readonly why: string; readonly isFirst: boolean } | undefined {
    const streak = this.streaks.size === 0 ? undefined : this.streaks.get(keyOf(asked))
    if (streak === undefined || streak.times < most) return undefined
    this.streaks.set(keyOf(asked), { ...streak, isRefused: true })
    const why = `it has failed ${streak.times} times in a row in the same way (${streak.error}). Do something else`
    return { why, isFirst: streak.isRefused !== true }
  }
}
