/**
 * Keeps virtual time from overtaking a tool that waits for a real timer or a file. Otherwise each such wait would be a timeout.
 * One `RealTime` serves all trials of a sweep, and learns how long their tools take.
 */
import type { Site } from "@toolscope/core/internal/shared/sweep"
import * as Context from "effect/Context"

/** A handler, commit, undo or probe that has begun and not ended. */
export interface Work {
  readonly words: string
  readonly kind: Site["kind"]
  /** How many things of the virtual world it waits for: sleeps, and other work. */
  inner: number
  /** The real time since which it has held the clock. */
  since?: number
  isOvertaken?: true
}

export const CurrentWork: Context.Reference<Work | undefined> = Context.Reference<Work | undefined>(
  "@toolscope/testing/CurrentWork",
  { defaultValue: () => undefined }
)

export class RealTime {
  private readonly patience: number
  /** How long each kind of work took the last time. The first time may include the start of a worker. */
  private readonly took = new Map<string, number>()
  /** Work that has exhausted our patience once, and so may wait for its stop. */
  readonly silent: Set<string> = new Set()

  constructor(patience: number) {
    this.patience = patience
  }

  /** Real milliseconds within which running work should have ended. `Date.now()` has changed by then, too. */
  get margin(): number {
    return Math.min(2 * Math.max(0, ...this.took.values()), this.patience) + 2
  }

  holds(work: Work, onOvertaken: () => void): boolean {
    if (work.inner > 0 || work.isOvertaken) return false
    work.since ??= performance.now()
    if (performance.now() - work.since < (this.silent.has(work.words) ? this.margin : this.patience)) return true
    this.silent.add(work.words)
    work.isOvertaken = true
    onOvertaken()
    return false
  }

  ended({ isOvertaken, since, words }: Work): void {
    if (since !== undefined && !isOvertaken) this.took.set(words, performance.now() - since)
  }
}
