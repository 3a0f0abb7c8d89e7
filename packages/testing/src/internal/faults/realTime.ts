/**
 * Keeps virtual time from overtaking a tool that waits for a real timer or a file. Otherwise each such wait would be a timeout.
 * One `RealTime` serves all trials of a sweep, and learns how long their tools take.
 */
import type { Site } from "@toolscope/core/internal/shared/sweep"
import * as Context from "effect/Context"
import { realNow } from "../sweep/realClock.ts"

/** Something for which the virtual clock waits. */
interface Wait {
  readonly words: string
  /** Tells it from others with the same words, in every trial. */
  readonly name?: string
  /** How many things of the virtual world it waits for: sleeps, and other work. */
  inner: number
  /** Its pending timers and file operations, by their asynchronous ids. */
  realWaits?: Map<number, { readonly hasRef?: () => boolean }>
  /** The real time since which it has held the clock. */
  since?: number
  isOvertaken?: true
}

/** A handler, commit, undo or probe. */
export interface Work extends Wait {
  readonly kind: Site["kind"]
  readonly key: string
  readonly tool: string | undefined
  end?: "returned" | "failed"
}

/** An HTTP request, or the reading of its answer. */
export interface Flight extends Wait {
  hasLanded: () => boolean
}

export const CurrentWork: Context.Reference<Work | undefined> = Context.Reference<Work | undefined>(
  "@toolscope/testing/CurrentWork",
  { defaultValue: () => undefined }
)

/** A timer that would not keep Node alive is only a limit, as that of `AbortSignal.timeout` is. */
const waitsOnlyForClock = ({ inner, realWaits }: Wait): boolean =>
  inner > 0 && [...(realWaits?.values() ?? [])].every((wait) => wait.hasRef?.() === false)

export const defaultPatience = 3_000

export class RealTime {
  private readonly patience: number
  /** How long each kind of work took the last time. The first time may include the start of a worker. */
  private readonly took = new Map<string, number>()
  /** Work that has exhausted our patience once, and so may wait for its stop: its words, by its name. */
  readonly silent: Map<string, string> = new Map()

  constructor(patience: number) {
    this.patience = patience
  }

  /** Real milliseconds within which running work should have ended. `Date.now()` has changed by then, too. */
  get margin(): number {
    return Math.min(2 * Math.max(0, ...this.took.values()), this.patience) + 2
  }

  holds(work: Wait, onOvertaken: () => void): boolean {
    if (waitsOnlyForClock(work) || work.isOvertaken) return false
    const name = work.name ?? work.words
    work.since ??= realNow()
    if (realNow() - work.since < (this.silent.has(name) ? this.margin : this.patience)) return true
    this.silent.set(name, work.words)
    work.isOvertaken = true
    onOvertaken()
    return false
  }

  ended({ isOvertaken, since, words }: Wait): void {
    if (since !== undefined && !isOvertaken) this.took.set(words, realNow() - since)
  }
}
